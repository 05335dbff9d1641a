// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/mail_state.h"

#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <tuple>
#include <utility>

#include "gateway/api/codec.h"
#include "store/base/directories.h"
#include "store/base/files.h"
#include "store/base/json.h"
#include "store/base/quoting.h"

namespace cfsgate::clients {
namespace {

constexpr const char* kMailStateOnDisk = "/var/lib/cfsgate-health/mail-state";
constexpr const char* kMailStateSuffix = ".mail-state";
constexpr std::size_t kMailStateBytesMax = 16UL << 20;

/// What must outlast a reboot.
auto lasting_facts(const MailTopics& topics) {
    std::vector<std::tuple<std::string, std::string, std::uint64_t, bool>> facts;
    for (const MailTopic& topic : topics) {
        if (topic.told > 0 || topic.is_due || topic.ends > 0)
            facts.emplace_back(topic.id, topic.node, topic.told, topic.is_due);
    }
    return facts;
}

Status write_mail_state(const std::string& path, const MailState& state, Flush flush) {
    Status written = make_directory(std::filesystem::path(path).parent_path(), 0750);
    const std::string text =
        codec::encode(state).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    if (written) written = write_file_atomically(path, text, 0600, flush);
    if (!written)
        std::fprintf(stderr, "warning: cannot save the mail state: %s\n",
                     printable(written.error().detail).c_str());
    return written;
}

}  // namespace

Result<MailState> parse_mail_state(const std::string& text) {
    const nlohmann::json document = parse_json(text);
    MailState state;
    std::vector<std::string> malformed;
    MailState::fields(state, codec::FieldReader(document, "", malformed));
    if (state.format == 1 && malformed.empty() && document.contains("topics")) return state;
    return fail(Errno::Corrupt, "it is corrupt, or from a newer cfsgate");
}

MailState load_mail_state(const std::string& control) {
    MailState newest;
    for (const std::string& path : {control + kMailStateSuffix, std::string(kMailStateOnDisk)}) {
        const auto text = read_small_file(path, kMailStateBytesMax);
        auto state = text ? parse_mail_state(*text) : tl::unexpected(text.error());
        if (state && state->serial > newest.serial) newest = std::move(*state);
        if (state || state.error().code == Errno::NotFound) continue;
        std::fprintf(stderr, "warning: discarding %s: %s\n", printable(path).c_str(),
                     printable(state.error().detail).c_str());
        ::unlink(path.c_str());  // on failure, the next run warns again
    }
    return newest;
}

Status save_mail_state(const std::string& control, MailState& state, const MailTopics& topics) {
    if (topics == state.topics) return {};
    const bool must_last = lasting_facts(topics) != lasting_facts(state.topics);
    state.topics = topics;
    ++state.serial;
    const Status in_memory = write_mail_state(control + kMailStateSuffix, state, Flush::No);
    if (in_memory && !must_last) return {};
    const Status on_disk = write_mail_state(kMailStateOnDisk, state, Flush::Yes);
    return in_memory ? in_memory : on_disk;
}

}  // namespace cfsgate::clients
