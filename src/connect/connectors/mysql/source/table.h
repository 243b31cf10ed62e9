// A table with one definition: its rows from the binlog or from a query as records in Debezium's envelope.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "connect/connectors/capture/signals.h"
#include "connect/connectors/mysql/client/connection.h"
#include "connect/connectors/mysql/source/options.h"

namespace highwater::connect::mysql_source {

// Where a change happened: the part of the source block that is not the table's.
struct Origin {
  std::int64_t time_us = 0;
  std::int64_t now_us = 0;
  Value snapshot;  // null for a change from the binlog
  std::uint32_t server_id = 0;
  Value gtid;
  Value file = Value::string("");
  std::uint64_t position = 0;
  std::int32_t row = 0;
  Value thread;
  Value query;
};

// The source blocks of one table, or of a database if `table` is empty.
class SourceBlock {
 public:
  SourceBlock(const Options& options, const TableId& id);
  const Schema& schema() const { return schema_; }
  Value at(const Origin& origin) const;

 private:
  Schema schema_;
  Value constant_;
};

using Collations = std::map<std::size_t, std::string>;  // by cell

// Of the columns with text. A definition lacks them, so they are the server's present ones. None if it does not tell.
Collations read_collations(mysql::Connection& connection, const mysql_schema::Table& definition);
bool has_collation(const mysql_schema::Column& column);

class Table {
 public:
  using Cells = std::span<const mysql_binlog::Cell>;

  // The options and the gaps must outlive the table. With gaps, it applies Options::substitutes_values, and
  // lists zero dates and, in a copy, the years that enable.time.adjuster changes.
  static Result<Table> create(std::shared_ptr<const mysql_schema::Table> definition, const Options& options,
                              const Logger& log, capture::Gaps* gaps = nullptr, const Collations& collations = {},
                              const cdc::OtherIds& ids = {});

  const mysql_schema::Table& definition() const { return *definition_; }
  const std::string& full_name() const { return events_.full_name(); }
  const capture::Table& events() const { return events_; }

  // The formats to read the map's rows with. Fails if they cannot be rows of this definition.
  Result<std::vector<mysql_binlog::ColumnFormat>> formats_for(const mysql_binlog::TableMap& map) const;
  // Fails if events need a column that the row image leaves out.
  Result<void> check_image(Cells row) const;
  // `before` is empty for an insert and `after` for a delete. Applies skipped.operations. An error appends nothing.
  Result<void> append_change(Cells before, Cells after, const Origin& origin, std::vector<Record>& records) const;
  void append_truncate(const Origin& origin, std::vector<Record>& records) const;

  // One expression for each column, which is NULL for those that events do not need.
  std::string select_list() const;
  // From the first cells of a row of that query. An error appends nothing.
  Result<void> append_read(std::span<const mysql::TextCell> cells, const Origin& origin,
                           std::vector<Record>& records) const;
  // For the keys of a signal: an SQL condition for their rows, what to select of those, and from that the deletes of
  // the keys that no row has exactly.
  Result<std::string> condition_for(const capture::KeyList& keys) const;
  std::string key_select_list() const;
  Result<void> append_deletes(const capture::KeyList& keys,
                              std::span<const std::vector<std::optional<std::string>>> existing, const Origin& origin,
                              std::vector<Record>& records) const;
  // For a column that a query lacks.
  void make_optional(std::size_t cell);

 private:
  Table(std::shared_ptr<const mysql_schema::Table> definition, capture::Table events, SourceBlock source,
        const Options& options);

  Result<capture::Row> read_row(Cells cells) const;
  Result<Value> substitute(const capture::Column& column, std::optional<std::uint64_t> number,
                           const Failure& error) const;
  void report_adjusted_year(std::size_t cell) const;
  void report_zero_date(std::size_t cell) const;
  std::string column_of_gap(std::size_t cell) const;
  bool is_history_row(Cells cells) const;

  const Options* options_;
  capture::Gaps* gaps_ = nullptr;
  std::shared_ptr<const mysql_schema::Table> definition_;
  capture::Table events_;
  SourceBlock source_;
  std::vector<std::optional<mysql_types::ColumnType>> types_;  // of each column that events can need
  std::vector<std::size_t> used_cells_;
  std::vector<std::size_t> adjusted_cells_;  // those whose years are checked
  std::vector<std::size_t> date_cells_;      // those that are checked for the zero date
  std::optional<std::size_t> row_end_;       // the cell, in a system-versioned table
};

// Also for a table whose definition is unknown or cannot be captured.
void append_truncate(const std::shared_ptr<const mysql_schema::Table>& definition, const Origin& origin,
                     const Options& options, const Logger& log, std::vector<Record>& records);

// Whether message.key.columns gives the table a key that no unique index covers.
bool has_shared_key(const mysql_schema::Table& definition, const Options& options);

}  // namespace highwater::connect::mysql_source
