// SPDX-License-Identifier: Apache-2.0
// The stock client library against the server.
#include "gateway/ipc/server.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <functional>

#include <qb/qbipcc.h>

#include "gateway/ipc/listener.h"
#include "store/base/unique_fd.h"
#include "tests/support/wait_for.h"
#include "tests/unit/gateway/ipc/ipc_fixture.h"

namespace cfsgate::gateway::ipc {
namespace {

struct Disconnect {
    void operator()(qb_ipcc_connection_t* connection) const { qb_ipcc_disconnect(connection); }
};
using StockClient = std::unique_ptr<qb_ipcc_connection_t, Disconnect>;

class IpcServerTest : public IpcFixture {
protected:
    void SetUp() override {
        if (::geteuid() != 0) GTEST_SKIP() << "clients of the service are root";
        put("storage.cfg", "dir: local\n");
        start();
    }
    void start(ServerOptions server_options = {}, UniqueFd kept = {}) {
        server.reset();
        server_options.service = service;
        server_options.readers = 33;
        server =
            test::take(Server::start(server_options, *requests, null_logger(), std::move(kept)));
    }
    /// A copy of the socket at which the server listens, as systemd keeps it.
    UniqueFd keep() {
        UniqueFd kept;
        server->when_listening(
            [&](int socket) { kept = UniqueFd(::fcntl(socket, F_DUPFD_CLOEXEC, 0)); });
        server->when_listening({});
        return kept;
    }
    /// A connection that says nothing.
    UniqueFd connect_silently() const {
        sockaddr_un address{};
        address.sun_family = AF_UNIX;
        service.copy(address.sun_path + 1, sizeof address.sun_path - 2);
        UniqueFd fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
        EXPECT_EQ(::connect(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address),
                  0);
        return fd;
    }
    static bool is_ended(const UniqueFd& connection) {
        char byte = 0;
        return ::recv(connection.get(), &byte, 1, MSG_DONTWAIT) == 0;
    }
    StockClient connect() const {
        return StockClient(qb_ipcc_connect(service.c_str(), kMessageBytesMax));
    }
    /// The payload; "error N" for a negative one; nothing when the connection has failed.
    static std::optional<std::string> ask(qb_ipcc_connection_t* client, std::int32_t id,
                                          std::string body, int timeout_ms = 20000) {
        struct {
            alignas(8) std::int32_t id;
            alignas(8) std::int32_t size;
        } header{id, static_cast<std::int32_t>(16 + body.size())};
        iovec parts[2] = {{&header, sizeof header}, {body.data(), body.size()}};
        std::string answer(kMessageBytesMax, '\0');
        const auto size =
            qb_ipcc_sendv_recv(client, parts, 2, answer.data(), answer.size(), timeout_ms);
        if (size < 24) return {};
        answer.resize(static_cast<std::size_t>(size));
        std::int32_t error = 0;
        std::memcpy(&error, answer.data() + 16, sizeof error);
        if (error != 0) return "error " + std::to_string(error);
        return answer.substr(24);
    }
    static std::optional<std::string> get_config(qb_ipcc_connection_t* client) {
        return ask(client, 6, std::string("storage.cfg\0", 12));
    }
    /// Runs in a child with these ids; true if it returned true.
    static bool in_child(uid_t uid, gid_t gid, const std::function<bool()>& act) {
        const pid_t child = ::fork();
        if (child == 0) {
            const bool ready = ::setgid(gid) == 0 && ::setuid(uid) == 0;
            ::_exit(ready && act() ? 0 : 1);
        }
        int status = 0;
        ::waitpid(child, &status, 0);
        return WIFEXITED(status) && WEXITSTATUS(status) == 0;
    }

    std::string service = "cfsgate-test-" + std::to_string(::getpid());
    std::unique_ptr<Server> server;
};

TEST_F(IpcServerTest, AStockClientAsksAndConnectsAgain) {
    for (int round = 0; round < 50; ++round) {
        const StockClient client = connect();
        ASSERT_NE(client, nullptr) << round;
        EXPECT_EQ(get_config(client.get()), "dir: local\n");
        EXPECT_EQ(ask(client.get(), 9, ""), "error -44");
    }
    EXPECT_EQ(server->status().broken, 0U);
    EXPECT_EQ(server->status().requests, 100U);
}

TEST_F(IpcServerTest, LargeValuesInBothDirections) {
    const StockClient client = connect();
    ASSERT_NE(client, nullptr);
    std::string key = "kv/large";
    key.resize(256);
    const std::string value(replication::kValueBytesMax, 'v');
    for (int round = 0; round < 100; ++round) {
        ASSERT_EQ(ask(client.get(), 4, key + value), "");
        std::string node(256, '\0');
        ASSERT_EQ(ask(client.get(), 5, key + node), value);
    }
}

TEST_F(IpcServerTest, WhoMayConnect) {
    const auto works = [&] {
        const StockClient client = connect();
        return client && get_config(client.get()) == "dir: local\n";
    };
    EXPECT_TRUE(in_child(0, 0, works));
    EXPECT_TRUE(in_child(1000, 33, works));
    EXPECT_FALSE(in_child(1000, 1000, works));
    EXPECT_FALSE(in_child(0, 1000, works));
    EXPECT_EQ(server->status().refused, 2U);
}

TEST_F(IpcServerTest, WhoSaysNothingIsEndedAlsoWhileOthersAsk) {
    ServerOptions quick;
    quick.greeting_time = std::chrono::seconds(1);
    start(quick);
    const UniqueFd silent = connect_silently();
    const StockClient client = connect();
    ASSERT_NE(client, nullptr);
    const auto latest = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!is_ended(silent)) {
        ASSERT_EQ(get_config(client.get()), "dir: local\n");
        ASSERT_LT(std::chrono::steady_clock::now(), latest);
    }
}

TEST_F(IpcServerTest, OfTooManyThatSayNothingTheOldestEnd) {
    ServerOptions few;
    few.silent_max = 4;
    start(few);
    std::vector<UniqueFd> silent;
    for (int i = 0; i < 20; ++i) silent.push_back(connect_silently());
    test::wait_for([&] { return is_ended(silent.front()); });
    test::wait_for([&] { return server->status().open == 4; });
    EXPECT_FALSE(is_ended(silent.back()));
    EXPECT_EQ(get_config(connect().get()), "dir: local\n");
}

TEST_F(IpcServerTest, AServerThatStartsAgainIsFoundByItsClients) {
    StockClient client = connect();
    ASSERT_NE(client, nullptr);
    server.reset();
    EXPECT_FALSE(get_config(client.get()));
    client.reset();
    start();
    client = connect();
    ASSERT_NE(client, nullptr);
    EXPECT_EQ(get_config(client.get()), "dir: local\n");
}

TEST_F(IpcServerTest, TheNameBelongsToOne) {
    ServerOptions same;
    same.service = service;
    const auto second = Server::start(same, *requests, null_logger());
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().code, Errno::Busy);
    EXPECT_EQ(get_config(connect().get()), "dir: local\n") << "the first one goes on";
}

TEST_F(IpcServerTest, AKeptSocketIsServedOnAndItsNameNeverFree) {
    UniqueFd kept = keep();
    ASSERT_TRUE(kept.valid());
    server.reset();
    EXPECT_EQ(listen_as(service).error().code, Errno::Busy);
    const UniqueFd waiting = connect_silently();  // refused if nobody listened
    start({}, std::move(kept));
    EXPECT_EQ(get_config(connect().get()), "dir: local\n");
}

TEST_F(IpcServerTest, AKeptSocketOfAnotherNameIsClosed) {
    UniqueFd other = test::take(listen_as(service + "-other"));
    start({}, std::move(other));
    EXPECT_EQ(get_config(connect().get()), "dir: local\n");
    EXPECT_TRUE(listen_as(service + "-other")) << "the name is free again";
}

/// A child that acts as a user until it is told to end.
class Other {
public:
    /// `act` keeps what it has in its result. Returns when that is there.
    template <class Act>
    Other(uid_t uid, gid_t gid, Act act) {
        EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends_), 0);
        child_ = ::fork();
        char byte = 0;
        if (child_ == 0) {
            ::close(ends_[0]);
            if (::setgid(gid) != 0 || ::setuid(uid) != 0) ::_exit(1);
            const auto held = act();
            if (::write(ends_[1], &byte, 1) == 1 && ::read(ends_[1], &byte, 1) >= 0) ::_exit(0);
            ::_exit(1);
        }
        ::close(ends_[1]);
        EXPECT_EQ(::read(ends_[0], &byte, 1), 1) << "the child has failed";
    }
    ~Other() {
        ::close(ends_[0]);
        ::waitpid(child_, nullptr, 0);
    }
    Other(const Other&) = delete;
    Other& operator=(const Other&) = delete;

private:
    int ends_[2] = {-1, -1};
    pid_t child_ = -1;
};

TEST_F(IpcServerTest, ANameThatAnotherUserHasTakenIsAwaited) {
    server.reset();
    {
        const Other impostor(1000, 1000, [&] { return listen_as(service); });
        start();
        EXPECT_FALSE(keep().valid());
    }
    test::wait_for([&] { return keep().valid(); });
    EXPECT_EQ(get_config(connect().get()), "dir: local\n");
}

TEST_F(IpcServerTest, ReadersGetInHoweverManyConnectionsRootHas) {
    ServerOptions few;
    few.connections_max = 4;
    start(few);
    std::vector<StockClient> of_root;
    for (int i = 0; i < 4; ++i) of_root.push_back(connect());
    EXPECT_TRUE(in_child(1000, 33, [&] { return get_config(connect().get()) == "dir: local\n"; }));
    for (const StockClient& one : of_root) EXPECT_EQ(get_config(one.get()), "dir: local\n");
}

TEST_F(IpcServerTest, OfTheReaderWithMostConnectionsTheLongestIdleEnds) {
    ServerOptions few;
    few.connections_max = 6;  // 3 for readers
    start(few);
    const auto get = [&](const StockClient& client) {
        return client && get_config(client.get()) == "dir: local\n";
    };
    const Other modest(1001, 33, [&] { return connect(); });
    EXPECT_TRUE(in_child(1000, 33, [&] {
        const StockClient first = connect();
        const StockClient second = connect();
        if (!get(second) || !get(first)) return false;
        const StockClient third = connect();
        return get(third) && get(first) && !get(second);
    }));
}

/// Every file that belongs to lanes of this service.
std::vector<std::string> lane_files(const std::string& service) {
    std::vector<std::string> files;
    std::error_code error;
    for (const auto& top : std::filesystem::directory_iterator("/dev/shm")) {
        if (!top.path().filename().string().starts_with("qb-" + service + "-lanes-")) continue;
        for (const auto& file : std::filesystem::recursive_directory_iterator(top.path(), error)) {
            if (file.is_regular_file(error)) files.push_back(file.path());
        }
    }
    return files;
}

TEST_F(IpcServerTest, AClientThatCutsItsFilesEndsItsOwnConnection) {
    const StockClient good = connect();
    ASSERT_EQ(get_config(good.get()), "dir: local\n");
    const auto before = lane_files(service);
    EXPECT_FALSE(in_child(0, 0, [&] {
        const StockClient bad = connect();
        if (!bad || get_config(bad.get()) != "dir: local\n") return false;
        for (const std::string& file : lane_files(service)) {
            const bool own = std::find(before.begin(), before.end(), file) == before.end();
            if (own && ::truncate(file.c_str(), 0) != 0) return false;
        }
        return get_config(bad.get()) == "dir: local\n";  // the client dies of it, or fails
    }));
    for (int round = 0; round < 20; ++round) {
        ASSERT_EQ(get_config(good.get()), "dir: local\n");
        ASSERT_EQ(get_config(connect().get()), "dir: local\n");
    }
}

/// One that overwrites all memory that it shares, at every moment, while it asks.
TEST_F(IpcServerTest, AClientThatOverwritesSharedMemoryHarmsNobodyElse) {
    const StockClient good = connect();
    ASSERT_EQ(get_config(good.get()), "dir: local\n");
    const auto before = lane_files(service);
    for (unsigned seed = 1; seed <= 10; ++seed) {
        const pid_t child = ::fork();
        if (child == 0) {
            const StockClient bad = connect();
            std::vector<int> shared;
            for (const std::string& file : lane_files(service)) {
                if (std::find(before.begin(), before.end(), file) == before.end()) {
                    shared.push_back(::open(file.c_str(), O_RDWR | O_CLOEXEC));
                }
            }
            if (::fork() == 0) {
                for (unsigned i = 0, random = seed; i < 20000 && !shared.empty(); ++i) {
                    random = random * 1664525 + 1013904223;
                    const unsigned word = random;
                    const off_t at =
                        (random >> 8) % 2 == 0 ? (random >> 9) % 8252 : (random >> 9) % 4096 * 4;
                    if (::pwrite(shared[random % shared.size()], &word, 4, at) < 0) break;
                }
                ::_exit(0);
            }
            for (int i = 0; bad && i < 200; ++i) {
                if (!ask(bad.get(), 6, std::string("storage.cfg\0", 12), 20)) break;
            }
            ::kill(::getpid(), SIGKILL);
        }
        int status = 0;
        ::waitpid(child, &status, 0);
        ASSERT_EQ(get_config(good.get()), "dir: local\n");
        ASSERT_EQ(get_config(connect().get()), "dir: local\n");
    }
}

}  // namespace
}  // namespace cfsgate::gateway::ipc
