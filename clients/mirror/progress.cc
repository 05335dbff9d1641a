// SPDX-License-Identifier: Apache-2.0
#include "clients/mirror/progress.h"

#include <cstdint>
#include <ctime>
#include <utility>

#include "clients/instance/control_client.h"
#include "clients/terminal/listing.h"
#include "gateway/health/host_record.h"
#include "store/base/directories.h"
#include "store/base/files.h"
#include "store/base/json.h"
#include "store/base/json_bytes.h"
#include "store/base/list_files.h"
#include "store/files/file_io.h"
#include "store/history/change_feed.h"
#include "store/model/limits.h"

namespace cfsgate::clients::mirror {
namespace {

constexpr const char* kLockSuffix = ".lock";

/// The content of a progress file.
struct ProgressRecord : Progress {
    std::string declaration;
    std::string target;
    std::uint32_t format = 1;  ///< releases omit it

    CFSGATE_FIELDS(format, declaration, target, sources, cursor, problem);
};

std::string progress_directory(const std::string& control) { return control + ".mirrors"; }

std::string find_missed_change(const std::string& control, const Progress& record) {
    const auto cursor = store::parse_cursor(record.cursor);
    if (!cursor) return "its first copy is not complete";
    for (const std::string& source : record.sources) {
        const auto answer = ask(
            control,
            requests::Log{
                .path = source, .count = 1, .oldest_first = true, .from = cursor->record.value()});
        if (!answer.response) return "cannot check its progress: " + answer.error.text;
        for (const responses::Record& change : answer.decoded().records) {
            if (std::time(nullptr) - change.time <= kLagMax.count()) continue;
            return "it has not copied the changes since " + time_text(change.time);
        }
    }
    return {};
}

}  // namespace

Result<ProgressFile> ProgressFile::open(const std::string& control,
                                        const Declaration& declaration) {
    ProgressFile file;
    file.declaration_ = declaration;
    CFSGATE_TRY(make_directory(control.substr(0, control.rfind('/') + 1) + ".", 0750));
    CFSGATE_TRY(make_directory(progress_directory(control), 0700));
    file.path_ = progress_directory(control) + "/" + declaration.name;
    auto lock = health::mark_running(file.path_ + kLockSuffix, /*is_exclusive=*/true);
    if (!lock && lock.error().code == Errno::TryAgain) {
        return fail(Errno::Busy, "it is running; stop it first: systemctl stop cfsgate-mirror@" +
                                     declaration.name);
    }
    file.lock_ = CFSGATE_TRY(std::move(lock));
    return file;
}

Status ProgressFile::update(const Progress& progress) {
    if (written_ == progress) return {};
    nlohmann::json record =
        responses::encode(ProgressRecord{progress, declaration_.file, declaration_.target});
    encode_byte_strings(record);
    CFSGATE_TRY(write_file_atomically(path_, record.dump(), 0600, Flush::No));
    written_ = progress;
    return {};
}

Status ProgressFile::remove() {
    CFSGATE_TRY(store::remove_file(path_));
    return store::remove_file(path_ + kLockSuffix);
}

std::vector<MirrorStatus> read_mirror_statuses(const std::string& control) {
    std::vector<MirrorStatus> mirrors;
    const std::string directory = progress_directory(control);
    // The directory exists only if a mirror has run.
    const auto names = list_files(directory, "").value_or(std::vector<std::string>());
    for (const std::string& name : names) {
        if (!is_valid_name(name)) continue;
        const std::string path = directory + "/" + name;
        const auto text = read_small_file(path, limits::kFileBytesMax);
        if (!text && text.error().code == Errno::NotFound) continue;  // it was just removed
        auto document = parse_json(text.value_or(""));
        decode_byte_strings(document);
        const auto record = responses::decode<ProgressRecord>(document);
        const bool runs = health::is_marked_running(path + kLockSuffix).value_or(false);
        MirrorStatus mirror{name, record.target, runs, record.problem};
        if (record.format != 1 || record.declaration.empty()) {
            mirror.problem = path + " is unreadable, or from a newer cfsgate";
        } else if (!mirror.is_running) {
            if (!exists(record.declaration)) continue;
            mirror.problem =
                "it is not running" + (mirror.problem.empty() ? "" : ": " + mirror.problem);
        } else if (mirror.problem.empty()) {
            mirror.problem = find_missed_change(control, record);
        }
        mirror.is_behind = !mirror.problem.empty();
        mirrors.push_back(std::move(mirror));
    }
    return mirrors;
}

}  // namespace cfsgate::clients::mirror
