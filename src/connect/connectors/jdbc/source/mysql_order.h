// The keys of MySQL's rows, and the conditions that select ranges of them. A key's time is the column's text as one
// number, so that it also orders dates that the calendar lacks. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "connect/connectors/jdbc/source/recent_rows.h"
#include "connect/connectors/jdbc/source/row_order.h"

namespace highwater::connect::jdbc_source {

class MysqlOrder {
 public:
  // `order` and `options` outlive the object.
  MysqlOrder(const RowOrder& order, std::span<const mysql::Field> fields, const TableName& table,
             const Options& options);

  // The two columns that key_of() reads.
  std::string key_columns() const;
  std::optional<RowKey> key_of(Cell time, Cell id) const;
  // The last key that the position covers. Nothing at the start.
  std::optional<RowKey> key_of(const Position& position) const;

  // The last key before the rows that can still be written after the instant.
  RowKey last_before(std::int64_t bound_us) const;
  // The last key before those that share a position, or a time, with `key`; and the last of them.
  RowKey last_before(const RowKey& key) const;
  RowKey last_with(const RowKey& key) const;

  // Conditions. `last` comes from one of the three above, or is an id.
  std::string range(const std::optional<RowKey>& after, const RowKey& last) const;
  std::string among(std::span<const RowKey> keys) const;
  // For ORDER BY.
  std::string key_order() const;
  std::string row_order() const;

 private:
  const RowOrder* order_;
  const Options* options_;
  std::string id_;  // an expression that is not null
};

}  // namespace highwater::connect::jdbc_source
