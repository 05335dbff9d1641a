// SPDX-License-Identifier: Apache-2.0
#include "tests/random/processes.h"

#include <fcntl.h>
#include <poll.h>
#include <spdlog/sinks/ostream_sink.h>
#include <spdlog/spdlog.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <iostream>

#include "tests/random/broken.h"

namespace cfsgate::sequences {
namespace {

/// Nothing here takes a second; what takes this long hangs, also on a busy machine.
constexpr int kPatienceMs = 120'000;

struct Pipe {
    Pipe() {
        std::array<int, 2> ends{};
        if (::pipe2(ends.data(), O_CLOEXEC) != 0) throw std::runtime_error("pipe failed");
        read.reset(ends[0]);
        write.reset(ends[1]);
    }
    UniqueFd read;
    UniqueFd write;
};

void await(const UniqueFd& fd, const std::string& what) {
    pollfd entry{fd.get(), POLLIN, 0};
    int ready = 0;
    do {
        ready = ::poll(&entry, 1, kPatienceMs);
    } while (ready < 0 && errno == EINTR);
    if (ready == 0) throw Broken("nothing hangs", what);
}

/// Up to the line feed; nothing where the other side has gone before it.
std::optional<std::string> read_line(const UniqueFd& fd, const std::string& what) {
    std::string line;
    std::array<char, 16384> piece{};
    while (true) {
        await(fd, what);
        const ssize_t count = ::read(fd.get(), piece.data(), piece.size());
        if (count < 0 && errno == EINTR) continue;
        if (count <= 0) return {};
        line.append(piece.data(), static_cast<std::size_t>(count));
        if (line.back() == '\n') return line;
    }
}

/// In a child: it ends with its sequence, and says what it has to say in the log.
void begin_child(const Places& places) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    const int log = ::open(places.log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    ::dup2(log, STDOUT_FILENO);
    ::dup2(log, STDERR_FILENO);
    auto sink = std::make_shared<spdlog::sinks::ostream_sink_mt>(std::cerr, true);
    auto logger = std::make_shared<spdlog::logger>("", std::move(sink));
    logger->set_pattern("%l: %v");
    spdlog::set_default_logger(std::move(logger));
}

pid_t fork_child() {
    std::fflush(stdout);
    const pid_t pid = ::fork();
    if (pid < 0) throw std::runtime_error("fork failed");
    return pid;
}

Ending wait_for(pid_t pid, const std::string& what) {
    const UniqueFd process(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)));
    await(process, what);
    int status = 0;
    while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    if (WIFSIGNALED(status)) return {.code = -1, .signal = WTERMSIG(status)};
    return {.code = WEXITSTATUS(status), .signal = 0};
}

UniqueFd connect_to(const std::string& path) {
    UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path.copy(&address.sun_path[0], sizeof(address.sun_path) - 1);
    const auto* generic = static_cast<const sockaddr*>(static_cast<const void*>(&address));
    if (::connect(socket.get(), generic, sizeof(address)) != 0) socket.reset();
    return socket;
}

}  // namespace

bool Ending::killed() const { return signal == SIGKILL; }

std::string Ending::text() const {
    return signal != 0 ? std::string("killed by ") + ::strsignal(signal)
                       : "exit code " + std::to_string(code);
}

DaemonProcess::~DaemonProcess() {
    if (!running()) return;
    ::kill(pid_, SIGKILL);
    while (::waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
    }
}

DaemonProcess::Started DaemonProcess::start(const ServiceOptions& options) {
    Pipe report;
    Pipe orders;
    pid_ = fork_child();
    if (pid_ == 0) {
        begin_child(places_);
        report.read.reset();
        orders.write.reset();
        ::_exit(serve(places_, clock_, options, report.write.get(), orders.read.get()));
    }
    report.write.reset();
    orders_ = std::move(orders.write);
    Started started;
    const auto said = read_line(report.read, "daemon startup");
    if (said == "ready\n") {
        socket_ = connect_to(places_.control);
        // A fault may have struck a background thread and killed the daemon already.
        started.ready = socket_.valid();
        if (!started.ready) started.ending = reap();
        return started;
    }
    if (said) started.refusal = said->substr(0, said->size() - 1);
    started.ending = reap();
    return started;
}

std::optional<nlohmann::json> DaemonProcess::ask(const nlohmann::json& request) {
    const std::string line = request.dump() + "\n";
    if (::send(socket_.get(), line.data(), line.size(), MSG_NOSIGNAL) < 0) return {};
    const auto answer = read_line(socket_, "request " + line);
    if (!answer) return {};
    return nlohmann::json::parse(*answer);
}

Ending DaemonProcess::stop() {
    socket_.reset();
    orders_.reset();
    return reap();
}

Ending DaemonProcess::kill() {
    ::kill(pid_, SIGKILL);
    return reap();
}

Ending DaemonProcess::reap() {
    socket_.reset();
    const Ending ending = wait_for(pid_, "daemon shutdown");
    orders_.reset();
    pid_ = 0;
    return ending;
}

Ending run_alone(const Places& places, const std::function<int()>& command) {
    const pid_t pid = fork_child();
    if (pid == 0) {
        begin_child(places);
        const int code = command();
        std::fflush(stdout);
        ::_exit(code);
    }
    return wait_for(pid, "offline command");
}

}  // namespace cfsgate::sequences
