// The "schema" member of the envelope of Connect's JsonConverter, with Apache's order of attributes.
#pragma once

#include <highwater/serde/codec.h>

#include "common/foundation/json/json.h"

namespace highwater::serde {

// Null stands for no schema. `options` apply to default values.
Json to_envelope_schema(const Schema& schema, const CodecOptions& options);
highwater::Result<Schema> from_envelope_schema(const Json& json);

}  // namespace highwater::serde
