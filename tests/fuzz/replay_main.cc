// SPDX-License-Identifier: Apache-2.0
// Usage: replay FUZZER PATH...
//
// Stands in for libFuzzer where there is none: runs each file of the given directories, or each
// given file, through the fuzzer's function once. What it finds wrong stops the process.
#include <dlfcn.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

namespace {

using Fuzzer = int (*)(const std::uint8_t* data, std::size_t size);

/// The build renames each fuzzer's LLVMFuzzerTestOneInput; see cfsgate_fuzz().
Fuzzer find_fuzzer(const std::string& name) {
    return reinterpret_cast<Fuzzer>(::dlsym(RTLD_DEFAULT, ("replay_" + name).c_str()));
}

std::vector<std::filesystem::path> files_of(const std::filesystem::path& place) {
    if (!std::filesystem::is_directory(place)) return {place};
    std::vector<std::filesystem::path> files;
    for (const auto& entry : std::filesystem::directory_iterator(place)) {
        if (entry.is_regular_file()) files.push_back(entry.path());
    }
    std::sort(files.begin(), files.end());
    return files;
}

bool replay(Fuzzer fuzzer, const std::filesystem::path& path) {
    std::ifstream in(path, std::ios::binary);
    const std::string bytes(std::istreambuf_iterator<char>(in), {});
    if (!in.good() && !in.eof()) {
        std::fprintf(stderr, "%s: cannot be read\n", path.c_str());
        return false;
    }
    // Before it runs: a crash leaves the name as the last line.
    std::printf("%s\n", path.c_str());
    std::fflush(stdout);
    fuzzer(reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
    return true;
}

}  // namespace

int main(int argc, char** argv) {
    try {
        const Fuzzer fuzzer = argc > 2 ? find_fuzzer(argv[1]) : nullptr;
        if (fuzzer == nullptr) {
            std::fprintf(stderr, "usage: replay FUZZER PATH...; see scripts/fuzz --list\n");
            return 2;
        }
        std::size_t count = 0;
        for (int i = 2; i < argc; ++i) {
            for (const auto& path : files_of(argv[i])) {
                if (!replay(fuzzer, path)) return 1;
                ++count;
            }
        }
        std::printf("%zu inputs replayed\n", count);
        return count > 0 ? 0 : 1;  // a corpus that was not found is no success
    } catch (const std::exception& error) {
        std::fprintf(stderr, "%s\n", error.what());
        return 1;
    }
}
