// The columns that identify a row. A key is a row of only these columns, as an equality delete file has it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "connect/connectors/iceberg/table/rows.h"

namespace highwater::connect::iceberg {

class KeyColumns {
 public:
  // Fails if a column is missing, or cannot be an identifier field because of its type.
  static Result<KeyColumns> create(const Field& root, std::span<const std::string> names, const RowOptions& options);

  // Sorted.
  const std::vector<std::int32_t>& ids() const { return ids_; }
  // The columns in the table's order, within the structs that hold them.
  const Field& root() const { return root_; }
  // Fails if a column is null.
  Result<Value> key_of(const Value& row) const;
  // Of a row of root().
  Result<void> check_key(const Value& key) const;
  // The indexes of the table's top-level columns that key_of() reads.
  std::vector<std::size_t> top_level_columns() const;

 private:
  struct Selection {
    std::size_t index = 0;  // in the parent
    std::vector<Selection> children;
  };

  void select(const Field& from, Field& to, std::vector<Selection>& selections) const;
  static Value project(const Value& row, const std::vector<Selection>& selections);

  std::vector<std::int32_t> ids_;
  Field root_;
  std::vector<Selection> selections_;  // one for each child of root_
};

// The full names of the schema's identifier fields.
std::vector<std::string> identifier_names(const TableSchema& schema);

}  // namespace highwater::connect::iceberg
