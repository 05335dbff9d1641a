// SPDX-License-Identifier: Apache-2.0
// The client of the control socket for which the current thread works.
//
// Each connection has its own thread, and that thread makes the changes of its requests. On any other
// thread, such as the timer of a trial, the requester is unknown.
#pragma once

#include <sys/types.h>

#include "store/model/origin.h"

namespace cfsgate::gateway {

struct Requester {
    pid_t pid = 0;
    store::Origin person = {};  ///< only `login` and `user` are set
};

inline thread_local Requester requester;

}  // namespace cfsgate::gateway
