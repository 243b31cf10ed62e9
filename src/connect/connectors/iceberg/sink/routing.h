// The tables that a record goes to.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/regex/regex.h"
#include "connect/api/config.h"
#include "connect/api/record.h"

namespace highwater::connect::iceberg {

struct Route {
  std::vector<std::string> tables;
  std::string reason;  // why there is none
};

class Router {
 public:
  // `config` is valid.
  explicit Router(const Config& config);

  bool is_dynamic() const { return is_dynamic_; }
  // If so, a tombstone has no table.
  bool reads_values() const { return !field_.empty(); }
  // The result is valid until the next call. It fails if a route-regex exceeds its limits.
  Result<const Route*> route(const Record& record);

 private:
  std::string field_;
  bool is_dynamic_;
  std::vector<std::pair<std::string, std::optional<Regex>>> listed_;
  std::optional<std::string> last_text_;  // of the field; route_ is its result
  Route route_;
};

}  // namespace highwater::connect::iceberg
