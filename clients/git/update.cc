// SPDX-License-Identifier: Apache-2.0
#include "clients/git/update.h"

#include <algorithm>
#include <ctime>
#include <iterator>
#include <optional>
#include <span>
#include <utility>

#include "clients/git/commits.h"
#include "clients/instance/control_client.h"

namespace cfsgate::clients::git {
namespace {

/// For one run of `git fast-import`, whose memory grows with its input.
constexpr std::size_t kImportBytes = 8UL << 20;
constexpr std::uint64_t kEditsPerPage = 2000;

template <class Request>
Result<typename Request::Response> response_to(const std::string& control, const Request& request) {
    AnswerTo<Request> answer = ask(control, request);
    if (answer.error.name == "NotImplemented") return fail(Errno::NotSupported, kDaemonIsOlder);
    if (!answer.response) return fail(Errno::InputOutput, answer.error.text);
    auto response = answer.decoded();
    if constexpr (requires { request.raw; }) {
        // A daemon that ignores `raw` has the old filter. It can take over between two requests.
        if (!answer.response->contains("body_bytes"))
            return fail(Errno::NotSupported, kDaemonIsOlder);
        response.body = std::move(answer.body);
    }
    return response;
}

/// The state to continue from. That of another store is its oldest.
Result<responses::SavedState> fetch_base(const std::string& control,
                                         const std::optional<ExportPosition>& exported) {
    if (exported) {
        auto state = response_to(control, requests::SavedState{exported->sequence, true});
        if (!state || state->store == exported->store) return state;
    }
    return response_to(control, requests::SavedState{.raw = true});
}

/// A locked guest, a pending change or an empty file. Every other edit is open for one second, but
/// waiting for that would omit an edit that was made just before the export.
bool is_in_progress(const responses::EditedFile& edit) {
    return edit.open_seconds > 1 && edit.time + edit.open_seconds >= std::time(nullptr);
}

/// Merges the edits, which delimit and describe the commits, with the saves, which fill them.
class Exporter {
public:
    Exporter(const std::string& control, const Repository& repository,
             const std::optional<ExportPosition>& exported, const responses::SavedState& base)
        : control_(control),
          repository_(repository),
          writer_(exported, base),
          durable_(base.durable),
          saves_{.end = writer_.position().sequence, .more = true} {}

    Result<Update> run() {
        requests::FollowEdits request{{.since = "+" + std::to_string(writer_.position().sequence),
                                       .count = kEditsPerPage,
                                       .wait_ms = 0},
                                      false,
                                      durable_};
        for (bool more = true; more;) {
            responses::EditFeed page = CFSGATE_TRY(response_to(control_, request));
            if (!page.gaps.empty()) writer_.note_gap("some edits from here on are unreadable");
            std::ranges::move(page.edits, std::back_inserter(waiting_));
            CFSGATE_TRY(commit_finished());
            request.since = page.cursor;
            more = page.more;
        }
        if (waiting_.empty()) {
            CFSGATE_TRY(apply_saves_upto(durable_));
            // A newer save can belong to the same operation as these.
            if (next_save_ == saves_.saves.size()) writer_.commit_remainder();
        }
        if (writer_.buffered_bytes() > 0) CFSGATE_TRY(repository_.import(writer_.take_commands()));
        if (writer_.commit_count() > 0) CFSGATE_TRY(repository_.compact());
        return Update{writer_.commit_count(), writer_.gap_count(), writer_.position().version,
                      !waiting_.empty(), writer_.hidden()};
    }

private:
    /// Leaves the newest edits in `waiting_` if they are in progress.
    Status commit_finished() {
        auto end = waiting_.end();
        while (end != waiting_.begin() && (end[-1].sequence > durable_ || is_in_progress(end[-1])))
            --end;
        for (auto first = waiting_.begin(), last = first; first != end; first = last) {
            while (last != end && last->sequence == first->sequence) ++last;
            CFSGATE_TRY(apply_saves_upto(first->sequence));
            writer_.commit_edit({first, last});
            if (writer_.buffered_bytes() > kImportBytes)
                CFSGATE_TRY(repository_.import(writer_.take_commands()));
        }
        waiting_.erase(waiting_.begin(), end);
        return {};
    }

    /// Stops at the first later save, if there is one.
    Status apply_saves_upto(std::uint64_t sequence) {
        while (true) {
            for (; next_save_ < saves_.saves.size(); ++next_save_) {
                if (saves_.saves[next_save_].point.sequence > sequence) return {};
                writer_.apply(saves_.saves[next_save_], *saves_.body);
            }
            if (!saves_.more) return {};
            saves_ = CFSGATE_TRY(
                response_to(control_, requests::Saves{.after = saves_.end, .raw = true}));
            next_save_ = 0;
            if (saves_.store != writer_.position().store)
                return fail(Errno::Invalid,
                            "the store was replaced during the export; repeat the command");
        }
    }

    const std::string& control_;
    const Repository& repository_;
    CommitWriter writer_;
    std::uint64_t durable_;                       ///< the last record that may be exported
    std::vector<responses::EditedFile> waiting_;  ///< oldest first
    responses::Saves saves_;                      ///< the current page
    std::size_t next_save_ = 0;
};

}  // namespace

Result<Update> update_export(const std::string& control, const Repository& repository) {
    CFSGATE_TRY(repository.prepare());
    std::optional<ExportPosition> exported;
    if (const auto tip = CFSGATE_TRY(repository.tip())) exported = CFSGATE_TRY(read_position(*tip));
    Exporter exporter(control, repository, exported, CFSGATE_TRY(fetch_base(control, exported)));
    Update update = CFSGATE_TRY(exporter.run());
    update.previous_format = exported ? exported->format : 0;
    return update;
}

}  // namespace cfsgate::clients::git
