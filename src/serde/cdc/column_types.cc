#include "serde/cdc/column_types.h"

#include <algorithm>
#include <cctype>
#include <charconv>

namespace highwater::cdc {
namespace {

constexpr std::string_view column_types_prefix = "types:";
constexpr std::string_view column_id_prefix = "id:";

std::string unescaped_field(std::string_view text) {
  std::string name;
  for (std::size_t at = 0; at < text.size(); ++at) {
    auto byte = static_cast<unsigned char>(text[at]);
    if (byte == '%' && at + 2 < text.size()) {
      std::from_chars(text.data() + at + 1, text.data() + at + 3, byte, 16);
      at += 2;
    }
    name += static_cast<char>(byte);
  }
  return name;
}

std::string escaped_field(std::string_view name) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string text;
  for (const char letter : name) {
    const auto byte = static_cast<unsigned char>(letter);
    const bool is_plain = byte < 0x80 && (std::isalnum(byte) != 0 || letter == '_');
    text += is_plain ? std::string{letter} : std::string{'%', digits[byte / 16U], digits[byte % 16U]};
  }
  return text;
}

}  // namespace

ColumnType column_id_entry(const std::string& field, std::string_view id) {
  return {field, std::string(column_id_prefix) + escaped_field(id)};
}

bool is_column_id(const ColumnType& entry) { return entry.type.starts_with(column_id_prefix); }

std::string column_id(std::span<const ColumnType> stated, std::string_view field) {
  for (const ColumnType& entry : stated)
    if (entry.field == field && is_column_id(entry))
      return unescaped_field(std::string_view(entry.type).substr(column_id_prefix.size()));
  return std::string(field);
}

std::string column_types_text(const std::vector<ColumnType>& columns) {
  std::string text(column_types_prefix);
  for (const ColumnType& column : columns)
    text.append(" ").append(escaped_field(column.field)).append("=").append(column.type);
  return text;
}

std::vector<ColumnType> parse_column_types(std::string_view text) {
  text.remove_prefix(std::min(text.find(column_types_prefix), text.size()));
  text = text.substr(0, text.find('"'));
  std::vector<ColumnType> columns;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    if (const std::size_t at = word.find('='); at != std::string_view::npos)
      columns.push_back({unescaped_field(word.substr(0, at)), std::string(word.substr(at + 1))});
  }
  return columns;
}

}  // namespace highwater::cdc
