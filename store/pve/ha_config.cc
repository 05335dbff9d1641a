// SPDX-License-Identifier: Apache-2.0
#include "store/pve/ha_config.h"

#include "store/base/json.h"
#include "store/base/numbers.h"
#include "store/pve/section_config.h"
#include "store/pve/text.h"

namespace cfsgate::pve {

std::string ha_resource_of(std::string_view vmid, std::string_view resources) {
    const SectionConfig config = parse_section_config(resources);
    for (const char* const type : {"vm", "ct"}) {
        const Section* last = nullptr;
        for (const Section& section : config.sections) {
            if (section.type == type && section.name == vmid) last = &section;
        }
        if (last != nullptr && last->value("state") != "ignored") {
            return last->type + ":" + std::string(vmid);
        }
    }
    return "";
}

std::map<std::uint32_t, HaState> ha_states(std::string_view resources) {
    std::map<std::uint32_t, HaState> states;
    for (const Section& section : parse_section_config(resources).sections) {
        const auto vmid = parse_number<std::uint32_t>(section.name);
        if (!vmid || (section.type != "vm" && section.type != "ct")) continue;
        const std::string_view state = section.value("state");
        states.erase(*vmid);
        if (state == "ignored") continue;
        HaState& added = states[*vmid] = {state != "stopped" && state != "disabled", {}};
        for (const Property& property : section.properties) {
            if (property.key != "state" && property.key != "comment")
                added.settings.emplace(property.key, property.value);
        }
    }
    return states;
}

std::set<std::uint32_t> guests_with_other_placement(std::string_view one, std::string_view other,
                                                    std::string_view resources) {
    const SectionConfig first = parse_section_config(one);
    const SectionConfig second = parse_section_config(other);
    std::set<std::uint32_t> guests;
    for (const auto& [own, theirs] : {std::pair(&first, &second), std::pair(&second, &first)}) {
        for (const Section& section : own->sections) {
            const Section* const same = theirs->find(section.name);
            if (same != nullptr && trim(same->text) == trim(section.text)) continue;
            for (const auto& [vmid, state] : ha_states(resources)) {
                const auto group = state.settings.find("group");
                if (has_word(section.value("resources"), std::to_string(vmid)) ||
                    (group != state.settings.end() && group->second == section.name)) {
                    guests.insert(vmid);
                }
            }
        }
    }
    return guests;
}

Result<std::vector<std::string>> ha_services_on(std::string_view node,
                                                std::string_view manager_status) {
    std::vector<std::string> found;
    if (trim(manager_status).empty()) return found;
    const auto status = parse_json(manager_status);
    if (!status.is_object()) {
        return fail(Errno::Invalid,
                    "cannot parse " + std::string(kHaManagerFile) + ": not a JSON object");
    }
    const auto services = status.find("service_status");
    if (services == status.end() || !services->is_object()) return found;
    for (const auto& [id, service] : services->items()) {
        for (const char* const key : {"node", "target"}) {
            const auto value = service.find(key);
            if (value == service.end() || *value != std::string(node)) continue;
            found.push_back(id);
            break;
        }
    }
    return found;
}

}  // namespace cfsgate::pve
