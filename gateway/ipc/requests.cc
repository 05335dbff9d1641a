// SPDX-License-Identifier: Apache-2.0
#include "gateway/ipc/requests.h"

#include <algorithm>
#include <cerrno>
#include <vector>

#include "gateway/file_system/activity.h"
#include "gateway/file_system/origins.h"
#include "gateway/ipc/guest_properties.h"
#include "store/base/bytes.h"
#include "store/base/text.h"
#include "store/model/path.h"

namespace cfsgate::gateway::ipc {
namespace {

enum RequestId : std::int32_t {
    kGetVersion = 1,
    kGetMembers = 2,
    kGetGuests = 3,
    kSetValue = 4,
    kGetValue = 5,
    kGetConfig = 6,
    kLogMessage = 7,
    kGetLog = 8,
    kGetMetrics = 10,
    kGetProperty = 11,
    kVerifyToken = 12,
    kGetProperties = 13,
};

constexpr std::size_t kNameFieldBytes = 256;
constexpr std::size_t kLogEntriesShown = 50;
constexpr std::uint8_t kPriorityMax = 7;
constexpr std::uint32_t kVmidMin = 100;
constexpr std::size_t kPropertiesBytesMax = 16UL << 20;
constexpr const char* kTokenFile = "priv/token.cfg";

Answer failed(int posix_errno) { return {-posix_errno}; }
Answer failed(const Error& error) { return failed(to_posix(error.code)); }

/// Text up to its NUL; the last byte of a field never counts.
std::string_view text_in(std::string_view field) {
    if (field.empty()) return field;
    field.remove_suffix(1);
    return field.substr(0, field.find('\0'));
}

/// VMIDs below 100 are nobody's; 0 stands for all.
bool is_vmid(std::uint32_t vmid) { return vmid == 0 || vmid >= kVmidMin; }

/// Takes as long whatever the token is.
bool is_same_token(std::string_view line, std::string_view token) {
    if (line.size() != token.size()) return false;
    unsigned different = 0;
    for (std::size_t i = 0; i < line.size(); ++i) {
        different |= static_cast<unsigned char>(line[i] ^ token[i]);
    }
    return different == 0;
}

/// A line of the answer, unless the guest has none of the properties.
void add_guest(std::string& text, std::uint32_t vmid, std::string_view properties) {
    if (properties.empty()) return;
    if (text.back() == '}') text += ",\n";
    text += "\"" + std::to_string(vmid) + "\":";
    text += properties;
}

}  // namespace

Answer Requests::answer(const Client& client, std::int32_t id, std::string_view body) const {
    switch (id) {
        case kGetVersion:
            Activity(files_).origins().marks().note_version_request(client.pid);
            return text(VirtualEntry::Version, body);
        case kGetMembers: return text(VirtualEntry::Members, body);
        case kGetGuests: return text(VirtualEntry::VmList, body);
        case kSetValue: return set_value(client, body);
        case kGetValue: return get_value(body);
        case kGetConfig: return get_config(client, body);
        case kLogMessage: return log_message(client, body);
        case kGetLog: return get_log(body);
        case kGetMetrics: return get_metrics(body);
        case kGetProperty: return get_property(body);
        case kVerifyToken: return verify_token(body);
        case kGetProperties: return get_properties(body);
        default: return refuse_unknown(client, id);
    }
}

Answer Requests::refuse_unknown(const Client& client, std::int32_t id) const {
    const std::size_t slot = std::min(static_cast<std::size_t>(id), is_logged_.size() - 1);
    if (!is_logged_[slot].exchange(true)) {
        log_->warn("unknown IPC operation {} from process {}; it may need a newer cfsgate", id,
                   client.pid);
    }
    return failed(ECHRNG);
}

bool Requests::reads_tree(std::int32_t id) {
    constexpr std::int32_t kFromMemory[] = {kGetVersion, kGetMembers, kGetGuests, kSetValue,
                                            kGetValue,   kLogMessage, kGetLog,    kGetMetrics};
    return std::find(std::begin(kFromMemory), std::end(kFromMemory), id) == std::end(kFromMemory);
}

Answer Requests::text(VirtualEntry entry, std::string_view body) const {
    if (!body.empty()) return failed(EINVAL);
    return {0, files_.virtual_text(entry)};
}

Answer Requests::set_value(const Client& client, std::string_view body) const {
    if (!client.may_write) return failed(EPERM);
    if (body.size() < kNameFieldBytes) return failed(EINVAL);
    const std::string_view key = text_in(body.substr(0, kNameFieldBytes));
    const Status done = values_.set(key, body.substr(kNameFieldBytes));
    if (done) return {};
    return failed(done.error().code == Errno::FileTooBig ? EFBIG : ENOMEM);
}

Answer Requests::get_value(std::string_view body) const {
    if (body.size() < 2 * kNameFieldBytes) return failed(EINVAL);
    const std::string_view key = text_in(body.substr(0, kNameFieldBytes));
    const std::string_view node = text_in(body.substr(kNameFieldBytes, kNameFieldBytes));
    auto value = values_.get(node, key);
    if (!value) return failed(value.error());
    return {0, std::move(*value)};
}

Answer Requests::get_config(const Client& client, std::string_view body) const {
    if (body.empty()) return failed(EINVAL);
    std::string path;
    for (const std::string_view part : path_components(text_in(body))) path = join_path(path, part);
    if (!client.may_write && is_private_path(path)) return failed(EPERM);
    auto content = stored_.content(path);
    if (!content) return failed(content.error());
    return {0, std::move(*content)};
}

Answer Requests::log_message(const Client& client, std::string_view body) const {
    if (!client.may_write) return failed(EPERM);
    ByteReader in(body);
    const auto priority = in.take<std::uint8_t>();
    const std::size_t user_bytes = in.take<std::uint8_t>();
    const std::size_t tag_bytes = in.take<std::uint8_t>();
    if (user_bytes == 0 || tag_bytes == 0) return failed(EINVAL);
    const std::string_view user = in.take_c_string(user_bytes);
    const std::string_view tag = in.take_c_string(tag_bytes);
    const std::string_view message = in.take_rest();
    if (in.failed() || message.empty()) return failed(EINVAL);
    if (priority > kPriorityMax) return {};
    Activity(files_).origins().marks().note_log_entry(client.pid, user, message);
    values_.report({priority, std::string(user), std::string(tag),
                    std::string(message.substr(0, message.find('\0'))), client.pid});
    return {};
}

Answer Requests::get_log(std::string_view body) const {
    constexpr std::size_t kReservedBytes = 12;
    ByteReader in(body);
    const auto count = in.take<std::uint32_t>();
    in.take_bytes(kReservedBytes);
    if (in.failed() || in.remaining() == 0) return failed(EINVAL);
    const std::string_view user = text_in(in.take_rest());
    return {
        0, replication::to_json(values_.log().newest(count == 0 ? kLogEntriesShown : count, user))};
}

Answer Requests::get_metrics(std::string_view body) const {
    if (!body.empty()) return failed(EINVAL);
    auto dump = values_.metrics();
    // The original sends its buffer's end with a text that it has just made.
    if (dump.fresh) dump.text.push_back('\0');
    return {0, std::move(dump.text)};
}

Answer Requests::get_property(std::string_view body) const {
    ByteReader in(body);
    const auto vmid = in.take<std::uint32_t>();
    if (in.failed() || in.remaining() == 0) return failed(EINVAL);
    if (!is_vmid(vmid)) return failed(EINVAL);
    return properties_of(vmid, {text_in(in.take_rest())});
}

Answer Requests::get_properties(std::string_view body) const {
    ByteReader in(body);
    const auto vmid = in.take<std::uint32_t>();
    const std::size_t count = in.take<std::uint8_t>();
    if (in.failed() || in.remaining() <= 1 || !is_vmid(vmid)) return failed(EINVAL);
    if (vmid != 0 && !stored_.has_guest(vmid)) return failed(ENOENT);
    std::vector<std::string_view> names;
    std::string_view rest = in.take_rest();
    for (std::size_t i = 0; i < count; ++i) {
        const auto end = rest.find('\0');
        if (end == std::string_view::npos || rest.front() < 'a' || rest.front() > 'z') {
            return failed(EINVAL);
        }
        // The original repeats a property that is named twice, which makes the same object, and a very long answer.
        const std::string_view name = rest.substr(0, end);
        if (std::find(names.begin(), names.end(), name) == names.end()) names.push_back(name);
        rest.remove_prefix(end + 1);
    }
    if (names.empty() || !rest.empty()) return failed(EINVAL);
    return properties_of(vmid, names);
}

Answer Requests::properties_of(std::uint32_t vmid,
                               const std::vector<std::string_view>& names) const {
    if (vmid != 0) {
        const auto config = stored_.guest(vmid);
        if (!config) return failed(config.error());
        std::string text = "{\n";
        add_guest(text, vmid, properties_to_json(*config, names));
        return {0, text + "\n}\n"};
    }
    std::string key;
    for (const std::string_view name : names) key.append(name).push_back('\0');
    const auto text =
        kept_texts_.get(key, stored_.guests_version(), [&] { return properties_of_all(names); });
    if (!text) return failed(text.error());
    return {0, **text};
}

Result<std::string> Requests::properties_of_all(const std::vector<std::string_view>& names) const {
    std::string text = "{\n";
    CFSGATE_TRY(stored_.guests([&](std::uint32_t vmid, std::string_view config) {
        if (text.size() > kPropertiesBytesMax) return;
        add_guest(text, vmid, properties_to_json(config, names));
    }));
    if (text.size() > kPropertiesBytesMax) {
        return fail(Errno::FileTooBig, "the guest properties exceed the maximum response size");
    }
    return text + "\n}\n";
}

Answer Requests::verify_token(std::string_view body) const {
    if (body.size() < 2 || body.back() != '\0') return failed(EINVAL);
    const std::string_view token = body.substr(0, body.size() - 1);
    if (token.find('\n') != std::string_view::npos || token.find('\0') != std::string_view::npos) {
        return failed(EINVAL);
    }
    const auto tokens = stored_.content(kTokenFile);
    bool known = false;
    for (std::string_view rest = tokens ? std::string_view(*tokens) : std::string_view();
         !rest.empty();) {
        known = is_same_token(take_until(rest, '\n'), token) || known;
    }
    return known ? Answer{} : failed(ENOENT);
}

}  // namespace cfsgate::gateway::ipc
