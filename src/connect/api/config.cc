#include "connect/api/config.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/check.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"

namespace highwater::connect {
namespace {

Result<std::string> normalize_integer(const ConfigKey& key, std::string_view text) {
  const bool is_long = key.type == KeyType::int64;
  const auto number = whole_number<std::int64_t>(text);
  if (!number || (!is_long && *number > INT32_MAX))
    return failure(fmt::format("Not a number of type {}", is_long ? "LONG" : "INT"));
  if (*number < key.min) return failure(fmt::format("Value must be at least {}", key.min));
  if (*number > key.max) return failure(fmt::format("Value must be no more than {}", key.max));
  return std::to_string(*number);
}

Result<std::string> normalize_value(const ConfigKey& key, std::string_view given) {
  const std::string_view text = trim(given);
  if (key.type == KeyType::int32 || key.type == KeyType::int64) return normalize_integer(key, text);
  const std::string_view choices = key.type == KeyType::boolean ? "true,false" : key.choices;
  for (const std::string_view choice : http::split_list(choices))
    if (http::equals_ignoring_case(choice, text)) return std::string(choice);
  if (key.type == KeyType::boolean) return failure("Expected value to be either true or false");
  if (!choices.empty()) return failure("String must be one of: " + replace_all(choices, ",", ", "));
  if (text.empty() && key.default_value == &required[0]) return failure("String must be non-empty");
  return std::string(text.empty() || key.keeps_spaces ? given : text);
}

const ConfigKey* find_key(std::span<const ConfigKey> keys, std::string_view name) {
  const auto key = std::ranges::find_if(keys, [&](const ConfigKey& known) { return known.matches(name); });
  return key == keys.end() ? nullptr : &*key;
}

}  // namespace

void add_unused_keys(std::vector<ConfigKey>& keys, std::initializer_list<std::string_view> names,
                     std::string_view why) {
  for (const std::string_view name : names) keys.push_back({name, KeyType::unused, unset, why});
}

void add_refused_keys(std::vector<ConfigKey>& keys, std::initializer_list<std::string_view> names,
                      std::string_view instead) {
  for (const std::string_view name : names) keys.push_back(refused_key(name, instead));
}

Config::Config(std::span<const ConfigKey> keys, const Properties& given, std::string prefix)
    : prefix_(std::move(prefix)) {
  for (const auto& [name, value] : given) {
    const ConfigKey* key = find_key(keys, name);
    if (key == nullptr) {
      unknown_keys_.push_back(prefix_ + name);
    } else if (key->type != KeyType::older) {
      set(*key, name, value);
    } else if (const std::string current(key->documentation); given.contains(current) || has(current)) {
      if (trim(value) != (has(current) ? text(current) : trimmed_value(given, current)))
        warn(name, fmt::format("has no effect, because {} is set", full_name(current)));
    } else {
      const ConfigKey* current_key = find_key(keys, current);
      HW_CHECK(current_key != nullptr);
      older_names_[current] = name;
      set(*current_key, current, value);
    }
  }
  for (const ConfigKey& key : keys) {
    if (has(key.name) || key.default_value == unset || errors_.contains(full_name(key.name))) continue;
    const std::string name = prefix_ + std::string(key.name);
    if (key.default_value == &required[0]) {
      errors_.emplace(name, fmt::format("Missing required configuration \"{}\" which has no default value.", name));
    } else {
      values_.emplace(key.name, key.default_value);
    }
  }
}

void Config::set(const ConfigKey& key, const std::string& name, std::string_view value) {
  if (key.type == KeyType::refused && trim(value).empty()) return;
  if (key.type == KeyType::unused)
    warn(name, fmt::format("has no effect{}{}", key.documentation.empty() ? "" : ". ", key.documentation));
  auto normalized = normalize_value(key, value);
  if (key.type == KeyType::refused && (key.choices.empty() || !normalized)) {
    // Without the value, which may be a secret.
    const std::string supported = key.choices.empty()
                                      ? "It is not supported"
                                      : fmt::format("Only {} is supported", replace_all(key.choices, ",", " or "));
    reject(name, fmt::format("{}. {}", supported, key.documentation));
  } else if (normalized) {
    values_[name] = std::move(*normalized);
  } else {
    errors_[full_name(name)] =
        fmt::format("Invalid value {} for configuration {}: {}", value, full_name(name), normalized.error().text);
  }
}

std::string Config::full_name(std::string_view key) const {
  return prefix_ + value_or_default(older_names_, key, std::string(key));
}

const std::string& Config::text(std::string_view key) const {
  static const std::string empty;
  const auto found = values_.find(key);
  return found == values_.end() ? empty : found->second;
}

std::int64_t Config::integer(std::string_view key) const { return whole_number<std::int64_t>(text(key)).value_or(0); }

std::vector<std::string> Config::list(std::string_view key) const {
  std::vector<std::string> items;
  const std::string_view all = text(key);
  for (std::size_t start = 0, end = 0; start < all.size(); start = end + 1) {
    for (end = start; end < all.size() && all[end] != ','; ++end)
      if (all[end] == '\\' && end + 1 < all.size()) ++end;
    if (const std::string_view item = trim(all.substr(start, end - start)); !item.empty())
      items.push_back(replace_all(item, "\\,", ","));
  }
  return items;
}

void Config::reject(std::string_view key, std::string_view reason) {
  const std::string name = full_name(key);
  errors_.emplace(name, fmt::format("Invalid value for configuration {}: {}", name, reason));
}

void Config::warn(std::string_view key, std::string_view text) {
  const std::string name = full_name(key);
  warnings_.emplace(name, fmt::format("The setting {} {}", name, text));
}

Properties take_prefix(Properties& properties, std::string_view prefix) {
  Properties taken;
  for (auto entry = properties.lower_bound(prefix); entry != properties.end() && entry->first.starts_with(prefix);
       entry = properties.erase(entry))
    taken[entry->first.substr(prefix.size())] = std::move(entry->second);
  return taken;
}

std::string_view trimmed_value(const Properties& properties, std::string_view key) {
  const auto found = properties.find(key);
  return found == properties.end() ? std::string_view() : trim(found->second);
}

std::string_view trim(std::string_view text) { return trimmed(text); }

std::vector<std::string_view> split_at(std::string_view text, std::string_view separator) {
  std::vector<std::string_view> parts;
  for (std::size_t at = 0; !separator.empty() && (at = text.find(separator)) != std::string_view::npos;) {
    parts.push_back(text.substr(0, at));
    text.remove_prefix(at + separator.size());
  }
  parts.push_back(text);
  return parts;
}

std::string replace_all(std::string_view text, std::string_view pattern, std::string_view replacement) {
  return join_items(split_at(text, pattern), replacement);
}

bool names_class(std::string_view given, std::string_view class_name, std::string_view suffix) {
  const std::string_view simple = class_name.substr(class_name.rfind('.') + 1);
  return given == class_name || given == simple || std::string(given).append(suffix) == simple;
}

}  // namespace highwater::connect
