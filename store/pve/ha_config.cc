// SPDX-License-Identifier: Apache-2.0
#include "store/pve/ha_config.h"

#include "store/base/json.h"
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

Result<std::vector<std::string>> ha_services_on(std::string_view node,
                                                std::string_view manager_status) {
    std::vector<std::string> found;
    if (trim(manager_status).empty()) return found;
    const auto status = nlohmann::json::parse(manager_status, nullptr, false);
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
