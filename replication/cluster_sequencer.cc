// SPDX-License-Identifier: Apache-2.0
// The threads and connections around a ClusterNode.
#include "replication/cluster_sequencer.h"

#include <poll.h>
#include <pthread.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <thread>
#include <utility>

#include "replication/apply/applier_thread.h"
#include "replication/corosync/cpg_group.h"
#include "replication/corosync/node_list.h"
#include "replication/corosync/quorum_source.h"
#include "replication/lineage/lineage_keeper.h"
#include "replication/node/activity_file.h"
#include "replication/node/cluster_node.h"
#include "replication/node/own_cluster.h"
#include "replication/node/reload_gate.h"
#include "replication/node/wait_file.h"
#include "store/base/check.h"
#include "store/base/contain.h"
#include "store/base/mailbox.h"
#include "store/model/corosync_conf.h"
#include "store/tree/file_text.h"

namespace cfsgate::replication {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds kTick{1};
constexpr milliseconds kBlockedWait{2};
/// The kernel locks the root directory during a rename, so a hung reload must not delay it for long.
constexpr milliseconds kReloadWaitMax{10000};
constexpr int kDeliveriesAtOnce = 256;
/// Members, views and votes may be shown that late: to put them together costs as much as a message.
constexpr milliseconds kPublishEvery{20};

/// By which each node tells the others the config_version that its corosync runs with: the exit code
/// of a reload speaks for one node alone.
constexpr const char* kRunningConfigKey = "totem.config_version";

LineageOptions lineage_options(const store::StoreOptions& store, const ClusterOptions& options) {
    return {.directory = store.directory,
            .is_durable = store.durability == store::Durability::Durable,
            .wants_reports = options.ack == Ack::Auto || options.ack == Ack::Majority,
            .clock = options.clock,
            .name_of = [values = options.values](NodeId node) { return values->describe(node); }};
}

void tell_config_version(Values& values, std::uint64_t version, const Logger& log) {
    const std::string text = std::to_string(version);
    if (values.get("", kRunningConfigKey).value_or("") == text) return;
    const Status told = values.set(kRunningConfigKey, text);
    if (!told) log->error("{}: {}", kRunningConfigKey, told.error().detail);
}

/// Whether `.members` would read otherwise.
bool shows_other_members(const ClusterStatus& a, const ClusterStatus& b) {
    const auto same = [](const NodeStatus& x, const NodeStatus& y) {
        return x.id == y.id && x.name == y.name && x.in_last_view == y.in_last_view && x.ip == y.ip;
    };
    return a.name != b.name || a.config_version != b.config_version || a.quorate != b.quorate ||
           !std::equal(a.nodes.begin(), a.nodes.end(), b.nodes.begin(), b.nodes.end(), same);
}

/// The thread "cluster" runs the node and owns corosync's handles. Others reach it by the mailbox.
class Cluster final : public ClusterSequencer, private NodePorts {
public:
    Cluster(store::Store& store, const store::StoreOptions& store_options,
            const ClusterOptions& options, std::shared_ptr<Mailbox> mailbox, const Logger& log)
        : store_(store),
          options_(options),
          log_(log),
          mailbox_(std::move(mailbox)),
          node_(store, options, *this, log),
          activity_file_(options.run_directory, node_.activity(), log),
          wait_file_(options.run_directory, node_.shown_quorum().daemon_wait(),
                     std::chrono::steady_clock::now(), log),
          lineage_(store, lineage_options(store_options, options), log),
          applier_(store, listener(), applier_callbacks(), options.apply_bytes_max, lineage_, log),
          published_(node_.describe()) {}

    ~Cluster() override { stop(); }

    void start() override {
        options_.values->connect([this](SubmitValue message) {
            post([this, message = std::move(message)] { node_.values().send(message); });
        });
        thread_ = std::thread([this] { run(); });
        ::pthread_setname_np(thread_.native_handle(), "cluster");
    }
    void stop() override;

    // --- Sequencer ---

    bool quorate() const override { return !stopped_ && node_.quorate(); }
    bool shows_quorum() const override { return !stopped_ && shown_quorum_.is_shown(); }
    void submit(Submission submission, Completion done) override {
        submitted_.fetch_add(1, std::memory_order_relaxed);
        done = [this, done = std::move(done)](Result<Outcome> outcome) {
            completed_.fetch_add(1, std::memory_order_relaxed);
            done(std::move(outcome));
        };
        if (stopped_) return done(fail(Errno::NoAccess, "the daemon is stopping"));
        if (const Status allowed = guard_(submission.operation); !allowed)
            return done(tl::unexpected(allowed.error()));
        if (conf_observer_ && writes_corosync_conf(submission.operation)) {
            // The reload can cost this node its quorum, so a later close() could not confirm it.
            submission.need = Need::Durable;
            done = after_reload(std::move(done));
        }
        node_.submit(std::move(submission), std::move(done));
    }
    void sync(Sequence upto, SyncCompletion done) override {
        sync_file(upto, upto, false, std::move(done));
    }
    void sync_file(Sequence own, Sequence upto, bool is_runtime_state,
                   SyncCompletion done) override {
        if (!is_runtime_state) done = node_.majority().keep_back(own, upto, std::move(done));
        applier_.sync(upto, node_.past_rotation(upto, std::move(done)));
    }
    void catch_up(SyncCompletion done) override { node_.catch_up(std::move(done)); }
    void confirm(Version version, bool is_configuration, SyncCompletion done) override;
    void observe_discards(const DiscardObserver& observer) override {
        discard_observer_ = observer;
    }
    bool request_unlock(std::string_view path, const Digest& checksum) override {
        node_.send_raw(UnlockRequest{std::string(path), checksum});
        return true;
    }
    void observe_changes(ChangeObserver observer) override CFSGATE_EXCLUDES(observer_mutex_) {
        const MutexLock lock(observer_mutex_);
        observer_ = std::move(observer);
    }
    SequencerStatus status() const override CFSGATE_EXCLUDES(mutex_);

    // --- ClusterSequencer ---

    ClusterStatus cluster_status() const override CFSGATE_EXCLUDES(mutex_);
    Status verify() override CFSGATE_EXCLUDES(mutex_);
    void observe_corosync_conf(CorosyncConfObserver observer) override {
        conf_observer_ = std::move(observer);
    }
    void order_purge(std::string_view path, OrderCompletion done) override {
        replication::order_purge(node_, path, std::move(done));
    }
    void observe_purges(PurgeObserver observer) override { purge_observer_ = std::move(observer); }
    void observe_transfers(TransferObserver observer) override {
        transfer_observer_ = std::move(observer);
    }
    void guard_changes(ChangeGuard guard) override { guard_ = std::move(guard); }
    void give_up_state() override {
        lineage_.give_up_state();
        post([this] { node_.configuration().reset_backoff(); });
    }

private:
    // NodePorts
    SteadyTime now() const override { return std::chrono::steady_clock::now(); }
    void post(std::function<void()> letter) override { mailbox_->post(std::move(letter)); }
    Result<std::unique_ptr<GroupConnection>> connect(GroupKind kind, GroupEvents events) override {
        if (!corosync_.is_own()) return fail(Errno::TryAgain, "corosync is not identified yet");
        return CpgGroup::connect(group_name(kind), std::move(events));
    }
    void take_quorum_notices() override;
    std::optional<Votes> votes() override;
    void restart_applier(std::vector<Work> works) override {
        applier_.push(std::move(works));
        applier_.restart();
    }

    Completion after_reload(Completion done);
    TreeApplier::Listener listener();
    Applier::Callbacks applier_callbacks();
    void tell_observer(const std::vector<store::Change>& changes)
        CFSGATE_EXCLUDES(observer_mutex_) {
        const MutexLock lock(observer_mutex_);
        if (observer_) observer_(changes);
    }

    /// Which of them have something to take.
    struct Ready {
        bool mailbox;
        bool quorum;
        bool nodes;
        bool configuration;
        bool values;
    };
    void run();
    void turn();
    Ready wait();
    void take_letters();
    void tick();
    void connect_quorum();
    void connect_nodes();
    void read_nodes();
    void forget_corosync();
    void publish() CFSGATE_EXCLUDES(mutex_);

    const store::Store& store_;
    const ClusterOptions options_;
    Logger log_;
    std::shared_ptr<Mailbox> mailbox_;
    /// Others change the tree at any time, so also while the observer is set or taken away.
    Mutex observer_mutex_;
    ChangeObserver observer_ CFSGATE_GUARDED_BY(observer_mutex_);
    CorosyncConfObserver conf_observer_;
    PurgeObserver purge_observer_;
    TransferObserver transfer_observer_;
    ChangeGuard guard_ = [](const Operation&) { return Status(); };
    DiscardObserver discard_observer_;
    /// Every state transfer so far has kept the changes up to this version. The applier writes it.
    std::atomic<Version> kept_{Version(UINT64_MAX)};
    std::atomic<bool> stopped_{false};
    std::atomic<std::uint64_t> submitted_{0};
    std::atomic<std::uint64_t> completed_{0};

    // Owned by the thread "cluster".
    bool stopping_ = false;
    std::unique_ptr<QuorumSource> quorum_;
    std::unique_ptr<NodeList> node_list_;
    bool nodes_unread_ = false;  // the last attempt has failed
    CorosyncIdentity corosync_;
    ReloadGate reloads_;
    ClusterNode node_;
    ActivityFile activity_file_;
    WaitFile wait_file_;
    ShownQuorum& shown_quorum_ = node_.shown_quorum();
    SteadyTime next_tick_{};
    bool more_configuration_ = false;  // not taken to its end
    bool more_values_ = false;
    SteadyTime published_at_{};
    bool unpublished_ = false;
    bool could_send_ = false;
    bool showed_quorum_ = false;

    LineageKeeper lineage_;
    ApplierThread applier_;  // its threads end before what they call

    mutable Mutex mutex_;
    ClusterStatus published_ CFSGATE_GUARDED_BY(mutex_);
    std::thread thread_;
};

Completion Cluster::after_reload(Completion done) {
    const SteadyTime latest = now() + options_.deadline / 2;
    return [this, latest, done = std::move(done)](Result<Outcome> outcome) {
        if (!outcome) return done(std::move(outcome));
        post([this, latest, done, saved = *outcome] {
            const std::uint64_t ticket = reloads_.hold([done, saved] { done(saved); },
                                                       std::min(latest, now() + kReloadWaitMax));
            conf_observer_(false, [this, ticket, mailbox = mailbox_] {
                mailbox->post([this, ticket] { reloads_.release(ticket); });
            });
        });
    };
}

TreeApplier::Listener Cluster::listener() {
    return {[this](const auto& changes) { tell_observer(changes); },
            [this](bool own) {
                if (conf_observer_) conf_observer_(own, {});
            },
            [this](Unlock unlock) { node_.send_raw(Operation(std::move(unlock))); },
            [this](std::string_view path, NodeId from) {
                if (purge_observer_) purge_observer_(path, from);
            },
            [this](std::optional<Version> split_since) { transfer_observer_.before(split_since); },
            [this] { transfer_observer_.after(); },
            [this](Version kept) {
                kept_ = std::min(kept_.load(), kept);
                if (discard_observer_) discard_observer_(kept);
            }};
}

void Cluster::confirm(Version version, bool is_configuration, SyncCompletion done) {
    const auto if_kept = [this, version](SyncCompletion then) -> SyncCompletion {
        return [this, version, then = std::move(then)](const Status& status) {
            if (!status || version <= kept_.load()) return then(status);
            then(fail(Errno::TimedOut, "the state sync has discarded it"));
        };
    };
    // Another state transfer can come before the majority's answer.
    if (is_configuration) done = node_.majority().keep_back(version, if_kept(std::move(done)));
    node_.catch_up(if_kept(std::move(done)));
}

Applier::Callbacks Cluster::applier_callbacks() {
    return {
        [this](Event event) {
            post([this, event = std::move(event)] { node_.on_applier_answer(event); });
        },
        [this](const Error& error) { post([this, error] { node_.on_applier_broken(error); }); },
        [this](const Status& ready) { post([this, ready] { node_.on_applier_ready(ready); }); }};
}

void Cluster::stop() {
    if (stopped_.exchange(true)) return;
    options_.values->connect({});
    if (thread_.joinable()) {
        post([this] { stopping_ = true; });
        thread_.join();
    }
    activity_file_.update();
    wait_file_.update(std::chrono::steady_clock::now());
    applier_.stop();
    if (const Status closed = options_.is_handing_over() ? Status() : lineage_.close(); !closed) {
        log_->warn("cannot close the lineage: {}", closed.error().detail);
    }
    // The end of one append is the beginning of the next one.
    while (true) {
        const auto letters = mailbox_->take();
        for (const auto& letter : letters) letter();
        reloads_.release_overdue(SteadyTime::max());
        if (node_.release_all("the daemon is stopping") && letters.empty()) break;
    }
    mailbox_->close();
}

SequencerStatus Cluster::status() const {
    const ApplierStatus applier = applier_.status();
    SequencerStatus status;
    status.submitted = submitted_.load(std::memory_order_relaxed);
    status.completed = completed_.load(std::memory_order_relaxed);
    status.batches = applier.batches;
    status.flushes = applier.flushes;
    const MutexLock lock(mutex_);
    const SteadyTime present = now();
    const SteadyTime oldest = std::min(published_.oldest_waiting.value_or(present),
                                       applier.flushing_since.value_or(present));
    const auto waited = std::chrono::duration_cast<milliseconds>(present - oldest);
    status.oldest_waiting_ms =
        std::max(static_cast<std::uint64_t>(waited.count()), applier.oldest_ms);
    return status;
}

ClusterStatus Cluster::cluster_status() const {
    const ApplierStatus applier = applier_.status();
    const MutexLock lock(mutex_);
    ClusterStatus status = published_;
    status.apply_waiting = applier.waiting;
    status.apply_lag_ms = applier.oldest_ms;
    return status;
}

Status Cluster::verify() {
    {
        const MutexLock lock(mutex_);
        const auto& members = published_.configuration.members;
        if (published_.configuration.state != GroupState::InSync || members.empty()) {
            return fail(Errno::Busy,
                        "this node is out of sync with the cluster; see cfsgate status");
        }
        if (members.front() != published_.self.value()) {
            return fail(
                Errno::NotSupported,
                "verification must be started on the member with the lowest node ID: node " +
                    std::to_string(members.front()));
        }
    }
    post([this] { node_.verify(); });
    return {};
}

// --- The loop ---

void Cluster::run() {
    while (!stopping_) {
        if (contain("processing cluster events", [this] { turn(); })) continue;
        // Nobody knows which part was left undone.
        contain("leaving the CPG groups", [this] { node_.begin_anew("an internal error"); });
    }
    contain("leaving the CPG groups", [this] { node_.stop(); });
}

void Cluster::turn() {
    const Ready ready = wait();
    if (ready.mailbox) take_letters();
    if (ready.quorum) take_quorum_notices();
    if (ready.nodes && node_list_ && !node_list_->dispatch()) forget_corosync();
    // The view of a ring can have arrived since the poll, and before its quorum notice.
    const bool awaits_sync = node_.quorate() && !shown_quorum_.is_shown();
    more_configuration_ =
        (ready.configuration || awaits_sync) && node_.configuration().dispatch(kDeliveriesAtOnce);
    auto barrier =
        awaits_sync && !more_configuration_ ? shown_quorum_.on_group_drained() : std::nullopt;
    more_values_ = ready.values && node_.values().link().dispatch(kDeliveriesAtOnce);
    if (now() >= next_tick_) tick();
    node_.flush();
    std::vector<Work> works = node_.take_works();
    if (barrier) works.emplace_back(std::move(*barrier));
    if (!works.empty()) applier_.push(std::move(works));
    publish();
}

/// One that throws must not take the others with it: each has a caller who waits.
void Cluster::take_letters() {
    bool well = true;
    for (const auto& letter : mailbox_->take()) {
        well = contain("processing cluster events", letter) && well;
    }
    if (!well) node_.begin_anew("an internal error");
}

Cluster::Ready Cluster::wait() {
    std::array<pollfd, 5> entries{{{mailbox_->descriptor(), POLLIN, 0},
                                   {quorum_ ? quorum_->descriptor() : -1, POLLIN, 0},
                                   {node_list_ ? node_list_->descriptor() : -1, POLLIN, 0},
                                   {node_.configuration().descriptor(), POLLIN, 0},
                                   {node_.values().link().descriptor(), POLLIN, 0}}};
    const SteadyTime at = now();
    auto patience = std::chrono::ceil<milliseconds>(next_tick_ - at);
    if (node_.configuration().blocked() || node_.values().link().blocked()) {
        patience = std::min(patience, kBlockedWait);
    }
    if (unpublished_) {
        patience =
            std::min(patience, std::chrono::ceil<milliseconds>(published_at_ + kPublishEvery - at));
    }
    if (const auto due = node_.majority().gate().next_due()) {
        patience = std::min(patience, std::chrono::ceil<milliseconds>(*due - at));
    }
    if (more_configuration_ || more_values_) patience = milliseconds(0);
    const auto timeout = std::clamp<milliseconds::rep>(patience.count(), 0, 1000);
    ::poll(entries.data(), entries.size(), static_cast<int>(timeout));
    return {entries[0].revents != 0, entries[1].revents != 0, entries[2].revents != 0,
            entries[3].revents != 0 || more_configuration_,
            entries[4].revents != 0 || more_values_};
}

void Cluster::tick() {
    next_tick_ = now() + kTick;
    if (!node_list_) {
        connect_nodes();
    } else if (nodes_unread_ || !corosync_.is_own()) {
        read_nodes();
    }
    if (!quorum_ && corosync_.is_own()) connect_quorum();
    reloads_.release_overdue(now());
    node_.tick();
    activity_file_.update();
    wait_file_.update(now());
}

void Cluster::connect_quorum() {
    auto source = QuorumSource::connect([this](bool quorate, std::vector<NodeId> ring) {
        node_.on_quorum(quorate, std::move(ring));
    });
    if (!source) return log_->debug("quorum: {}", source.error().detail);
    quorum_ = std::move(*source);
}

void Cluster::take_quorum_notices() {
    if (!quorum_ || quorum_->dispatch()) return;
    quorum_.reset();
    forget_corosync();
    node_.on_corosync_lost();
}

void Cluster::forget_corosync() {
    node_list_.reset();
    corosync_ = {};
}

std::optional<Votes> Cluster::votes() {
    if (!quorum_) return {};
    const auto facts = quorum_->votes();
    return facts ? std::optional(*facts) : std::nullopt;
}

void Cluster::connect_nodes() {
    auto list = NodeList::connect([this] { read_nodes(); });
    if (!list) return log_->debug("node list: {}", list.error().detail);
    node_list_ = std::move(*list);
    read_nodes();
}

void Cluster::read_nodes() {
    if (!node_list_) return;
    auto config = node_list_->read();
    if (!corosync_.is_own() && !corosync_.identify(stored_corosync_conf(store_), config, log_))
        return;
    const bool failed_before = std::exchange(nodes_unread_, !config);
    if (!config) {
        if (!failed_before) {
            log_->warn("cannot read the node list; keeping the previous one: {}",
                       config.error().detail);
        }
        return;
    }
    tell_config_version(*options_.values, config->config_version, log_);
    node_.on_config(std::move(*config));
}

void Cluster::publish() {
    {
        const MutexLock lock(mutex_);
        node_.describe_counts(published_);
    }
    const SteadyTime at = now();
    // Whoever has just written or synced must not see the status of before the state sync.
    const bool can_send = node_.configuration().can_send();
    const bool shows_quorum = shown_quorum_.is_shown();
    const bool is_same = std::exchange(could_send_, can_send) == can_send;
    unpublished_ = std::exchange(showed_quorum_, shows_quorum) == shows_quorum && is_same &&
                   at - published_at_ < kPublishEvery;
    if (unpublished_) return;
    published_at_ = at;
    ClusterStatus status = node_.describe();
    if (const auto& refusal = corosync_.refusal(); refusal && !status.quorate) {
        status.why_not_quorate = refusal->detail;
        status.is_other_corosync = refusal->code == Errno::NoAccess;
    }
    const MutexLock lock(mutex_);
    status.info_version = published_.info_version;
    if (shows_other_members(status, published_)) ++status.info_version;
    published_ = std::move(status);
}

}  // namespace

Result<std::string> stored_corosync_conf(const store::Store& store) {
    const auto view = CFSGATE_TRY(store.read());
    return CFSGATE_TRY(store::file_text(*view, std::string(kCorosyncConfFile))).value_or("");
}

std::unique_ptr<ClusterSequencer> make_cluster_sequencer(store::Store& store,
                                                         const store::StoreOptions& store_options,
                                                         ClusterOptions options, Logger log) {
    auto mailbox = Mailbox::make();
    CFSGATE_CHECK(mailbox.has_value());  // no descriptor is left at the start of the daemon
    return std::make_unique<Cluster>(store, store_options, options, std::move(*mailbox), log);
}

}  // namespace cfsgate::replication
