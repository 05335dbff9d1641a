// SPDX-License-Identifier: Apache-2.0
#include "store/tree/file_text.h"

namespace cfsgate::store {

Result<FileText> file_text(const ReadView& view, const std::string& path) {
    const auto number = view.resolve(path);
    if (!number && number.error().code == Errno::NotFound) return FileText();
    const Inode inode = CFSGATE_TRY(view.inode(CFSGATE_TRY(Result<InodeNumber>(number))));
    if (inode.is_directory()) return FileText();
    return FileText(CFSGATE_TRY(view.content(inode)));
}

}  // namespace cfsgate::store
