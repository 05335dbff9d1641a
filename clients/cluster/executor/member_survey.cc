// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/executor/member_survey.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

namespace cfsgate::clients {
namespace {

constexpr std::chrono::seconds kSurveyTimeout{30};
constexpr std::chrono::seconds kBootSurveyTimeout{4};
/// How long to retry members, which are queried in parallel. The kernel needs slightly longer to
/// find that a host on the same network is off, so such a member is tried once.
constexpr std::chrono::milliseconds kForMember{2500};
/// The same while this host has no route to them. corosync could not reach them either.
constexpr std::chrono::milliseconds kForOwnNetwork{8000};

/// The best response so far.
enum class Heard : std::uint8_t { Nobody, Somebody, Quorum };

/// Whether SSH reached the host and failed for a reason that waiting does not remove. ssh has one
/// exit code for all failures, and does not translate its messages.
bool is_ssh_rejection(std::string_view error) {
    constexpr std::array kRejections{"Permission denied", "Host key verification failed",
                                     "Too many authentication failures",
                                     "No such file or directory"};
    return std::ranges::any_of(
        kRejections, [&](const char* text) { return error.find(text) != std::string_view::npos; });
}

/// Retries until any member with quorum has responded, because the network or the other hosts may
/// still be starting. A member without quorum may have missed the same changes.
Result<CorosyncFiles> ask_for_files(Environment& environment, const ListedNode& member,
                                    const std::string& key_path, std::atomic<Heard>& heard) {
    constexpr std::chrono::milliseconds kRetryInterval{500};
    const auto node =
        environment.remote({Target::Kind::Ssh, member.name, {{0, address_of(member)}}});
    const auto start = environment.clock().elapsed();
    while (true) {
        auto files = node->corosync_files(key_path, kBootSurveyTimeout);
        if (files && files->stored.empty() && files->running.empty())
            files = fail(Errno::NotFound, "it has no /etc/pve/corosync.conf yet");
        Heard nobody = Heard::Nobody;
        if (files) heard.compare_exchange_strong(nobody, Heard::Somebody);
        if (files && files->quorate) heard = Heard::Quorum;
        if (!files && is_ssh_rejection(files.error().detail)) return files;
        const bool has_no_route =
            !files && files.error().detail.ends_with("Network is unreachable");
        const auto limit = heard == Heard::Nobody && has_no_route ? kForOwnNetwork : kForMember;
        const bool is_late = environment.clock().elapsed() > start + limit;
        if (files || heard == Heard::Quorum || is_late) return files;
        environment.clock().sleep(kRetryInterval);
    }
}

Survey survey_each(Environment& environment, const std::vector<ListedNode>& members,
                   const std::function<Result<CorosyncFiles>(const ListedNode&)>& ask) {
    Survey survey(members.size());
    environment.run_parallel(members.size(), [&](std::size_t i) {
        survey[i] = {members[i].name, address_of(members[i]), ask(members[i])};
    });
    return survey;
}

}  // namespace

std::vector<ListedNode> other_members_in(const std::string& configuration,
                                         const std::string& self) {
    std::vector<ListedNode> others = members_in(configuration);
    std::erase_if(others, [&](const ListedNode& member) { return member.name == self; });
    return others;
}

Survey survey_members(Environment& environment, const std::vector<ListedNode>& members) {
    return survey_each(environment, members, [&](const ListedNode& member) {
        return environment.remote(Target::member(member))->corosync_files("", kSurveyTimeout);
    });
}

Survey survey_members_at_boot(Environment& environment, const std::vector<ListedNode>& members,
                              const std::string& key_path) {
    std::atomic<Heard> heard{Heard::Nobody};
    return survey_each(environment, members, [&](const ListedNode& member) {
        return ask_for_files(environment, member, key_path, heard);
    });
}

}  // namespace cfsgate::clients
