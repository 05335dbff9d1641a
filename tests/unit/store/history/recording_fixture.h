// SPDX-License-Identifier: Apache-2.0
// Applies the calls of a recording in tests/data/recordings to a store, with the recorded pauses.
#pragma once

#include <map>
#include <string>

#include "store/base/json.h"
#include "store/files/file_io.h"
#include "tests/support/vectors.h"
#include "tests/unit/store/history/saves_fixture.h"

namespace cfsgate::store {

class Recording {
public:
    /// `name` is the file's name without ".json".
    explicit Recording(const std::string& name)
        : document_(nlohmann::json::parse(
              test::take(read_file(test::data_path("recordings/" + name + ".json"))))) {}

    const nlohmann::json& calls() const { return document_.at("calls"); }
    const nlohmann::json& changes() const { return document_.at("changes"); }
    std::string before(const std::string& path) const {
        return content(changes().at(path).at("before"));
    }
    std::string after(const std::string& path) const {
        return content(changes().at(path).at("after"));
    }

    /// Only for ASCII text, because JSON strings are UTF-8 here, and Latin-1 in the format.
    static std::string content(const nlohmann::json& pieces) {
        std::string bytes;
        for (const nlohmann::json& piece : pieces) {
            bytes += piece.is_string() ? piece.get<std::string>()
                                       : std::string(piece.get<std::size_t>(), '\0');
        }
        return bytes;
    }

private:
    nlohmann::json document_;
};

class RecordingTest : public SavesTest {
protected:
    /// Saves the previous content of the files that the recording changes.
    void prepare(const Recording& recording) {
        for (const auto& [path, sides] : recording.changes().items()) {
            if (sides.at("before").is_array()) save(with_parents(path), recording.before(path));
        }
    }

    /// The pauses are `slowdown` times as long as recorded.
    void play(const Recording& recording, double slowdown = 1) {
        const std::uint32_t start = directory.now;
        for (const nlohmann::json& call : recording.calls()) {
            directory.now = start + static_cast<std::uint32_t>(call.value("at", 0.0) * slowdown);
            if (!call.contains("error")) play_call(call);
        }
    }

private:
    struct Descriptor {
        std::string path;
        std::uint32_t offset = 0;
    };

    std::string with_parents(const std::string& path) {
        for (auto end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1)) {
            const std::string parent = path.substr(0, end);
            if (!test::exists_in(*store, parent)) change(MakeDirectory{parent});
        }
        return path;
    }

    Descriptor play_open(const std::string& path, const std::string& flags) {
        if (!test::exists_in(*store, path)) {
            change(CreateFile{with_parents(path)});
        } else if (flags.find("O_TRUNC") != std::string::npos) {
            change(WriteFile{path, "", 0, true});
        }
        if (flags.find("O_APPEND") == std::string::npos) return {path};
        const auto view = test::take(store->read());
        return {path, test::take(view->inode(test::take(view->resolve(path)))).size};
    }

    /// Calls that change no name and no content are skipped.
    void play_call(const nlohmann::json& call) {
        const std::string name = call.at("call");
        const std::string path = call.value("path", "");
        auto& open = descriptors_[call.at("process")];
        const int fd = call.value("fd", -1);
        if (name == "open") open[fd] = play_open(path, call.at("flags"));
        if (name == "dup") open[fd] = open.at(call.at("source"));
        if (name == "lseek") open.at(fd).offset = call.at("result");
        if (name == "truncate") change(WriteFile{open.at(fd).path, "", call.at("size"), true});
        if (name == "rename") change(Rename{path, call.at("target")});
        if (name == "mkdir") change(MakeDirectory{with_parents(path)});
        if (name == "unlink" || name == "rmdir") change(Delete{path});
        if (name == "write") {
            Descriptor& file = open.at(fd);
            change(WriteFile{file.path, Recording::content(call.at("data")), file.offset});
            file.offset += call.at("result").get<std::uint32_t>();
        }
    }

    std::map<std::string, std::map<int, Descriptor>> descriptors_;  ///< by process
};

}  // namespace cfsgate::store
