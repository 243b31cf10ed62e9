// The columns that order the rows of a table or query, and the SQL that reads the rows after a position. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "connect/connectors/jdbc/source/position.h"
#include "connect/connectors/jdbc/source/row_format.h"

namespace highwater::connect::jdbc_source {

class RowOrder {
 public:
  // `table` has no name for a query. Not for mode=bulk.
  static Result<RowOrder> find(std::span<const ResultColumn> columns, const TableName& table, const Options& options);

  const ResultColumn& id_column() const { return id_column_; }
  bool has_zone() const { return has_zone_; }

  // Expressions. "NULL" if the mode has none.
  const std::string& time_sql() const { return time_; }
  const std::string& id_sql() const { return id_; }
  // An instant as the columns hold it.
  std::int64_t stored_time(std::int64_t time_us) const;
  // The first stored time that a row can still get after the instant `bound_us`.
  std::int64_t stored_end(std::int64_t bound_us) const;

  // For PostgreSQL. The rows after `from`, up to the id `bound` or before the time `bound`. Each ends with two more
  // columns.
  std::string query(const std::string& relation, const Position& from, std::int64_t bound) const;
  // The same columns, of the rows that meet the condition.
  std::string query(const std::string& relation, const std::string& condition) const;
  // The condition for rows that were given a time between two instants, which count.
  std::string between(std::optional<std::int64_t> from_us, std::int64_t until_us) const;
  // From those two. Nothing if a position cannot hold them.
  std::optional<Position> position_of(Cell time, Cell id) const;

 private:
  Result<void> find_time(std::span<const ResultColumn> columns, const TableName& table);
  Result<void> find_id(std::span<const ResultColumn> columns, const TableName& table);
  std::string time_literal(std::int64_t stored_us) const;
  std::string time_condition(const Position& from, std::int64_t bound_us) const;

  const Options* options_ = nullptr;
  std::string time_ = "NULL";  // expressions
  std::string id_ = "NULL";
  bool has_zone_ = false;
  std::int64_t time_unit_us_ = 1;  // to which the columns round
  ResultColumn id_column_;
};

}  // namespace highwater::connect::jdbc_source
