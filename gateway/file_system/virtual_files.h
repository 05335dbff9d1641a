// SPDX-License-Identifier: Apache-2.0
// The texts of the root's virtual entries, made when a file is opened or its size is asked for.
#pragma once

#include <array>
#include <memory>
#include <string>

#include "gateway/file_system/file_system.h"
#include "gateway/file_system/kept_texts.h"
#include "replication/values/values.h"

namespace cfsgate::gateway {

/// Threads: any.
class VirtualFiles {
public:
    VirtualFiles(const store::Store& store, replication::Values& values,
                 const FileSystemOptions& options)
        : store_(store), values_(values), options_(options) {}

    /// The text of a file, or the target of a link.
    std::string text(VirtualEntry entry) const;
    /// The same for an open file. Opens that find the same text share one copy.
    KeptTexts::Text shared_text(VirtualEntry entry) const CFSGATE_EXCLUDES(mutex_);

private:
    std::string version_text() const;
    std::string members_text() const;
    std::string vm_list_text() const;

    mutable KeptTexts kept_texts_;
    mutable Mutex mutex_;
    mutable std::array<std::weak_ptr<const std::string>, kVirtualEntries> last_opened_
        CFSGATE_GUARDED_BY(mutex_);
    const store::Store& store_;
    replication::Values& values_;
    const FileSystemOptions& options_;
};

/// A virtual entry's text has no version; clients that cache must see that it is another one.
Version text_version(std::string_view text);

}  // namespace cfsgate::gateway
