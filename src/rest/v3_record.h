// One record of API v3's produce request: from JSON to a message, and its entry in the response.
#pragma once

#include <string>

#include "rest/user_client.h"

namespace highwater::rest {

struct V3Record {
  Message message;
  Json details;  // the response's timestamp, key and value
};

// May block on the registry.
Outcome<V3Record> read_v3_record(const Json& json, const std::string& topic, SchemaCache& schemas);

}  // namespace highwater::rest
