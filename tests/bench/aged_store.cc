// SPDX-License-Identifier: Apache-2.0
// Writes the store of a cluster that has run HA for weeks, in simulated time. See the usage text.
#include <atomic>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "store/base/numbers.h"
#include "store/store.h"

namespace cfsgate {
namespace {

constexpr const char* kAgedStoreUsage =
    "Usage: aged_store create DIRECTORY GUESTS ROUNDS\n"
    "       aged_store save DIRECTORY PATH CONTENT\n"
    "\n"
    "create fills the empty DIRECTORY with 40 days, ending now, of the nodes n1 to n3: ten edits\n"
    "a day, and ROUNDS rounds of four HA heartbeats and four lock renewals. With 0 rounds, the\n"
    "store has only the guests, and is a minute old. save adds a file to a stopped store.\n";

class AgedStore {
public:
    Status create(const std::string& directory, std::uint32_t guests, std::uint32_t rounds) {
        const std::uint32_t seconds = rounds == 0 ? 60 : kDays * 24 * 3600;
        const std::uint32_t start = now_ -= seconds;
        CFSGATE_TRY(open(directory));
        make_directories();
        for (std::uint32_t guest = 0; guest < guests; ++guest) save_guest(guest, 0);
        CFSGATE_TRY(commit());
        std::uint32_t edits = 0;
        for (std::uint64_t round = 1; round <= rounds; ++round) {
            now_ = start + static_cast<std::uint32_t>(round * seconds / rounds);
            save_heartbeats();
            for (; edits < round * kEdits / rounds; ++edits) save_guest(edits % guests, edits + 1);
            CFSGATE_TRY(commit());
        }
        for (const std::string& lock : locks_) pending_.emplace_back(Delete{lock});
        CFSGATE_TRY(commit());
        return store_->close();
    }

    Status add(const std::string& directory, const std::string& path, const std::string& content) {
        CFSGATE_TRY(open(directory));
        save(path, content);
        CFSGATE_TRY(commit());
        return store_->close();
    }

private:
    static constexpr std::uint32_t kDays = 40;
    static constexpr std::uint32_t kEdits = 10 * kDays;
    static constexpr std::uint32_t kMembers = 3;
    static constexpr std::size_t kManagerStatusBytes = 4500;  // 50 HA guests

    static std::string node(std::uint32_t index) { return "n" + std::to_string(1 + index); }

    Status open(const std::string& directory) {
        store::StoreOptions options;
        options.directory = directory;
        options.durability = store::Durability::Relaxed;
        options.clock = [this] { return now_.load(); };
        options.boot_clock = [this] { return std::uint64_t{now_.load()}; };
        store_ = CFSGATE_TRY(store::Store::open(options, null_logger()));
        return {};
    }

    void make_directories() {
        for (const char* path : {"ha", "nodes", "priv", "priv/lock"})
            pending_.emplace_back(MakeDirectory{path});
        for (std::uint32_t index = 0; index < kMembers; ++index) {
            pending_.emplace_back(MakeDirectory{"nodes/" + node(index)});
            pending_.emplace_back(MakeDirectory{"nodes/" + node(index) + "/qemu-server"});
            locks_.push_back("priv/lock/ha_agent_" + node(index) + "_lock");
        }
        for (const std::string& lock : locks_) pending_.emplace_back(MakeDirectory{lock});
    }

    void save_guest(std::uint32_t guest, std::uint32_t edit) {
        const std::string vmid = std::to_string(100 + guest);
        save("nodes/" + node(guest % kMembers) + "/qemu-server/" + vmid + ".conf",
             "cores: 2\ndescription: " + std::string(400, 'd') +
                 "\nmemory: " + std::to_string(512 + edit) + "\nname: guest" + vmid + "\n");
    }

    void save_heartbeats() {
        const std::string head = R"({"timestamp":)" + std::to_string(now_);
        for (std::uint32_t index = 0; index < kMembers; ++index) {
            save("nodes/" + node(index) + "/lrm_status",
                 head + R"(,"state":"wait_for_agent_lock","mode":"active","results":{}})");
        }
        save("ha/manager_status",
             head + R"(,"service_status":{}})" + std::string(kManagerStatusBytes, ' '));
        for (const std::string& lock : locks_) pending_.emplace_back(SetMtime{lock, now_});
    }

    void save(const std::string& path, const std::string& content) {
        const std::string temporary = path + ".tmp." + std::to_string(++saves_);
        pending_.emplace_back(CreateFile{temporary});
        pending_.emplace_back(WriteFile{temporary, content});
        pending_.emplace_back(Rename{temporary, path});
    }

    Status commit() {
        const auto batch = CFSGATE_TRY(store_->begin());
        for (const Operation& operation : pending_) {
            const store::Applied applied = batch->apply(operation, {NodeId(1), now_});
            if (!applied.ok) return fail(applied.error, "an operation was refused");
        }
        pending_.clear();
        CFSGATE_TRY(batch->commit());
        return {};
    }

    std::atomic<std::uint32_t> now_{system_wall_clock()()};
    std::unique_ptr<store::Store> store_;
    std::vector<std::string> locks_{"priv/lock/ha_manager_lock"};
    std::vector<Operation> pending_;
    std::uint32_t saves_ = 0;
};

Status run_aged_store(const std::vector<std::string>& words) {
    if (words.size() != 4) return fail(Errno::Invalid, kAgedStoreUsage);
    if (words[0] == "save") return AgedStore().add(words[1], words[2], words[3]);
    const std::uint32_t guests = parse_number<std::uint32_t>(words[2]).value_or(0);
    const auto rounds = parse_number<std::uint32_t>(words[3]);
    if (words[0] != "create" || guests == 0 || !rounds)
        return fail(Errno::Invalid, kAgedStoreUsage);
    return AgedStore().create(words[1], guests, *rounds);
}

}  // namespace
}  // namespace cfsgate

int main(int argc, char** argv) {
    const cfsgate::Status done = cfsgate::run_aged_store({argv + 1, argv + argc});
    if (!done) std::fprintf(stderr, "%s\n", done.error().detail.c_str());
    return done ? 0 : 1;
}
