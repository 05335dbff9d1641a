// SPDX-License-Identifier: Apache-2.0
#include "clients/text/history_status.h"

#include "clients/text/json_fields.h"
#include "clients/text/listing.h"
#include "clients/text/output.h"

namespace cfsgate::clients {
namespace {

std::string configured_days(const responses::History& history) {
    const std::uint64_t days = history.configured_seconds / (24ULL * 3600);
    return std::to_string(days) + (days == 1 ? " day" : " days");
}

Trouble other_trial(const responses::Trial& trial) {
    const std::string subject = joined(trial.paths) + ", started on " + trial.node + ",";
    if (trial.rolled_back) {
        std::string text = "The trial of " + subject + " was rolled back at " +
                           time_text(static_cast<std::time_t>(*trial.rolled_back));
        for (const std::string& note : trial.notes) text += "; " + note;
        return {text, "cfsgate history shows the changes. This note ends after a day", true};
    }
    if (trial.seconds_left == 0) {
        return {"The trial of " + subject + " has expired, but that node has not rolled it back",
                "Run cfsgate try --rollback, or cfsgate confirm to keep the changes", true};
    }
    return {"The trial of " + subject + " will be rolled back in " +
                std::to_string(trial.seconds_left) + " s",
            "To keep the changes, run cfsgate confirm", true};
}

}  // namespace

std::string history_fact(const responses::History& history) {
    return "since " + time_text(history.oldest.value_or(0)) + ", limit " + configured_days(history);
}

std::vector<Trouble> history_troubles(const responses::Status& status) {
    std::vector<Trouble> found;
    if (const auto& history = status.history; history && history->failure) {
        found.push_back({"History cannot be condensed: " + *history->failure,
                         "Fix the cause and run cfsgate snapshot, or old changes expire early",
                         true});
    }
    if (const auto& history = status.history; history && history->is_short) {
        found.push_back({"History reaches back only to " + time_text(history->oldest.value_or(0)) +
                             ", less than the configured " + configured_days(*history),
                         "If it does not grow, raise history-mib or list frequently rewritten "
                         "files in history-ignore",
                         true});
    }
    for (const responses::Trial& trial : status.other_trials) found.push_back(other_trial(trial));
    if (!status.trial) return found;
    const std::string paths = status.trial->paths.empty() ? "a trial" : joined(status.trial->paths);
    if (status.trial->failure) {
        found.push_back(
            {"The rollback of " + paths + " is overdue: " + *status.trial->failure,
             "It is retried until it succeeds; to keep the changes, run cfsgate confirm"});
    } else {
        found.push_back({"Changes to " + paths + " will be rolled back in " +
                             std::to_string(status.trial->seconds_left) + " s",
                         "To keep them, run cfsgate confirm", true});
    }
    return found;
}

}  // namespace cfsgate::clients
