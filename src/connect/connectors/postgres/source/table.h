// A captured table: PostgreSQL's tuples as the rows of events, and their source block.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "connect/connectors/capture/signals.h"
#include "connect/connectors/postgres/source/options.h"
#include "connect/connectors/postgres/source/pgoutput.h"

namespace highwater::connect::postgres_source {

struct ColumnInfo {
  std::string name;
  TypeInfo type;
  bool is_required = false;
  std::optional<int> key_position;
  std::string default_expression;
  bool is_identity = false;       // a part of the replica identity
  bool ignores_spelling = false;  // by its collation
  std::string collation = {};     // see capture::ColumnInfo
};

// Where a change happened.
struct Origin {
  std::int64_t time_us = 0;
  std::int64_t now_us = 0;
  std::int64_t transaction = 0;  // zero in an incremental snapshot
  Lsn lsn = 0;
  Lsn last_commit = 0;  // zero if unknown
  bool is_incremental = false;

  static Origin incremental(Lsn lsn) {
    const std::int64_t now_us = wall_clock_us();
    return {.time_us = now_us, .now_us = now_us, .lsn = lsn, .is_incremental = true};
  }
};

struct Change {
  char operation = 'r';  // or c, u, d, t
  const Tuple* before = nullptr;
  const Tuple* after = nullptr;
  bool is_before_partial = false;  // it has only the columns of the replica identity
};

class Table {
 public:
  // `columns` are those of a tuple. The options must outlive the table.
  static Result<Table> create(const std::string& schema, const std::string& name,
                              const std::vector<ColumnInfo>& columns, KeyFormat format, const Options& options,
                              const Logger& log, std::string_view database_collation = {},
                              std::span<const capture::ColumnInfo> unpublished = {}, const cdc::OtherIds& ids = {});

  const std::string& full_name() const { return events_.full_name(); }
  const capture::Table& events() const { return events_; }
  // For each cell with an enum, the labels in its schema, separated by commas.
  const std::vector<std::pair<std::size_t, std::string>>& enum_labels() const { return enum_labels_; }
  // Whether events need this cell of a tuple.
  bool uses(std::size_t cell) const { return events_.uses(cell); }
  // Whether it is a delete that lacks a column of the key.
  bool lacks_key(const Change& change) const;
  // Appends the records of the change. Applies skipped.operations. An error appends none.
  Result<void> append_events(const Change& change, const Origin& origin, std::vector<Record>& records);
  // Why append_events() has left out a value or a part of one since the last call, by column. The empty name is for
  // a row or a key.
  using Losses = std::map<std::string, std::string>;
  Losses take_losses();
  bool has_loss() const { return !losses_.empty(); }
  // Of a column for which take_losses() has never had one.
  bool has_new_loss() const;
  void append_truncate(const Origin& origin, std::vector<Record>& records) const;
  // A delete for each of the keys that is not exactly one of `existing`, which are in the order of the key's columns.
  Result<void> append_deletes(const capture::KeyList& keys, const postgres::Rows& existing, const Origin& origin,
                              std::vector<Record>& records) const;

 private:
  // How a cell of a tuple is read.
  struct CellType {
    std::optional<ColumnType> type;  // nothing if it is left out
    std::string name;
    bool is_identity = false;
    std::size_t padded_length = 0;  // of a char(N)
    std::string column = {};        // as in Losses
  };

  Table(capture::Table events, std::vector<CellType> cells, Value source, const Options& options)
      : options_(&options), events_(std::move(events)), cells_(std::move(cells)), source_(std::move(source)) {}

  Result<void> convert(const Change& change, const Origin& origin, std::vector<Record>& records);
  Tuple without_bad_values(const Tuple* tuple) const;
  bool is_skipped(const Change& change) const;
  Result<Value> read_cell(const capture::Column& column, const Cell& cell) const;
  Result<Value> read_value(const Tuple* tuple, const Tuple* previous) const;
  Result<Value> read_key(const Tuple* tuple, const Tuple* previous) const;
  Result<std::pair<Value, Value>> read_keys(const Change& change) const;
  Value source_block(const Origin& origin) const;

  const Options* options_;
  capture::Table events_;
  std::vector<CellType> cells_;
  std::vector<std::pair<std::size_t, std::string>> enum_labels_;
  Value source_;                                                    // with the fields that never change
  std::vector<std::pair<std::size_t, std::string>> lossy_columns_;  // of a declared copy: cell and name
  Losses losses_;
  std::set<std::string> taken_losses_;
};

}  // namespace highwater::connect::postgres_source
