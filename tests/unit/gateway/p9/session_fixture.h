// SPDX-License-Identifier: Apache-2.0
// A session over a real store, and short words for its requests.
#pragma once

#include <cerrno>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/driven_session.h"
#include "tests/support/store_directory.h"
#include "tests/unit/gateway/nfs/holding_sequencer.h"

namespace cfsgate::gateway::p9 {

using test::DrivenSession;
using test::P9Reply;
using test::take;
using Type = MessageType;

inline constexpr gid_t kGroup = 33;

/// Fields of a message: numbers by their size, texts with their length.
class Fields {
public:
    Fields& u8(std::uint8_t value) { return put(value); }
    Fields& u16(std::uint16_t value) { return put(value); }
    Fields& u32(std::uint32_t value) { return put(value); }
    Fields& u64(std::uint64_t value) { return put(value); }
    Fields& text(std::string_view value) {
        put_text(out_, value);
        return *this;
    }
    Fields& bytes(std::string_view value) {
        out_.put_bytes(value);
        return *this;
    }
    operator std::string() const { return out_.bytes(); }  // NOLINT(google-explicit-constructor)

private:
    template <class T>
    Fields& put(T value) {
        out_.put(value);
        return *this;
    }
    ByteWriter out_;
};

class SessionTest : public testing::Test {
protected:
    static constexpr std::uint32_t kRoot = 1;  ///< the fid of the tree's root

    SessionTest() {
        options.node_name = "node1";
        options.www_data = kGroup;
        options.clock = [this] { return directory.now.load(); };
        make(MakeDirectory{"d"});
        make_file("d/f", "1234567");
        make(MakeDirectory{"d/e"});
        make(MakeDirectory{"priv"});
        make_file("priv/secret", "secret-content");
        files = std::make_unique<FileSystem>(*store, sequencer, options, null_logger());
        client = connect(0);
    }

    void make(const Operation& operation) {
        ASSERT_EQ(test::result_of(*store, operation, {NodeId(0), directory.now}), 0);
    }
    void make_file(const std::string& path, const std::string& content) {
        make(CreateFile{path});
        WriteFile write;
        write.path = path;
        write.data = content;
        ASSERT_EQ(test::result_of(*store, write, {NodeId(0), directory.now}),
                  static_cast<int>(content.size()));
    }

    /// A client of this user's, attached as that user.
    std::unique_ptr<DrivenSession> connect(uid_t owner) { return connect(owner, owner); }
    std::unique_ptr<DrivenSession> connect(uid_t owner, uid_t as) {
        static std::uint64_t next = 0;
        const std::map<uid_t, Groups> groups{
            {33, {kGroup, {}}}, {1000, {1000, {7, kGroup}}}, {1001, {1001, {}}}};
        auto made = std::make_unique<DrivenSession>(*files, LocalPeer{owner, true, nullptr}, groups,
                                                    ++next);
        EXPECT_EQ(made->ask(Type::Tversion, Fields().u32(1U << 20).text("9P2000.L")).error(), 0);
        attached = attach(*made, kRoot, as);
        return made;
    }
    static int attach(DrivenSession& to, std::uint32_t fid, std::uint32_t uid,
                      const std::string& name = "") {
        const auto body = Fields().u32(fid).u32(UINT32_MAX).text(name).text("").u32(uid);
        return to.ask(Type::Tattach, body).error();
    }

    // --- Requests of `client`, or of another one ---

    static int walk(DrivenSession& by, std::uint32_t to, const std::vector<std::string>& names) {
        Fields body;
        body.u32(kRoot).u32(to).u16(static_cast<std::uint16_t>(names.size()));
        for (const std::string& name : names) body.text(name);
        const P9Reply reply = by.ask(Type::Twalk, body);
        if (reply.error() != 0) return reply.error();
        return ByteReader(reply.body).take<std::uint16_t>() == names.size() ? 0 : ENOENT;
    }
    int walk(std::uint32_t to, const std::vector<std::string>& names) {
        return walk(*client, to, names);
    }
    static int open(DrivenSession& by, std::uint32_t fid, std::uint32_t flags) {
        return by.ask(Type::Tlopen, Fields().u32(fid).u32(flags)).error();
    }
    int open(std::uint32_t fid, std::uint32_t flags) { return open(*client, fid, flags); }
    static std::string read(DrivenSession& by, std::uint32_t fid) {
        const P9Reply reply = by.ask(Type::Tread, Fields().u32(fid).u64(0).u32(1U << 20));
        return reply.error() != 0 ? "error " + std::to_string(reply.error()) : reply.body.substr(4);
    }
    std::string read(std::uint32_t fid) { return read(*client, fid); }
    static Fields write_fields(std::uint32_t fid, std::uint64_t offset, const std::string& data) {
        return Fields()
            .u32(fid)
            .u64(offset)
            .u32(static_cast<std::uint32_t>(data.size()))
            .bytes(data);
    }
    int write(std::uint32_t fid, std::uint64_t offset, const std::string& data) {
        return client->ask(Type::Twrite, write_fields(fid, offset, data)).error();
    }
    static Fields set_size_fields(std::uint32_t fid, std::uint64_t size) {
        // As the kernel sends it: with times that are the server's.
        return Fields()
            .u32(fid)
            .u32(kSetSize | kSetMtime | 0x40)
            .bytes(std::string(12, '\0'))
            .u64(size)
            .bytes(std::string(32, '\0'));
    }
    int set_size(std::uint32_t fid, std::uint64_t size) {
        return client->ask(Type::Tsetattr, set_size_fields(fid, size)).error();
    }
    int create(std::uint32_t directory_fid, const std::string& name, std::uint32_t flags = 2) {
        return client
            ->ask(Type::Tlcreate,
                  Fields().u32(directory_fid).text(name).u32(flags).u32(0640).u32(0))
            .error();
    }
    int clunk(std::uint32_t fid) { return client->ask(Type::Tclunk, Fields().u32(fid)).error(); }
    /// The field of Rgetattr at this place.
    std::uint64_t attribute(std::uint32_t fid, std::size_t at, std::size_t bytes = 8) {
        const P9Reply reply = client->ask(Type::Tgetattr, Fields().u32(fid).u64(0x7ff));
        EXPECT_EQ(reply.error(), 0);
        ByteReader in(std::string_view(reply.body).substr(at));
        return bytes == 8 ? in.take<std::uint64_t>() : in.take<std::uint32_t>();
    }
    static constexpr std::size_t kVersionAt = 8 + 1, kModeAt = 21, kSizeAt = 21 + 12 + 16;
    std::uint64_t size_of(std::uint32_t fid) { return attribute(fid, kSizeAt); }

    std::string content(const std::string& path) const { return test::content_of(*store, path); }
    bool exists(const std::string& path) const { return test::exists_in(*store, path); }
    std::uint64_t tree_version() const { return take(store->read())->head().version.value(); }

    test::StoreDirectory directory;
    std::unique_ptr<store::Store> store = directory.open();
    nfs::HoldingSequencer sequencer{
        replication::make_local_sequencer(*store, [this] { return directory.now.load(); })};
    FileSystemOptions options;
    std::unique_ptr<FileSystem> files;
    int attached = -1;  ///< the error of the last connect()
    std::unique_ptr<DrivenSession> client;
};

}  // namespace cfsgate::gateway::p9
