// SPDX-License-Identifier: Apache-2.0
#include "gateway/api/responses.h"

#include "gateway/api/codec.h"
#include "gateway/api/responses_edits.h"
#include "gateway/api/responses_legacy.h"

namespace cfsgate::responses {

using nlohmann::json;

template <class Response>
json encode(const Response& response) {
    return codec::encode(response);
}

template <class Response>
Response decode(const json& object) {
    Response response;
    std::vector<std::string> malformed;
    Response::fields(response, codec::FieldReader(object, "", malformed));
    return response;
}

Status decode_status(const json& response) {
    Status status;
    Status::fields(status, codec::FieldReader(response, "", status.malformed_fields));
    return status;
}

template json encode(const EditedFile&);
template json encode(const Edits&);
template json encode(const Feed&);
template json encode(const Log&);
template json encode(const Merged&);
template json encode(const NodeHealth&);
template json encode(const Position&);
template json encode(const Record&);
template json encode(const Restored&);
template json encode(const SavedState&);
template json encode(const Saves&);
template json encode(const Shadow&);
template json encode(const Status&);
template json encode(const Trial&);
template json encode(const std::vector<Finding>&);
template json encode(const std::vector<RecordGap>&);

template Differences decode(const json&);
template EditedFile decode(const json&);
template Edits decode(const json&);
template Feed decode(const json&);
template Log decode(const json&);
template Merged decode(const json&);
template NodeHealth decode(const json&);
template Restored decode(const json&);
template SavedState decode(const json&);
template Saves decode(const json&);
template Trial decode(const json&);

}  // namespace cfsgate::responses
