// How expressions are bound. The defaults are ksqlDB's, and sql/plan/rules.cc sets the flags for each query.
#pragma once

#include <atomic>
#include <memory>

#include "sql/types/postgres_time.h"

namespace highwater::sql {

// A view whose source has got a BIGINT for an INT keeps the types of its sums. Its command lists those columns in this
// property, each between line breaks.
inline constexpr const char* widened_columns_property = "ksql.highwater.widened.columns";

struct ExpressionRules {
  // Standard SQL.
  bool null_is_unknown = false;      // a comparison or `||` with NULL is NULL
  bool fails_on_overflow = false;    // integers do not wrap around
  bool standard_aggregates = false;  // sums are wider, no values give NULL, and STDDEV_SAMP is no variance
  bool standard_scalars = false;     // ROUND takes halves away from zero, and CONCAT takes numbers

  // PostgreSQL's spellings.
  bool postgres_literals = false;    // booleans, quoted numbers, escapes in LIKE and replacements, and ::TEXT
  bool coalesces_lazily = false;     // an operand after the first value cannot fail
  bool exact_decimal_means = false;  // AVG sums decimals exactly

  // PostgreSQL's results.
  bool calendar_intervals = false;  // an interval keeps its months, days and time apart
  bool postgres_types = false;      // instants, intervals and reals, and its operators and casts
  bool postgres_functions = false;  // its scalar functions and aggregates

  // The types of captured columns. See is_captured_type().
  bool captured_types = false;        // json, jsonb, uuid and smallint
  bool subscripts_are_paths = false;  // doc[7] finds the member "7" too, and doc['7'] an element
  bool orders_enums = false;
  // Set by the binder, for all copies of one query's rules, once a result depends on the order of an enum. May be null.
  std::shared_ptr<std::atomic<bool>> has_ordered_enum;

  TimeZone zone;  // in which instants have dates and hours

  // The same with the first group of flags.
  ExpressionRules standard() const {
    ExpressionRules rules = *this;
    rules.null_is_unknown = rules.fails_on_overflow = rules.standard_aggregates = rules.standard_scalars = true;
    return rules;
  }
};

}  // namespace highwater::sql
