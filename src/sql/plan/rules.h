// The dialect in which a query is bound and run (docs/dev/decisions/0032-one-sql-planner.md): ksqlDB's or PostgreSQL's.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "sql/catalog/catalog.h"
#include "sql/expression/expression_rules.h"
#include "sql/plan/state_layout.h"

namespace highwater::sql {

// A persistent query stores its key in the record's key. A pull query reads rows that do not change.
enum class QueryUse : std::uint8_t { persistent, push, pull };

// The zone of a persistent or push query that has no session.
inline constexpr std::string_view time_zone_property = "ksql.highwater.time.zone";

struct Rules {
  std::string_view cause;    // for text()
  std::string session_zone;  // see Query
  bool is_view = false;      // it defines a MATERIALIZED VIEW, whose kind follows from the query
  // It has ksqlDB's steps, in which a record has the key of its row, and with them ksqlDB's joins, groups and names.
  bool keeps_record_keys = false;
  ExpressionRules expressions;
  StateLayout layout;

  // Besides ROWTIME. It bounds joins, closes windows and finds first rows.
  bool knows_event_time() const { return !keeps_record_keys && !layout.lacks_time_bounds; }
  bool null_is_group() const { return !keeps_record_keys && !layout.lacks_null_groups; }
  // See subquery_order.h.
  bool aggregates_in_order() const { return expressions.is_postgres && !layout.has_unordered_aggregates; }
  // For EXPLAIN: "PostgreSQL's, because it is a materialized view"
  std::string text() const;
};

// `sink` is null unless the query is persistent.
Rules choose_rules(const Query& query, const Catalog& catalog, const Properties& properties, QueryUse use,
                   const Source* sink = nullptr, const StateLayout& layout = {});
// For a query that `first` has refused: other rules, if ksqlDB does not know one of its parts.
std::optional<Rules> second_choice(const Rules& first, const Query& query, const Catalog& catalog);
// Whether a PostgreSQL client's query of a table calls a function that returns rows, which a plain scan cannot do.
bool expands_table_rows(const Query& query, const Catalog& catalog);
// For a query that only stores a table.
Rules source_table_rules(const StateLayout& layout);
// Those of a client of PostgreSQL in UTC.
ExpressionRules postgres_expression_rules();

}  // namespace highwater::sql
