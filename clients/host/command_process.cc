// SPDX-License-Identifier: Apache-2.0
#include "clients/host/command_process.h"

namespace cfsgate::clients {

Result<int> run_program(const std::vector<std::string>& words, std::chrono::seconds limit,
                        Messages messages) {
    ProcessOptions options;
    if (messages == Messages::Hide) options.errors = ProcessOptions::kDevNull;
    ChildProcess child = CFSGATE_TRY(ChildProcess::start(words, options));
    return child.finish_within(limit);
}

Result<ProgramOutput> follow_program(const std::vector<std::string>& words, std::string_view input,
                                     const std::function<void(std::string_view)>& say) {
    constexpr std::chrono::milliseconds kBetweenReads{100};
    const UniqueFd given = CFSGATE_TRY(make_memory_file(input));
    const UniqueFd printed = CFSGATE_TRY(make_memory_file());
    const ProcessOptions options{.input = given.get(),
                                 .output = printed.get(),
                                 .errors = printed.get(),
                                 .reset_signals = true};
    ChildProcess child = CFSGATE_TRY(ChildProcess::start(words, options));
    ProgramOutput done;
    while (true) {
        const auto code = child.wait_for(kBetweenReads);
        const std::string news = read_memory_file(printed, done.output.size());
        if (!news.empty()) say(news);
        done.output += news;
        if (!code && code.error().code == Errno::TimedOut) continue;
        if (!code) return tl::unexpected(code.error());
        done.code = *code;
        return done;
    }
}

Result<int> feed_program(const std::vector<std::string>& words, std::string_view input) {
    const UniqueFd file = CFSGATE_TRY(make_memory_file(input));
    ChildProcess child = CFSGATE_TRY(ChildProcess::start(words, {.input = file.get()}));
    return child.wait();
}

}  // namespace cfsgate::clients
