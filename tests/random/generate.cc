// SPDX-License-Identifier: Apache-2.0
// Chooses acts that mostly make sense after those before them: it keeps a tree of its own, roughly as
// that of the run will be.
#include <algorithm>
#include <array>
#include <utility>

#include "store/model/path.h"
#include "tests/random/act.h"
#include "tests/random/tree.h"
#include "tests/support/prng.h"

namespace cfsgate::sequences {
namespace {

using Kind = Act::Kind;

constexpr std::array<std::string_view, 7> kDirectories{
    "d", "d/e", "nodes", "nodes/n1", "nodes/n1/qemu-server", "priv", "priv/lock"};
constexpr std::array<std::string_view, 18> kNames{"a",
                                                  "b",
                                                  "d",
                                                  "d/a",
                                                  "d/b",
                                                  "d/e",
                                                  "d/e/a",
                                                  "x",
                                                  "x/y",
                                                  "corosync.conf",
                                                  "priv/k",
                                                  "priv/lock/l",
                                                  "nodes/n2",
                                                  "nodes/n2/qemu-server",
                                                  "nodes/n1/qemu-server/100.conf",
                                                  "nodes/n2/qemu-server/100.conf",
                                                  "nodes/n1/qemu-server/101.conf",
                                                  "nodes/n2/qemu-server/101.conf"};
constexpr std::array<std::uint64_t, 10> kSizes{0, 1, 20, 20, 100, 100, 1024, 1025, 5000, 70000};
constexpr std::array<std::string_view, 3> kKept{"s1", "s2", "s3"};
constexpr std::array<std::string_view, 6> kHarmed{"tree.mdb", "journal", "journal",
                                                  "snapshot", "state",   "named"};
constexpr std::array<Kind, 4> kAfterError{Kind::Heal, Kind::Stop, Kind::Kill, Kind::PowerCut};
constexpr std::size_t kNamesMin = 3;
constexpr std::size_t kActsMin = 8;
constexpr std::size_t kActsMore = 50;

using Weights = std::vector<std::pair<Kind, std::size_t>>;

const Weights kWithDaemon{
    {Kind::Write, 24},         {Kind::Append, 4},        {Kind::WriteAt, 3},
    {Kind::Truncate, 3},       {Kind::MakeDirectory, 8}, {Kind::Remove, 10},
    {Kind::Rename, 14},        {Kind::Touch, 3},         {Kind::Mark, 9},
    {Kind::Restore, 7},        {Kind::RestoreAll, 6},    {Kind::RestoreTime, 2},
    {Kind::Purge, 5},          {Kind::Snapshot, 2},      {Kind::CreateSnapshot, 3},
    {Kind::DeleteSnapshot, 1}, {Kind::Backup, 2},        {Kind::Export, 2},
    {Kind::Stop, 4},           {Kind::Kill, 4},          {Kind::PowerCut, 3},
};
const Weights kWithoutDaemon{
    {Kind::Start, 20}, {Kind::Repair, 2}, {Kind::Recover, 2},  {Kind::Import, 2},
    {Kind::Backup, 1}, {Kind::Export, 1}, {Kind::PowerCut, 4},
};
const Weights kHarmful{
    {Kind::Start, 12}, {Kind::Repair, 4}, {Kind::Recover, 1}, {Kind::Import, 1},
    {Kind::Lose, 4},   {Kind::Cut, 4},    {Kind::Spoil, 4},   {Kind::PowerCut, 2},
};

class Generator {
public:
    /// Every sequence has its own few names, and kinds of acts that it does often, or never: what goes
    /// wrong mostly needs a few of them again and again.
    explicit Generator(std::uint64_t seed)
        : prng_(seed),
          with_daemon_(some_of(kWithDaemon)),
          without_daemon_(some_of(seed % 2 == 1 ? kHarmful : kWithoutDaemon)),
          fault_rarity_(prng_.one_in(2) ? 5 : 15) {
        const std::size_t count = kNamesMin + prng_.below(kNames.size() - kNamesMin);
        for (std::size_t i = 0; i < count; ++i) names_.emplace_back(prng_.pick(kNames));
    }

    std::vector<Act> run() {
        add({.kind = Kind::Start});
        // Most that can go wrong needs something to go wrong with.
        for (const std::string_view path : kDirectories) {
            const bool wanted = std::any_of(names_.begin(), names_.end(), [&](const auto& name) {
                return is_below(name, std::string(path));
            });
            if (wanted) add({.kind = Kind::MakeDirectory, .path = std::string(path)});
        }
        const std::size_t count = acts_.size() + kActsMin + prng_.below(kActsMore);
        while (acts_.size() < count) {
            add(complete({.kind = choose(running_ ? with_daemon_ : without_daemon_)}));
        }
        return std::move(acts_);
    }

private:
    void add(Act act) {
        if (prng_.one_in(fault_rarity_) && act.kind != Kind::Kill && act.kind != Kind::PowerCut) {
            const std::size_t calls = prng_.one_in(3) ? 60 : 16;
            act.fault = choose_fault(prng_, act.kind <= Kind::Touch ? 4 : calls);
        }
        follow(act);
        const bool failed = running_ && act.fault.at > 0 && !act.fault.kills();
        acts_.push_back(std::move(act));
        // What follows an error is where errors and crashes do the most harm.
        if (!failed || prng_.one_in(2)) return;
        Act next = complete({.kind = prng_.pick(kAfterError)});
        if (next.kind == Kind::Heal) next.fault = choose_fault(prng_, 24);
        follow(next);
        acts_.push_back(std::move(next));
    }

    /// What is there after it.
    void follow(const Act& act) {
        if (act.kind == Kind::Start) running_ = true;
        if (needs_daemon(act.kind) && act.fault.at > 0 && act.fault.kills()) running_ = false;
        if (act.kind == Kind::Stop || act.kind == Kind::Kill || act.kind == Kind::PowerCut) {
            running_ = false;
        }
        if (act.kind == Kind::Mark) marks_.push_back(tree_);
        if (act.kind == Kind::RestoreAll && !act.dry_run) tree_ = marks_[act.number];
        if (act.kind <= Kind::Touch) perform(tree_, texts_, act, 0);
    }

    Weights some_of(Weights weights) {
        for (auto& [kind, weight] : weights) {
            const bool always = kind == Kind::Start || kind == Kind::Write || kind == Kind::Stop;
            if (prng_.one_in(3)) {
                weight *= 4;
            } else if (!always && prng_.one_in(3)) {
                weight = 0;
            }
        }
        return weights;
    }

    Kind choose(const Weights& weights) {
        std::size_t all = 0;
        for (const auto& [kind, weight] : weights) all += weight;
        std::size_t at = prng_.below(all);
        for (const auto& [kind, weight] : weights) {
            if (at < weight) return kind;
            at -= weight;
        }
        return weights.back().first;
    }

    Act complete(Act act) {
        act.size = prng_.pick(kSizes);
        switch (act.kind) {
            case Kind::Write:
                act.path = path_for_new();
                act.number = ++texts_made_;
                break;
            case Kind::Append:
            case Kind::WriteAt:
                act.path = some_file();
                act.number = ++texts_made_;
                act.offset = prng_.below(200);
                break;
            case Kind::Truncate: act.path = some_file(); break;
            case Kind::MakeDirectory: act.path = path_for_new(); break;
            case Kind::Remove: act.path = some_path(); break;
            case Kind::Rename:
                act.path = some_path();
                act.target = path_for_new();
                break;
            case Kind::Touch:
                act.path = some_path();
                act.number = 1'600'000'000 + prng_.below(1000);
                if (is_below_lock_directory(act.path)) act.path = "a";
                break;
            case Kind::Mark: act.number = marks_.size(); break;
            case Kind::Restore:
            case Kind::RestoreAll:
            case Kind::RestoreTime: return complete_restore(std::move(act));
            case Kind::Purge: act.path = some_path(); break;
            case Kind::CreateSnapshot:
            case Kind::DeleteSnapshot: act.target = prng_.pick(kKept); break;
            case Kind::Backup:
            case Kind::Recover: act.target = "b" + std::to_string(prng_.below(2)); break;
            case Kind::Export: act.target = "e" + std::to_string(prng_.below(3)); break;
            case Kind::Import:
                act.target = "e" + std::to_string(prng_.below(3));
                act.number = prng_.below(3);
                break;
            case Kind::Start: act.number = prng_.below(4); break;
            case Kind::PowerCut: act.number = prng_.below(1000); break;
            case Kind::Repair: act.dry_run = prng_.one_in(2); break;
            case Kind::Lose:
            case Kind::Cut:
            case Kind::Spoil:
                act.path = prng_.pick(kHarmed);
                act.number = prng_.below(3);
                act.offset = prng_.below(1000);
                break;
            default: break;
        }
        if (act.kind > Kind::Truncate || act.kind == Kind::MakeDirectory) act.size = 0;
        return act;
    }

    Act complete_restore(Act act) {
        act.size = 0;
        if (marks_.empty()) return {.kind = Kind::Mark};
        act.number = prng_.below(marks_.size());
        act.dry_run = prng_.one_in(3);
        if (act.kind != Kind::Restore) return act;
        const Tree& then = marks_[act.number];
        if (then.empty()) return {.kind = Kind::Mark, .number = marks_.size()};
        act.path =
            std::next(then.begin(), static_cast<std::ptrdiff_t>(prng_.below(then.size())))->first;
        return act;
    }

    /// Mostly one that is there.
    std::string some_path() {
        if (tree_.empty() || prng_.one_in(8)) return prng_.pick(names_);
        return std::next(tree_.begin(), static_cast<std::ptrdiff_t>(prng_.below(tree_.size())))
            ->first;
    }

    std::string some_file() {
        for (int i = 0; i < 10; ++i) {
            const std::string path = some_path();
            const auto found = tree_.find(path);
            if (found != tree_.end() && !found->second.directory) return path;
        }
        return "a";
    }

    /// Mostly where one can be made.
    std::string path_for_new() {
        std::string path = prng_.pick(names_);
        for (int i = 0; i < 10 && !has_place(tree_, path); ++i) path = prng_.pick(names_);
        return path;
    }

    test::Prng prng_;
    Weights with_daemon_;
    Weights without_daemon_;
    std::size_t fault_rarity_;
    std::vector<std::string> names_;
    std::vector<Act> acts_;
    bool running_ = false;
    Tree tree_;
    Texts texts_;
    std::uint64_t texts_made_ = 0;
    std::vector<Tree> marks_;
};

}  // namespace

std::vector<Act> generate(std::uint64_t seed) { return Generator(seed).run(); }

}  // namespace cfsgate::sequences
