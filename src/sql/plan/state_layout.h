// Facts about what a query has stored, where that differs from what a new query stores. They are data: the command
// that creates a query's state has them, and only sql/migration sets them (docs/dev/formats/sql.md). New state has
// none.
#pragma once

#include <string_view>
#include <utility>

namespace highwater::sql {

struct StateLayout {
  // Stores and internal topics.
  bool lacks_delay_stores = false;         // so no operator can wait for delayed rows
  bool lacks_source_repartitions = false;  // for producers with several partitioners, and for cycles of a union
  bool lacks_revisions = false;            // after a replacement in place
  bool lacks_routes = false;               // for a result table whose topic had grown
  bool lacks_capture_stores = false;       // for a table whose columns are those of a change event
  bool lacks_initial_rows = false;         // of an aggregate without GROUP BY, which need a repartition
  bool lacks_time_bounds = false;          // joins and ranks store rows without regard to their event time
  bool has_lookup_joins = false;           // wherever a stream joins a table, and outer joins hold no rows back
  bool has_all_versions = false;           // of every table, in time order
  bool lacks_clock_steps = false;  // a stream's rows read the clock once, and a filter moves months to the row's time

  // Keys.
  bool lacks_null_groups = false;
  bool has_utf16_order = false;        // for text, whatever its collation or type, and a signed one for bytes
  bool has_expiring_windows = false;   // in a view, whose keys therefore begin with a window bound
  bool has_shared_outer_keys = false;  // two rows of a FULL JOIN that have no partners may have one key

  // Values. A row is retracted by its stored bytes, so it must be computed in the same types.
  bool has_rounded_sums = false;          // of a table's doubles
  bool has_ksql_expressions = false;      // in relational steps too
  bool has_ksql_literals = false;         // and means of decimals as doubles
  bool has_ksql_types = false;            // in place of PostgreSQL's
  bool has_text_types = false;            // json, jsonb, uuid and enums are text, and a series is an array
  bool has_unordered_aggregates = false;  // without the ORDER BY of their subquery
  bool has_full_scales = false;           // a computed numeric has the scale of its type
  bool has_failed_rows = false;           // in a view, with NULL for the value that has failed
  bool has_millisecond_intervals = false;
  bool has_millisecond_times = false;  // but for keys, which may be precise times

  bool operator==(const StateLayout&) const = default;
};

// As the command topic and EXPLAIN name them.
inline constexpr std::pair<std::string_view, bool StateLayout::*> layout_facts[] = {
    {"noDelayStores", &StateLayout::lacks_delay_stores},
    {"noSourceRepartitions", &StateLayout::lacks_source_repartitions},
    {"noRevisions", &StateLayout::lacks_revisions},
    {"noRoutes", &StateLayout::lacks_routes},
    {"noCaptureStores", &StateLayout::lacks_capture_stores},
    {"noInitialRows", &StateLayout::lacks_initial_rows},
    {"noTimeBounds", &StateLayout::lacks_time_bounds},
    {"lookupJoins", &StateLayout::has_lookup_joins},
    {"allVersions", &StateLayout::has_all_versions},
    {"noClockSteps", &StateLayout::lacks_clock_steps},
    {"noNullGroups", &StateLayout::lacks_null_groups},
    {"utf16Order", &StateLayout::has_utf16_order},
    {"expiringWindows", &StateLayout::has_expiring_windows},
    {"sharedOuterKeys", &StateLayout::has_shared_outer_keys},
    {"roundedSums", &StateLayout::has_rounded_sums},
    {"ksqlExpressions", &StateLayout::has_ksql_expressions},
    {"ksqlLiterals", &StateLayout::has_ksql_literals},
    {"ksqlTypes", &StateLayout::has_ksql_types},
    {"textTypes", &StateLayout::has_text_types},
    {"unorderedAggregates", &StateLayout::has_unordered_aggregates},
    {"fullScales", &StateLayout::has_full_scales},
    {"failedRows", &StateLayout::has_failed_rows},
    {"millisecondIntervals", &StateLayout::has_millisecond_intervals},
    {"millisecondTimes", &StateLayout::has_millisecond_times}};

}  // namespace highwater::sql
