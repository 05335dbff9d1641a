// SPDX-License-Identifier: Apache-2.0
#include "store/history/saves/digested_save.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "store/model/digest.h"
#include "store/pve/guest_progress.h"

namespace cfsgate::store {
namespace {

/// Far longer than the name of any lock that Proxmox VE sets.
constexpr std::size_t kGuestLockBytesMax = 64;

/// Consecutive saves of a file share a content, which is hashed once.
using KnownDigests = std::unordered_map<const std::string*, ContentDigest>;

ContentDigest content_digest(std::string_view text) {
    ContentDigest half{};
    std::copy_n(Sha256::of(text).begin(), half.size(), half.begin());
    return half;
}

ContentFacts content_facts(const std::optional<SavedEntry>& entry, bool is_guest,
                           KnownDigests& digests) {
    if (!entry || entry->is_directory() || entry->purged) return {};
    const std::string_view text = entry->text();
    const auto [known, is_new] = digests.try_emplace(entry->content.get());
    if (is_new) known->second = content_digest(text);
    ContentFacts facts{known->second};
    if (!is_guest) return facts;
    facts.lock = pve::guest_lock(text).substr(0, kGuestLockBytesMax);
    facts.digest_without_lock =
        facts.lock.empty() ? facts.digest : content_digest(pve::without_guest_lock(text));
    return facts;
}

void compare_pending_sections(DigestedSave& save) {
    const std::string_view old_text = save.before ? save.before->text() : "";
    const std::string_view new_text = save.after ? save.after->text() : "";
    const auto has_section = [](std::string_view text) {
        return text.find('[') != std::string_view::npos;
    };
    if (!has_section(old_text) && !has_section(new_text)) return;
    const pve::GuestLines before = pve::split_pending(old_text);
    const pve::GuestLines after = pve::split_pending(new_text);
    save.before_facts.pending_lines = static_cast<std::uint32_t>(before.pending.size());
    save.after_facts.pending_lines = static_cast<std::uint32_t>(after.pending.size());
    save.changes_pending = before.pending != after.pending;
    save.changes_only_pending = save.changes_pending && before.others == after.others;
}

}  // namespace

void DigestedSave::drop_contents() {
    if (before) before->content.reset();
    if (after) after->content.reset();
}

std::vector<DigestedSave> digest_saves(std::vector<Save> saves) {
    std::vector<DigestedSave> digested;
    digested.reserve(saves.size());
    KnownDigests digests;
    for (Save& plain : saves) {
        DigestedSave& save = digested.emplace_back(DigestedSave{std::move(plain)});
        const bool is_guest = parse_guest_path(save.path).has_value();
        save.before_facts = content_facts(save.before, is_guest, digests);
        save.after_facts = content_facts(save.after, is_guest, digests);
        if (is_guest) compare_pending_sections(save);
    }
    return digested;
}

bool is_same_content(const std::optional<SavedEntry>& one, const ContentFacts& one_facts,
                     const std::optional<SavedEntry>& other, const ContentFacts& other_facts) {
    if (!one || !other) return !one && !other;
    if (one->type != other->type) return false;
    if (one->purged || other->purged)
        return one->inode == other->inode && one->version == other->version;
    return one_facts.digest == other_facts.digest;
}

}  // namespace cfsgate::store
