// The text of an array with one dimension, as PostgreSQL reads and writes it: {1,NULL,"a b"}
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/types/type.h"

namespace highwater::sql {

inline constexpr std::size_t max_array_items = 100'000;

// Strings and NULLs. Nothing if the text is malformed, or has too many.
std::optional<std::vector<Value>> split_array_text(std::string_view text);
// In quotes if it needs them.
void append_array_item(std::string& out, std::string_view text);

}  // namespace highwater::sql
