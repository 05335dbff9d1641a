// SPDX-License-Identifier: Apache-2.0
// How a change is submitted, and answered as its Order says.
#pragma once

#include <initializer_list>

#include "gateway/file_system/deadlines.h"
#include "gateway/file_system/entries.h"
#include "gateway/file_system/file_system.h"
#include "gateway/file_system/operation_times.h"
#include "gateway/file_system/origins.h"

namespace cfsgate::gateway {

/// A replicated write names only a path, so it lands in the new file if a replacement of `entry` is ordered
/// just before it. That is harmless only if the write is that file's whole content. Otherwise its caller
/// gets crossed_write(), and no record of a success is kept.
bool has_crossed(std::optional<InodeNumber> entry, const store::ReadView& after,
                 const store::Applied& applied);
inline tl::unexpected<Error> crossed_write() {
    return fail(Errno::InputOutput,
                "the file was replaced during the write, which has changed the new file");
}

inline void tell_before_commit(const BeforeCommit& observer, const store::Applied& applied) {
    if (observer) observer({to_file_id(applied.inode), applied.version, applied.bytes});
}

/// Lets the origin travel with a change of configuration. Runtime state forms no edits, and is written
/// far more often, so its origin loses the mark instead.
void share_origin(replication::Submission& submission, store::Origin& origin);

/// Threads: any.
class Orders {
public:
    /// Borrows all.
    Orders(const store::Store& store, replication::Sequencer& sequencer, const Entries& entries,
           OpenFiles& open_files, Deadlines& deadlines, Origins& origins, OperationTimes& times)
        : store_(store),
          sequencer_(sequencer),
          entries_(entries),
          open_files_(open_files),
          deadlines_(deadlines),
          origins_(origins),
          times_(times) {}

    /// Each order passes here once, before anything else. `late` is told of an outcome that comes after its caller has had
    /// an answer.
    Order accept(Order order, FileSystem::Done<ChangeEffect> late = {}) const;
    /// Answers an order of which nothing was submitted. `parents`: the directories that it names.
    void refuse(const Order& order, Error error, std::initializer_list<FileId> parents = {}) const;
    /// For an order that changes nothing.
    void answer_unchanged(const Order& order, FileId id) const;
    /// For a change after which the entry is there: it is told with its attributes, also where the attributes
    /// around the change are not looked at.
    Order with_entry(Order order) const;
    void submit(replication::Submission submission, const Order& order) const;

private:
    store::Origin origin_of(const Order& order, const replication::Submission& submission) const;
    void guard_numbers(replication::Submission& submission, Sequence as_of) const;
    void submit_watched(replication::Submission submission, const Order& order) const;

    const store::Store& store_;
    replication::Sequencer& sequencer_;
    const Entries& entries_;
    OpenFiles& open_files_;
    Deadlines& deadlines_;
    Origins& origins_;
    OperationTimes& times_;
};

}  // namespace cfsgate::gateway
