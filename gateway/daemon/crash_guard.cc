// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/crash_guard.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <iterator>
#include <utility>

#include "store/files/layout.h"
#include "store/store.h"

namespace cfsgate::gateway::daemon {
namespace {

struct Guarded {
    int signal;
    const char* text;
    struct sigaction before{};
};

// A signal handler reads them, and may call next to nothing; so they are ready before.
Guarded guarded[] = {
    {SIGBUS, "SIGBUS: cannot read a page of tree.mdb"},
    {SIGSEGV, "SIGSEGV"},
    {SIGABRT, "SIGABRT"},
};
char tree_file[4096];
char aside_file[4096];

void say(const char* text) {
    // Nobody can be told of a failure.
    if (::write(STDERR_FILENO, text, std::strlen(text)) < 0) return;
}

/// A signal that somebody has sent tells nothing of the tree.
bool is_our_own(const siginfo_t& info) {
    return info.si_code > 0 || (info.si_code == SI_TKILL && info.si_pid == ::getpid());
}

/// Whether the address is in a mapping that cannot be tree.mdb, which is shared and read-only.
/// A line of /proc/self/maps starts with "BEGIN-END PERMISSIONS".
bool is_in_other_mapping(const void* fault) {
    const auto address = reinterpret_cast<std::uintptr_t>(fault);
    const int maps = ::open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
    if (maps < 0) return false;
    bool other = false;
    std::array<char, 64> line{};
    std::size_t size = 0;
    for (char byte = 0; !other && ::read(maps, &byte, 1) == 1;) {
        if (size < line.size()) line[size++] = byte;
        if (byte != '\n') continue;
        const char* const last = line.data() + std::exchange(size, 0);
        std::uintptr_t begin = 0;
        std::uintptr_t end = 0;
        const char* at = std::from_chars(line.data(), last, begin, 16).ptr;
        at = std::from_chars(at + 1, last, end, 16).ptr;
        other = begin <= address && address < end && std::strncmp(at, " r--s", 5) != 0;
    }
    ::close(maps);
    return other;
}

void on_crash(int signal, siginfo_t* info, void*) {
    const int error = errno;
    const Guarded* found = std::find_if(std::begin(guarded), std::end(guarded),
                                        [&](const Guarded& one) { return one.signal == signal; });
    if (signal == SIGBUS && info->si_code > 0 && is_in_other_mapping(info->si_addr)) {
        say("cfsgated: SIGBUS in a mapped file other than tree.mdb; check for a full or failing "
            "disk\n");
    } else if (is_our_own(*info)) {
        const bool aside = std::rename(tree_file, aside_file) == 0;
        say("cfsgated: ");
        say(found->text);
        say(aside ? "; tree.mdb was moved aside and will be rebuilt at the next start\n" : "\n");
    }
    ::sigaction(signal, &found->before, nullptr);
    // A signal of the processor or of abort() comes again by itself.
    if (!is_our_own(*info)) ::raise(signal);
    errno = error;
}

Status put(char (&field)[4096], const std::string& path) {
    if (path.size() >= sizeof(field)) return fail(Errno::NameTooLong, path);
    path.copy(field, path.size());
    return {};
}

}  // namespace

Status install_crash_guard(const std::string& state_directory) {
    const std::string tree = store::kTreeFileName;
    CFSGATE_TRY(put(tree_file, state_directory + "/" + tree));
    CFSGATE_TRY(put(aside_file, state_directory + "/" + store::kDamagedTreeName));
    for (Guarded& one : guarded) {
        struct sigaction action{};
        action.sa_sigaction = on_crash;
        action.sa_flags = SA_SIGINFO | SA_ONSTACK;
        sigemptyset(&action.sa_mask);
        if (::sigaction(one.signal, &action, &one.before) != 0) return fail_posix(errno, one.text);
    }
    return {};
}

}  // namespace cfsgate::gateway::daemon
