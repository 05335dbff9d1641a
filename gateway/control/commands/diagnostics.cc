// SPDX-License-Identifier: Apache-2.0
// The requests that inspect this node, other than `status`.
#include "gateway/control/command.h"
#include "gateway/control/metrics_text.h"
#include "gateway/nfs/service.h"
#include "gateway/queries/queries.h"
#include "store/files/journal_reader.h"
#include "store/history/history.h"
#include "store/rescue/checker.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

/// On disk, a corrupt record in the newest segment can look like the end of the journal.
Status note_early_end(const store::PastSource& source, const store::Store& store,
                      store::CheckReport& report) {
    const Sequence synced = store.journal_status().synced;
    const auto journal =
        CFSGATE_TRY(store::JournalReader::open(source.directory, source.ids.store));
    if (journal.segments().empty()) return fail(Errno::NotFound, "it has no readable segment");
    const store::JournalSegment& newest = journal.segments().back();
    const auto end = CFSGATE_TRY(journal.read_forward(
        newest, newest.first, [](Sequence, std::string_view) -> Result<bool> { return true; }));
    if (!end || end->next > synced) return {};
    report.notes.push_back(
        {"the journal", "records " + std::to_string(end->next.value()) + " to " +
                            std::to_string(synced.value()) +
                            " cannot be read; stop and start the daemon, or the store will need a "
                            "repair after a power failure"});
    return {};
}

}  // namespace

Result<responses::Checked> respond(ControlContext& context, const requests::Check&,
                                   const std::stop_token&) {
    store::CheckReport report = CFSGATE_TRY(store::check_tree(*CFSGATE_TRY(context.store.read())));
    {
        const MutexLock lock(context.past_mutex);
        const auto history = CFSGATE_TRY(store::History::open(context.state_directory));
        CFSGATE_TRY(store::check_saves(history.source(), report));
        const Status ended = note_early_end(history.source(), context.store, report);
        if (!ended)
            report.notes.push_back({"the journal", "cannot read it: " + ended.error().detail});
    }
    return queries::describe_check(report, "tree");
}

Result<responses::Metrics> respond(ControlContext& context, const requests::Metrics&,
                                   const std::stop_token&) {
    return responses::Metrics{metrics_text(CFSGATE_TRY(full_status(context, false)))};
}

Result<responses::NfsClients> respond(ControlContext& context, const requests::NfsClients&,
                                      const std::stop_token&) {
    auto clients = CFSGATE_TRY(context.nfs->clients());
    return responses::NfsClients{std::move(clients)};
}

}  // namespace cfsgate::gateway::daemon
