// The settings that a request, SET or ALTER SYSTEM may change. Names without "ksql." go to the streams runtime, and may
// also be written with the prefix "ksql.streams.". Credentials, addresses and paths are not among them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "sql/syntax/error.h"

namespace highwater::sql {

inline constexpr std::string_view streams_prefix = "ksql.streams.";
inline constexpr std::string_view max_lag_property = "ksql.query.pull.max.allowed.offset.lag";
inline constexpr std::string_view recency_property = "real_time_recency";

struct PropertyRule {
  std::string_view name;
  std::string_view fallback;      // empty: depends on other settings
  std::string_view choices = {};  // separated by commas; "*" is any text; empty is a number
  std::int64_t min = 0;
  std::int64_t max = INT32_MAX;
  bool is_per_query = true;  // if not, only the server's file and ALTER SYSTEM set it

  bool is_for_streams() const { return !name.starts_with("ksql."); }
  std::string full_name() const { return std::string(is_for_streams() ? streams_prefix : "") + std::string(name); }
  // Returns the value as it is stored.
  SqlResult<std::string> check(std::string_view value) const;
};

// Those that the server's file may set too.
std::span<const PropertyRule> property_rules();
// Also finds settings of the queries' clients, and switches of ksqlDB that have only one value here.
SqlResult<const PropertyRule*> find_property(std::string_view name);
// Checks and stores a request's value.
SqlResult<void> set_property(Properties& properties, std::string_view name, std::string_view value);
// For a boolean rule.
bool is_enabled(const Properties& properties, std::string_view name);

}  // namespace highwater::sql
