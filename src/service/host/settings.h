// A service's properties file. It records which keys were read, so that the others can be reported. A getter that
// finds a bad value returns the fallback and records an error, which stops the start. Not thread-safe: read all
// settings while the service is created.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"

namespace highwater::services {

class Settings {
 public:
  explicit Settings(Properties properties);

  // Values are trimmed.
  std::optional<std::string> find(std::string_view key);
  std::string text(std::string_view key, std::string_view fallback = {});
  std::int64_t integer(std::string_view key, std::int64_t fallback, std::int64_t min = 0, std::int64_t max = INT32_MAX);
  std::optional<bool> flag(std::string_view key);
  std::vector<std::string> list(std::string_view key);
  // One of `choices`, in their letter case. The first is the default.
  std::string choice(std::string_view key, std::initializer_list<std::string_view> choices);
  // All keys with the prefix, without it. They count as read.
  Properties with_prefix(std::string_view prefix);
  // Marks nothing as read.
  const Properties& all() const { return properties_; }

  // Records the error "KEY: REASON".
  void reject(std::string_view key, std::string_view reason);

  bool has_bad_values() const { return !errors_.empty(); }
  // The bad values, or else the security keys that were not read.
  std::vector<std::string> errors() const;
  // One sentence for each other key that was not read.
  std::vector<std::string> warnings() const;

 private:
  std::string suggestion(std::string_view key) const;

  Properties properties_;
  std::set<std::string, std::less<>> read_;
  std::vector<std::string> errors_;
};

}  // namespace highwater::services
