// SPDX-License-Identifier: Apache-2.0
// The one way in which restore, undo and merge change files: preview, confirm, lock, apply.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "clients/cli/arguments.h"
#include "clients/instance/control_client.h"
#include "gateway/api/responses.h"

namespace cfsgate::clients {

inline constexpr Option kForceChange{
    .name = "force", .help = "override all refusals, also those that protect a running guest"};
inline constexpr Option kAllowChange{.name = "allow",
                                     .value = "CHECK",
                                     .help = "override the refusals with this name",
                                     .repeats = true};
inline constexpr Option kPreviewedPlan{
    .name = "plan",
    .value = "DIGEST",
    .help = "refuse unless the plan is the one that --dry-run --json has returned"};
inline constexpr Option kWithoutAsking{.name = "yes,y",
                                       .help = "do not ask for confirmation on a terminal"};

/// What a command makes of a response.
struct Preview {
    responses::Changes changes;
    std::vector<std::string> lines = {};  ///< what is or would be changed
    std::string question = {};            ///< empty if it needs no confirmation
    std::vector<std::string> result = {};
    int code = kOk;
};

struct ReviewedCommand {
    /// Without a preview, it asks for one. Otherwise it asks for exactly what that has shown.
    std::function<Answer(const std::optional<nlohmann::json>& preview)> ask;
    std::function<Preview(const nlohmann::json& response)> read;
};

/// Prints the result and returns the exit code.
int run_reviewed(const Arguments& arguments, const ReviewedCommand& command);

/// Sets the fields that such requests share.
template <class Request>
void set_review_fields(Request& request, const Arguments& arguments,
                       const responses::Changes* preview) {
    request.force = arguments.has(kForceChange);
    request.allow = arguments.texts(kAllowChange);
    request.dry_run = preview == nullptr;
    if (preview == nullptr) return;
    request.plan = preview->plan;
    request.reviewed = true;
    for (const responses::PlannedGuest& guest : preview->guests)
        request.guests.push_back(guest.key);
}

/// For `restore` and `undo`. `operand`: the request's path as typed, or empty. `file_label`: what
/// the result calls the request's `file`. `without_comments`: the files in it that have lost their
/// comments; a notice names those that the plan uses. The result borrows `arguments`.
ReviewedCommand reviewed_restore(const Arguments& arguments, const requests::Restore& request,
                                 const std::string& operand, const std::string& file_label = {},
                                 const std::vector<std::string>& without_comments = {});
/// Runs that command.
int run_restore_request(const Arguments& arguments, const requests::Restore& request,
                        const std::string& operand, const std::string& file_label = {},
                        const std::vector<std::string>& without_comments = {});

}  // namespace cfsgate::clients
