// MessagePack as JSON for people. Binary data is base64, a timestamp is ISO 8601 text, another extension is
// {"extension": TYPE, "data": BASE64}, and a key that is no string becomes one. Source: the MessagePack specification.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::decoding {

// The bytes must be exactly one value, nested at most serde::max_depth deep.
Result<std::string> message_pack_json(std::string_view bytes);

// Whether the bytes begin with a map or an array, and have more than one byte. Almost any short byte string is some
// scalar.
bool starts_like_message_pack(std::string_view bytes);

}  // namespace highwater::decoding
