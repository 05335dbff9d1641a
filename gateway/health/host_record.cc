// SPDX-License-Identifier: Apache-2.0
#include "gateway/health/host_record.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <filesystem>
#include <system_error>
#include <utility>

#include "store/base/files.h"
#include "store/base/json.h"
#include "store/base/json_bytes.h"
#include "store/base/quoting.h"

namespace cfsgate::health {
namespace {

constexpr std::size_t kHostRecordBytesMax = 1UL << 20;
constexpr std::string_view kRecordSuffix = "-findings";

std::string record_path(const std::string& control, const std::string& job) {
    return control + "." + job + std::string(kRecordSuffix);
}

}  // namespace

Status record_findings(const std::string& control, const std::string& job, Findings findings,
                       std::string context) {
    nlohmann::json record = responses::encode(
        responses::FindingRecord{seconds_since_boot(), std::move(context), std::move(findings)});
    encode_byte_strings(record);
    const std::string path = record_path(control, job);
    const std::string text = record.dump();
    const Status replaced = write_file_atomically(path, text, 0600, Flush::No);
    if (replaced || replaced.error().code != Errno::NoSpace || job != kHostJob) return replaced;
    // The metric must show a full /run. This reuses the old record's space, and if that is not
    // enough, it leaves an unreadable record.
    const UniqueFd file = CFSGATE_TRY(create_file(path));
    const ssize_t written = ::write(file.get(), text.data(), text.size());
    return written == static_cast<ssize_t>(text.size()) ? Status() : replaced;
}

responses::FindingRecord read_record(const std::string& control, const std::string& job) {
    const std::string path = record_path(control, job);
    const auto text = read_small_file(path, kHostRecordBytesMax);
    if (!text && text.error().code == Errno::NotFound) return {};
    if (!text) return unreadable_record(path, text.error().detail);
    nlohmann::json document = parse_json(*text);
    decode_byte_strings(document);
    responses::FindingRecord record;
    std::vector<std::string> malformed;
    responses::FindingRecord::fields(record, codec::FieldReader(document, "", malformed));
    if (record.format == 1 && malformed.empty() && document.contains("findings")) return record;
    return unreadable_record(path, "it is corrupt, or from a newer cfsgate");
}

std::map<std::string, responses::FindingRecord> read_records(const std::string& control,
                                                             const std::string& prefix) {
    const std::filesystem::path socket = std::filesystem::path(".") / control;
    const std::string start = socket.filename().string() + ".";
    std::map<std::string, responses::FindingRecord> records;
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(socket.parent_path(), error)) {
        const std::string name = entry.path().filename();
        if (!name.starts_with(start + prefix) || !name.ends_with(kRecordSuffix)) continue;
        const std::string job =
            name.substr(start.size(), name.size() - start.size() - kRecordSuffix.size());
        records[job] = read_record(control, job);
    }
    if (error)
        records[prefix] = unreadable_record(record_path(control, prefix + "*"), error.message());
    return records;
}

responses::FindingRecord unreadable_record(const std::string& path, const std::string& cause) {
    return {0,
            "",
            {make_finding(
                problem("record-unreadable", kServiceCheck),
                "The result of a check is unknown, because " + path + " cannot be read: " + cause,
                "Repeat the job that wrote it, or delete it: `rm " + shell_quote(path) + "`")}};
}

Result<UniqueFd> mark_running(const std::string& path, bool is_exclusive) {
    const int access = is_exclusive ? O_RDWR : O_RDONLY;
    UniqueFd file(::open(path.c_str(), access | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
    struct flock lock{};
    lock.l_type = is_exclusive ? F_WRLCK : F_RDLCK;
    if (!file.valid() || ::fcntl(file.get(), F_OFD_SETLK, &lock) != 0)
        return fail_posix(errno, path);
    return file;
}

Result<bool> is_marked_running(const std::string& path) {
    const UniqueFd file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    struct flock lock{};
    lock.l_type = F_WRLCK;
    if (!file.valid() || ::fcntl(file.get(), F_OFD_GETLK, &lock) != 0)
        return fail_posix(errno, path);
    return lock.l_type != F_UNLCK;
}

std::int64_t seconds_since_boot() {
    return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::seconds(1);
}

}  // namespace cfsgate::health
