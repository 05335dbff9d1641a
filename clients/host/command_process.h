// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/process.h"
#include "store/base/result.h"

namespace cfsgate::clients {

enum class Messages : std::uint8_t { Show, Hide };  ///< what the program prints on stderr

/// Runs a program, found in PATH, to its end. The exit code; 128 and more for a signal.
/// Errors: TimedOut, then it was killed, or hangs where nothing can kill it; what the system says.
Result<int> run_program(const std::vector<std::string>& words, std::chrono::seconds limit,
                        Messages messages);

/// Runs it without a time limit. All that it prints goes to `say` as it comes, and is `output`.
Result<ProgramOutput> follow_program(const std::vector<std::string>& words, std::string_view input,
                                     const std::function<void(std::string_view)>& say);

/// The same with this process's own output; it may take as long as it wants.
Result<int> feed_program(const std::vector<std::string>& words, std::string_view input);

}  // namespace cfsgate::clients
