// SPDX-License-Identifier: Apache-2.0
#include "tests/cluster_simulation/losses.h"

#include <array>

#include "clients/cluster/model/operations.h"
#include "tests/cluster_simulation/host_effects.h"

namespace cfsgate::clients::simulation {

std::string Loss::name() const {
    constexpr std::array kKinds{"off-", "cut-", "mute-"};
    return kKinds.at(static_cast<std::size_t>(kind)) + node_name(host) +
           (interrupts ? "-interrupt" : "");
}

void Loss::apply(World& world) const {
    if (kind == Kind::Off) return world.power_off(world.hosts[host]);
    for (std::size_t i = 0; i < host; ++i)
        world.hosts[i].network = kind == Kind::Cut ? Network::Cut : Network::Muted;
    world.settle();
}

std::vector<Loss> losses_of(const Shape& shape, const UseCase& use_case) {
    std::vector<Loss> losses;
    if (shape.ha != HaMode::None) return losses;
    for (const bool interrupts : {false, true}) {
        for (std::size_t host = 0; host < shape.online(); ++host) {
            if (host != use_case.host) losses.push_back({Loss::Kind::Off, host, interrupts});
            if (host + 1 == shape.online() && use_case.host <= host) continue;
            losses.push_back({Loss::Kind::Cut, host + 1, interrupts});
            losses.push_back({Loss::Kind::Mute, host + 1, interrupts});
        }
    }
    return losses;
}

std::vector<std::size_t> boot_members(Session& session, const Shape& shape) {
    std::vector<std::size_t> booted;
    for (std::size_t i = 0; i < shape.nodes; ++i) {
        Host& host = session.world.hosts[i];
        if (host.is_on) continue;
        host.is_on = true;
        booted.push_back(i);
        Process process{session, host};
        for (const Service service : {Service::Daemon, Service::Corosync, Service::QDevice}) {
            // The invariants show whether a unit that failed was needed.
            [[maybe_unused]] const auto started =
                perform_simulated(process, host, StartService{service});
        }
    }
    return booted;
}

}  // namespace cfsgate::clients::simulation
