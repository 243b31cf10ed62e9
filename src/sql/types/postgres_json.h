// PostgreSQL's json and jsonb. A value of either is its text. That of a jsonb is as PostgreSQL prints it, so each part
// of it is a jsonb too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "sql/types/postgres_time.h"

namespace highwater::sql {

inline constexpr std::size_t max_json_bytes = std::size_t{32} << 20;

// These four read the text in place. For text that is not JSON, their results are meaningless but safe.
std::string_view json_trimmed(std::string_view json);
Json::Kind json_kind(std::string_view json);
struct JsonEntry {
  std::string key;  // empty in an array
  std::string_view value;
};
// The elements or members, as they are written. A scalar has none.
std::vector<JsonEntry> json_entries(std::string_view json);
// As `->>` returns it: the content of a string, NULL for null, and otherwise the text.
Value json_as_text(std::string_view json);

// The step of a path as an index into an array.
std::optional<std::int32_t> json_path_index(std::string_view step);

// Has the limits of Json::parse().
Result<Json> parse_json(std::string_view text);
// Sorts the keys, keeps the last of equal ones, and writes numbers without exponents.
Result<std::string> jsonb_text(const Json& json);
// The order of the keys in a jsonb.
bool jsonb_key_precedes(std::string_view left, std::string_view right);

// As to_json().
void append_json_value(std::string& out, const Value& value, const Type& type, const TimeZone& zone);

}  // namespace highwater::sql
