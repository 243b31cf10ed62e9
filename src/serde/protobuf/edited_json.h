// Applies an edit of a message's plain JSON to its bytes. Fields that the schema does not declare, and those whose JSON
// is unchanged, keep their bytes and their order.
#pragma once

#include <string>
#include <string_view>

#include "serde/protobuf/schema.h"

namespace highwater::serde::protobuf {

// Appends. `message` is as for find_message().
Result<void> from_edited_json(const ProtobufSchema& schema, std::string_view message, std::string_view payload,
                              std::string_view json, std::string& out);

}  // namespace highwater::serde::protobuf
