// The names by which the record name strategies may know a schema. The text is scanned, not validated: the registry
// has done that.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace highwater::schema {

// `type` is the registry's schemaType. Avro: the full name. JSON Schema: the title. Protobuf: the full name of every
// message of the file.
std::vector<std::string> record_names(std::string_view type, std::string_view text);

}  // namespace highwater::schema
