#include "toolkit/framework/properties_file.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/cluster/librdkafka_keys.h"
#include "common/auth/providers/references.h"
#include "common/foundation/base/saved_text.h"
#include "common/foundation/base/utf8.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/text_file.h"

namespace highwater::tools {
namespace {

// Parsed keys are UTF-8, so they never contain this byte.
constexpr const char* source_path_key = "\xff.path";
constexpr const char* source_text_key = "\xff.text";

// Removes the first line from `text` and returns it without its line ending.
std::string_view take_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  if (text.starts_with('\r')) text.remove_prefix(1);
  if (text.starts_with('\n')) text.remove_prefix(1);
  return line;
}

bool is_comment(std::string_view line) {
  line.remove_prefix(std::min(line.find_first_not_of(" \t\f"), line.size()));
  return line.starts_with('#') || line.starts_with('!');
}

bool is_continued(std::string_view line) { return (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1; }

// The line on which the key's last entry starts.
std::optional<int> line_of_key(std::string_view text, std::string_view key) {
  std::optional<int> found;
  for (int number = 1; !text.empty(); ++number) {
    const std::string_view start = text;
    const int first = number;
    std::string_view line = take_line(text);
    if (is_comment(line)) continue;
    for (; is_continued(line); ++number) line = take_line(text);
    const Result<Properties> entry = parse_properties(start.substr(0, start.size() - text.size()));
    if (entry && entry->contains(key)) found = first;
  }
  return found;
}

// A password that works with Java's clients may depend on their reading, so it stays.
void warn_of_utf8_values(const std::string& path, std::string_view text, const Properties& read) {
  for (const auto& [key, typed] : parse_properties(text, TextEncoding::utf_8).value_or(Properties()))
    if (const auto found = read.find(key); found != read.end() && found->second != typed)
      complain(
          "Warning: {} in {} is read as Latin-1, as Java does. For UTF-8, save the file with a byte order mark, or "
          "write "
          "such letters as \\uXXXX.\n",
          printable(key), printable(path));
}

}  // namespace

Outcome<Properties> read_properties_file(const std::string& path) {
  Outcome<std::string> text = read_text_file(path);
  if (!text) return std::unexpected(text.error());
  // Java's clients share the other files, and read them as Latin-1.
  const bool is_profile = path.contains("/highwater/profiles/");
  Result<Properties> properties =
      parse_properties(*text, is_profile && is_utf8(*text) ? TextEncoding::utf_8 : TextEncoding::latin_1);
  if (!properties) return thrown("java.lang.IllegalArgumentException", path + ": " + properties.error().text);
  if (!is_profile) warn_of_utf8_values(path, *text, *properties);
  properties->emplace(source_path_key, path);
  properties->emplace(source_text_key, std::move(*text));  // a pipe cannot be read again
  return std::move(*properties);
}

Properties without_source(Properties properties) {
  properties.erase(source_path_key);
  properties.erase(source_text_key);
  return properties;
}

Outcome<Properties> resolve_settings(const Properties& properties) {
  // add-controller takes a node's file.
  const bool is_of_node = properties.contains("process.roles");
  Result<Properties> resolved =
      (is_of_node ? auth::resolve_node_file : auth::resolve_client_settings)(without_source(properties));
  if (resolved && !is_of_node) resolved = client::with_java_keys(std::move(*resolved));
  if (!resolved) return thrown("org.apache.kafka.common.config.ConfigException", resolved.error().text);
  return std::move(*resolved);
}

std::optional<std::string> source_of(const Properties& properties, std::string_view key) {
  const auto path = properties.find(source_path_key);
  const auto bytes = properties.find(source_text_key);
  const auto current = properties.find(key);
  if (path == properties.end() || bytes == properties.end() || current == properties.end()) return std::nullopt;
  const Result<Properties> original = parse_properties(bytes->second);
  const Result<SavedText> saved = decode_saved_text(bytes->second);
  if (!original || !saved) return std::nullopt;
  const auto in_file = original->find(key);
  if (in_file == original->end() || in_file->second != current->second) return std::nullopt;
  const std::optional<int> line = line_of_key(saved->text, key);
  if (!line) return std::nullopt;
  return fmt::format("{}, line {}", path->second, *line);
}

}  // namespace highwater::tools
