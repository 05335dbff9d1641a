// SPDX-License-Identifier: Apache-2.0
#include "clients/host/systemd.h"

#include "store/base/display.h"
#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

constexpr int kSystemctlMissing = 127;  // the exit code of a shell

bool lacks_systemd(const ProgramOutput& done) {
    return done.code == kSystemctlMissing ||
           done.errors.find("not been booted with systemd") != std::string::npos;
}

tl::unexpected<Error> systemctl_failure(const std::string& prefix, const ProgramOutput& done) {
    if (lacks_systemd(done)) return fail(Errno::NotSupported, "the host does not run systemd");
    std::vector<std::string> lines;
    for (const auto line : split_words(done.errors.empty() ? done.output : done.errors, "\n"))
        lines.emplace_back(trim(line, " \r."));
    if (lines.empty()) lines = {"systemctl exited with status " + std::to_string(done.code)};
    return fail(Errno::InputOutput, prefix + joined(lines, "; "));
}

Result<bool> judge_activity(const ProgramOutput& done) {
    constexpr int kInactive = 3;
    constexpr int kNoSuchUnit = 4;
    if (done.code == 0) return true;
    if (done.code == kInactive || done.code == kNoSuchUnit || lacks_systemd(done)) return false;
    return systemctl_failure("cannot query systemd: ", done);
}

}  // namespace

Systemd Systemd::local(std::chrono::seconds timeout) {
    return Systemd([timeout](const auto& words) { return read_program(words, timeout); });
}

Result<ProgramOutput> Systemd::call(std::vector<std::string> words) const {
    words.insert(words.begin(), "systemctl");
    auto done = run_(words);
    if (!done && done.error().code == Errno::NotFound)
        return ProgramOutput{kSystemctlMissing, "", ""};
    return done;
}

Result<Systemd::Unit> Systemd::show(const std::string& unit, const std::string& properties) const {
    const auto done = CFSGATE_TRY(call({"show", "--property=LoadState," + properties, "--", unit}));
    Unit shown;
    for (std::string_view line : split_words(done.output, "\n")) {
        std::string& value = shown.properties[std::string(take_until(line, '='))];
        if (!value.empty()) value += '\n';
        value += line;
    }
    if (done.code == 0 && !shown["LoadState"].empty()) return shown;
    return systemctl_failure("cannot query systemd: ", done);
}

Result<bool> Systemd::is_active(const std::string& unit) const {
    return judge_activity(CFSGATE_TRY(call({"--quiet", "is-active", unit})));
}

Result<std::string> Systemd::daemon_unit() {
    if (!daemon_unit_.empty()) return daemon_unit_;
    const auto units = {"cfsgated", "pve-cluster"};
    for (const char* const unit : units) {
        if (CFSGATE_TRY(is_active(unit))) return daemon_unit_ = unit;
    }
    for (const char* const unit : units) {
        if (CFSGATE_TRY(call({"--quiet", "is-enabled", unit})).code == 0)
            return daemon_unit_ = unit;
    }
    return daemon_unit_;
}

Status Systemd::perform(std::string_view verb, const std::string& unit) const {
    std::vector<std::string> words;
    for (const std::string_view word : split_words(verb)) words.emplace_back(word);
    words.push_back(unit);
    const auto done = CFSGATE_TRY(call(std::move(words)));
    return done.code == 0 ? Status() : systemctl_failure("", done);
}

Status Systemd::reset_failed(const std::string& unit) const {
    CFSGATE_TRY(call({"reset-failed", unit}));
    return {};
}

std::string Systemd::activity_script(const std::string& unit) {
    return "said=$(systemctl --quiet is-active " + unit + " 2>&1); echo " + unit + " $? $said\n";
}

Result<bool> Systemd::read_activity(std::string_view answer) {
    const auto code = static_cast<int>(parse_number(take_until(answer, ' ')).value_or(1));
    return judge_activity({code, "", std::string(answer)});
}

}  // namespace cfsgate::clients
