// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/process.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "replication/core/message.h"
#include "replication/lineage/fork_finder.h"
#include "tests/simulation/trace_log.h"

namespace cfsgate::simulation {
namespace {

using namespace replication;  // NOLINT(google-build-using-namespace): the types it is made of

constexpr std::size_t kSyncHeaderBytes = 32;
constexpr std::size_t kAbilitiesOffset = 12;

/// Travels with a call's change, to the applier and no further: the note is empty.
struct CallNumber {
    std::uint64_t number;
    std::string operator()(const store::ReadView&, const store::Applied&) const { return {}; }
};

std::optional<std::uint64_t> call_of(const OrderedChange& change) {
    const auto* const number = change.own ? change.own->annotate.target<CallNumber>() : nullptr;
    return number != nullptr ? std::optional(number->number) : std::nullopt;
}

/// Real nodes work at the same time, and here one after the other: among many of them more has to happen before a
/// message has reached all.
std::uint64_t slowness(std::size_t nodes) {
    return nodes <= kNodesMostly ? 1 : nodes * nodes / (kNodesMostly * kNodesMostly);
}

}  // namespace

// --- corosync ---

/// The node's connection to a group, as libcpg makes it.
class Process::Connection final : public GroupConnection {
public:
    Connection(Process& process, GroupKind kind, GroupService& service, GroupEvents events,
               Connection*& place)
        : process_(process),
          kind_(kind),
          service_(service),
          events_(std::move(events)),
          place_(place) {
        place_ = this;
        service_.connect(process_.setup_.node, process_.setup_.self, inbox_);
    }
    ~Connection() override {
        place_ = nullptr;
        if (!lost_) service_.disconnect(process_.setup_.node);
    }

    /// corosync has ended; another one may be there already.
    void lose() {
        lost_ = true;
        inbox_.clear();
    }
    bool has_arrived() const { return lost_ || !inbox_.empty(); }
    void deliver(std::string_view bytes) { events_.on_message(self(), bytes); }

    // GroupConnection
    int descriptor() const override { return -1; }
    Member self() const override { return process_.setup_.self; }
    Status join() override {
        if (lost_) return fail(Errno::InputOutput);
        if (!service_.join(process_.setup_.node)) return fail(Errno::TryAgain);
        if (is_configuration()) process_.say("joins");
        return {};
    }
    Status dispatch_one() override;
    Status multicast(std::string_view bytes) override;

private:
    bool is_configuration() const { return kind_ == GroupKind::Configuration; }
    void see(const ViewEvent& view);
    /// Returns whether the message is lost on purpose.
    bool sabotage_sending(std::string_view bytes);

    Process& process_;
    const GroupKind kind_;
    GroupService& service_;
    const GroupEvents events_;
    Connection*& place_;
    EventQueue inbox_;
    bool lost_ = false;
};

Status Process::Connection::dispatch_one() {
    if (lost_) return fail(Errno::InputOutput, "corosync has ended");
    if (inbox_.empty()) return fail(Errno::TryAgain);
    const GroupEvent event = std::move(inbox_.front());
    inbox_.pop_front();
    if (is_configuration()) process_.at_ = event.at;
    if (const auto* view = std::get_if<ViewEvent>(&event.what)) {
        see(*view);
        return {};
    }
    const auto& message = std::get<MessageEvent>(event.what);
    if (is_configuration() && process_.setup_.sabotage == Sabotage::ArrivalOrder) {
        const auto decoded = decode_message(*message.bytes, 1);
        if (const auto* normal = std::get_if<NormalMessage>(&*decoded)) {
            process_.arrivals_.emplace(Key{message.from, normal->time}, process_.arrivals_.size());
        }
    }
    events_.on_message(message.from, *message.bytes);
    return {};
}

void Process::Connection::see(const ViewEvent& view) {
    if (is_configuration()) {
        process_.round_.reset();
        std::string members;
        for (const Member& member : view.members) {
            members += " " + std::to_string(member.node.value());
        }
        process_.say("sees view" + members + (view.joined ? ", some joined" : ""));
    }
    events_.on_view(view.members, view.joined, {});
}

Status Process::Connection::multicast(std::string_view bytes) {
    if (lost_) return fail(Errno::InputOutput);
    if (process_.try_again_ && process_.prng_.one_in(6)) {
        const bool for_good = process_.prng_.one_in(40);
        return fail(for_good ? Errno::Invalid : Errno::TryAgain, "the group takes nothing");
    }
    process_.boundary();
    if (is_configuration() && sabotage_sending(bytes)) return {};
    std::string sent(bytes);
    if (is_configuration()) process_.sabotage_claim_in(sent);
    if (process_.setup_.sabotage == Sabotage::FalseAbility &&
        sent[0] == static_cast<char>(MessageType::State)) {
        sent[kAbilitiesOffset] = static_cast<char>(kUnpacks);
    }
    service_.multicast(process_.setup_.node, std::move(sent));
    return {};
}

bool Process::Connection::sabotage_sending(std::string_view bytes) {
    const auto decoded = decode_message(bytes, 1);
    const auto* const normal = std::get_if<NormalMessage>(&*decoded);
    if (normal == nullptr) {
        if (process_.setup_.sabotage == Sabotage::OwnClock) {
            process_.own_go_on_ = std::string(bytes.substr(0, kSyncHeaderBytes));
            process_.own_go_on_[0] = static_cast<char>(MessageType::GoOn);
        }
        return false;
    }
    if (normal->count > process_.highest_sent_) {
        process_.highest_sent_ = normal->count;
        return false;
    }
    process_.say("sends again " + std::to_string(normal->count));
    return process_.setup_.sabotage == Sabotage::NoResend ||
           process_.sabotages(Sabotage::DropOneResent, 2);
}

Result<std::unique_ptr<GroupConnection>> Process::connect(GroupKind kind, GroupEvents events) {
    const bool configuration = kind == GroupKind::Configuration;
    GroupService* const service = configuration ? &configuration_service_ : values_service_;
    if (service == nullptr || !service->ring_of(setup_.node)) return fail(Errno::InputOutput);
    return std::make_unique<Connection>(*this, kind, *service, std::move(events),
                                        configuration ? configuration_ : values_connection_);
}

void Process::corosync_gone() {
    if (configuration_ != nullptr) configuration_->lose();
    if (values_connection_ != nullptr) values_connection_->lose();
    quorum_inbox_.clear();
    ring_.clear();
    has_quorum_ = false;
    votes_.reset();
    node_.on_corosync_lost();
    take_in();
}

void Process::take_quorum() {
    const QuorumNotice notice = std::move(quorum_inbox_.front());
    quorum_inbox_.pop_front();
    say(notice.quorate ? "has quorum" : "has no quorum");
    ring_ = notice.ring;
    has_quorum_ = notice.quorate;
    votes_ = notice.votes;
    node_.on_quorum(notice.quorate, notice.ring);
}

/// The notice of a ring is there before any message in it. The original does not look.
void Process::take_quorum_notices() {
    if (setup_.conduct == Conduct::AsTheOriginal) return;
    while (!quorum_inbox_.empty()) take_quorum();
}

// --- The tree ---

/// The real one. It fails when the history wants it to, and each of its steps is compared with what the other
/// nodes have made of the same.
class Process::Tree final : public TreeApplier {
public:
    explicit Tree(Process& process)
        : TreeApplier(
              *process.store_,
              {{},
               {},
               [&process](Unlock unlock) { process.node_.send_raw(Operation(std::move(unlock))); }},
              null_logger()),
          process_(process) {}

    Status apply(std::span<OrderedChange> changes) override {
        CFSGATE_TRY(fail_if_wanted());
        must(TreeApplier::apply(changes), "ordered changes do not apply");
        process_.note_applied(changes);
        return {};
    }
    StateRead read_state(const ReadState& effect) const override {
        process_.arrived();
        process_.history_.read(round_of(effect.round), process_.setup_.self, process_.tree_);
        return TreeApplier::read_state(effect);
    }
    Result<UpdatesRead> read_updates(const ReadUpdates& effect) override {
        return must(TreeApplier::read_updates(effect), "updates");
    }
    Result<UpdatesRead> read_more_updates(const ReadMoreUpdates& effect) override {
        return must(TreeApplier::read_more_updates(effect), "updates");
    }
    Result<Committed> commit(Commit effect) override;
    Result<ChecksumComputed> compute_checksum(const ComputeChecksum& effect) const override {
        return must(TreeApplier::compute_checksum(effect), "checksum");
    }
    Status recover() override {
        if (process_.recoveries_to_fail_ == 0) return TreeApplier::recover();
        --process_.recoveries_to_fail_;
        return fail(Errno::NoSpace, "the disk is full");
    }

private:
    Status fail_if_wanted() {
        if (!std::exchange(process_.fail_next_, false)) return {};
        return fail(Errno::NoSpace, "the disk is full");
    }

    Process& process_;
};

Result<Committed> Process::Tree::commit(Commit effect) {
    CFSGATE_TRY(fail_if_wanted());
    const Step* const theirs = process_.history_.tree_of(round_of(effect.round), effect.leader);
    if (process_.setup_.sabotage == Sabotage::KeepAtTakeover) {
        effect.own_index = effect.leader_index;
    }
    const std::optional<Lineage> winner =
        effect.begin ? effect.begin->start.inherited : std::nullopt;
    const Replaced replaced{must(process_.store_->encoded_index(), "index"),
                            must(protected_cluster_id(*must(process_.store_->read())), "ID"),
                            process_.creations(),
                            winner && share_an_epoch(process_.claimed_.lineage, *winner),
                            !process_.store_->guests().list().guests.empty()};
    const Committed committed = must(TreeApplier::commit(std::move(effect)), "takeover");
    if (theirs == nullptr) throw Broken("a takeover from one whose tree was not read");
    process_.say("took over version " + std::to_string(theirs->version));
    process_.check_takeover(theirs, replaced);
    process_.tree_ = theirs;
    process_.performed_.clear();
    process_.arrived();
    return committed;
}

// --- Life ---

ClusterOptions Process::node_options() {
    ClusterOptions options;
    options.values = &values_;
    options.ack = setup_.ack;
    options.in_flight_max = 8;
    options.verify_every = std::chrono::hours(24);
    options.clock = [this] { return world_.next_time(setup_.node); };
    return options;
}

Process::Process(Setup setup, World& world, test::Prng& prng, History& history,
                 GroupService& configuration, GroupService* values)
    : setup_(std::move(setup)),
      world_(world),
      prng_(prng),
      history_(history),
      configuration_service_(configuration),
      values_service_(values),
      store_(must(store::Store::open(setup_.store, null_logger()), "the store does not open")),
      values_("n" + std::to_string(setup_.node + 1), "10.0.0." + std::to_string(setup_.node + 1),
              [this] { return world_.clock(setup_.node); }),
      node_(*store_, node_options(), *this, trace_logger([this](const auto& line) { say(line); }),
            setup_.conduct),
      tree_applier_(std::make_unique<Tree>(*this)),
      lineage_(setup_.conduct != Conduct::Ranked
                   ? nullptr
                   : std::make_unique<LineageKeeper>(
                         *store_,
                         LineageOptions{setup_.store.directory,
                                        setup_.store.durability == store::Durability::Durable,
                                        setup_.ack == Ack::Auto || setup_.ack == Ack::Majority,
                                        [this] { return world_.next_time(setup_.node); }},
                         trace_logger([this](const auto& line) { say(line); }))),
      applier_(*tree_applier_, applier_callbacks(), null_logger(), lineage_.get()) {
    recall_tree();
    values_.connect([this](SubmitValue message) {
        post([this, message = std::move(message)] { node_.values().send(message); });
    });
    if (setup_.activity) node_.activity().restore(*setup_.activity, now());
    node_.on_config(setup_.config);
    say("starts: " + std::string(store::to_string(store_->start_kind())) + ", version " +
        std::to_string(tree_->version));
}

Process::~Process() = default;

/// Which of the trees that were here this is.
void Process::recall_tree() {
    const Digest checksum = must(store_->tree_checksum(), "checksum");
    const std::uint64_t version = must(store_->read(), "read")->head().version.value();
    auto& trees = *setup_.trees;
    if (trees.empty()) {
        tree_ = history_.begin(checksum, version);
    } else {
        auto found = trees.end();
        while (found != trees.begin() && std::prev(found)->first >= setup_.durable) {
            --found;
            const Step& tree = *found->second;
            if (tree.version != version || (tree.checksum && *tree.checksum != checksum)) continue;
            tree_ = history_.arrive(&tree, checksum);
            trees.erase(std::next(found), trees.end());
            break;
        }
        if (tree_ == nullptr) {
            throw Broken("after its start (" + std::string(store::to_string(store_->start_kind())) +
                         ") node " + std::to_string(setup_.node + 1) + " has version " +
                         std::to_string(version) + ", and had version " +
                         std::to_string(trees.rbegin()->second->version));
        }
    }
    trees[appended()] = tree_;
}

void Process::boundary() {
    if (effects_to_live_ > 0 && --effects_to_live_ == 0) throw Killed();
}

std::string Process::describe() const {
    const ClusterStatus status = node_.describe();
    return std::string(identifier(status.configuration.state)) +
           (node_.configuration().joined() ? "" : ", not joined") +
           (status.quorate ? "" : ", no quorum") + ", version " + std::to_string(tree_->version) +
           ", works " + std::to_string(works_.size()) + ", unsent " +
           std::to_string(status.configuration.unsent) + ", queued " +
           std::to_string(status.configuration.queued) + ", in flight " +
           std::to_string(status.in_flight) + ", held " + std::to_string(status.held) +
           ", values group " + std::string(identifier(status.values.state));
}

// --- Scheduling ---

bool Process::has_arrived(const Connection* connection) {
    return connection != nullptr && connection->has_arrived();
}

bool Process::waits_for_time(const GroupLink& link) const {
    const bool configuration = &link == &node_.configuration();
    GroupService* const service = configuration ? &configuration_service_ : values_service_;
    if (service == nullptr || !service->ring_of(setup_.node)) return false;
    if (configuration && setup_.sabotage == Sabotage::StayOut && link.leaves() > 0) return false;
    if (!link.joined()) return !link.is_out_for_good();
    // Asked before each step of a history, so without a list of whom it waits for.
    const Mode& mode = link.machine()->mode();
    return link.blocked() || std::holds_alternative<CollectingIndexes>(mode) ||
           std::holds_alternative<AwaitingUpdates>(mode);
}

bool Process::can(Action action) const {
    switch (action) {
        case Action::Inbox: return has_arrived(configuration_);
        case Action::ValuesInbox: return has_arrived(values_connection_);
        case Action::Quorum: return !quorum_inbox_.empty();
        case Action::Letter: return !letters_.empty();
        case Action::Work: return !works_.empty() || restart_asked_;
        case Action::SendHeld: return node_.has_held();
        case Action::Send: return node_.configuration().has_to_send();
        case Action::ValuesSend: return node_.values().link().has_to_send();
        case Action::Tick:
            return awaits_majority_ || awaits_daemons() || waits_for_time(node_.configuration()) ||
                   waits_for_time(node_.values().link());
        case Action::Flush: return !durable_.empty();
    }
    return false;
}

bool Process::is_quiet() const {
    for (std::size_t i = 0; i < kActions; ++i) {
        if (can(static_cast<Action>(i))) return false;
    }
    return node_.waiting() == 0;
}

void Process::perform(Action action) {
    if (setup_.has_pauses && prng_.one_in(32)) tick(prng_.below(4000));
    switch (action) {
        case Action::Inbox: node_.configuration().dispatch(1); break;
        case Action::ValuesInbox: node_.values().link().dispatch(1); break;
        case Action::Quorum: take_quorum(); break;
        case Action::Letter: {
            const auto letter = std::move(letters_.front());
            letters_.pop_front();
            boundary();
            letter();
            break;
        }
        case Action::Work: work(); break;
        case Action::SendHeld: node_.send_held(); break;
        case Action::Send: node_.configuration().flush(); break;
        case Action::ValuesSend: node_.values().link().flush(); break;
        // Out of the group only time brings it back; in it, messages must have a chance to come first.
        case Action::Tick:
            tick(prng_.below(node_.configuration().joined() ? 400 : 4000) / slowness(setup_.nodes));
            break;
        case Action::Flush: flush(); break;
    }
    take_in();
}

void Process::tick(std::uint64_t milliseconds) {
    now_ms_ += milliseconds;
    if (setup_.sabotage == Sabotage::StayOut && node_.configuration().leaves() > 0) return;
    node_.tick();
    if (!own_go_on_.empty() && configuration_ != nullptr) configuration_->deliver(own_go_on_);
}

void Process::pass_time(std::uint64_t milliseconds) {
    tick(milliseconds);
    take_in();
}

void Process::retry_joining() {
    if (node_.configuration().joined()) return;
    take_quorum_notices();
    node_.configuration().reset_backoff();
    pass_time(0);
}

void Process::reload(ClusterConfig config, QuorumNotice notice) {
    take_quorum_notices();
    votes_ = notice.votes;
    node_.on_config(std::move(config));
    put_quorum(std::move(notice));
    take_in();
}

void Process::pass_deadline() {
    now_ms_ += 30'000;
    node_.send_held();
    take_in();
}

void Process::verify() {
    node_.verify();
    take_in();
}

void Process::submit(Call call) {
    const auto done = [this, number = call.number](const Result<Outcome>& result) {
        if (number != 0) answer(number, result);
    };
    if (!call.raw) {
        call.submission.annotate = CallNumber{call.number};
        node_.submit(std::move(call.submission), done);
    } else if (call.number == 0) {
        node_.send_raw(std::move(*call.raw));
    } else {
        node_.catch_up([done](const Status& status) {
            done(status ? Result<Outcome>(Outcome()) : tl::unexpected(status.error()));
        });
    }
}

void Process::answer(std::uint64_t call, const Result<Outcome>& result) {
    boundary();
    if (lineage_ && acknowledges_weakly()) world_.weakened(setup_.node);
    if (!result && sabotages(Sabotage::NeverAnswer, 2)) return;
    if (sabotages(Sabotage::AnswerTwice, 4)) world_.answered(call, result);
    world_.answered(call, result);
}

// --- From the node to the applier ---

void Process::take_in() {
    sabotage_node();
    node_.announce_service();
    awaits_majority_ = node_.majority().gate().size() > 0;
    if (lineage_ && acknowledges_weakly()) world_.weakened(setup_.node);
    const auto verification = has_summed_ ? node_.describe().last_verification : std::nullopt;
    if (verification && verification->number != verified_) {
        verified_ = verification->number;
        if (!verification->equal) world_.unequal(setup_.node);
    }
    std::vector<Change> changes;
    const auto hand_over = [&] {
        if (setup_.sabotage == Sabotage::ArrivalOrder) put_in_order_of_arrival(changes);
        for (Change& change : std::exchange(changes, {})) {
            works_.emplace_back(std::move(change.ordered));
            marks_.push_back(change.mark);
        }
    };
    for (Work& work : node_.take_works()) {
        if (auto* const change = std::get_if<OrderedChange>(&work)) {
            sabotage_work(work);
            take_in(std::move(*change), changes);
            continue;
        }
        hand_over();
        if (sabotage_work(work)) continue;
        has_summed_ = has_summed_ || std::holds_alternative<replication::ComputeChecksum>(work);
        if (const auto* const read = std::get_if<ReadState>(&work)) round_ = round_of(read->round);
        works_.push_back(std::move(work));
    }
    hand_over();
    if (!node_.quorate() || has_arrived(configuration_)) return;
    if (auto barrier = node_.shown_quorum().on_group_drained())
        works_.emplace_back(std::move(*barrier));
}

void Process::take_in(OrderedChange ordered, std::vector<Change>& changes) {
    const Mark mark{Key{ordered.what.from, ordered.what.time}, call_of(ordered),
                    configuration_service_.had_quorum(at_.first), round_};
    if (setup_.sabotage == Sabotage::LocalTime) ordered.what.time = world_.clock(setup_.node);
    if (mark.call && setup_.sabotage == Sabotage::AnswerBeforeApply) {
        ordered.own->done(Outcome());
        ordered.own.reset();
    }
    std::optional<Change> again;
    if (sabotages(Sabotage::ApplyTwice, 10)) {
        again.emplace();
        again->ordered.what = ordered.what;
        again->mark.key = mark.key;
        again->mark.in_quorate_ring = true;
    }
    changes.push_back({std::move(ordered), mark});
    if (again) changes.push_back(std::move(*again));
}

void Process::put_in_order_of_arrival(std::vector<Change>& changes) {
    std::stable_sort(changes.begin(), changes.end(), [this](const Change& a, const Change& b) {
        return arrivals_[a.mark.key] < arrivals_[b.mark.key];
    });
}

// --- In place of ApplierThread ---

Applier::Callbacks Process::applier_callbacks() {
    return {[this](Event event) {
                sabotage_answer(event);
                post([this, event = std::move(event)] { node_.on_applier_answer(event); });
            },
            [this](const Error& error) {
                say("cannot apply what was ordered");
                post([this, error] { node_.on_applier_broken(error); });
            },
            [this](const Status& ready) { post([this, ready] { node_.on_applier_ready(ready); }); },
            [this](FlushWaiter waiter) { after_flush(std::move(waiter)); }};
}

void Process::after_flush(FlushWaiter waiter) {
    if (waiter.is_awaited) {
        if (setup_.overtaken_writes == nullptr || prng_.one_in(3))
            return waiter.done(store_->sync(waiter.upto));
        say("goes on before its lineage is written");
        ++*setup_.overtaken_writes;
    }
    durable_.push_back(std::move(waiter));
}

void Process::work() {
    if (std::exchange(restart_asked_, false)) {
        marks_.clear();
        return applier_.restart(std::exchange(works_, {}));
    }
    const auto end = works_.begin() + static_cast<std::ptrdiff_t>(1 + prng_.below(works_.size()));
    std::deque<Work> works(std::move_iterator(works_.begin()), std::move_iterator(end));
    works_.erase(works_.begin(), end);
    while (!works.empty()) {
        const bool others_see_it =
            !applier_.is_broken() && !std::holds_alternative<OrderedChange>(works.front());
        for (OrderedChange& change : applier_.perform_next(works)) {
            boundary();
            marks_.pop_front();
            if (change.flushed && setup_.sabotage == Sabotage::NoFlush)
                std::exchange(change.flushed, {})();
            if (auto waiter = answer_caller(change)) durable_.push_back(std::move(*waiter));
        }
        if (others_see_it) boundary();
    }
}

void Process::flush() {
    Sequence upto;
    for (const FlushWaiter& waiter : durable_) upto = std::max(upto, waiter.upto);
    must(store_->sync(upto), "sync");
    const bool kept = setup_.store.durability == store::Durability::Relaxed ||
                      store_->journal_status().synced >= upto;
    if (!kept) throw Broken("the store does not say that it is durable");
    const auto overtaken = std::ranges::count(durable_, true, &FlushWaiter::is_awaited);
    drop_superseded(durable_);
    for (const FlushWaiter& waiter : std::exchange(durable_, {})) {
        boundary();
        waiter.done({});
    }
    if (overtaken > 0) *setup_.overtaken_writes -= static_cast<std::size_t>(overtaken);
}

void Process::arrived() {
    tree_ = history_.arrive(tree_, must(store_->tree_checksum(), "checksum"));
    (*setup_.trees)[appended()] = tree_;
}

/// They are the first ones that have marks.
void Process::note_applied(std::span<const OrderedChange> changes) {
    std::vector<const Step*> passed;
    for (std::size_t i = 0; i < changes.size(); ++i) {
        const OrderedChange& change = changes[i];
        const Mark& mark = marks_[i];
        if (std::holds_alternative<UnlockRequest>(change.what.operation)) continue;
        if (performed_.contains(mark.key)) world_.repeated(setup_.node, mark.key);
        const Step* const before = tree_;
        tree_ = history_.apply(tree_, mark.key, change.result, mark.in_quorate_ring, mark.round);
        say("applied " + std::to_string(mark.key.first.node.value()) + "/" +
            std::to_string(mark.key.second) +
            (change.result ? ": version " + std::to_string(tree_->version)
                           : ": " + std::string(to_string(change.result.error().code))));
        if (tree_ != before) passed.push_back(tree_);
        // A sender that has missed its own change sends it again. If it had no effect here, no
        // takeover tells the sender, and this node tries it once more.
        if (tree_ != before || mark.key.first == setup_.self) performed_.insert(mark.key);
        if (mark.call) world_.applied(*mark.call, tree_);
    }
    // One journal record each.
    for (std::size_t i = 0; i < passed.size(); ++i) {
        (*setup_.trees)[appended() + 1 + i - passed.size()] = passed[i];
    }
    arrived();
}

}  // namespace cfsgate::simulation
