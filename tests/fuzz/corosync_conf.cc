// SPDX-License-Identifier: Apache-2.0
// The text of corosync.conf, through the parser, the editor and the checks of `cluster edit`.
#include <cstdint>
#include <string>

#include "clients/cluster/formats/configuration.h"
#include "clients/cluster/formats/corosync_lint.h"
#include "clients/cluster/formats/program_messages.h"
#include "clients/cluster/formats/reload_rules.h"
#include "tests/fuzz/expect.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    namespace clients = cfsgate::clients;
    using cfsgate::fuzz::expect;

    const std::string text(reinterpret_cast<const char*>(data), size);
    expect(!clients::corosync_error_in(text).empty(), "corosync's output yields a reason");
    for (const clients::Misreading& found : clients::find_misreadings(text)) {
        expect(found.line > 0 && !found.remedy.empty(), "a misreading has a line and a remedy");
    }
    expect(clients::new_misreadings(text, text).empty(), "an unchanged text has no new defect");
    const bool is_valid = cfsgate::parse_as_corosync(text).has_value();
    expect(is_valid || !clients::impossible_changes(text, text).empty(), "bad syntax is reported");

    auto conf = cfsgate::ConfText::read(text);
    expect(conf || !is_valid, "text that corosync accepts can be edited");
    if (!conf) return 0;
    expect(!is_valid || conf->text() == text, "reading preserves the text");
    const std::string before = cfsgate::to_text(conf->root());
    if (!conf->root().section("added").name.empty()) return 0;
    expect(conf->add(conf->root(), {"added", {{"key", "1"}}, {}}).has_value(), "add succeeds");
    expect(conf->set(conf->root().section("added"), "key", "2").has_value(), "set succeeds");
    expect(conf->root().section("added").value("key") == "2", "a value reads back");
    expect(conf->remove(conf->root().section("added")).has_value(), "remove succeeds");
    expect(cfsgate::to_text(conf->root()) == before, "an edit changes no other setting");
    return 0;
}
