// SPDX-License-Identifier: Apache-2.0
// Shared by the procedures: a request, an answer, and the state beside the tree.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "gateway/file_system/file_system.h"
#include "gateway/file_system/removed_files.h"
#include "gateway/net/served_as.h"
#include "gateway/nfs/recent_creates.h"
#include "gateway/nfs/reply_cache.h"
#include "gateway/nfs/rpc.h"
#include "gateway/nfs/silly_renames.h"
#include "gateway/nfs/translate.h"

namespace cfsgate::gateway::nfs {

inline constexpr std::string_view kExportPath = "/etc/pve";
/// The largest size of READ, WRITE and the listings.
inline constexpr std::uint32_t kTransferBytesMax = 1U << 20;

struct Connection;
class LockManager;

struct Request {
    std::uint32_t xid = 0;
    std::uint32_t procedure = 0;
    std::uint64_t client = 0;  ///< of the connection
    std::string_view address;  ///< of the peer, for lists; borrowed like the arguments
    ServedAsPtr as;
    std::string_view arguments;        ///< borrowed until the procedure returns
    const Connection* from = nullptr;  ///< borrowed likewise
    Sequence as_of = {};               ///< before its handles were checked

    Caller caller() const { return as->caller(as_of); }
};

/// A whole reply with its RPC header; `data`, where there is some, follows `head` and a padding to
/// four bytes follows it, so that file data is not copied once more.
struct Reply {
    std::string head;
    std::string data;
    std::uint32_t status = NFS3_OK;  ///< for the counters
};

/// Takes a change's reply; called once, on any thread.
using Answered = std::function<void(Reply)>;

/// A call that is answered later. It runs on a thread that may wait.
struct DeferredCall {
    /// Whether executing it once more can do no harm, so that "try again later" is a fit answer
    /// while the outcome is not known.
    bool harmless_to_repeat = false;
    /// Whether a repeat must get the first answer.
    bool remembered = true;
    std::function<void(const RequestKey& key, Answered answered)> run;
    /// The whole reply with an error, such as "try again later". Only the NFS program has one.
    using Failure = std::function<std::string(nfsstat3)>;
    Failure failure;
};

struct BadArguments {};
struct UnknownProcedure {};
using Answer = std::variant<Reply, DeferredCall, BadArguments, UnknownProcedure>;

/// The texts of virtual files as each client last saw them: size and content of one moment. Who opens a
/// file asks for its attributes, and gets those of a new text. On the loop's thread only.
class VirtualTexts {
public:
    using Time = std::chrono::steady_clock::time_point;

    /// The text of a moment ago, or of now.
    std::shared_ptr<OpenFile> get(FileSystem& files, std::uint64_t client, FileId id, Time now);
    /// The next get() is of now, unless a reader is in the middle of the text.
    void renew(std::uint64_t client, FileId id);
    void was_read(std::uint64_t client, FileId id, bool to_its_end);
    void drop_old(Time now);

private:
    struct Text {
        std::shared_ptr<OpenFile> file;
        Time made;
        bool half_read = false;
    };
    std::map<std::pair<std::uint64_t, FileId>, Text> texts_;
};

/// The state of the export. Outlives every change in work.
struct ExportAdapter {
    ExportAdapter(FileSystem& served, ExportRules export_rules, Logger log = null_logger());

    FileSystem& files;
    const ExportRules rules;  ///< identities point into them
    const std::uint64_t file_system;
    RecentCreates creates;
    std::shared_ptr<LockManager> locks;
    VirtualTexts virtual_texts;
    SillyRenames silly_renames;
    bool clients_cache_names = true;  ///< see ServerOptions
    /// Another one in each process: all that was answered UNSTABLE might be gone. Nothing ever is.
    std::array<char, NFS3_WRITEVERFSIZE> write_verifier{};
    std::vector<std::string> networks;  ///< of the export rules, for EXPORT
    struct MountedPath {
        std::string path;
        FileId directory;
    };
    /// The mounts that clients tell of, by host and path; for DUMP.
    std::map<std::string, MountedPath> mounted;

    /// Errors: as decode_handle(); StaleHandle for a handle of another file system.
    Result<FileId> id_of(const nfs_fh3& handle) const;
    /// A handle holds the sum of the file system ID and its file's generation. It is stale from the
    /// start if the number was reused after `as_of`.
    std::string handle_of(FileId id, Sequence as_of) const;
    /// For a virtual file, the attributes of its kept text.
    Attributes as_seen(const Request& request, const Attributes& attributes);
    /// Also for a removed file that is still usable.
    Result<Attributes> attributes(const Request& request, FileId id);
    /// A removed file's attributes, with the link count that this client needs.
    Attributes as_removed(const Request& request, Attributes attributes) const;
    RemovedFiles::Which usable_if_removed(FileId id) const {
        return silly_renames.holder_of(id) ? RemovedFiles::Which::Any
                                           : RemovedFiles::Which::Replaced;
    }
    post_op_attr post_op(const Request& request, FileId id);
};
using ExportAdapterPtr = std::shared_ptr<ExportAdapter>;

Answer call_nfs3(const ExportAdapterPtr& adapter, const Request& request);
Answer call_mount3(const ExportAdapterPtr& adapter, const Request& request);
Answer call_nlm4(const ExportAdapterPtr& adapter, const Request& request);
Answer call_nsm(const ExportAdapterPtr& adapter, const Request& request);
/// The reply to a datagram, empty for none. Only SM_NOTIFY comes by them.
std::string answer_nsm_datagram(const ExportAdapterPtr& adapter, const SocketAddress& from,
                                std::string_view bytes);
/// "GETATTR", for lists and logs.
std::string_view nfs3_procedure_name(std::uint32_t procedure);
std::string_view nfs3_status_name(std::uint32_t status);

// --- For the procedures ---

/// A procedure without arguments or results, such as NULL.
inline Answer do_nothing(const ExportAdapterPtr&, const Request& request) {
    if (!request.arguments.empty()) return BadArguments{};
    return Reply{accepted_reply(request.xid), {}, NFS3_OK};
}

/// The reply of a value.
template <class T>
std::string whole_reply(std::uint32_t xid, const T& value) {
    std::string out = accepted_reply(xid);
    // A procedure's results can always be encoded, since their texts come from the tree.
    if (!append_xdr(value, out)) return error_reply(xid, RPC2_SYSTEM_ERR);
    return out;
}
template <class T>
Reply reply_with(std::uint32_t xid, std::uint32_t status, const T& value) {
    return {whole_reply(xid, value), {}, status};
}

}  // namespace cfsgate::gateway::nfs
