// SPDX-License-Identifier: Apache-2.0
// A pasted join token or join information, and a token's record in the cluster file system.
#include <cstdint>
#include <string>

#include "clients/cluster/formats/invitation.h"
#include "clients/cluster/formats/join_text.h"
#include "store/base/base64.h"
#include "tests/fuzz/expect.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    namespace clients = cfsgate::clients;
    using cfsgate::fuzz::expect;

    const std::string text(data, data + size);
    // The encoded form lets the fuzzer mutate the JSON inside.
    for (const std::string& pasted : {text, cfsgate::encode_base64(text)}) {
        const auto token = clients::read_invitation("cfsgate-invitation:" + pasted);
        expect(token || !token.error().detail.empty(), "a token is rejected with a reason");
        if (token) {
            const std::string line = clients::invitation_text(*token);
            const auto again = clients::read_invitation(line);
            expect(again && clients::invitation_text(*again) == line, "a token round-trips");
        }
        const auto information = clients::read_join_text(pasted);
        expect(!information || !information->address.empty(), "join information has an address");
    }
    const auto record = clients::read_invitation_record("n2", text);
    expect(!record || !clients::admits(*record, text, 0, ""), "a record is not its own secret");
    return 0;
}
