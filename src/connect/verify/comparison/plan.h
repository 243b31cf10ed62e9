// Which columns of which source tables one copy should hold, and how both ends are read.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "connect/api/record.h"
#include "connect/verify/comparison/values.h"

namespace highwater::connect::comparison {

struct Column {
  std::string name;
  ColumnType type;
};

// An error ends the reading.
using OnRow = std::function<TaskResult<>(std::span<const Cell> row)>;
// The common texts of a key's columns.
using Key = std::vector<std::optional<std::string>>;

// A table as it was defined when this object was made. Columns are given by their places. Each call reads the present
// rows, in any order.
class Table {
 public:
  virtual ~Table() = default;
  virtual TaskResult<> scan(std::span<const std::size_t> wanted, const OnRow& on_row) = 0;
  // Whether find() is cheap with these columns.
  virtual bool has_index(std::span<const std::size_t> /*key_columns*/) const { return false; }
  // Gives at least the rows with these keys, which have no nulls, each once.
  virtual TaskResult<> find(std::span<const std::size_t> wanted, std::span<const std::size_t> /*key_columns*/,
                            std::span<const Key> /*keys*/, const OnRow& on_row) {
    return scan(wanted, on_row);
  }
  // Appends a column of this name if the rows may have one although the definition does not list it.
  virtual void add_unlisted_column(const std::string& /*column*/, const ColumnType& /*source*/) {}

  std::string name;
  std::vector<Column> columns;  // none if the table does not exist
};

// Where one end has a compared column. Without a column and a constant, the copy's is null, and a source's is not
// compared.
struct Field {
  std::optional<std::size_t> column;
  std::optional<std::string> constant;
  Rule rule;
};

struct End {
  std::shared_ptr<Table> table;
  std::vector<Field> fields;                  // one for each of Plan::columns
  std::optional<std::size_t> deleted_column;  // rows that have "true" there count as absent
};

struct ComparedColumn {
  std::string name;     // in the source
  std::string doubt;    // why a difference in it proves nothing; empty if it does
  std::string loss;     // what its records lack, and the remedy; empty if they are complete
  bool is_sent = true;  // otherwise the copy has to compute it
};

struct Plan {
  std::vector<ComparedColumn> columns;  // the key's first
  std::size_t key_count = 0;
  std::vector<End> sources;
  End copy;
  bool can_look_up = false;     // keys, with Table::find()
  std::string doubt;            // why no difference proves anything
  std::string other_writers;    // why rows that are only in the copy may be those of another source
  std::string keeps_deleted;    // why the copy should keep deleted rows; empty if it should not
  std::string deletes_missing;  // why deletions do not reach the copy, although nobody asked for that
};

}  // namespace highwater::connect::comparison
