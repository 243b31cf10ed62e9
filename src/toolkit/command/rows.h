// What a short verb found, as a table for eyes or as JSON.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::tools {

enum class Output : std::uint8_t { table, json };

// Each row has the same fields; their names are the titles. Lists in a field stand with commas.
std::string rows_text(const std::vector<nlohmann::ordered_json>& rows, Output output);
// On one line. Bytes that are no UTF-8 become U+FFFD.
std::string json_line(const nlohmann::ordered_json& value);

}  // namespace highwater::tools
