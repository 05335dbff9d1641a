// SPDX-License-Identifier: Apache-2.0
#include "tests/random/simulated_disk.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <map>
#include <mutex>
#include <stdexcept>

#include "store/base/crc32c.h"
#include "store/base/unique_fd.h"
#include "store/files/file_io.h"
#include "tests/random/broken.h"

namespace cfsgate::sequences {
namespace {

void add_to_image(DiskImage& image, const std::string& directory, const std::string& path) {
    struct stat status{};
    if (::lstat((directory + path).c_str(), &status) != 0) return;
    DiskEntry& entry = image[path];
    entry.inode = status.st_ino;
    entry.directory = S_ISDIR(status.st_mode);
    if (!entry.directory) entry.content = read_whole_file(directory + path);
}

/// Writes through a shared mapping are not traced.
bool is_mapped(const std::string& path) {
    return path.ends_with("-shm") || path.ends_with("-lock");
}

void check_trace(const DiskImage& traced, const DiskImage& present) {
    const std::string rule = "io_calls.cc intercepts every change";
    for (const auto& [path, entry] : present) {
        const auto found = traced.find(path);
        if (found == traced.end()) throw Broken(rule, path + " was created");
        if (found->second.content != entry.content && !is_mapped(path)) {
            throw Broken(rule, path + " was written");
        }
    }
    for (const auto& [path, entry] : traced) {
        if (!present.contains(path)) throw Broken(rule, path + " was removed");
    }
}

bool has_same_entry(const DiskImage& image, const std::string& path, const DiskEntry& entry) {
    const auto found = image.find(path);
    return found != image.end() && found->second.inode == entry.inode;
}

}  // namespace

std::string fingerprint_of(const std::string& path) {
    const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    std::array<char, 32768> buffer{};
    Crc32c crc;
    ssize_t size = 0;
    for (ssize_t count = 0; (count = ::read(fd.get(), buffer.data(), buffer.size())) > 0;) {
        crc.add({buffer.data(), static_cast<std::size_t>(count)});
        size += count;
    }
    return std::to_string(size) + " " + std::to_string(crc.value());
}

std::string read_whole_file(const std::string& path) {
    auto content = store::read_file(path);
    return content ? std::move(*content) : std::string();
}

void write_whole_file(const std::string& path, const std::string& content) {
    const UniqueFd fd(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
    if (!fd.valid() || !store::write_all(fd.get(), content, 0, path)) {
        throw std::runtime_error("cannot write " + path);
    }
}

DiskImage read_image(const std::string& directory) {
    DiskImage image;
    add_to_image(image, directory, "");
    for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
        add_to_image(image, directory, entry.path().string().substr(directory.size()));
    }
    return image;
}

SimulatedDisk::SimulatedDisk(const std::string& root)
    : trace_(root + "/disk", root + "/removed", root + "/boot_id") {
    std::filesystem::create_directory(trace_.disk());
    std::filesystem::create_directory(trace_.removed());
    boot();
    sync();
}

void SimulatedDisk::boot() {
    write_whole_file(trace_.boot_id(), "boot-" + std::to_string(++boots_) + "\n");
    trace_.clear();
}

void SimulatedDisk::sync() {
    const std::lock_guard guard(trace_);
    base_ = read_image(path());
    trace_.clear();
}

void SimulatedDisk::cut_power(std::uint64_t seed) {
    DiskModel model(base_, seed);
    for (const IoEvent& event : trace_.events()) model.apply(event);
    const DiskImage present = read_image(path());
    check_trace(model.cached(), present);
    base_ = model.after_power_cut();
    restore(present, base_);
    boot();
}

/// The intercepted unlink() keeps each file in the directory of removed files.
void SimulatedDisk::restore(const DiskImage& present, DiskImage& wanted) const {
    for (auto at = present.rbegin(); at != present.rend(); ++at) {
        if (has_same_entry(wanted, at->first, at->second)) continue;
        std::filesystem::remove_all(path() + at->first);
    }
    std::map<std::uint64_t, std::string> paths;
    for (const auto& [name, entry] : present) {
        if (std::filesystem::exists(path() + name)) paths[entry.inode] = path() + name;
    }
    for (auto& [name, entry] : wanted) {
        const std::string file = path() + name;
        if (entry.directory) {
            ::mkdir(file.c_str(), 0700);
            entry.inode = store::file_identity(file).value().inode;
            continue;
        }
        if (!std::filesystem::exists(file)) {
            const std::string kept = trace_.removed() + "/" + std::to_string(entry.inode);
            const auto linked = paths.find(entry.inode);
            std::filesystem::create_hard_link(linked != paths.end() ? linked->second : kept, file);
        }
        const bool same = has_same_entry(present, name, entry);
        const bool unchanged = same ? present.at(name).content == entry.content
                                    : read_whole_file(file) == entry.content;
        if (!unchanged) write_whole_file(file, entry.content);
    }
    std::filesystem::remove_all(trace_.removed());
    std::filesystem::create_directory(trace_.removed());
    // Relinking changes a file's ctime, which a power failure does not. For a WAL, that would look
    // like an unpack (store/config_db/leftover_files.h).
    for (const auto& [name, entry] : wanted) {
        if (!name.ends_with("-wal") || has_same_entry(present, name, entry)) continue;
        if (::utimensat(AT_FDCWD, (path() + name).c_str(), nullptr, 0) != 0) {
            throw std::runtime_error("cannot set the time of " + name);
        }
    }
}

}  // namespace cfsgate::sequences
