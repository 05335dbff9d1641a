// SPDX-License-Identifier: Apache-2.0
// Recognizes files with newer edits of config.db that an unpacked archive did not replace. Their
// content fits the archive, so only the file times show that they are newer. A file that cannot be
// examined is no evidence.
#pragma once

#include <string>

#include "store/base/result.h"

namespace cfsgate::store {

/// Whether config.db and its record were both unpacked after the WAL was written, and the WAL was
/// not.
bool has_leftover_wal(const std::string& database);

/// Whether an older record was unpacked after extract_config_db_edits() wrote `file`. An archive that
/// contains `file` has a newer record, or a config.db that still has the same edits.
bool is_leftover_edits_file(const std::string& file);

/// After an unpack or a crash, the record can announce a generation that a saved copy already has,
/// so that copy would pass for the current one. Announces another, unless config.db may be using it.
Status renew_next_generation(const std::string& directory, bool was_stopped_cleanly);

}  // namespace cfsgate::store
