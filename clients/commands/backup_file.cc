// SPDX-License-Identifier: Apache-2.0
#include "clients/commands/backup_file.h"

#include <ctime>
#include <utility>

#include "clients/host/encryption.h"
#include "clients/host/host_names.h"
#include "clients/instance/offline_store.h"
#include "clients/terminal/read_input.h"
#include "store/files/file_io.h"
#include "store/rescue/scratch_tree.h"

namespace cfsgate::clients {

using nlohmann::json;

json to_json(const store::BackupHeader& header) {
    return {{"ok", true},
            {"node", header.node},
            {"cluster", header.cluster},
            {"program", header.program},
            {"time", header.time},
            {"version", header.head.version.value()},
            {"entries", header.entries},
            {"bytes", header.content_bytes}};
}

Answer take_backup(const Arguments& arguments) {
    // The mount may hang; it is not looked at.
    OfflineTree offline = read_state(arguments, store::Loss::Accept);
    if (!offline.store) {
        if (offline.error.code != kInUse) return {{}, offline.error};
        Answer answer = ask_holder(arguments, encode(requests::Tree{}), offline.error);
        if (answer.response) answer.response->erase("body_bytes");
        return answer;
    }
    store::BackupHeader header;
    header.time = static_cast<std::uint32_t>(std::time(nullptr));
    header.file_system = offline.store->state.ids.file_system;
    header.former = offline.store->state.former;
    header.node = arguments.has(kNodeOfBackup) ? arguments.text(kNodeOfBackup) : host_name();
    header.lineage = stopped_lineage(arguments, *offline.store);
    auto bytes = [&]() -> Result<std::string> {
        const auto scratch = CFSGATE_TRY(store::ScratchTree::make(offline.store->tree));
        return store::encode_backup(header, *CFSGATE_TRY(scratch->read()));
    }();
    if (!bytes) return {{}, {kFailed, bytes.error().detail}};
    json answer = to_json(header);
    answer["damaged"] = !offline.store->is_well();
    return {std::move(answer), {}, std::move(*bytes)};
}

Result<store::Backup> open_backup(const Arguments& arguments, const std::string& file) {
    constexpr std::size_t kStartBytes = 32;
    const auto size = encrypted_size(CFSGATE_TRY(store::read_file(file, kStartBytes)));
    if (!size) return store::read_backup(file);
    if (!arguments.has(kBackupKey)) {
        return fail(Errno::Invalid,
                    file + ": the backup is encrypted; specify the private key with --key");
    }
    const std::string key = CFSGATE_TRY(read_pem_file(arguments.text(kBackupKey)));
    const std::string bytes = CFSGATE_TRY(store::read_file(file, *size));
    auto plain = decrypt_with(key, bytes);
    if (!plain)
        return fail(plain.error().code, file + " with the key " + arguments.text(kBackupKey) +
                                            ": " + plain.error().detail);
    return store::decode_backup(*plain, file);
}

}  // namespace cfsgate::clients
