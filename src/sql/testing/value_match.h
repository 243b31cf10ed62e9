// Compares a deserialized key or value with the JSON that a test case expects. docs/sql/sql-testing.md has the rules.
#pragma once

#include <highwater/serde/schema.h>

#include "sql/catalog/source.h"

namespace highwater::sql {

struct MatchOptions {
  FormatKind format = FormatKind::json;
  bool exact_decimals = true;  // use.exact.numeric.comparison
  bool checks_timestamp_zero = true;
};

bool value_matches(const Json& expected, const Value& actual, const serde::Schema& schema, const MatchOptions& options);

}  // namespace highwater::sql
