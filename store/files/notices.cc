// SPDX-License-Identifier: Apache-2.0
//
// Format 1 has five lines: "format 1", the kind, the time, the location and the message. A mass
// deletion has a sixth, which releases before 0.4 ignore: a slash and the path, together in base64.
#include "store/files/notices.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <sstream>
#include <string_view>

#include "store/base/base64.h"
#include "store/base/files.h"
#include "store/base/list_files.h"
#include "store/base/quoting.h"
#include "store/files/file_io.h"

namespace cfsgate::store {
namespace {

constexpr std::string_view kNoticePrefix = "notice.";
constexpr std::string_view kNoticeFormat = "format 1";

Result<std::string> notice_file_name(const std::string& id) {
    const bool is_valid = !id.empty() && std::ranges::all_of(id, [](unsigned char c) {
        return std::isalnum(c) != 0 || c == '-' || c == '.';
    });
    if (!is_valid) return fail(Errno::Invalid, "invalid notice ID '" + printable(id) + "'");
    return std::string(kNoticePrefix) + id;
}

Result<Notice> read_notice(const std::string& path) {
    std::istringstream in(CFSGATE_TRY(read_small_file(path)));
    Notice notice;
    std::string format;
    const bool is_complete = std::getline(in, format) && std::getline(in, notice.kind) &&
                             in >> notice.time && in.ignore() &&
                             std::getline(in, notice.location) && std::getline(in, notice.message);
    if (!is_complete || format != kNoticeFormat) {
        return fail(Errno::Corrupt, path + ": unknown format");
    }
    if (notice.kind != kMassDeletionNotice) return notice;
    std::string line;
    std::getline(in, line);
    const std::string directory = decode_base64(line).value_or("");
    if (!in.good() || !directory.starts_with('/'))
        return fail(Errno::Corrupt, path + ": invalid directory");
    notice.path = directory.substr(1);
    return notice;
}

}  // namespace

Status post_notice(const std::string& directory, const Notice& notice) {
    const std::string name = CFSGATE_TRY(notice_file_name(notice.id));
    return replace_file(directory, name,
                        std::string(kNoticeFormat) + "\n" + notice.kind + "\n" +
                            std::to_string(notice.time) + "\n" + printable(notice.location) + "\n" +
                            printable(notice.message) + "\n" +
                            (notice.path ? encode_base64("/" + *notice.path) + "\n" : ""));
}

Result<std::vector<Notice>> list_notices(const std::string& directory) {
    std::vector<Notice> notices;
    const std::string prefix = directory + "/";
    for (const std::string& name : CFSGATE_TRY(list_files(directory, kNoticePrefix))) {
        auto notice = read_notice(prefix + name);
        if (!notice && notice.error().code == Errno::NotFound) continue;  // just acknowledged
        if (!notice) {
            notice = Notice{.id = {},
                            .kind = "unreadable",
                            .location = {},
                            .message = "A notice cannot be read: " + notice.error().detail};
        }
        notice->id = name.substr(kNoticePrefix.size());
        notices.push_back(std::move(*notice));
    }
    std::ranges::stable_sort(notices, {}, &Notice::time);
    return notices;
}

Status acknowledge_notice(const std::string& directory, const std::string& id) {
    const std::string path = directory + "/" + CFSGATE_TRY(notice_file_name(id));
    if (::unlink(path.c_str()) == 0) return sync_directory(directory);
    if (errno != ENOENT) return fail_posix(errno, "cannot remove " + path);
    return fail(Errno::NotFound, "no notice '" + id + "' in " + directory + "; see cfsgate status");
}

}  // namespace cfsgate::store
