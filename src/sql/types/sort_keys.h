// Strings that are ordered and equal as the values of PostgreSQL's types are. They are stored data: see
// docs/dev/formats/sql.md. expression/comparison_keys.h decides which values need one.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"
#include "sql/types/collation.h"

namespace highwater::sql {

// Fails for a label that the list lacks.
Result<std::string> enum_sort_key(std::string_view label, std::string_view labels);
// For a json or a jsonb. Without a collator, its strings are ordered as they are.
Result<std::string> json_sort_key(std::string_view text, const Type& type, const std::optional<Collator>& collator);
Result<std::string> address_sort_key(std::string_view text);
// For scalars of one type, or for their keys. NULL is the greatest.
std::string array_sort_key(std::span<const Value> elements);

}  // namespace highwater::sql
