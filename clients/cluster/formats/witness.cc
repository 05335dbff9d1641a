// SPDX-License-Identifier: Apache-2.0
#include "clients/cluster/formats/witness.h"

#include <array>
#include <utility>

#include "clients/cluster/formats/configuration.h"
#include "store/base/base64.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

constexpr std::string_view kWitnessBegin = "cfsgate-witness:";
/// A line that was cut short could be read otherwise.
constexpr char kWitnessEnd = '.';

}  // namespace

std::string witness_text(const Witness& witness) {
    return std::string(kWitnessBegin) + witness.address + "," + witness.cluster + "," +
           encode_base64(witness.authority) + "," + encode_base64(witness.keys) + kWitnessEnd;
}

bool is_witness_text(std::string_view text) { return text.starts_with(kWitnessBegin); }

Result<Witness> read_witness(std::string_view text) {
    std::array<std::string, 4> fields;
    const bool has_ends = is_witness_text(text) && text.ends_with(kWitnessEnd);
    text =
        has_ends ? text.substr(kWitnessBegin.size(), text.size() - kWitnessBegin.size() - 1) : "";
    for (std::string& field : fields) field = take_until(text, ',');
    auto authority = decode_base64(fields[2]);
    auto keys = decode_base64(fields[3]);
    const bool is_whole = !fields[0].empty() && is_name(fields[1], kClusterNameMax) && authority &&
                          keys && !authority->empty() && !keys->empty() && text.empty();
    if (!is_whole) {
        return fail(Errno::Invalid,
                    "the QDevice token is incomplete; copy the whole line that 'cfsgate cluster "
                    "qdevice-token' printed");
    }
    return Witness{fields[0], fields[1], std::move(*authority), std::move(*keys)};
}

}  // namespace cfsgate::clients
