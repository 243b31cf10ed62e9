#include "connect/api/connector_file.h"

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/utf8_text.h"
#include "connect/api/config.h"

namespace highwater::connect {
namespace {

// Where a # outside strings and other comments is. No JSON string spans lines.
std::size_t start_of_comment(std::string_view line) {
  bool is_in_string = false;
  for (std::size_t at = 0; at < line.size() && (is_in_string || line[at] != '/'); ++at) {
    if (line[at] == '#' && !is_in_string) return at;
    if (line[at] == '"') is_in_string = !is_in_string;
    if (line[at] == '\\') ++at;
  }
  return line.size();
}

// Keeps the line ends, so that errors name the right line.
std::string without_hash_comments(std::string_view text) {
  std::string kept;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    kept += line.substr(0, start_of_comment(line));
    kept += text.substr(line.size(), 1);
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
  return kept;
}

}  // namespace

Result<Json> parse_connector_file(std::string_view bytes) {
  HW_ASSIGN(const auto saved, decode_saved_text(bytes));
  Json json = Json::object();
  const std::string blanked = without_hash_comments(saved.text);
  const std::string_view text = trim(blanked);
  if (text.empty()) return failure("the file is empty");
  // No key begins with these: it is JSON, possibly in an array, after a comment or in a Markdown fence.
  if (std::string_view("{[/`").contains(text.front())) {
    HW_TRY(check_utf8(blanked));
    HW_ASSIGN(auto parsed, Json::parse(blanked, {.allow_comments = true}));
    if (!parsed.is_object()) return failure("the JSON must be one object, for one connector");
    json = std::move(parsed);
  } else {
    HW_ASSIGN(const auto properties,
              parse_properties(saved.text, is_utf8(saved.text) ? TextEncoding::utf_8 : TextEncoding::latin_1));
    for (const auto& [key, value] : properties) json.add(key, key == "name" ? trim(value) : value);
  }
  if (!json["config"].is_object()) json = Json::object({{"config", json}});
  if (json["name"].is_null()) json.set("name", json["config"]["name"]);
  return json;
}

}  // namespace highwater::connect
