// The rules by which a query is bound and run (docs/decisions/0032-one-sql-planner.md). The table in rules.cc derives
// each flag from the query's dialect and plan version. No other code compares those.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "sql/catalog/catalog.h"
#include "sql/expression/expression_rules.h"

namespace highwater::sql {

// A persistent query stores its key in the record's key. A pull query reads rows that do not change.
enum class QueryUse : std::uint8_t { persistent, push, pull };

// A query keeps the version that created it, and with that its stores, topics and results.
enum class PlanVersion : std::uint8_t {
  original = 1,  // no operator waits for delayed rows
  ordered = 2,   // every table is kept in time order
  standard = 3,  // order where a reader needs it; standard SQL outside ksqlDB's dialect
  postgres = 4,  // PostgreSQL's booleans and back references; a row for an aggregate of no input
  typed = 5,     // a view has PostgreSQL's types and functions
  captured = 6,  // and those of the columns that are captured from PostgreSQL
  quoted = 7,    // a quoted value takes the type of a union's other branches, and a subscript is a step of a path
  current = quoted,
};

struct Rules {
  PlanVersion version = PlanVersion::current;  // only to plan the query again
  std::string_view name;                       // these two are for text()
  std::string_view cause;
  std::string session_zone;  // see Query
  bool is_view = false;      // it defines a MATERIALIZED VIEW, whose kind follows from the query
  ExpressionRules expressions;

  // Steps, stores and topics.
  bool keeps_record_keys = false;  // it has ksqlDB's joins and steps, in which a record has the key of its row
  bool waits_for_delayed_rows = false;
  bool orders_on_demand = false;         // otherwise every table has all its versions in time order
  bool allows_for_partitioners = false;  // producers may differ in how they place keys
  bool breaks_union_cycles = false;      // see union_cycles.h
  bool defers_work = false;              // that of one record may span commits
  bool has_state_ttl = false;
  bool keeps_windows = false;  // they take records of any age
  bool prefers_exactly_once = false;

  // Names and clauses.
  bool has_ksql_names = false;         // the order of a star, a source's name beside its alias, and one case
  bool takes_other_spellings = false;  // see spellings.cc
  bool groups_by_position = false;
  bool has_postgres_clauses = false;  // UNION, USING, CROSS JOIN, and the columns that a grouped primary key determines
  bool has_further_clauses =
      false;  // DISTINCT ON, OFFSET 0, several arrays in UNNEST, and a view's SELECT without FROM
  bool aggregates_in_order = false;    // see subquery_order.h
  bool types_quoted_branches = false;  // a quoted value takes the type of a union's other branches
  bool finds_mixed_case = false;       // "authorId" is the column AUTHORID, which inference has made of it
  bool has_subqueries_as_values = false;
  bool explodes_tables = false;
  bool knows_event_time = false;  // besides ROWTIME; it bounds joins, closes windows and finds first rows
  bool has_time_filters = false;
  bool filters_by_current_date = false;

  // Results.
  bool has_ksql_groups = false;  // an aggregate needs GROUP BY and the reverse, and MIN and MAX need a stream
  bool null_is_group = false;
  bool empty_aggregate_keeps_row = false;  // after its last input row has left
  bool empty_aggregate_has_row = false;    // before the first one too
  bool retracts_exactly = false;           // from the sums of a table with ksqlDB's steps
  bool joins_any_inputs = false;           // a result follows its tables, and an outer join waits for partners
  bool generates_keys = false;             // in JSON, if the rows have none or their format cannot hold them
  bool keys_like_values = false;           // in the value's format, if that has a schema and holds them
  bool rounds_extra_digits = false;        // of a record's decimals
  bool applies_change_events = false;      // see change_events.h
  bool follows_captured_rows = false;      // they stay during a re-read, and each keeps its own error
  bool fails_pull_on_error = false;        // otherwise an expression that fails is NULL

  // For EXPLAIN: "PostgreSQL's, because it is a materialized view (plan version 6)"
  std::string text() const;
};

// `sink` is null unless the query is persistent.
Rules choose_rules(const Query& query, const Catalog& catalog, const Properties& properties, QueryUse use,
                   const Source* sink = nullptr, PlanVersion version = PlanVersion::current);
// For a query that `first` has refused: other rules, if ksqlDB does not know one of its parts.
std::optional<Rules> second_choice(const Rules& first, const Query& query, const Catalog& catalog);
// Whether a PostgreSQL client's query of a table calls a function that returns rows, which a plain scan cannot do.
bool expands_table_rows(const Query& query, const Catalog& catalog);
// For a query that only stores a table.
Rules source_table_rules(PlanVersion version);
// Those of a client of PostgreSQL in UTC.
ExpressionRules postgres_expression_rules();

}  // namespace highwater::sql
