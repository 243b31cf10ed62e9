#include "sql/types/array_text.h"

#include "common/foundation/base/text.h"

namespace highwater::sql {
namespace {

std::optional<Value> take_array_item(std::string_view& text) {
  if (!text.starts_with('"')) {
    const std::string_view item = trimmed(text.substr(0, text.find_first_of(",{}\"\\")));
    text.remove_prefix(item.size());
    if (item.empty()) return std::nullopt;
    return lower_case(item) == "null" ? Value() : Value::string(item);
  }
  std::string item;
  for (text.remove_prefix(1); text.size() > 1 && text[0] != '"'; text.remove_prefix(1)) {
    if (text[0] == '\\') text.remove_prefix(1);
    item += text[0];
  }
  if (!text.starts_with('"')) return std::nullopt;
  text.remove_prefix(1);
  return Value::string(item);
}

}  // namespace

std::optional<std::vector<Value>> split_array_text(std::string_view text) {
  text = trimmed(text);
  if (!text.starts_with('{')) return std::nullopt;
  std::vector<Value> items;
  if (trimmed(text.substr(1)) == "}") return items;
  do {
    text = trimmed(text.substr(1));
    std::optional<Value> item = take_array_item(text);
    if (!item || items.size() == max_array_items) return std::nullopt;
    items.push_back(std::move(*item));
    text = trimmed(text);
  } while (text.starts_with(','));
  return text == "}" ? std::optional(std::move(items)) : std::nullopt;
}

void append_array_item(std::string& out, std::string_view text) {
  const bool needs_quotes =
      text.empty() || text.find_first_of("{},\"\\ \t\n\r\v\f") != std::string_view::npos || lower_case(text) == "null";
  if (needs_quotes) out += '"';
  for (const char c : text) out.append(c == '"' || c == '\\' ? 1 : 0, '\\') += c;
  if (needs_quotes) out += '"';
}

}  // namespace highwater::sql
