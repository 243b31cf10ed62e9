#include "broker/node/config/slips.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "broker/node/config/config_file.h"
#include "common/foundation/base/utf8.h"
#include "common/machines/configs/config_table.h"
#include "common/machines/configs/values.h"

namespace highwater::node {
namespace {

using configs::ConfigKey;
using configs::ValueType;

constexpr std::string_view blanks = " \t";
constexpr std::string_view quotes_are_read = "the quotes are part of the value; remove them";

// Java reads the bytes of a file as Latin-1: the quotes of a word processor are three characters each then. Here they
// are one again.
std::string as_typed(std::string_view value) {
  std::string bytes;
  for (std::string_view rest = value; !rest.empty();) {
    const auto point = first_code_point(rest);
    if (!point || point->value > 0xFF) return std::string(value);
    bytes += static_cast<char>(point->value);
    rest.remove_prefix(point->bytes);
  }
  return is_utf8(bytes) ? bytes : std::string(value);
}

bool in_quotes(std::string_view value) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 6> pairs = {
      {{"\"", "\""}, {"'", "'"}, {"`", "`"}, {"\u201C", "\u201D"}, {"\u2018", "\u2019"}, {"\u201E", "\u201C"}}};
  return std::ranges::any_of(pairs, [value](const auto& pair) {
    return value.size() >= pair.first.size() + pair.second.size() && value.starts_with(pair.first) &&
           value.ends_with(pair.second);
  });
}

// Where `mark` stands behind a blank, as comments of other formats do.
bool has_behind(std::string_view value, std::string_view mark) {
  for (std::size_t at = value.find(mark); at != std::string_view::npos; at = value.find(mark, at + 1))
    if (at > 0 && blanks.contains(value[at - 1])) return true;
  return false;
}

// Why the value is not what was meant, and the way out; "" when nothing shows.
std::string_view slip_in(std::string_view read) {
  const std::string typed = as_typed(read);
  const std::string_view value = configs::trim(typed);
  if (in_quotes(value)) return quotes_are_read;
  if (has_behind(value, "#")) return "a trailing comment is part of the value; move it to its own line";
  return {};
}

// Also what can only be a slip where the value is refused anyway.
std::string_view slip_in_refused(std::string_view read) {
  if (const std::string_view slip = slip_in(read); !slip.empty()) return slip;
  const std::string value = as_typed(read);
  for (const std::string_view mark : {"//", ";", "/*", "--"})
    if (has_behind(value, mark)) return "a trailing comment is part of the value; move it to its own line";
  for (const std::string_view odd : {"\u00A0", "\u2007", "\u202F", "\u200B", "\uFEFF", "\u2013", "\u2014", "\u2212"})
    if (value.contains(odd)) return "it contains a non-ASCII space or dash; retype it";
  return {};
}

// A backslash at the end of a line joins it with the next: "/datanum.partitions=3".
bool swallowed_a_line(std::string_view path) {
  const std::size_t equals = path.find('=');
  if (equals == std::string_view::npos) return false;
  return std::ranges::any_of(configs::config_keys(configs::Scope::broker),
                             [&](const ConfigKey& key) { return path.substr(0, equals).ends_with(key.name); });
}

// "C:\data", of which the file leaves "C:data", and "c:/data".
bool is_of_windows(std::string_view path) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  return path.size() > 1 && is_letter(path[0]) && path[1] == ':';
}

// What a shell, a template or a build tool would have filled in.
bool is_unfilled(std::string_view path) {
  constexpr std::array<std::string_view, 3> nothing = {"None", "null", "undefined"};
  return path.starts_with('~') || path.starts_with('%') || path.starts_with('@') ||
         path.find_first_of("$`*?{}<>") != std::string_view::npos || std::ranges::find(nothing, path) != nothing.end();
}

// "data." where "data" was meant; not "." and "..".
bool ends_a_sentence(std::string_view path) {
  if (path.ends_with(';') || path.ends_with(':')) return true;
  return path.size() > 1 && path.ends_with('.') && path[path.size() - 2] != '.' && path[path.size() - 2] != '/';
}

struct Beginning {
  std::string_view text;
  std::string_view cause;
};

constexpr std::string_view brackets_are_read = "the brackets are part of the value; remove them";
constexpr Beginning odd_beginnings[] = {
    {"file:", "expected a path, not a URL; remove file:"},
    {"=", "the second equals sign is part of the value; remove it"},
    {"[", brackets_are_read},
    {"(", brackets_are_read},
    {"\"", quotes_are_read},  // of a list, which ends in another folder
    {"'", quotes_are_read},
};

// What a path must be to become a new folder: Kafka makes one of whatever stands there.
std::string_view slip_in_folder(std::string_view written) {
  const std::string_view path = configs::trim(written);
  if (const std::string_view slip = slip_in_refused(path); !slip.empty()) return slip;
  if (swallowed_a_line(path)) return "a trailing backslash joins the line with the next one; remove it";
  if (is_of_windows(path)) return "it is a Windows path; use a path on this machine";
  if (std::ranges::any_of(path, [](char c) { return c >= 0 && c < ' '; }))
    return "a backslash starts an escape sequence; remove it";
  if (is_unfilled(path))
    return "the value is taken literally; write the full path, or ${env:NAME} for an environment variable";
  for (const auto& [text, cause] : odd_beginnings)
    if (path.starts_with(text)) return cause;
  for (const std::string_view separator : {";/", ":/", " /", "|/", "\uFF0C/", "\u3001/"})
    if (path.contains(separator)) return "directories must be separated by commas";
  if (ends_a_sentence(path)) return "the trailing punctuation is part of the value; remove it";
  return {};
}

// Texts that may hold anything; all else has a form in which neither quotes nor blanks have a place.
bool is_free_text(const ConfigKey& key) {
  constexpr std::array<std::string_view, 4> formed = {"inter.broker.listener.name", "listener.security.protocol.map",
                                                      "max.connections.per.ip.overrides", "metadata.log.dir"};
  return key.type == ValueType::password ||
         (key.type == ValueType::string && key.allowed.empty() && std::ranges::find(formed, key.name) == formed.end());
}

// Folders may be called anything, and one that is there is meant.
std::string_view slip_in_folders(std::string_view value) {
  if (configs::trim(value) == "*") return {};  // every one, in cordoned.log.dirs
  for (const std::string& path : configs::parse_list(value))
    if (const std::string_view slip = slip_in_folder(path); !slip.empty() && !is_directory(path)) return slip;
  return {};
}

// By this name or by the other that says the same.
bool is_set(const configs::ConfigMap& values, std::string_view name) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 3> others = {
      {{"node.id", "broker.id"}, {"log.dirs", "log.dir"}, {"log.dir", "log.dirs"}}};
  return values.contains(name) || std::ranges::any_of(others, [&](const auto& pair) {
           return pair.first == name && values.contains(pair.second);
         });
}

// Where it is missing the node does not start, or its logs go somewhere else.
bool is_missed(const configs::ConfigMap& values, const ConfigKey* key) {
  return key != nullptr && (key->required || names_directories(key->name)) && !is_set(values, key->name);
}

bool is_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
}

bool is_commented_out(std::string_view name) {
  return name.starts_with(';') || name.starts_with("//") || name.starts_with("--");
}

// "export log.dirs=/data" and "log dirs=/data": the key ends at the first blank, and the rest of it leads the value.
const ConfigKey* key_cut_by_blank(std::string_view name, std::string_view value) {
  const std::string_view rest = configs::trim(value.substr(0, value.find_first_of("=:")));
  if (rest.size() == value.size()) return nullptr;
  if (const ConfigKey* key = configs::find_config(configs::Scope::broker, rest)) return key;
  return configs::find_config(configs::Scope::broker, fmt::format("{}.{}", name, rest));
}

}  // namespace

Result<void> check_entry(std::string_view name, std::string_view value) {
  const ConfigKey* key = configs::find_config(configs::Scope::broker, name);
  if (key == nullptr) return {};
  const std::string_view shown = key->sensitive() ? "[hidden]" : value;
  if (const auto checked = configs::check_value(*key, value); !checked) {
    const std::string_view slip = slip_in_refused(value);
    if (slip.empty()) return checked;
    return failure(fmt::format("Invalid value {} for configuration {}: {}", shown, name, slip));
  }
  const bool is_folder = names_directories(name);
  const std::string_view slip = is_free_text(*key) ? "" : is_folder ? slip_in_folders(value) : slip_in(value);
  if (slip.empty()) return {};
  return failure(fmt::format("Invalid value {} for configuration {}: {}{}", shown, name, slip,
                             is_folder ? "; if the directory name is intended, create it first" : ""));
}

Result<void> check_spelling(const configs::ConfigMap& values) {
  for (const auto& [name, value] : values) {
    if (configs::find_config(configs::Scope::broker, name) != nullptr || is_commented_out(name)) continue;
    if (const ConfigKey* meant = configs::find_respelled(configs::Scope::broker, name); is_missed(values, meant))
      return failure(
          fmt::format("Configuration '{}' is not known: {}; write it as {}", name,
                      is_ascii(name) ? "letter case and dots must match exactly" : "it contains an invisible character",
                      meant->name));
    if (const ConfigKey* meant = key_cut_by_blank(name, value); is_missed(values, meant))
      return failure(fmt::format("Configuration '{}' is not known: a key ends at the first space; write it as {}", name,
                                 meant->name));
    const std::string_view nearest = configs::nearest_config(configs::Scope::broker, name);
    if (is_missed(values, configs::find_config(configs::Scope::broker, nearest)))
      return failure(
          fmt::format("Configuration '{}' is not known, and {} is missing: write it as {}", name, nearest, nearest));
  }
  return {};
}

std::vector<std::string> doubtful_values(const configs::ConfigMap& values) {
  std::vector<std::string> sentences;
  for (const auto& [name, value] : values) {
    const ConfigKey* key = configs::find_config(configs::Scope::broker, name);
    if (key == nullptr || (key->sensitive() && !in_quotes(configs::trim(value)))) continue;  // secrets hold anything
    const std::string_view slip = is_free_text(*key) ? slip_in(value) : "";
    if (!slip.empty())
      sentences.push_back(fmt::format("Configuration '{}' is set to the literal value '{}': {} if this is not intended",
                                      name, key->sensitive() ? "[hidden]" : value, slip));
  }
  return sentences;
}

}  // namespace highwater::node
