// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/invite_listener.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "store/base/contain.h"
#include "store/base/json.h"
#include "store/files/layout.h"
#include "store/model/invitations.h"

namespace cfsgate::gateway::daemon {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kBetweenLooks{500};
constexpr std::chrono::seconds kWithoutInvitation{30};
constexpr std::chrono::seconds kBeforeAnotherStart{2};
constexpr std::chrono::seconds kInviteStopTime{2};

/// A file that is no invitation, such as one that is just being written, never holds.
bool is_valid_invitation(std::string_view content, std::time_t now) {
    const auto invitation = parse_json(content);
    if (!invitation.is_object()) return false;
    const auto end = invitation.find(kInvitationEnd);
    return end != invitation.end() && end->is_number_integer() && end->get<std::int64_t>() > now;
}

/// The text of a file in memory, without its last line feed.
std::string read_whole(const UniqueFd& file) {
    std::string text(4096, '\0');
    const ssize_t count = ::pread(file.get(), text.data(), text.size(), 0);
    text.resize(static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
    while (!text.empty() && text.back() == '\n') text.pop_back();
    return text;
}

}  // namespace

std::string find_invite_program() {
    std::error_code error;
    const auto folder = std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
    const auto beside = folder / "cfsgate-invite";
    if (std::filesystem::exists(beside, error)) return beside;
    return folder.parent_path() / "lib/cfsgate/cfsgate-invite";
}

Result<bool> has_invitation(const store::ReadView& tree, std::time_t now) {
    const auto directory = tree.resolve(kInvitationsDirectory);
    if (!directory && directory.error().code == Errno::NotFound) return false;
    std::vector<InodeNumber> files;
    CFSGATE_TRY(
        tree.children(CFSGATE_TRY(Result<InodeNumber>(directory)), {}, [&](const auto& child) {
            files.push_back(child.inode);
            return true;
        }));
    for (const InodeNumber file : files) {
        const Inode inode = CFSGATE_TRY(tree.inode(file));
        if (is_valid_invitation(CFSGATE_TRY(tree.content(inode)), now)) return true;
    }
    return false;
}

InviteListener::InviteListener(const store::Store& store, Options options, Logger log)
    : store_(store), options_(std::move(options)), log_(std::move(log)) {
    worker_.repeat("invitations", "checking join tokens", options_.directory,
                   {options_.directory + "/" + store::kTreeFileName}, [this] { return look(); });
}

InviteListener::~InviteListener() {
    worker_.stop();
    if (process_) contain("stopping the join listener", [this] { stop(); });
}

DirectoryWorker::Next InviteListener::look() {
    if (process_) {
        if (const auto code = process_->child.wait_for({})) note_end(*code);
    }
    const auto certificate = wanted_certificate();
    if (!certificate) return {kBetweenLooks};  // the store has said why
    if (process_ && *certificate != certificate_) {
        log_->info("join listener closed at {}", options_.place);
        stop();
    }
    if (!*certificate) {
        next_start_ = {};
        last_errors_.clear();
        return {kBetweenLooks, kWithoutInvitation};
    }
    if (!process_ && Clock::now() >= next_start_) {
        if (certificate_ != *certificate) last_errors_.clear();  // a joining node has got its own
        certificate_ = *certificate;
        start();
    }
    return {kBetweenLooks};
}

Result<std::optional<Version>> InviteListener::wanted_certificate() const {
    const auto tree = CFSGATE_TRY(store_.read());
    if (!CFSGATE_TRY(has_invitation(*tree, std::time(nullptr)))) return std::optional<Version>();
    const auto file = tree->resolve("nodes/" + options_.node + "/pve-ssl.pem");
    if (!file) return std::optional(Version());  // the program says what is missing
    return std::optional(CFSGATE_TRY(tree->inode(*file)).version);
}

void InviteListener::start() {
    auto process = spawn();
    if (!process) {
        log_->error("join listener failed to start: {}; hosts cannot join through this node",
                    process.error().detail);
        next_start_ = Clock::now() + kBeforeAnotherStart;
        return;
    }
    if (last_errors_.empty()) log_->info("join listener opened at {}", options_.place);
    process_ = std::move(*process);
}

Result<InviteListener::Process> InviteListener::spawn() const {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return fail_posix(errno, "pipe");
    const UniqueFd its_input(ends[0]);
    UniqueFd input(ends[1]);
    UniqueFd errors = CFSGATE_TRY(make_memory_file());
    const ProcessOptions options{.input = its_input.get(),
                                 .output = errors.get(),
                                 .errors = errors.get(),
                                 .reset_signals = true,
                                 .close_descriptors = true};
    ChildProcess child = CFSGATE_TRY(
        ChildProcess::start({options_.program, options_.node, options_.place}, options));
    return Process{std::move(child), std::move(input), std::move(errors)};
}

/// Closes its input, and ends it by force if that is not enough.
void InviteListener::stop() {
    process_->input.reset();
    if (!process_->child.wait_for(kInviteStopTime)) {
        const auto killed = process_->child.kill(SIGKILL, kInviteStopTime);
        if (!killed) log_->warn("cannot stop the join listener: {}", killed.error().detail);
    }
    const std::string said = read_whole(process_->errors);
    if (!said.empty()) log_->info("join listener: {}", said);
    process_.reset();
}

/// It has ended by itself. The same reason is told once.
void InviteListener::note_end(int exit_code) {
    std::string errors = read_whole(process_->errors);
    if (errors.empty()) errors = "exited with status " + std::to_string(exit_code);
    // A joining node receives the token before it has a certificate.
    if (errors != last_errors_ && certificate_ == Version()) {
        log_->warn("join listener waits for this node's certificate: {}", errors);
    } else if (errors != last_errors_) {
        log_->error("join listener failed: {}: {}; hosts cannot join through this node; retrying",
                    options_.program, errors);
    }
    last_errors_ = std::move(errors);
    process_.reset();
    next_start_ = Clock::now() + kBeforeAnotherStart;
}

}  // namespace cfsgate::gateway::daemon
