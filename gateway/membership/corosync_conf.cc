// SPDX-License-Identifier: Apache-2.0
#include "gateway/membership/corosync_conf.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <ctime>
#include <thread>
#include <utility>

#include "gateway/net/own_address.h"
#include "replication/cluster_sequencer.h"
#include "store/base/files.h"
#include "store/base/process.h"
#include "store/base/quoting.h"
#include "store/base/text.h"
#include "store/model/corosync_conf.h"
#include "store/model/digest.h"

namespace cfsgate::gateway::daemon {
namespace {

constexpr std::chrono::seconds kBeforeReload{1};
constexpr std::chrono::seconds kReloadTimeout{60};
constexpr std::size_t kFileBytesMax = 1UL << 20;

/// The digest of a text but for its version: a text that a command has taken back comes with another one.
std::string digest_of(std::string_view text) {
    std::string rest;
    while (!text.empty()) {
        const std::string_view line = take_until(text, '\n');
        if (line.find("config_version:") == std::string_view::npos) rest.append(line) += '\n';
    }
    return to_hex(Sha256::of(rest));
}

/// Whether somebody has written the old text, and not a daemon. Without a record, one with an older version is
/// taken for the tree's.
bool is_edited(const std::string& old, std::string_view text, const std::string& record) {
    const std::string digest = digest_of(old);
    if (digest == digest_of(text)) return false;
    const auto known = read_small_file(record, kFileBytesMax);
    return known ? digest != *known : config_version_of(old) == config_version_of(text);
}

/// Whether one of the addresses is this host's: corosync does not start without. A name may lead to this host.
bool has_own_address(std::string_view text) {
    return std::ranges::any_of(link_addresses_of(text), [](const std::string& one) {
        const auto address = IpAddress::parse(one);
        return !address || is_own_address(*address).value_or(false);
    });
}

Status keep_edited(const std::string& old, const std::string& path, const Logger& log) {
    const std::string kept = path + ".edited-" + std::to_string(std::time(nullptr));
    CFSGATE_TRY(write_file_atomically(kept, old, 0644, Flush::Yes));
    log->warn(
        "local edit overwritten: {} was changed outside /etc/pve and is saved as {}. To apply it "
        "to all nodes, run: cfsgate cluster edit --file {}",
        path, kept, kept);
    return {};
}

Status remember_text(std::string_view text, const std::string& record) {
    const std::string digest = digest_of(text);
    if (read_small_file(record, kFileBytesMax).value_or("") == digest) return {};
    return write_file_atomically(record, digest, 0600, Flush::Yes);
}

}  // namespace

Result<ConfUpdate> update_corosync_conf(std::string_view text, const std::string& path,
                                        const std::string& record, const Logger& log,
                                        OlderConf older) {
    if (text.empty()) return ConfUpdate::Nothing;
    const auto version = config_version_of(text);
    if (!version) {
        log->error(
            "corosync.conf not installed: the copy in /etc/pve has no config_version; keeping {}",
            path);
        return ConfUpdate::Nothing;
    }
    std::uint64_t old_version = 0;
    if (const auto old = read_small_file(path, kFileBytesMax)) {
        if (*old == text) {
            CFSGATE_TRY(remember_text(text, record));
            return ConfUpdate::Same;
        }
        old_version = config_version_of(*old).value_or(0);
        if (*version < old_version && older == OlderConf::Refuse) {
            log->error(
                "corosync.conf not installed: {} has config version {}, newer than version {} in "
                "/etc/pve. To apply the local file to all nodes, run: cfsgate cluster edit --file "
                "{}",
                path, old_version, *version, path);
            return ConfUpdate::FileNewer;
        }
        if (is_edited(*old, text, record)) {
            if (*version <= old_version && has_own_address(*old) && !has_own_address(text)) {
                log->error(
                    "corosync.conf not installed: the copy in /etc/pve has no address of this "
                    "host; keeping {}. To apply the local file to all nodes, run: cfsgate doctor "
                    "--fix",
                    path);
                return ConfUpdate::FileFits;
            }
            CFSGATE_TRY(keep_edited(*old, path, log));
        }
    }
    CFSGATE_TRY(write_file_atomically(path, text, 0644, Flush::Yes));
    CFSGATE_TRY(remember_text(text, record));
    log->info("corosync.conf installed at {}: config version {}, previously {}", path, *version,
              old_version);
    return old_version == 0 ? ConfUpdate::Written : ConfUpdate::Replaced;
}

CorosyncConf::CorosyncConf(const store::Store& store, std::string path, std::string record,
                           Logger log)
    : store_(store), path_(std::move(path)), record_(std::move(record)), log_(std::move(log)) {
    worker_.start("corosync.conf", "updating corosync.conf", [this] { take_turn(); });
}

void CorosyncConf::changed(bool notify, std::function<void()> done) {
    {
        const MutexLock lock(mutex_);
        notify_ = notify_ || notify;
        if (done) waiting_.push_back(std::move(done));
    }
    worker_.wake();
}

void CorosyncConf::take_turn() {
    bool notify = false;
    std::vector<std::function<void()>> waiting;
    {
        const MutexLock lock(mutex_);
        notify = std::exchange(notify_, false);
        waiting.swap(waiting_);
    }
    update(notify);
    for (const auto& done : waiting) done();
}

Result<ConfUpdate> CorosyncConf::install(OlderConf older) const {
    const MutexLock lock(file_mutex_);
    const auto text = replication::stored_corosync_conf(store_);
    if (!text) {
        return fail(text.error().code,
                    "cannot read corosync.conf from the store: " + text.error().detail);
    }
    auto updated = update_corosync_conf(*text, path_, record_, log_, older);
    if (updated) return updated;
    return fail(updated.error().code, "cannot update " + path_ + ": " + updated.error().detail);
}

void CorosyncConf::update(bool notify) const {
    const auto updated = install(OlderConf::Refuse);
    if (!updated) return log_->error("{}", updated.error().detail);
    if (*updated == ConfUpdate::Replaced && notify) reload();
}

Status CorosyncConf::revert() const {
    if (CFSGATE_TRY(install(OlderConf::Install)) == ConfUpdate::Replaced) reload();
    return {};
}

/// corosync then reads it again on all nodes.
void CorosyncConf::reload() const {
    std::this_thread::sleep_for(kBeforeReload);  // the other nodes write theirs meanwhile
    const auto done = read_program({"corosync-cfgtool", "-R"}, kReloadTimeout, {},
                                   {.reset_signals = true, .close_descriptors = true});
    if (!done) {
        log_->error("cannot run corosync-cfgtool -R: {}; corosync keeps its previous configuration",
                    done.error().detail);
    } else if (done->code != 0) {
        log_->error(
            "corosync-cfgtool -R failed with status {}: {}; corosync may still use its previous "
            "configuration",
            done->code, printable(done->errors.substr(0, done->errors.find('\n'))));
    }
}

}  // namespace cfsgate::gateway::daemon
