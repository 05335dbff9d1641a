// SPDX-License-Identifier: Apache-2.0
#include "tests/cluster_simulation/world.h"

#include <algorithm>
#include <sstream>

#include "store/model/corosync_conf.h"

namespace cfsgate::clients::simulation {
namespace {

constexpr std::chrono::seconds kWatchdogTimeout{60};
constexpr std::chrono::seconds kReloadDelay{1};
constexpr unsigned kKnetLinks = 8;

std::optional<RingConfig> read_ring_config(const std::string& text) {
    auto root = parse_as_corosync(text);
    if (!root) return {};
    RingConfig config;
    config.text = text;
    config.isolates = text.find(kIsolatingSetting) != std::string::npos;
    config.version = root->section("totem").number("config_version", 0);
    for (const ConfSection& node : root->section("nodelist").sections) {
        RingConfig::Member member{
            node.value("name"), node.number("nodeid", 0), node.number("quorum_votes", 1), {}};
        for (unsigned link = 0; link < kKnetLinks; ++link) {
            const std::string address = node.value("ring" + std::to_string(link) + "_addr");
            if (!address.empty()) member.links[link] = address;
        }
        if (!config.members.empty() && config.members[0].links.size() != member.links.size())
            return {};
        config.members.push_back(std::move(member));
    }
    if (config.members.empty()) return {};
    const ConfSection& device = root->section("quorum").section("device");
    if (!device.value("model").empty()) {
        config.algorithm = device.section("net").value("algorithm", "ffsplit");
        config.device_votes = device.number("votes", config.members.size() - 1);
    }
    config.two_node =
        root->section("quorum").number("two_node", 0) == 1 && config.algorithm.empty();
    for (ConfSection& section : root->sections) {
        std::erase_if(section.values, [](const auto& one) { return one.key == "config_version"; });
    }
    config.settings = to_text(*root);
    return config;
}

void assign_partitions(std::vector<Host>& hosts) {
    for (std::size_t i = 0; i < hosts.size(); ++i) hosts[i].partition = i;
    for (std::size_t i = 0; i < hosts.size(); ++i) {
        for (std::size_t j = 0; j < i; ++j) {
            const std::size_t merged = hosts[i].partition;
            const std::size_t into = hosts[j].partition;
            if (merged == into || links_between(hosts[i], hosts[j]).empty()) continue;
            for (Host& host : hosts) {
                if (host.partition == merged) host.partition = into;
            }
        }
    }
}

bool qdevice_exits(const RingConfig& config) {
    return config.algorithm == "ffsplit" &&
           std::ranges::any_of(config.members, [](const auto& one) { return one.votes != 1; });
}

bool deserves_qdevice_vote(const Host& host, std::size_t ring_size) {
    const RingConfig& config = *host.corosync->config;
    if (!host.runs_qdevice || config.algorithm.empty() || host.network == Network::Cut)
        return false;
    return config.algorithm == "lms" || 2 * ring_size >= config.members.size();
}

bool has_quorum(const Host& host, const std::vector<Host*>& ring) {
    const RingConfig& config = *host.corosync->config;
    std::uint64_t present = host.has_qdevice_vote ? config.device_votes : 0;
    std::uint64_t expected = 0;
    for (const Host* member : ring) {
        const Corosync& corosync = *member->corosync;
        present += corosync.config->find(corosync.id)->votes;
        std::uint64_t listed = corosync.config->device_votes;
        for (const RingConfig::Member& one : corosync.config->members) listed += one.votes;
        expected = std::max(expected, corosync.expected_votes.value_or(listed));
    }
    if (config.two_node && ring.size() <= 2 && !host.corosync->expected_votes)
        return present > 0 && !host.corosync->waits_for_all;
    return present > std::max(expected, present) / 2;
}

/// Whether a side that runs the text of a rollback has quorum beside another side. Forced quorum
/// allows that, and so does two_node on both sides.
bool is_split_by_rollback(const World& world, const Host& one, const Host& other) {
    if (!one.is_quorate || !other.is_quorate || one.partition == other.partition) return false;
    const Corosync& first = *one.corosync;
    const Corosync& second = *other.corosync;
    return first.config->version > world.version_before_rollback.value_or(UINT64_MAX) &&
           !first.expected_votes && !second.expected_votes &&
           !(first.config->two_node && second.config->two_node);
}

/// The daemon copies the cluster's corosync.conf to its host, unless the host's is newer.
void export_configuration(Host& host, Duration now) {
    const std::string shared = host.tree.read("corosync.conf");
    const std::string own = host.file(kConfFile);
    if (!host.daemon->is_clustered || shared.empty() || shared == own) return;
    if (config_version_of(shared).value_or(0) < config_version_of(own).value_or(0)) return;
    host.files[kConfFile] = shared;
    host.daemon->reload_at = now + kReloadDelay;
}

void adopt_tree(Host& host, const Replica& tree, Duration now) {
    const bool is_changed = host.tree.read("corosync.conf") != tree.read("corosync.conf");
    host.tree = tree;
    if (is_changed) export_configuration(host, now);
}

Result<Corosync> load_corosync_files(const Host& host) {
    const RingConfig* const config = RingConfig::parse(host.file(kConfFile));
    if (config == nullptr) return fail(Errno::Invalid, "corosync cannot read its configuration");
    const RingConfig::Member* const self = host.entry_in(*config);
    if (self == nullptr) return fail(Errno::Invalid, "the node list does not contain this host");
    if (host.file(kKeyFile).empty()) return fail(Errno::Invalid, "corosync cannot read its key");
    return Corosync{config, host.file(kKeyFile), self->id};
}

Status reload_one(Host& host) {
    Corosync next = CFSGATE_TRY(load_corosync_files(host));
    next.waits_for_all = host.corosync->waits_for_all;
    for (const RingConfig::Member& member : next.config->members) {
        const RingConfig::Member* const old = host.corosync->config->find(member.id);
        for (const auto& [link, address] : member.links) {
            if (old != nullptr && old->links.contains(link) && old->links.at(link) != address)
                return fail(Errno::Invalid, "new config has a different address for a link");
        }
    }
    host.corosync = next;
    return {};
}

}  // namespace

const RingConfig* RingConfig::parse(const std::string& text) {
    static std::map<std::string, std::optional<RingConfig>> parsed;
    auto found = parsed.find(text);
    if (found == parsed.end()) found = parsed.emplace(text, read_ring_config(text)).first;
    return found->second ? &*found->second : nullptr;
}

const RingConfig::Member* RingConfig::find(const std::string& name) const {
    for (const Member& member : members) {
        if (member.name == name) return &member;
    }
    return nullptr;
}

const RingConfig::Member* RingConfig::find(std::uint64_t id) const {
    for (const Member& member : members) {
        if (member.id == id) return &member;
    }
    return nullptr;
}

std::string Replica::read(const std::string& path) const {
    const auto found = entries->find(path);
    return found == entries->end() ? "" : found->second.value_or("");
}

std::string Host::file(const std::string& path) const {
    const auto found = files.find(path);
    return found == files.end() ? "" : found->second;
}

bool Host::can_log_in_to(const Host& other) const {
    return is_on && other.is_on && other.accepts_ssh &&
           (network == Network::Cut) == (other.network == Network::Cut);
}

const RingConfig::Member* Host::entry_in(const RingConfig& config) const {
    for (const RingConfig::Member& member : config.members) {
        for (const auto& [link, address] : member.links) {
            if (std::ranges::count(addresses, address) > 0) return &member;
        }
    }
    return nullptr;
}

std::set<unsigned> links_between(const Host& one, const Host& other) {
    std::set<unsigned> links;
    if (!one.corosync || !other.corosync || one.corosync->key != other.corosync->key) return links;
    if (one.network != other.network) return links;
    if (one.corosync->config->isolates || other.corosync->config->isolates) return links;
    const RingConfig::Member* const there = one.corosync->config->find(other.corosync->id);
    const RingConfig::Member* const here = other.corosync->config->find(one.corosync->id);
    if (there == nullptr || here == nullptr) return links;
    for (const auto& [link, address] : there->links) {
        if (here->links.contains(link) && std::ranges::count(other.addresses, address) > 0 &&
            std::ranges::count(one.addresses, here->links.at(link)) > 0) {
            links.insert(link);
        }
    }
    return links;
}

std::vector<std::string> resolve_on(const Host& host, const std::string& name) {
    if (name.starts_with("10.")) return {name};
    std::istringstream lines(host.file("/etc/hosts"));
    for (std::string address, entry; lines >> address >> entry;) {
        if (entry == name) return {address};
    }
    return {};
}

void World::begin_rollback() {
    if (version_before_rollback) return;
    version_before_rollback = 0;
    for (const Host& host : hosts) {
        version_before_rollback =
            std::max(version_before_rollback, config_version_of(host.file(kConfFile)));
    }
}

void World::violate(const std::string& invariant, const std::string& detail) {
    if (std::ranges::count(violations, invariant, &Violation::invariant) == 0)
        violations.push_back({invariant, detail});
}

std::vector<Host*> World::ring_of(const Host& host) {
    std::vector<Host*> ring;
    for (Host& other : hosts) {
        if (other.corosync && other.partition == host.partition) ring.push_back(&other);
    }
    return ring;
}

void World::settle() {
    assign_partitions(hosts);
    std::optional<std::size_t>
        favored;  // QNetd votes for one partition; the lowest node wins a tie
    for (Host& host : hosts) {
        if (host.runs_qdevice && qdevice_exits(*host.corosync->config)) {
            host.runs_qdevice = false;
            violate("qdevice", "corosync-qdevice exited on " + host.label +
                                   ": not every node has exactly one vote");
        }
        const std::vector<Host*> ring = ring_of(host);
        // A node also stops waiting when it joins a quorate partition.
        if (host.corosync && (ring.size() >= host.corosync->config->members.size() ||
                              std::ranges::any_of(ring, [&](const Host* other) {
                                  return other != &host && other->is_quorate;
                              }))) {
            host.corosync->waits_for_all = false;
        }
        host.has_qdevice_vote = host.corosync && is_qnetd_up &&
                                deserves_qdevice_vote(host, ring.size()) &&
                                favored.value_or(host.partition) == host.partition;
        if (host.has_qdevice_vote) favored = host.partition;
        host.is_quorate = host.corosync && has_quorum(host, ring);
        if (host.must_stay_quorate && !host.is_quorate)
            violate("quorum", host.label + " lost quorum");
    }
    for (Host& host : hosts) {
        for (const Host& other : hosts) {
            if (is_split_by_rollback(*this, host, other))
                violate("split", host.label + " and " + other.label + " have quorum separately");
        }
        if (!host.is_in_sync()) continue;
        for (const Host* other : ring_of(host)) {
            if (other->is_in_sync() && other->tree.version > host.tree.version)
                adopt_tree(host, other->tree, now);
        }
    }
}

void World::advance(Duration duration) {
    const Duration end = now + duration;
    while (now < end) {
        now = std::min<Duration>(end, now + kReloadDelay);
        for (Host& host : hosts) {
            if (host.daemon && host.daemon->reload_at && *host.daemon->reload_at <= now) {
                host.daemon->reload_at.reset();
                // The daemon only logs a failure.
                [[maybe_unused]] const Status reloaded = reload_corosync(host);
            }
            // The HA services arm the watchdog when they get their locks, which needs quorum.
            host.is_armed =
                (host.runs_lrm || host.runs_crm) && (host.is_armed || host.can_write_tree());
            if (!host.is_armed || host.can_write_tree()) host.watchdog_fed = now;
            if (now - host.watchdog_fed >= kWatchdogTimeout)
                violate("watchdog", "the watchdog fired on " + host.label);
        }
    }
}

Status World::start_corosync(Host& host) {
    host.corosync = CFSGATE_TRY(load_corosync_files(host));
    host.corosync->waits_for_all = true;
    for (const Host& other : hosts) {
        // A node with an older config version exits soon after its start, with status 0.
        if (!links_between(host, other).empty() &&
            other.corosync->config->version > host.corosync->config->version) {
            host.corosync.reset();
        }
    }
    settle();
    return {};
}

void World::stop_corosync(Host& host) {
    host.corosync.reset();
    host.runs_qdevice = false;  // its unit requires corosync's
    settle();
}

Status World::reload_corosync(Host& host) {
    if (!host.corosync) return fail(Errno::InputOutput, "corosync is not running");
    Status result;
    for (Host* member : ring_of(host)) {
        const Status reloaded = reload_one(*member);
        if (member == &host) result = reloaded;
    }
    settle();
    return result;
}

Status World::start_qdevice(Host& host) {
    host.runs_qdevice = host.corosync && !host.corosync->config->algorithm.empty() &&
                        host.qdevice_certificate == kSignedCertificate;
    settle();
    if (!host.runs_qdevice) return fail(Errno::InputOutput, "corosync-qdevice failed to start");
    return {};
}

void World::start_daemon(Host& host) {
    if (host.tree.version == 0 && host.files.contains(kConfFile)) {
        host.tree.entries =
            std::make_shared<TreeEntries>(TreeEntries{{"corosync.conf", host.file(kConfFile)}});
    }
    host.daemon = Daemon{host.name, host.tree.entries->contains("corosync.conf")};
    export_configuration(host, now);
    settle();
}

void World::commit(Host& host, TreeEntries entries) {
    const Replica next{host.tree.version + 1, std::make_shared<TreeEntries>(std::move(entries))};
    adopt_tree(host, next, now);
    if (!host.is_in_sync()) return;
    for (Host* other : ring_of(host)) {
        if (other->is_in_sync()) adopt_tree(*other, next, now);
    }
}

void World::power_off(Host& host) {
    host.is_on = false;
    host.daemon.reset();
    host.runs_lrm = false;
    host.runs_crm = false;
    stop_corosync(host);
}

std::string World::make_key(std::size_t bytes) {
    std::string key = "key " + std::to_string(++keys_made);
    key.resize(bytes, '.');
    return key;
}

}  // namespace cfsgate::clients::simulation
