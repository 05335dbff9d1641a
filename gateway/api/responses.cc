// SPDX-License-Identifier: Apache-2.0
#include "gateway/api/responses.h"

namespace cfsgate::responses {

template nlohmann::json encode(const Status&);

Status decode_status(const nlohmann::json& response) {
    Status status;
    Status::fields(status, codec::FieldReader(response, "", status.malformed_fields));
    return status;
}

}  // namespace cfsgate::responses
