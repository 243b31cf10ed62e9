// The "schema" member of JsonConverter's envelope, with Apache's order of attributes.
#pragma once

#include <highwater/serde/codec.h>

#include "common/foundation/json/json.h"
#include "connect/api/record.h"

namespace highwater::connect {

// Null stands for no schema. `options` apply to default values.
Json to_envelope_schema(const Schema& schema, const serde::CodecOptions& options);
Result<Schema> from_envelope_schema(const Json& json);

}  // namespace highwater::connect
