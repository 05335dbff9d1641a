// SPDX-License-Identifier: Apache-2.0
#include "gateway/daemon/control_component.h"

#include <systemd/sd-login.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>

#include "gateway/control/metrics_text.h"
#include "gateway/daemon/tree_report.h"
#include "gateway/health/host_record.h"
#include "store/base/build_version.h"
#include "store/base/contain.h"
#include "store/base/list_files.h"
#include "store/model/digest.h"

namespace cfsgate::gateway::daemon {
namespace {

double now_in_seconds() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration<double>(now).count();
}

/// False once an upgrade has replaced the binary.
bool is_own_program_installed() {
    std::error_code error;
    const std::string file = std::filesystem::read_symlink("/proc/self/exe", error);
    return !file.ends_with(" (deleted)");
}

/// Returns 0 if none is left for the count itself.
std::int64_t count_free_descriptors() {
    const auto used = list_files("/proc/self/fd", "");
    return used ? ::getdtablesize() - std::ssize(*used) : 0;
}

/// None for a daemon that was started by hand, which is in the unit of its caller.
std::optional<std::string> own_service() {
    char* unit = nullptr;
    if (::sd_pid_get_unit(0, &unit) < 0) return {};
    const std::unique_ptr<char, decltype(&std::free)> owner(unit, &std::free);
    std::string_view name = unit;
    if (!name.ends_with(".service")) return {};
    name.remove_suffix(std::string_view(".service").size());
    if (name != "pve-cluster" && !name.starts_with("cfsgate")) return {};
    return std::string(name);
}

}  // namespace

ControlComponent::ControlComponent(const ComponentList& components, FileSystemComponent& core,
                                   const Options& options, const NodeIdentity& node)
    : components_(components), core_(core), options_(options), node_(node) {}

Status ControlComponent::start(OptionalParts parts, Logging& logging) {
    parts.export_show = options_.export_show;
    // The file system layer's deadline expires first; this one applies only if that is missed.
    commands_ = std::make_unique<ControlCommands>(
        core_.store(), core_.sequencer(), core_.files(), options_.state_directory, node_.name,
        options_.deadline + std::chrono::seconds(1),
        [this](bool with_checksum) { return collect_status(with_checksum); }, core_.purges(),
        core_.values(), core_.cluster(), std::move(parts), logging.part("history"));
    auto handler = [this](const nlohmann::json& request, const std::stop_token& stop) {
        return commands_->run(request, stop);
    };
    server_ = CFSGATE_TRY(ControlServer::start(options_.control, std::move(handler), {}, counters_,
                                               logging.part("control")));
    if (!options_.metrics_listen.empty()) start_metrics_listener(logging.part("main"));
    if (core_.cluster() != nullptr) {
        health_ = std::make_unique<HealthPublisher>(
            core_.values(), [this] { return commands_->status(); },
            std::filesystem::path(options_.control).parent_path(), logging.part("cluster"));
    }
    return {};
}

/// A port that is in use must not make the host's configuration unavailable, so this cannot fail.
void ControlComponent::start_metrics_listener(const Logger& log) {
    auto started = http::Server::start(
        {.place = options_.metrics_listen}, [this](const http::Request& request) {
            if (request.path != "/metrics") {
                return http::Answer{.status = 404, .body = "see /metrics\n"};
            }
            const auto now = commands_->status();
            if (!now) return http::Answer{.status = 503, .body = now.error().detail + "\n"};
            return http::Answer{.type = kMetricsType, .body = metrics_text(*now)};
        });
    if (!started) {
        log->warn("metrics listener disabled: metrics-listen: {}", started.error().detail);
        return;
    }
    prometheus_ = std::move(*started);
    log->info("serving Prometheus metrics at {}", prometheus_->place());
}

Result<responses::Status> ControlComponent::collect_status(bool with_checksum) const {
    responses::Status status;
    CFSGATE_TRY(components_.report(status));
    CFSGATE_TRY(report_tree_facts(core_.store(), options_.corosync_conf, status));
    if (status.shadow) {
        status.mode = responses::DaemonMode::Shadow;
        status.mount.point = options_.mount_point;
    }
    if (with_checksum) status.tree.checksum = to_hex(CFSGATE_TRY(core_.store().tree_checksum()));
    responses::FindingRecord host = health::read_record(options_.control, health::kHostJob);
    if (status.service)
        status.probes_age = health::seconds_since_boot() - std::max(host.time, started_);
    for (health::Finding& finding : host.findings) finding.node = finding.reporter = status.node;
    status.findings = std::move(host.findings);
    const responses::FindingRecord mail = health::read_record(options_.control, health::kMailJob);
    if (mail.context == health::kMailReady &&
        health::seconds_since_boot() - mail.time < 2 * health::kMailRenewalSeconds)
        status.mail_senders.push_back(status.node);
    add_published_health(core_.values(), status);
    return status;
}

void ControlComponent::stop() {
    health_.reset();
    prometheus_.reset();
    server_.reset();
    commands_.reset();
}

Status ControlComponent::report(responses::Status& status) const {
    status.version = build_version();
    status.node = node_.name;
    status.pid = ::getpid();
    static const std::optional<std::string> service = own_service();
    status.service = service;
    status.is_installed = is_own_program_installed();
    status.started = node_.start_time;
    status.time = now_in_seconds();
    status.internal_errors = contained_exceptions();
    status.free_descriptors = count_free_descriptors();
    status.invite_port = options_.invite_port;
    status.control = counters_;
    return {};
}

}  // namespace cfsgate::gateway::daemon
