// The rules by which a query is bound and run (docs/decisions/0032-one-sql-planner.md).
#pragma once

#include <cstdint>

#include "sql/catalog/catalog.h"

namespace highwater::sql {

// A persistent query stores its key in the record's key. A pull query reads rows that do not change.
enum class QueryUse : std::uint8_t { persistent, push, pull };

// A query keeps the version that created it, and with that its stores, topics and results.
enum class PlanVersion : std::uint8_t {
  original = 1,  // no operator waits for delayed rows
  ordered = 2,   // every table is kept in time order
  standard = 3,  // order where a reader needs it; standard SQL outside ksqlDB's dialect
  postgres = 4,  // PostgreSQL's booleans and back references; a row for an aggregate of no input
  current = postgres,
};

struct Rules {
  PlanVersion version = PlanVersion::current;
  // ksqlDB can express the query, so its names, keys, joins and records are ksqlDB's.
  bool is_ksql = false;
  // It defines a MATERIALIZED VIEW, whose columns have standard names, and whose kind follows from the query.
  bool is_view = false;
  // A subquery was merged into it, so its expressions are standard even if the rest is ksqlDB's.
  bool had_subquery = false;

  // Whether NULL is a group, and sums do not wrap around.
  bool is_standard() const { return !is_ksql && version >= PlanVersion::standard; }
};

// `sink` is null unless the query is persistent.
Rules choose_rules(const Query& query, const Catalog& catalog, QueryUse use, const Source* sink, PlanVersion version);
// Whether a query that ksqlDB's rules refuse gets the others, because ksqlDB does not know one of its parts.
bool may_be_standard(const Query& query, const Catalog& catalog);

}  // namespace highwater::sql
