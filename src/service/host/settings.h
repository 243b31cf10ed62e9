// A service's properties file: the wording of its errors, which stop the start, and the rule for keys that were not
// read. Not thread-safe: read all settings while the service is created.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/properties.h"
#include "common/foundation/base/setting_reader.h"

namespace highwater::services {

class Settings : public SettingReader {
 public:
  explicit Settings(Properties properties) : SettingReader(std::move(properties), Quotes::kept) {}

  std::int64_t integer(std::string_view key, std::int64_t fallback, std::int64_t min = 0,
                       std::int64_t max = INT32_MAX) {
    return int64(key, fallback, min, max);
  }
  // Records the error "KEY: REASON".
  void reject(std::string_view key, std::string_view reason);

  bool has_bad_values() const { return !all_wrong().empty(); }
  // The bad values, or else the security keys that were not read.
  std::vector<std::string> errors() const;
  // One sentence for each other key that was not read.
  std::vector<std::string> warnings() const;

 private:
  std::string suggestion(std::string_view key) const;
};

}  // namespace highwater::services
