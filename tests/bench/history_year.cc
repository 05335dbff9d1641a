// SPDX-License-Identifier: Apache-2.0
// Fills a store with the history of a large cluster, in simulated time. See --help.
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <type_traits>
#include <vector>

#include "store/base/numbers.h"
#include "store/history/history.h"
#include "store/history/saves/condense.h"
#include "store/store.h"
#include "tests/support/prng.h"

namespace cfsgate {
namespace {

constexpr std::uint32_t kDaySeconds = 24 * 3600;
constexpr std::uint32_t kNodes = 16;
constexpr std::uint32_t kGuests = 500;
constexpr std::uint32_t kFirstVmid = 100;
constexpr std::uint32_t kSavesPerDay = 1000;
constexpr std::uint32_t kHeartbeatsPerDay = kDaySeconds / 10;
constexpr std::uint32_t kWholeStatesChecked = 10;

constexpr const char* kUsage =
    "Usage: history_year DIRECTORY DAYS HISTORY_DAYS THINNING\n"
    "       history_year DIRECTORY GUESTS SAVES SECONDS RECENT_SAVES\n"
    "\n"
    "Creates a store in the empty DIRECTORY and simulates DAYS days, ending now, of 16 nodes with\n"
    "500 HA guests and 1,000 configuration saves a day. Of the HA status updates, one in THINNING\n"
    "is written. Then verifies every save of the last HISTORY_DAYS days and prints JSON.\n"
    "\n"
    "The second form saves the configurations of GUESTS guests in turn, SAVES times in the last\n"
    "SECONDS seconds and without HA. It takes a snapshot before the last RECENT_SAVES of them.\n";

template <class T>
T need(Result<T> result) {
    if (!result) {
        std::fprintf(stderr, "history_year: %s\n", result.error().detail.c_str());
        std::_Exit(1);
    }
    if constexpr (!std::is_void_v<T>) return std::move(*result);
}
void require(bool holds, const std::string& what) {
    if (!holds) need(Status(fail(Errno::Corrupt, what)));
}

/// Texts with the sizes and the entropy of Proxmox VE's.
class Texts {
public:
    std::string hex(std::size_t digits) {
        std::string text;
        while (text.size() < digits) text += "0123456789abcdef"[random_.below(16)];
        return text;
    }
    std::string uuid() {
        return hex(8) + "-" + hex(4) + "-" + hex(4) + "-" + hex(4) + "-" + hex(12);
    }
    std::string number(std::size_t bound) { return std::to_string(random_.below(bound)); }

    std::string guest(std::uint32_t vmid) {
        const std::string id = std::to_string(vmid);
        return "agent: 1\nboot: order=scsi0;ide2;net0\ncpu: x86-64-v2-AES\nide2: none,media=cdrom\n"
               "meta: creation-qemu=9.2.0,ctime=17" +
               number(99999999) + "\nname: app-" + hex(6) + "\nnet0: virtio=BC:24:11:" + hex(2) +
               ":" + hex(2) + ":" + hex(2) + ",bridge=vmbr0,firewall=1,tag=" + number(4000) +
               "\nnuma: 0\nostype: l26\n"
               "scsi0: ceph:vm-" +
               id + "-disk-0,discard=on,iothread=1,size=" + number(500) + "G\nscsi1: ceph:vm-" +
               id + "-disk-1,iothread=1,size=" + number(2000) +
               "G\nscsihw: virtio-scsi-single\nsmbios1: uuid=" + uuid() +
               "\nsockets: 1\nvmgenid: " + uuid() + "\n";
    }
    std::string sections(const std::string& type, std::uint32_t count) {
        std::string text;
        for (std::uint32_t i = 0; i < count; ++i) {
            text += type + ": " + std::to_string(kFirstVmid + i) + "\n\tcomment " + hex(8) +
                    "\n\tmax_restart " + number(4) + "\n\tstate started\n\n";
        }
        return text;
    }
    std::string services(std::uint32_t count) {
        std::string text;
        for (std::uint32_t i = 0; i < count; ++i) {
            text += "\"vm:" + std::to_string(kFirstVmid + i) + R"(":{"node":"n)" + number(kNodes) +
                    R"(","running":1,"state":"started","uid":")" + hex(22) + "\"},";
        }
        return text;
    }

private:
    test::Prng random_{1};
};

class Cluster {
public:
    Cluster(const std::string& directory, std::uint32_t guests, std::uint32_t seconds,
            std::uint32_t history_days)
        : now_(system_wall_clock()() - seconds), guests_(guests) {
        store::StoreOptions options;
        options.directory = directory;
        options.durability = store::Durability::Relaxed;
        options.journal_keep_seconds = history_days * kDaySeconds;
        options.clock = [this] { return now_.load(); };
        options.boot_clock = [this] { return std::uint64_t{now_.load()}; };
        store_ = need(store::Store::open(options, null_logger()));
        for (const char* path : {"ha", "nodes"}) apply({MakeDirectory{path}});
        for (std::uint32_t node = 1; node <= kNodes; ++node) {
            apply(
                {MakeDirectory{node_path(node)}, MakeDirectory{node_path(node) + "/qemu-server"}});
        }
        for (std::uint32_t i = 0; i < guests; ++i) {
            files_.emplace_back(node_path(1 + i % kNodes) + "/qemu-server/" +
                                    std::to_string(kFirstVmid + i) + ".conf",
                                texts_.guest(kFirstVmid + i));
        }
        files_.emplace_back("ha/resources.cfg", texts_.sections("vm", kGuests));
        files_.emplace_back("user.cfg", texts_.sections("user", 200));
        files_.emplace_back("storage.cfg", texts_.sections("rbd", 20));
        for (const auto& [path, text] : files_) save(path, text);
    }

    void run_day(std::uint32_t thinning) {
        const std::uint32_t start = now_;
        std::uint32_t beats = 0;
        for (std::uint32_t i = 1; i <= kSavesPerDay; ++i) {
            now_ = start + i * kDaySeconds / kSavesPerDay;
            for (; beats * thinning < i * kHeartbeatsPerDay / kSavesPerDay; ++beats) {
                const std::string time = std::to_string(now_);
                save("ha/manager_status", manager_ + time);
                for (std::uint32_t node = 1; node <= kNodes; ++node) {
                    save(node_path(node) + "/lrm_status", lrm_ + time);
                }
            }
            // One save in ten is of a large file that all nodes share.
            edit(random_.one_in(10) ? guests_ + random_.below(3) : random_.below(guests_));
        }
    }

    void run_saves(std::uint32_t count, std::uint32_t seconds, std::uint32_t recent) {
        const std::uint32_t start = now_;
        for (std::uint32_t i = 0; i < count; ++i) {
            now_ = start + static_cast<std::uint32_t>(std::uint64_t{i} * seconds / count);
            if (count - i == recent) need(store_->past().write_snapshot());
            edit(i % guests_);
        }
    }

    /// Returns the number of saves that were verified.
    std::uint64_t verify(const std::string& directory, std::uint32_t history_days) {
        const std::uint64_t journal_bytes = store_->journal_status().bytes;
        need(store_->close());
        std::erase_if(saves_, [&](const auto& one) {
            return one.second.time + history_days * kDaySeconds < now_;
        });
        const auto history = need(store::History::open(directory));
        const auto log = need(store::SaveLog::open(history.source()));
        std::uint64_t verified = 0;
        const auto check = [&](std::vector<store::Save>& saves) {
            for (const store::Save& save : saves) {
                const auto made = saves_.find(save.version);
                if (made == saves_.end()) continue;
                require(save.after && save.path == files_[made->second.file].first &&
                            std::hash<std::string_view>()(save.after->text()) == made->second.hash,
                        "wrong content of version " + std::to_string(save.version.value()));
                verified += 1;
            }
            return Status();
        };
        for (const store::SavesPart& part : log.parts()) {
            auto saves = need(log.read(part, {}));
            need(check(saves));
        }
        need(need(store::tracker_after(history.source(), log, {})).advance(last_, check));
        require(verified == saves_.size(),
                std::to_string(saves_.size() - verified) + " saves are lost");
        verify_whole_states(history);
        std::printf("{\"saves\": %ju, \"journal_bytes_written\": %ju, \"condensed_bytes\": %ju}\n",
                    std::uintmax_t{verified}, std::uintmax_t{journal_bytes},
                    std::uintmax_t{log.bytes()});
        return verified;
    }

private:
    struct Made {
        std::size_t file = 0;
        std::size_t hash = 0;
        std::uint32_t time = 0;
    };
    static std::string node_path(std::uint32_t node) { return "nodes/n" + std::to_string(node); }

    /// By the way that `restore` takes.
    void verify_whole_states(const store::History& history) const {
        auto made = saves_.begin();
        for (std::uint32_t i = 0; i < kWholeStatesChecked; ++i) {
            const auto state = need(history.state_at(need(history.locate(made->first))));
            const auto& view = state.tree;
            const Inode inode =
                need(view->inode(need(view->resolve(files_[made->second.file].first))));
            require(std::hash<std::string_view>()(need(view->content(inode))) == made->second.hash,
                    "wrong state at version " + std::to_string(made->first.value()));
            std::advance(made, saves_.size() / kWholeStatesChecked);
        }
    }

    void edit(std::size_t file) {
        const std::string text = files_[file].second + "cores: " + texts_.number(64) +
                                 "\ndescription: " + texts_.hex(12) + "\n";
        saves_[save(files_[file].first, text)] = {file, std::hash<std::string>()(text), now_};
    }

    Version apply(const std::vector<Operation>& operations) {
        const auto batch = need(store_->begin());
        Version version;
        for (const Operation& operation : operations) {
            const store::Applied applied = batch->apply(operation, {NodeId(1), now_});
            require(applied.ok, "an operation failed");
            version = applied.version;
        }
        last_ = need(batch->commit());
        return version;
    }
    Version save(const std::string& path, const std::string& text) {
        const std::string temporary = path + ".tmp." + texts_.number(4000000);
        return apply({CreateFile{temporary}, WriteFile{temporary, text}, Rename{temporary, path}});
    }

    std::atomic<std::uint32_t> now_;
    std::uint32_t guests_;
    std::unique_ptr<store::Store> store_;
    test::Prng random_{2};
    Texts texts_;
    std::string manager_ = texts_.services(kGuests);
    std::string lrm_ = texts_.services(kGuests / kNodes);
    std::vector<std::pair<std::string, std::string>> files_;
    std::map<Version, Made> saves_;
    Sequence last_;
};

int run(const std::vector<std::string>& words) {
    constexpr std::uint32_t kDaysMax = 10000;
    const std::uint32_t most = words.size() == 4 ? kDaysMax : kDaysMax * kDaySeconds;
    std::vector<std::uint32_t> numbers;
    for (std::size_t i = 1; i < words.size(); ++i) {
        const std::uint32_t number = parse_number<std::uint32_t>(words[i]).value_or(0);
        if (number > 0 && number <= most) numbers.push_back(number);
    }
    if (numbers.size() + 1 != words.size() || numbers.size() < 3 || numbers.size() > 4) {
        std::fputs(kUsage, stderr);
        return 2;
    }
    if (numbers.size() == 4) {
        Cluster cluster(words[0], numbers[0], numbers[2], kDaysMax);
        cluster.run_saves(numbers[1], numbers[2], numbers[3]);
        return cluster.verify(words[0], kDaysMax) > 0 ? 0 : 1;
    }
    const std::uint32_t days = numbers[0];
    Cluster cluster(words[0], kGuests, days * kDaySeconds, numbers[1]);
    for (std::uint32_t day = 0; day < days; ++day) cluster.run_day(numbers[2]);
    return cluster.verify(words[0], numbers[1]) > 0 ? 0 : 1;
}

}  // namespace
}  // namespace cfsgate

int main(int argc, char** argv) { return cfsgate::run({argv + 1, argv + argc}); }
