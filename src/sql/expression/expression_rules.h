// How expressions are bound. The defaults are ksqlDB's, and sql/plan/rules.cc sets the flags for each query.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>

#include "sql/types/postgres_time.h"

namespace highwater::sql {

// A view whose source has got a BIGINT for an INT keeps the types of its sums. Its command lists those columns in this
// property, each between line breaks.
inline constexpr const char* widened_columns_property = "ksql.highwater.widened.columns";

struct ExpressionRules {
  // NULL is unknown, an overflow fails, sums are wider and NULL for no values, and ROUND takes halves away from zero.
  // The WHERE of a pull query has this in ksqlDB's dialect too.
  bool is_standard = false;
  // Booleans, quoted numbers, escapes in LIKE and replacements, ::TEXT, a lazy COALESCE and exact means of decimals.
  bool postgres_literals = false;
  bool is_postgres = false;  // its types, operators, casts and functions

  // See StateLayout.
  bool has_text_types = false;
  bool has_millisecond_times = false;
  bool has_utf16_order = false;
  bool has_full_scales = false;
  bool calendar_intervals = false;  // an interval keeps its months, days and time apart

  // Set by the binder, for all copies of one query's rules, once a result depends on the order of an enum. May be null.
  std::shared_ptr<std::atomic<bool>> has_ordered_enum;

  // The same once a result depends on keys of ICU or the C library.
  std::shared_ptr<std::atomic<bool>> has_library_keys;

  // The enums of the query's sources, by the names that casts have. Those of others may come from another database.
  std::shared_ptr<const std::map<std::string, Type>> enums;

  std::string collation;  // of text that has none of its own; empty for ksqlDB's order
  TimeZone zone;          // in which instants have dates and hours

  // Whether json, jsonb, uuid and smallint are types of their own.
  bool keeps_scales() const { return is_postgres && !has_full_scales; }
  bool has_captured_types() const { return is_postgres && !has_text_types; }
  bool orders_arrays() const { return is_postgres && !has_utf16_order; }

  ExpressionRules standard() const {
    ExpressionRules rules = *this;
    rules.is_standard = true;
    return rules;
  }
};

}  // namespace highwater::sql
