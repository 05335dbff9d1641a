// SPDX-License-Identifier: Apache-2.0
#include "store/pve/vzdump_cron.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "store/pve/text.h"

namespace cfsgate::pve {
namespace {

/// Splits as a shell does, but leaves the quotes in place. Nothing if a quote is not closed.
std::optional<std::vector<std::string_view>> split_shell_words(std::string_view text) {
    std::vector<std::string_view> words;
    while (!(text = trim(text)).empty()) {
        char quote = 0;
        std::size_t end = 0;
        for (; end < text.size(); ++end) {
            const char letter = text[end];
            if (quote == 0 && kWhitespace.find(letter) != std::string_view::npos) break;
            if (letter == '\\' && quote != '\'') {
                ++end;
            } else if (quote == 0 && (letter == '\'' || letter == '"')) {
                quote = letter;
            } else if (letter == quote) {
                quote = 0;
            }
        }
        if (quote != 0 || end > text.size()) return {};
        words.push_back(text.substr(0, end));
        text.remove_prefix(end);
    }
    return words;
}

std::string_view without_quotes(std::string_view word) {
    const bool is_quoted = word.size() >= 2 && word.front() == word.back() &&
                           (word.front() == '\'' || word.front() == '"');
    return is_quoted ? word.substr(1, word.size() - 2) : word;
}

std::optional<CronJob> parse_cron_job(std::string_view line) {
    constexpr std::size_t kCommandWord = 6;  // after the schedule and the user
    const auto words = split_shell_words(line);
    if (!words || words->size() <= kCommandWord || (*words)[kCommandWord - 1] != "root") return {};
    CronJob job{line, (*words)[kCommandWord], {}};
    const std::string_view program = job.command.substr(job.command.rfind('/') + 1);
    if (program != "vzdump" && program != "#vzdump") return {};
    for (std::size_t i = kCommandWord + 1; i < words->size(); ++i) {
        const char* const begin = (*words)[i - 1].data() + (*words)[i - 1].size();
        std::string_view option = "vmid";
        std::string_view value = (*words)[i];
        if (value.starts_with('-')) {
            value.remove_prefix(std::min(value.find_first_not_of('-'), value.size()));
            option = value.substr(0, value.find('='));
            const bool has_equals = option.size() < value.size();
            value.remove_prefix(option.size() + (has_equals ? 1 : 0));
            if (!has_equals && i + 1 < words->size() && !(*words)[i + 1].starts_with('-')) {
                value = (*words)[++i];
            }
        }
        job.arguments.push_back({option, without_quotes(value), {begin, value.end()}});
    }
    return job;
}

}  // namespace

CronFile parse_vzdump_cron(std::string_view text) {
    CronFile file;
    for (const std::string_view line : split_lines(text)) {
        const std::string_view content = trim(line);
        if (content.empty() || content.starts_with('#') || content.starts_with("PATH")) continue;
        if (auto job = parse_cron_job(line)) {
            file.jobs.push_back(std::move(*job));
        } else {
            file.ignored.push_back(line);
        }
    }
    return file;
}

}  // namespace cfsgate::pve
