// SPDX-License-Identifier: Apache-2.0
#include "gateway/shadow/tally.h"

#include <utility>
#include <vector>

#include "gateway/api/responses.h"
#include "store/base/files.h"
#include "store/base/quoting.h"
#include "store/files/catalog.h"
#include "store/model/limits.h"

namespace cfsgate::gateway::shadow {
namespace {

constexpr int kTallyFormat = 1;
constexpr std::size_t kFindingsMax = 10;

void keep_finding(std::vector<responses::ShadowFinding>& findings,
                  responses::ShadowFinding finding) {
    finding.text = printable(finding.text);
    findings.push_back(std::move(finding));
    if (findings.size() > kFindingsMax) findings.erase(findings.begin());
}

}  // namespace

Tally::Tally(const std::string& directory, std::string source, std::int64_t now)
    : file_(directory + "/" + store::kShadowTallyName) {
    counts_.source = std::move(source);
    counts_.since = now;
}

Status Tally::load() {
    const auto text = read_small_file(file_, limits::kFileBytesMax);
    if (!text && text.error().code == Errno::NotFound) return {};
    if (!text) return tl::unexpected(text.error());
    const auto document = parse_json(*text);
    responses::Status stored = responses::decode_status(document);
    if (!stored.shadow || !stored.malformed_fields.empty() ||
        document.value("format", nlohmann::json()) != kTallyFormat) {
        return fail(Errno::Corrupt, file_ +
                                        ": corrupt, or written by a newer release; delete it "
                                        "to start counting again");
    }
    const MutexLock lock(mutex_);
    stored.shadow->source = counts_.source;
    counts_ = std::move(*stored.shadow);
    return {};
}

Status Tally::save() {
    responses::Shadow counts = read();
    counts.failure.reset();
    counts.is_wal_deleted = false;
    const nlohmann::json document{{"format", kTallyFormat}, {"shadow", responses::encode(counts)}};
    std::string text =
        document.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
    if (text == saved_) return {};
    CFSGATE_TRY(write_file_atomically(file_, text, 0600, Flush::Yes));
    saved_ = std::move(text);
    return {};
}

void Tally::add_change() {
    const MutexLock lock(mutex_);
    ++counts_.changes;
}

void Tally::add_transfer() {
    const MutexLock lock(mutex_);
    ++counts_.transfers;
}

void Tally::add_difference(responses::ShadowFinding finding) {
    const MutexLock lock(mutex_);
    ++counts_.changes;
    ++counts_.differences;
    keep_finding(counts_.last_differences, std::move(finding));
}

void Tally::add_gap(responses::ShadowFinding finding) {
    const MutexLock lock(mutex_);
    ++counts_.gaps;
    keep_finding(counts_.last_gaps, std::move(finding));
}

void Tally::set_current(std::int64_t time) {
    const MutexLock lock(mutex_);
    counts_.current_at = time;
}

void Tally::set_wal_deleted(bool is_deleted) {
    const MutexLock lock(mutex_);
    counts_.is_wal_deleted = is_deleted;
}

bool Tally::set_failure(std::optional<std::string> failure) {
    const MutexLock lock(mutex_);
    const bool is_new = counts_.failure != failure;
    counts_.failure = std::move(failure);
    return is_new;
}

responses::Shadow Tally::read() const {
    const MutexLock lock(mutex_);
    return counts_;
}

}  // namespace cfsgate::gateway::shadow
