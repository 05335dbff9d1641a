// SPDX-License-Identifier: Apache-2.0
#include "store/rescue/tree_file_probe.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include "store/base/bytes.h"
#include "store/base/process.h"
#include "store/files/file_io.h"
#include "store/model/entry_codec.h"
#include "store/rescue/checker.h"

namespace cfsgate::store {
namespace {

using lmdb::Table;

/// Damaged pages can also lead in circles.
constexpr unsigned kSecondsMax = 120;
constexpr std::uint64_t kScratchMapBytes = 8ULL << 30;
constexpr std::size_t kCopiedPieceBytes = 1 << 20;
/// Zeros behind the copy: a page number beyond its end then leads to an empty page, not to a signal.
constexpr std::uint64_t kMarginBytes = 64ULL << 20;

Status copy_for_probe(const std::string& path, int to) {
    const UniqueFd from = CFSGATE_TRY(open_file(path, O_RDONLY));
    std::string piece(kCopiedPieceBytes, '\0');
    std::uint64_t offset = 0;
    for (;;) {
        const ssize_t count =
            ::pread(from.get(), piece.data(), piece.size(), static_cast<off_t>(offset));
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) return fail_posix(errno, path);
        if (count == 0) break;
        const auto bytes = static_cast<std::size_t>(count);
        CFSGATE_TRY(write_all(to, std::string_view(piece).substr(0, bytes), offset, "memory"));
        offset += bytes;
    }
    if (offset == 0) return fail(Errno::Corrupt, path + ": is empty");
    if (::ftruncate(to, static_cast<off_t>(offset + kMarginBytes)) != 0) {
        return fail_posix(errno, "cannot allocate memory for a copy of tree.mdb");
    }
    return {};
}

void put_findings(ByteWriter& out, const std::vector<Finding>& findings) {
    out.put(static_cast<std::uint32_t>(findings.size()));
    for (const Finding& finding : findings) {
        out.put_sized(finding.where);
        out.put_sized(finding.what);
    }
}

std::vector<Finding> take_findings(ByteReader& in) {
    const auto take_text = [&] { return std::string(in.take_bytes(in.take<std::uint32_t>())); };
    std::vector<Finding> findings;
    const auto count = in.take<std::uint32_t>();
    for (std::uint32_t i = 0; i < count && !in.failed(); ++i) {
        std::string where = take_text();
        findings.push_back({std::move(where), take_text()});
    }
    return findings;
}

/// Each record by itself: one that is damaged does not hide the others.
Status read_entries(const TreeReader& reader, TreeFileProbe& probe) {
    const lmdb::Transaction& txn = reader.transaction();
    return txn.scan(Table::Inode, {}, [&](std::string_view key, std::string_view record) {
        // Keys are big-endian.
        const InodeNumber number(reversed_bytes(ByteReader(key).take<std::uint64_t>()));
        std::string_view content;
        bool is_inline = false;
        auto inode = decode_inode_record(number, record, &content, &is_inline);
        if (inode && !is_inline) {
            const auto stored = reader.stored_content(*inode);
            if (stored) {
                content = *stored;
            } else {
                inode = tl::unexpected(stored.error());
            }
        }
        if (inode && probe.tree.inode(number)) {
            inode = fail(Errno::Corrupt,
                         "inode " + std::to_string(number.value()) + ": its number is used twice");
        }
        if (inode) {
            probe.tree.put(*inode, std::string(content));
        } else {
            probe.unreadable.push_back({"tree.mdb", inode.error().detail});
        }
        return true;
    });
}

Result<TreeFileProbe> probe_here(const std::string& path) {
    const UniqueFd memory(::memfd_create("cfsgate", MFD_CLOEXEC));
    if (!memory.valid()) return fail_posix(errno, "cannot allocate memory for a copy of tree.mdb");
    CFSGATE_TRY(copy_for_probe(path, memory.get()));
    const auto environment = CFSGATE_TRY(lmdb::Environment::open(
        {.file = descriptor_path(memory.get()), .map_bytes = kScratchMapBytes, .alone = true}));
    const auto reader =
        CFSGATE_TRY(TreeReader::make(CFSGATE_TRY(lmdb::Transaction::read(*environment))));
    TreeFileProbe probe;
    if (const auto ids = read_ids(reader->transaction())) {
        probe.ids = *ids;
    } else {
        probe.findings.push_back({"tree.mdb", ids.error().detail});
    }
    probe.tree = MemoryTree(reader->head(), reader->journal());
    const auto checked = check_tree_and_tables(*reader);
    if (checked) {
        probe.findings.insert(probe.findings.end(), checked->findings.begin(),
                              checked->findings.end());
    } else {
        probe.findings.push_back({"tree.mdb", checked.error().detail});
    }
    CFSGATE_TRY(read_entries(*reader, probe));
    return probe;
}

std::string encode(const Result<TreeFileProbe>& probe) {
    ByteWriter out;
    out.put(static_cast<std::uint8_t>(probe ? 1 : 0));
    if (!probe) {
        out.put_sized(probe.error().detail);
        return out.take();
    }
    out.put(probe->ids.store);
    out.put(probe->ids.file_system);
    put_head(out, probe->tree.head());
    out.put(probe->tree.journal().value());
    out.put(static_cast<std::uint64_t>(probe->tree.nodes().size()));
    for (const auto& [number, node] : probe->tree.nodes())
        put_entry(out, node.inode, *node.content);
    put_findings(out, probe->unreadable);
    put_findings(out, probe->findings);
    return out.take();
}

Result<TreeFileProbe> decode(std::string_view bytes, const std::string& path) {
    ByteReader in(bytes);
    if (in.take<std::uint8_t>() == 0) {
        const std::string why(in.take_bytes(in.take<std::uint32_t>()));
        CFSGATE_TRY(in.finish("probe"));
        return fail(Errno::Corrupt, why.empty() ? path + ": cannot be read" : why);
    }
    TreeFileProbe probe;
    probe.ids.store = in.take<std::uint64_t>();
    probe.ids.file_system = in.take<std::uint64_t>();
    const TreeHead head = take_head(in);
    probe.tree = MemoryTree(head, Sequence(in.take<std::uint64_t>()));
    const auto count = in.take<std::uint64_t>();
    for (std::uint64_t i = 0; i < count && !in.failed(); ++i) {
        std::string_view content;
        const Inode inode = take_entry(in, &content);
        probe.tree.put(inode, std::string(content));
    }
    probe.unreadable = take_findings(in);
    probe.findings = take_findings(in);
    CFSGATE_TRY(in.finish("probe"));
    return probe;
}

/// The child ends in silence, whatever the cause.
[[noreturn]] void be_the_child(const std::string& path, int result) {
    for (const int signal : {SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL, SIGALRM}) {
        ::signal(signal, SIG_DFL);
    }
    const rlimit none{0, 0};
    ::setrlimit(RLIMIT_CORE, &none);
    const int nowhere = ::open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (nowhere >= 0) ::dup2(nowhere, STDERR_FILENO);
    ::alarm(kSecondsMax);
    ::_exit(write_all(result, encode(probe_here(path)), 0, "memory") ? 0 : 1);
}

}  // namespace

Result<TreeFileProbe> probe_tree_file(const std::string& path) {
    struct stat info{};
    if (::stat(path.c_str(), &info) != 0) return fail_posix(errno, path);
    const UniqueFd result = CFSGATE_TRY(make_memory_file());
    const pid_t child = ::fork();
    if (child < 0) return fail_posix(errno, "fork");
    if (child == 0) be_the_child(path, result.get());
    int status = 0;
    while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) {
        return fail(Errno::Corrupt, path + ": its pages are corrupt and unreadable");
    }
    return decode(read_memory_file(result), path);
}

}  // namespace cfsgate::store
