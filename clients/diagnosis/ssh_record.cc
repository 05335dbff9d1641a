// SPDX-License-Identifier: Apache-2.0
#include "clients/diagnosis/ssh_record.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <ctime>

#include "clients/terminal/json_fields.h"
#include "clients/terminal/listing.h"
#include "store/base/files.h"
#include "store/model/limits.h"

namespace cfsgate::clients {
namespace {

constexpr std::int64_t kSshRecordSecondsMax = 86'400;

std::string ssh_record_path(const std::string& control) { return control + ".ssh-check"; }

}  // namespace

Status record_ssh_failures(const std::string& control, const responses::Status& status,
                           const std::vector<SshFailure>& failures) {
    const std::string path = ssh_record_path(control);
    if (failures.empty() || !status.cluster) {
        if (::unlink(path.c_str()) != 0 && errno != ENOENT) return fail_posix(errno, path);
        return {};
    }
    nlohmann::json list = nlohmann::json::array();
    for (const auto& [node, finding] : failures) {
        list.push_back({{"node", node},
                        {"text", finding.summary},
                        {"cure", finding.remedy},
                        {"level", identifier(finding.severity)}});
    }
    const nlohmann::json record{{"time", std::time(nullptr)},
                                {"config_version", status.cluster->config_version},
                                {"failures", std::move(list)}};
    const auto text = record.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    return write_file_atomically(path, text, 0600, Flush::No);
}

health::Findings recorded_ssh_failures(const std::string& control,
                                       const responses::Status& status) {
    if (!status.cluster) return {};
    const auto text = read_small_file(ssh_record_path(control), limits::kFileBytesMax);
    const auto record = nlohmann::json::parse(text.value_or(""), nullptr, false);
    const auto time = static_cast<std::uint32_t>(number_field(record, {"time"}).value_or(0));
    if (std::abs(std::time(nullptr) - std::int64_t{time}) > kSshRecordSecondsMax ||
        number_field(record, {"config_version"}) != status.cluster->config_version) {
        return {};
    }
    health::Findings found;
    for (const nlohmann::json& failure : list_field(record, {"failures"})) {
        const auto nodes = status.nodes();
        const auto node =
            std::ranges::find(nodes, text_field(failure, {"node"}), &responses::Node::name);
        if (node == nodes.end() || !node->online) continue;
        found.push_back(health::problem(
            "ssh-failed", text_field(failure, {"text"}) + " (checked " + time_text(time) + ")",
            text_field(failure, {"cure"}) + ". To check again: cfsgate doctor"));
        if (text_field(failure, {"level"}) == "warning")
            found.back().severity = responses::Severity::Warning;
    }
    return found;
}

}  // namespace cfsgate::clients
