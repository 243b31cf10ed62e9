// A Protobuf message without its schema, as JSON with the field numbers as names. The encoding has no types, so they
// are guessed: a varint is a signed integer; a fixed-width field is a floating-point number if that has an everyday
// magnitude; delimited bytes are text, else a message, else base64. A field that occurs more than once is an array.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::decoding {

// Skips Confluent's prefix, if there is one. A message may have up to 1,000,000 fields.
Result<std::string> raw_protobuf_json(std::string_view bytes);

// Whether the bytes are a message as generated code writes it: small field numbers in ascending order, and no groups.
bool looks_like_protobuf(std::string_view bytes);

// UTF-8 without control characters other than tabs and line ends.
bool is_readable_text(std::string_view bytes);

}  // namespace highwater::decoding
