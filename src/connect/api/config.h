// The keys of a connector, converter or transform, and their validated values. A class lists every key of the Java
// class that can change data or security: as a key that acts, an older_key() or a refused_key(). Any other key gets a
// warning.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/lists.h"

namespace highwater::connect {

enum class KeyType : std::uint8_t {
  string,
  password,  // removed from logs and errors
  path,      // a local file, which must be in a directory that the worker allows
  boolean,
  int32,
  int64,
  list,
  unused,   // cannot change data or security, such as a licence; accepted with a warning
  older,    // see older_key()
  refused,  // see refused_key()
};

// Values of ConfigKey::default_value.
inline constexpr char required[] = "(required)";
inline constexpr const char* unset = nullptr;

struct ConfigKey {
  std::string_view name;  // with a final dot: all keys with that prefix
  KeyType type = KeyType::string;
  const char* default_value = unset;
  std::string_view documentation;
  std::string_view choices;  // separated by commas; any letter case reads as the one given here
  std::int64_t min = 0;
  std::int64_t max = INT64_MAX;
  bool keeps_spaces = false;  // the value is not trimmed

  bool matches(std::string_view key) const { return name.ends_with('.') ? key.starts_with(name) : key == name; }
  bool acts() const { return type < KeyType::unused; }
};

// Another spelling of the key `current`, which the Config then has. If both are given, `current` applies.
constexpr ConfigKey older_key(std::string_view name, std::string_view current) {
  return {name, KeyType::older, unset, current};
}

// A feature that is missing and would change the result. `instead` says what to use. An empty value is accepted, and so
// are the `harmless` ones, separated by commas, which ask for what happens anyway.
constexpr ConfigKey refused_key(std::string_view name, std::string_view instead, std::string_view harmless = {}) {
  return {name, KeyType::refused, unset, instead, harmless};
}

// Several keys with one explanation.
void add_unused_keys(std::vector<ConfigKey>& keys, std::initializer_list<std::string_view> names, std::string_view why);
void add_refused_keys(std::vector<ConfigKey>& keys, std::initializer_list<std::string_view> names,
                      std::string_view instead);

// In a validation response, the group of the keys with warnings.
inline constexpr std::string_view warnings_group = "Warnings";

// The first error, or the first warning, of each key.
using ConfigErrors = std::map<std::string, std::string>;

class Config {
 public:
  Config() = default;
  // The first of `keys` that matches applies. `prefix` precedes the keys in messages, as in "transforms.mask.".
  Config(std::span<const ConfigKey> keys, const Properties& given, std::string prefix = {});

  // Whether the key is given or has a default. Otherwise it reads as empty, 0 or false.
  bool has(std::string_view key) const { return values_.contains(key); }
  // Trimmed, unless it is only white space.
  const std::string& text(std::string_view key) const;
  std::int64_t integer(std::string_view key) const;
  bool flag(std::string_view key) const { return text(key) == "true"; }
  // Separated by commas. An item may contain one after a backslash, as in the pattern `a{1\,2}`.
  std::vector<std::string> list(std::string_view key) const;
  const Properties& values() const { return values_; }

  // Records "Invalid value for configuration KEY: REASON".
  void reject(std::string_view key, std::string_view reason);
  // Records "The setting KEY TEXT", as in warn("a", "has no effect without b").
  void warn(std::string_view key, std::string_view text);
  const ConfigErrors& errors() const { return errors_; }
  const ConfigErrors& warnings() const { return warnings_; }
  // The given keys that match none, with the prefix.
  const std::vector<std::string>& unknown_keys() const { return unknown_keys_; }

 private:
  void set(const ConfigKey& key, const std::string& name, std::string_view value);
  // With the prefix, and spelled as it was given.
  std::string full_name(std::string_view key) const;

  std::string prefix_;
  Properties values_;
  Properties older_names_;  // by current name, of the values that were given under an older one
  ConfigErrors errors_, warnings_;
  std::vector<std::string> unknown_keys_;
};

// Removes the keys with the prefix, and returns them without it.
Properties take_prefix(Properties& properties, std::string_view prefix);
// Empty if the key is missing.
std::string_view trimmed_value(const Properties& properties, std::string_view key);
std::string_view trim(std::string_view text);
std::string replace_all(std::string_view text, std::string_view pattern, std::string_view replacement);
std::vector<std::string_view> split_at(std::string_view text, std::string_view separator);  // keeps empty parts
// Whether `given` is the Java class name, its simple name, or that without `suffix`.
bool names_class(std::string_view given, std::string_view class_name, std::string_view suffix = {});

}  // namespace highwater::connect
