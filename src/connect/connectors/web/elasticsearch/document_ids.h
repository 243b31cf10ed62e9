// The id of the document for a record's key; docs/dev/formats/connector-types.md has the format. Pure.
#pragma once

#include <string>

#include "connect/api/record.h"

namespace highwater::connect::elasticsearch {

// Keys with the same fields have the same id only if their values are equal.
Result<std::string> id_of_key(const TypedValue& key);

}  // namespace highwater::connect::elasticsearch
