// SPDX-License-Identifier: Apache-2.0
#include "store/base/contain.h"

#include <atomic>
#include <cstdio>
#include <exception>
#include <utility>

namespace cfsgate {
namespace {

/// A loop that fails at each turn must not fill the log.
constexpr std::uint64_t kToldAtFirst = 20;
constexpr std::uint64_t kToldThen = 1000;  ///< one of so many

std::atomic<std::uint64_t> count{0};

std::function<void(const std::string&)>& observer() {
    static std::function<void(const std::string&)> the_observer;
    return the_observer;
}

std::string describe_current() {
    try {
        throw;
    } catch (const std::exception& error) {
        return error.what();
    } catch (...) {
        return "unknown exception type";
    }
}

}  // namespace

void observe_exceptions(std::function<void(const std::string&)> told) {
    observer() = std::move(told);
}

std::uint64_t contained_exceptions() { return count; }

Error detail::on_contained(const char* what) noexcept {
    const std::uint64_t number = ++count;
    // Memory may be what is missing.
    try {
        const std::string why =
            std::string("unexpected exception while ") + what + ": " + describe_current();
        if (number <= kToldAtFirst || number % kToldThen == 0) {
            if (observer()) {
                observer()(why);
            } else {
                std::fprintf(stderr, "cfsgate: %s\n", why.c_str());
            }
        }
        return {Errno::InputOutput, why + "; this is a bug, please report it"};
    } catch (...) {
        return {Errno::InputOutput, {}};
    }
}

}  // namespace cfsgate
