// SPDX-License-Identifier: Apache-2.0
#include "store/model/operation_text.h"

namespace cfsgate::store {
namespace {

struct OperationWording {
    OperationText operator()(const CreateFile& op) const { return {"create", op.path, ""}; }
    OperationText operator()(const WriteFile& op) const {
        return {"write", op.path, std::to_string(op.data.size()) + " bytes"};
    }
    OperationText operator()(const MakeDirectory& op) const { return {"mkdir", op.path, ""}; }
    OperationText operator()(const Delete& op) const { return {"delete", op.path, ""}; }
    OperationText operator()(const Rename& op) const {
        return {"rename", op.path, "to " + op.target};
    }
    OperationText operator()(const SetMtime& op) const {
        return {"mtime", op.path, std::to_string(op.mtime)};
    }
    OperationText operator()(const Unlock& op) const { return {"unlock", op.path, ""}; }
};

}  // namespace

OperationText describe(const Operation& operation) {
    return std::visit(OperationWording{}, operation);
}

}  // namespace cfsgate::store
