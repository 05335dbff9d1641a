// SPDX-License-Identifier: Apache-2.0
#include "clients/git/update.h"

#include <algorithm>
#include <ctime>
#include <optional>
#include <span>
#include <utility>

#include "clients/git/commits.h"
#include "clients/history/spool.h"
#include "clients/instance/control_client.h"

namespace cfsgate::clients::git {
namespace {

/// For one run of `git fast-import`, whose memory grows with its input.
constexpr std::size_t kImportBytes = 8UL << 20;

template <class Request>
Result<nlohmann::json> response_to(const std::string& control, const Request& request) {
    Answer answer = ask(control, request);
    if (answer.response) return std::move(*answer.response);
    if (answer.error.name == "NotImplemented")
        return fail(Errno::NotSupported,
                    "the running daemon is older than this command; restart it");
    return fail(Errno::InputOutput, answer.error.text);
}

/// The state to continue from. That of another store is its oldest.
Result<responses::SavedState> fetch_base(const std::string& control,
                                         const std::optional<ExportPosition>& exported) {
    if (exported) {
        responses::SavedState state = responses::decode<responses::SavedState>(
            CFSGATE_TRY(response_to(control, requests::SavedState{.from = exported->sequence})));
        if (state.store == exported->store) return state;
    }
    return responses::decode<responses::SavedState>(
        CFSGATE_TRY(response_to(control, requests::SavedState{})));
}

/// A locked guest, a pending change or an empty file. Every other edit is open for one second, but
/// waiting for that would omit an edit that was made just before the export.
bool is_in_progress(const responses::EditedFile& edit) {
    return edit.open_seconds > 1 && edit.time + edit.open_seconds >= std::time(nullptr);
}

/// Merges the edits, which delimit and describe the commits, with the saves, which fill them.
class Exporter {
public:
    /// `durable`: the last record that may be exported.
    Exporter(const std::string& control, const Repository& repository, CommitWriter writer,
             std::uint64_t durable)
        : control_(control),
          repository_(repository),
          writer_(std::move(writer)),
          durable_(durable),
          saves_{.end = writer_.position().sequence, .more = true} {}

    Result<Update> run() {
        Spool pages(repository_.directory());
        CFSGATE_TRY(list_edits(pages));
        CFSGATE_TRY(pages.replay([this](const nlohmann::json& page) -> Result<bool> {
            CFSGATE_TRY(commit_page(responses::decode<responses::Edits>(page).edits));
            return true;
        }));
        if (!is_waiting_) {
            CFSGATE_TRY(apply_saves_upto(durable_));
            // A newer save can belong to the same operation as these.
            if (next_save_ == saves_.saves.size()) CFSGATE_TRY(writer_.commit_remainder());
        }
        if (writer_.buffered_bytes() > 0) CFSGATE_TRY(repository_.import(writer_.take_commands()));
        if (writer_.commit_count() > 0) CFSGATE_TRY(repository_.compact());
        return Update{writer_.commit_count(), writer_.gap_count(), writer_.position().version,
                      is_waiting_};
    }

private:
    Status list_edits(Spool& pages) {
        requests::History request{.after = writer_.position().sequence};
        bool has_gap = false;
        for (bool more = true; more;) {
            const nlohmann::json response = CFSGATE_TRY(response_to(control_, request));
            const responses::Edits page = responses::decode<responses::Edits>(response);
            has_gap = has_gap || !page.gaps.empty();
            if (page.edits.empty()) break;
            for (const responses::EditedFile& edit : page.edits) {
                if (last_edit_ != 0) break;
                if (edit.sequence > durable_ || is_in_progress(edit)) {
                    is_waiting_ = true;
                } else {
                    last_edit_ = edit.sequence;
                }
            }
            request.before = page.edits.back().sequence;
            CFSGATE_TRY(pages.add(request.before, response));
            more = page.more;
        }
        if (has_gap) writer_.note_gap("some edits from here on are unreadable");
        return {};
    }

    /// `files` are newest first.
    Status commit_page(std::span<const responses::EditedFile> files) {
        while (!files.empty() && files.back().sequence <= last_edit_) {
            const std::uint64_t sequence = files.back().sequence;
            const auto first =
                std::partition_point(files.begin(), files.end(),
                                     [&](const auto& file) { return file.sequence > sequence; });
            CFSGATE_TRY(apply_saves_upto(sequence));
            CFSGATE_TRY(writer_.commit_edit({first, files.end()}));
            if (writer_.buffered_bytes() > kImportBytes)
                CFSGATE_TRY(repository_.import(writer_.take_commands()));
            files = {files.begin(), first};
        }
        return {};
    }

    /// Stops at the first later save, if there is one.
    Status apply_saves_upto(std::uint64_t sequence) {
        while (true) {
            for (; next_save_ < saves_.saves.size(); ++next_save_) {
                if (saves_.saves[next_save_].point.sequence > sequence) return {};
                writer_.apply(std::move(saves_.saves[next_save_]));
            }
            if (!saves_.more) return {};
            saves_ = responses::decode<responses::Saves>(
                CFSGATE_TRY(response_to(control_, requests::Saves{.after = saves_.end})));
            next_save_ = 0;
            if (saves_.store != writer_.position().store)
                return fail(Errno::Invalid,
                            "the store was replaced during the export; repeat the command");
        }
    }

    const std::string& control_;
    const Repository& repository_;
    CommitWriter writer_;
    std::uint64_t durable_;
    std::uint64_t last_edit_ = 0;  ///< the record of the newest edit to export
    bool is_waiting_ = false;      ///< there are newer edits
    responses::Saves saves_;       ///< the current page
    std::size_t next_save_ = 0;
};

}  // namespace

Result<Update> update_export(const std::string& control, const Repository& repository) {
    CFSGATE_TRY(repository.prepare());
    std::optional<ExportPosition> exported;
    if (const auto tip = CFSGATE_TRY(repository.tip())) exported = CFSGATE_TRY(read_position(*tip));
    responses::SavedState base = CFSGATE_TRY(fetch_base(control, exported));
    const std::uint64_t durable = base.durable;
    CommitWriter writer = CFSGATE_TRY(CommitWriter::start(exported, std::move(base)));
    return Exporter(control, repository, std::move(writer), durable).run();
}

}  // namespace cfsgate::clients::git
