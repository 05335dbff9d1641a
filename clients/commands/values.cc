// SPDX-License-Identifier: Apache-2.0
#include <cstdio>

#include "clients/commands/command_table.h"
#include "clients/instance/control_client.h"
#include "clients/terminal/table.h"

namespace cfsgate::clients {
namespace {

/// A single value is printed alone, for scripts.
int run_values(const Arguments& arguments) {
    requests::Values request;
    if (!arguments.operands.empty()) request.node = arguments.operands[0];
    const bool one = arguments.operands.size() > 1;
    if (one) request.key = arguments.operands[1];
    const auto answer = ask(arguments.control, request);
    if (!answer.response || arguments.json) return report(arguments, answer);
    std::vector<TableRow> rows;
    for (const responses::Value& value : answer.decoded().values) {
        if (one) {
            std::puts(value.value.c_str());
            return kOk;
        }
        rows.push_back({value.node, value.key, std::to_string(value.version), value.value});
    }
    print_lines(table_lines(rows));
    return kOk;
}

}  // namespace

const DeclaredCommand kValuesCommand({
    .name = "values",
    .operands = "[NODE [KEY]]",
    .summary = "Show node status data",
    .description =
        "Lists the key-value data that nodes publish to each other, such as versions and task "
        "lists. With NODE and KEY, prints only that value.",
    .examples = {"cfsgate values n2", "cfsgate values n2 totem.config_version"},
    .run = run_values,
    .listed = {Section::Status, 8},
    .use = {Reach::Socket, InShadow::Refused},
});

}  // namespace cfsgate::clients
