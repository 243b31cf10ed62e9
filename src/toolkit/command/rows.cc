#include "toolkit/command/rows.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::size_t gap = 2;  // between columns

std::string cell(const Json& value) {
  if (value.is_null()) return "-";
  if (value.is_string()) return shown(value.get_ref<const std::string&>());
  if (!value.is_array()) return json_line(value);
  std::string text;
  for (const Json& each : value) text += (text.empty() ? "" : ",") + cell(each);
  return text.empty() ? "-" : text;
}

// Letters, not bytes: what follows the first byte of a letter in UTF-8 takes no room.
std::size_t width(std::string_view text) {
  return static_cast<std::size_t>(
      std::ranges::count_if(text, [](char c) { return (static_cast<unsigned char>(c) & 0xC0) != 0x80; }));
}

std::string title(std::string_view name) {
  std::string text;
  for (const char c : name) text += c == '_' ? ' ' : c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return text;
}

}  // namespace

std::string json_line(const Json& value) { return value.dump(-1, ' ', false, Json::error_handler_t::replace); }

std::string rows_text(const std::vector<Json>& rows, Output output) {
  if (output == Output::json) return json_line(Json(rows)) + '\n';
  if (rows.empty()) return {};
  std::vector<std::vector<std::string>> lines(1);
  for (const auto& [name, value] : rows.front().items()) lines.front().push_back(title(name));
  for (const Json& row : rows) {
    std::vector<std::string>& line = lines.emplace_back();
    for (const auto& [name, value] : row.items()) line.push_back(cell(value));
  }
  std::vector<std::size_t> widths(lines.front().size());
  for (const auto& line : lines)
    for (std::size_t column = 0; column < widths.size(); ++column)
      widths[column] = std::max(widths[column], width(line[column]));
  std::string text;
  for (const auto& line : lines) {
    for (std::size_t column = 0; column < widths.size(); ++column) {
      text += line[column];
      if (column + 1 < widths.size()) text.append(widths[column] - width(line[column]) + gap, ' ');
    }
    text += '\n';
  }
  return text;
}

}  // namespace highwater::tools
