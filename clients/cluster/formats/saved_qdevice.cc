// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/saved_qdevice.h"

#include "clients/cluster/formats/configuration.h"

namespace cfsgate::clients {

Result<std::string> with_saved_device(const std::string& text, const std::string& saved) {
    const ConfSection before = CFSGATE_TRY(parse_corosync_conf(saved));
    ConfSection device = before.section("quorum").section("device");
    if (device.name.empty()) return fail(Errno::NotFound, "the saved corosync.conf has no QDevice");
    ConfText conf = CFSGATE_TRY(ConfText::read(text));
    if (device.section("net").value("algorithm") == "lms") {
        for (ConfValue& one : device.values) {
            if (one.key == "votes") one.value = std::to_string(members_of(conf.root()).size() - 1);
        }
    }
    CFSGATE_TRY(conf.add(conf.root().section("quorum"), device));
    return with_config_version(conf.text(), config_version_of(text).value_or(0) + 1);
}

}  // namespace cfsgate::clients
