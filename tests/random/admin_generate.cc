// SPDX-License-Identifier: Apache-2.0
// Short sequences of changes, restarts and administrator actions on config.db and archives.
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "tests/random/act.h"
#include "tests/support/prng.h"

namespace cfsgate::sequences {
namespace {

using Kind = Act::Kind;

struct Choice {
    Kind kind;
    std::size_t running;  ///< the weight while the daemon runs
    std::size_t stopped;
    std::size_t calls;  ///< about how many calls change a file; 0 if it takes no fault
};

constexpr std::array<Choice, 18> kAdminChoices{{
    {Kind::Write, 10, 0, 4},
    {Kind::Save, 8, 0, 3},
    {Kind::Remove, 4, 0, 3},
    {Kind::Snapshot, 2, 0, 10},
    {Kind::UpdateCopy, 10, 0, 40},
    {Kind::Stop, 7, 0, 50},
    {Kind::Kill, 3, 0, 0},
    {Kind::PowerCut, 3, 2, 0},
    {Kind::Start, 0, 12, 70},
    {Kind::CopyDatabase, 5, 2, 0},
    {Kind::PutBack, 4, 6, 0},
    {Kind::SetRow, 6, 5, 0},
    {Kind::DeleteRow, 3, 2, 0},
    {Kind::Vacuum, 1, 1, 0},
    {Kind::DeleteDatabase, 1, 2, 0},
    {Kind::Archive, 4, 3, 0},
    {Kind::Unpack, 0, 10, 0},
    {Kind::Acknowledge, 1, 1, 3},
}};
constexpr std::size_t kAdminActsMin = 4;
constexpr std::size_t kAdminActsMore = 12;
/// Fills most of a journal segment.
constexpr std::uint64_t kLargeBytes = 12'000;

class AdminGenerator {
public:
    /// Each sequence favors some kinds of action and omits others.
    explicit AdminGenerator(std::uint64_t seed) : prng_(seed), fault_rarity_(2 + prng_.below(12)) {
        for (Choice choice : kAdminChoices) {
            const bool essential = choice.kind == Kind::Start || choice.kind == Kind::Stop ||
                                   choice.kind == Kind::Write;
            const std::size_t factor = prng_.one_in(3) ? 3 : essential || !prng_.one_in(3) ? 1 : 0;
            choice.running *= factor;
            choice.stopped *= factor;
            choices_.push_back(choice);
        }
    }

    std::vector<Act> run() {
        acts_.push_back({.kind = Kind::KeepConfigDb});
        add({Kind::Start, 0, 0, prng_.one_in(4) ? 90U : 0U});
        add({Kind::Write, 0, 0, 0});
        add({Kind::UpdateCopy, 0, 0, 0});
        // Going back is only interesting if there is an earlier state, and changes after it.
        if (prng_.one_in(2)) add({Kind::CopyDatabase, 0, 0, 0});
        if (prng_.one_in(2)) {
            if (prng_.one_in(2)) add({Kind::Stop, 0, 0, 0});
            add({Kind::Archive, 0, 0, 0});
            if (!running_) add({Kind::Start, 0, 0, 0});
            add({Kind::Write, 0, 0, 0});
            add({prng_.one_in(2) ? Kind::Snapshot : Kind::Save, 0, 0, 0});
        }
        const std::size_t count = acts_.size() + kAdminActsMin + prng_.below(kAdminActsMore);
        while (acts_.size() < count) {
            add(unpacked_ && !prng_.one_in(3) ? Choice{Kind::Start, 0, 0, 70} : choose());
        }
        return std::move(acts_);
    }

private:
    Choice choose() {
        const auto weight = [&](const Choice& one) { return running_ ? one.running : one.stopped; };
        std::size_t total = 0;
        for (const Choice& choice : choices_) total += weight(choice);
        std::size_t at = prng_.below(total);
        auto choice = choices_.begin();
        for (; at >= weight(*choice); ++choice) at -= weight(*choice);
        return *choice;
    }

    void add(const Choice& choice) {
        Act act = complete({.kind = choice.kind});
        if (act.kind == choice.kind && choice.calls > 0 && prng_.one_in(fault_rarity_)) {
            act.fault = choose_fault(prng_, choice.calls);
        }
        const bool killed = act.fault.at > 0 && act.fault.kills();
        const bool ends = act.kind >= Kind::Stop && act.kind <= Kind::PowerCut;
        running_ = (running_ || act.kind == Kind::Start) && !killed && !ends;
        acts_.push_back(act);
        // The start may be refused, or may have outrun its fault.
        if (act.kind != Kind::Start) return;
        if (std::exchange(unpacked_, false)) {
            Act answer{.kind = Kind::Choose, .number = prng_.below(6)};
            if (prng_.one_in(fault_rarity_)) answer.fault = choose_fault(prng_, 20);
            acts_.push_back(answer);
            acts_.push_back({.kind = Kind::Start});
            running_ = true;
        } else if (act.fault.at > 0 && prng_.one_in(2)) {
            acts_.push_back({.kind = Kind::Kill});
            running_ = false;
        }
    }

    Act complete(Act act) {
        const std::string name(1, static_cast<char>('a' + prng_.below(3)));
        switch (act.kind) {
            case Kind::Write:
            case Kind::Save: act.size = prng_.one_in(3) ? kLargeBytes : 20; [[fallthrough]];
            case Kind::SetRow: act.number = ++texts_; [[fallthrough]];
            case Kind::Remove:
            case Kind::DeleteRow: act.path = name; break;
            case Kind::PowerCut: act.number = prng_.below(1000); break;
            case Kind::DeleteDatabase: act.number = prng_.below(2); break;
            case Kind::CopyDatabase:
                act.target = "copy" + std::to_string(copies_++);
                act.number = prng_.below(2);
                break;
            case Kind::PutBack:
                if (copies_ == 0) return complete({.kind = Kind::CopyDatabase});
                act.target = "copy" + std::to_string(prng_.below(copies_));
                act.number = prng_.below(3);
                break;
            case Kind::Archive:
                act.target = "archive" + std::to_string(archives_++);
                act.number = prng_.below(1000);
                break;
            case Kind::Unpack:
                if (archives_ == 0) return complete({.kind = Kind::Archive});
                act.target = "archive" + std::to_string(prng_.below(archives_));
                act.number = prng_.below(2);
                act.offset = prng_.one_in(3) ? prng_.below(1000) : 1000;
                act.size = prng_.one_in(3) ? 1 : 0;
                unpacked_ = true;
                break;
            default: break;
        }
        return act;
    }

    test::Prng prng_;
    std::size_t fault_rarity_;
    std::vector<Choice> choices_;
    std::vector<Act> acts_;
    bool running_ = false;
    bool unpacked_ = false;
    std::uint64_t texts_ = 0;
    std::size_t copies_ = 0;
    std::size_t archives_ = 0;
};

}  // namespace

std::vector<Act> generate_admin(std::uint64_t seed) { return AdminGenerator(seed).run(); }

}  // namespace cfsgate::sequences
