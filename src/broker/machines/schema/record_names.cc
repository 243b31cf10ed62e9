#include "broker/machines/schema/record_names.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <cstddef>

#include "common/foundation/json/json.h"

namespace highwater::schema {
namespace {

// Of the names of one file together. Each repeats the names around it.
constexpr std::size_t name_bytes_max = 4 << 20;

bool is_word_character(char c) { return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '.'; }

std::size_t end_of(std::string_view text, std::string_view mark, std::size_t from) {
  const std::size_t at = text.find(mark, from);
  return at == std::string_view::npos ? text.size() : at + mark.size();
}

std::size_t token_size(std::string_view text) {
  if (text.starts_with("//")) return end_of(text, "\n", 2);
  if (text.starts_with("/*")) return end_of(text, "*/", 2);
  std::size_t size = 1;
  if (text[0] == '"' || text[0] == '\'') {
    while (size < text.size() && text[size] != text[0]) size += text[size] == '\\' ? 2U : 1U;
    return std::min(size + 1, text.size());
  }
  while (is_word_character(text[0]) && size < text.size() && is_word_character(text[size])) ++size;
  return size;
}

// Skips blanks and comments. Empty at the end.
std::string_view take_token(std::string_view& text) {
  while (!text.empty()) {
    const std::string_view token = text.substr(0, token_size(text));
    text.remove_prefix(token.size());
    if (!absl::ascii_isspace(static_cast<unsigned char>(token[0])) && token[0] != '/') return token;
  }
  return {};
}

std::vector<std::string> message_names(std::string_view text) {
  std::vector<std::string> names;
  std::string package;
  std::string scope;                  // the enclosing messages, each with a leading dot
  std::vector<std::size_t> restores;  // the size of `scope` before each open brace
  std::string_view keyword, name;     // the two tokens before this one
  std::size_t bytes = 0;
  for (auto token = take_token(text); !token.empty() && bytes < name_bytes_max; token = take_token(text)) {
    if (token == ";" && keyword == "package" && restores.empty()) package = name;
    if (token == "{") restores.push_back(scope.size());
    if (token == "{" && keyword == "message") {
      scope.append(".").append(name);
      names.push_back(scope);
      bytes += scope.size();
    }
    if (token == "}" && !restores.empty()) {
      scope.resize(restores.back());
      restores.pop_back();
    }
    keyword = name;
    name = token;
  }
  if (package.size() * names.size() > name_bytes_max) names.resize(name_bytes_max / package.size());
  for (std::string& full : names) full = package.empty() ? full.substr(1) : package + full;
  return names;
}

}  // namespace

std::vector<std::string> record_names(std::string_view type, std::string_view text) {
  if (type == "PROTOBUF") return message_names(text);
  const Json schema = Json::parse(text).value_or(Json());
  const std::string& name = schema[type == "JSON" ? "title" : "name"].text();
  if (name.empty()) return {};
  const std::string& space = schema["namespace"].text();
  return {type == "JSON" || space.empty() || name.contains('.') ? name : space + "." + name};
}

}  // namespace highwater::schema
