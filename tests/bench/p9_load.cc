// SPDX-License-Identifier: Apache-2.0
// Load on one 9P2000.L server: one connection to its UNIX socket, with a fixed number of operations in flight.
// Prints one JSON object: operation -> depth -> operations per second.
//
//   p9_load SOCKET TREE DIRECTORY SECONDS DEPTH[,DEPTH...] OPERATION...
//
// TREE is what the server calls its tree, "" for the only one. DIRECTORY, in it, must hold the file `file` (at least
// 4096 bytes) and a directory `list` with 1000 files. An operation is what the kernel's client sends for
//   getattr   stat of a file that it knows
//   read      open, read of 4 KiB and close
//   create    open with O_CREAT and O_EXCL, and close
//   create+   the same with fsync before the close
//   list      a listing of 1000 files
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "store/base/bytes.h"

namespace {

using cfsgate::ByteReader;
using cfsgate::ByteWriter;
using Clock = std::chrono::steady_clock;

[[noreturn]] void die(const std::string& why) {
    std::fprintf(stderr, "p9_load: %s\n", why.c_str());
    std::exit(1);
}

enum Type : std::uint8_t {
    kError = 7,
    kOpen = 12,
    kCreate = 14,
    kGetattr = 24,
    kReaddir = 40,
    kFsync = 50,
    kVersion = 100,
    kAttach = 104,
    kWalk = 110,
    kRead = 116,
    kClunk = 120,
};
constexpr std::uint32_t kSizeMax = 64U << 10;  // as much as all servers take
constexpr std::uint32_t kDataMax = kSizeMax - 24;

/// A message without its header.
struct Request {
    Type type;
    std::string body;
};

template <class... Numbers>
std::string fields(Numbers... numbers) {
    ByteWriter out;
    (out.put(numbers), ...);
    return out.take();
}
std::string text(std::string_view value) {
    return fields(static_cast<std::uint16_t>(value.size())) + std::string(value);
}

class Connection {
public:
    explicit Connection(const std::string& path) : fd_(::socket(AF_UNIX, SOCK_STREAM, 0)) {
        sockaddr_un address{};
        address.sun_family = AF_UNIX;
        if (path.size() >= sizeof(address.sun_path)) die(path + ": too long");
        std::memcpy(&address.sun_path[0], path.data(), path.size());
        const auto* generic = static_cast<const sockaddr*>(static_cast<const void*>(&address));
        if (::connect(fd_, generic, sizeof(address)) != 0) die(path + ": " + std::strerror(errno));
    }

    void send(std::uint16_t tag, const Request& request) {
        out_ += fields(static_cast<std::uint32_t>(7 + request.body.size()),
                       static_cast<std::uint8_t>(request.type), tag) +
                request.body;
    }
    /// Calls `answered` for each answer that has come, after waiting for the first.
    void receive(const std::function<void(std::uint16_t, Type, std::string_view)>& answered) {
        for (std::size_t at = 0; at < out_.size();) {
            const ssize_t sent = ::send(fd_, out_.data() + at, out_.size() - at, MSG_NOSIGNAL);
            if (sent <= 0) die("the server has closed the connection");
            at += static_cast<std::size_t>(sent);
        }
        out_.clear();
        const ssize_t got = ::recv(fd_, buffer_.data(), buffer_.size(), 0);
        if (got <= 0) die("the server has closed the connection");
        in_.append(buffer_.data(), static_cast<std::size_t>(got));
        std::string_view rest = in_;
        while (rest.size() >= 7) {
            ByteReader head(rest);
            const auto size = head.take<std::uint32_t>();
            if (rest.size() < size) break;
            const auto type = static_cast<Type>(head.take<std::uint8_t>() - 1);
            const auto tag = head.take<std::uint16_t>();
            answered(tag, type, rest.substr(7, size - 7));
            rest.remove_prefix(size);
        }
        in_.erase(0, in_.size() - rest.size());
    }
    /// One request and its answer.
    void ask(const Request& request) {
        send(0, request);
        bool done = false;
        while (!done) {
            receive([&](std::uint16_t, Type type, std::string_view) {
                if (type != request.type)
                    die("request " + std::to_string(request.type) + " is refused");
                done = true;
            });
        }
    }

private:
    int fd_;
    std::string out_;
    std::string in_;
    std::vector<char> buffer_ = std::vector<char>(1U << 20);
};

constexpr std::uint32_t kRoot = 1, kDirectory = 2, kFile = 3, kList = 4, kFirstFree = 100;

std::string walk(std::uint32_t from, std::uint32_t to, const std::vector<std::string>& names) {
    std::string body = fields(from, to, static_cast<std::uint16_t>(names.size()));
    for (const std::string& name : names) body += text(name);
    return body;
}

/// One operation of several requests, each sent when the one before is answered.
struct Chain {
    std::uint32_t fid;
    int step = 0;
    std::uint64_t cookie = 0;  ///< of a listing
    std::size_t entries = 0;
};

/// Reads a piece of a listing. False: it was the last.
bool take_entries(Chain& chain, std::string_view answer) {
    ByteReader in(answer);
    in.take<std::uint32_t>();
    if (in.remaining() == 0) return false;
    while (in.remaining() > 0) {
        in.take_bytes(13);
        chain.cookie = in.take<std::uint64_t>();
        in.take<std::uint8_t>();
        in.take_bytes(in.take<std::uint16_t>());
        ++chain.entries;
    }
    return true;
}

/// The next request of a chain, and none at its end. `answer`: to the request before.
using Next = std::function<bool(Chain&, std::string_view answer, Request& out)>;

bool next_getattr(Chain& chain, std::string_view, Request& out) {
    out = {kGetattr, fields(kFile, std::uint64_t{0x7ff})};
    return chain.step == 0;
}

bool next_read(Chain& chain, std::string_view answer, Request& out) {
    switch (chain.step) {
        case 0: out = {kWalk, walk(kDirectory, chain.fid, {"file"})}; return true;
        case 1: out = {kOpen, fields(chain.fid, std::uint32_t{0})}; return true;
        case 2:
            out = {kRead, fields(chain.fid, std::uint64_t{0}, std::uint32_t{4096})};
            return true;
        case 3:
            if (answer.size() != 4 + 4096) die("unexpected read size");
            out = {kClunk, fields(chain.fid)};
            return true;
        default: return false;
    }
}

bool next_create(Chain& chain, bool syncs, Request& out) {
    static std::uint64_t made = 0;
    const int step = chain.step + (chain.step > 1 && !syncs ? 1 : 0);
    switch (step) {
        case 0: out = {kWalk, walk(kDirectory, chain.fid, {})}; return true;
        case 1:
            out = {kCreate,
                   fields(chain.fid) +
                       text("c" + std::to_string(::getpid()) + "-" + std::to_string(++made)) +
                       fields(std::uint32_t{0301}, std::uint32_t{0640}, std::uint32_t{0})};
            return true;
        case 2: out = {kFsync, fields(chain.fid, std::uint32_t{0})}; return true;
        case 3: out = {kClunk, fields(chain.fid)}; return true;
        default: return false;
    }
}

bool next_list(Chain& chain, std::string_view answer, Request& out) {
    if (chain.step == 0) {
        out = {kWalk, walk(kList, chain.fid, {})};
    } else if (chain.step == 1) {
        out = {kOpen, fields(chain.fid, std::uint32_t{0200000})};
    } else if (chain.entries == SIZE_MAX) {
        return false;
    } else if (chain.step == 2 || take_entries(chain, answer)) {
        out = {kReaddir, fields(chain.fid, chain.cookie, kDataMax)};
    } else {
        if (chain.entries < 1000) die("entries are missing");
        chain.entries = SIZE_MAX;  // nothing but the clunk is left
        out = {kClunk, fields(chain.fid)};
    }
    return true;
}

Next operation(const std::string& name) {
    if (name == "getattr") return next_getattr;
    if (name == "read") return next_read;
    if (name == "create" || name == "create+") {
        return [syncs = name == "create+"](Chain& chain, std::string_view, Request& out) {
            return next_create(chain, syncs, out);
        };
    }
    if (name == "list") return next_list;
    die(name + " is no operation");
}

/// Operations per second.
double measure(Connection& to, const Next& next, int depth, double seconds) {
    std::vector<Chain> chains;
    for (int i = 0; i < depth; ++i) chains.push_back({kFirstFree + static_cast<std::uint32_t>(i)});
    const auto start = Clock::now();
    const auto end =
        start + std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
    std::uint64_t done = 0;
    int under_way = 0;
    std::vector<Type> sent(chains.size());
    const auto go_on = [&](std::size_t number, std::string_view answer) {
        Chain& chain = chains[number];
        Request request{};
        if (!next(chain, answer, request)) {
            ++done;
            chain = {chain.fid};
            if (Clock::now() >= end || !next(chain, {}, request)) {
                --under_way;
                return;
            }
        }
        ++chain.step;
        sent[number] = request.type;
        to.send(static_cast<std::uint16_t>(number), request);
    };
    for (std::size_t i = 0; i < chains.size(); ++i) {
        ++under_way;
        go_on(i, {});
    }
    while (under_way > 0) {
        to.receive([&](std::uint16_t tag, Type type, std::string_view answer) {
            if (type != sent.at(tag)) {
                die("request " + std::to_string(sent.at(tag)) + " is refused: error " +
                    std::to_string(ByteReader(answer).take<std::uint32_t>()));
            }
            go_on(tag, answer);
        });
    }
    return static_cast<double>(done) / std::chrono::duration<double>(Clock::now() - start).count();
}

}  // namespace

int main(int count, char** arguments) {
    if (count < 7) die("SOCKET TREE DIRECTORY SECONDS DEPTH[,DEPTH...] OPERATION...");
    Connection to(arguments[1]);
    to.ask({kVersion, fields(kSizeMax) + text("9P2000.L")});
    to.ask({kAttach,
            fields(kRoot, UINT32_MAX) + text("") + text(arguments[2]) + fields(std::uint32_t{0})});
    to.ask({kWalk, walk(kRoot, kDirectory, {arguments[3]})});
    to.ask({kWalk, walk(kDirectory, kFile, {"file"})});
    to.ask({kWalk, walk(kDirectory, kList, {"list"})});
    std::string json = "{";
    for (int i = 6; i < count; ++i) {
        json += std::string(i > 6 ? ", " : "") + "\"" + arguments[i] + "\": {";
        std::istringstream depths(arguments[5]);
        std::string depth;
        for (bool first = true; std::getline(depths, depth, ','); first = false) {
            const double rate = measure(to, operation(arguments[i]), std::atoi(depth.c_str()),
                                        std::atof(arguments[4]));
            json += std::string(first ? "" : ", ") + "\"" + depth + "\": " + std::to_string(rate);
        }
        json += "}";
    }
    std::printf("%s}\n", json.c_str());
    return 0;
}
