// The compatibility rules of Protobuf. Messages are matched by name, fields by number.
#pragma once

#include "registry/compatibility/compatibility.h"
#include "serde/protobuf/schema.h"

namespace highwater::registry {

Incompatibilities compare_protobuf(const serde::protobuf::ProtobufSchema& writer,
                                   const serde::protobuf::ProtobufSchema& reader);

}  // namespace highwater::registry
