// Applies an edit of a decoded key or value to its bytes.
#pragma once

#include <string>
#include <string_view>

#include "toolkit/records/record_text.h"

namespace highwater::decoding {

// `text` is the JSON of `bytes` after the edit, as for encode_by_schema(). The result names its schema as `bytes` does.
// In Avro and Protobuf, each part that was not edited keeps its bytes. JSON is written without blanks.
serde::Result<std::string> edit_by_schema(const RecordDecoder::Writer& writer, std::string_view bytes,
                                          std::string_view text);

}  // namespace highwater::decoding
