// SPDX-License-Identifier: Apache-2.0
// The last line against exceptions. Ours are errors as values, but a library may throw, memory may run
// out, and std::map::at() throws where we are mistaken. An exception that leaves the function of a thread
// or a callback of a C library ends the process, and /etc/pve is gone for everybody on the host.
//
// So a thread runs every request and every turn of its loop in contain(), and a callback that C calls all
// it does. Objects end as the exception passes (transactions are undone, locks are given back), and
// whoever waits gets an error. Where that leaves anything in doubt, the caller of contain() has to begin
// anew: the store goes into its error state, a node leaves its group, a connection is closed.
#pragma once

#include <cxxabi.h>

#include <cstdint>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>

#include "store/base/result.h"

namespace cfsgate {

/// Told of each exception that was contained, as a sentence for the log; of many in a row only of some.
/// Without an observer it goes to standard error. Set it before there are threads.
void observe_exceptions(std::function<void(const std::string&)> observer);
/// How many there were since the start. Each is a bug.
std::uint64_t contained_exceptions();

namespace detail {
/// For use in a catch block.
Error on_contained(const char* what) noexcept;

template <class T>
struct Contained {
    using Type = Result<T>;
};
template <class T>
struct Contained<Result<T>> {
    using Type = Result<T>;
};
template <>
struct Contained<void> {
    using Type = bool;
};
}  // namespace detail

/// Does `work` and returns its result. An exception is told of and becomes an error of InputOutput. Where
/// there is no result, the return value is false after an exception. `what` says what was being done,
/// for the log: "answering a request of the control socket".
template <class Work>
auto contain(const char* what, Work&& work) ->
    typename detail::Contained<std::invoke_result_t<Work&>>::Type {
    try {
        if constexpr (std::is_void_v<std::invoke_result_t<Work&>>) {
            work();
            return true;
        } else {
            return work();
        }
    } catch (const abi::__forced_unwind&) {
        throw;  // how pthread_exit() and pthread_cancel() end a thread
    } catch (...) {
        Error error = detail::on_contained(what);
        if constexpr (std::is_void_v<std::invoke_result_t<Work&>>) {
            return false;
        } else {
            return tl::unexpected<Error>(std::move(error));  // a copy could throw again
        }
    }
}

}  // namespace cfsgate
