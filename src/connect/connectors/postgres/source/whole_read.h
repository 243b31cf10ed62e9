// Reads a table that has no key in one snapshot, while the stream goes on.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/postgres/source/read_points.h"
#include "connect/connectors/postgres/source/table.h"

namespace highwater::connect::postgres_source {

class WholeRead {
 public:
  // `query` selects the cells of the table's tuples. Another connection holds a lock on the table meanwhile, so that no
  // rewrite follows the snapshot. Nothing if a standby has replayed its log during every attempt.
  static TaskResult<std::optional<WholeRead>> begin(postgres::Connection connection, Table table,
                                                    const std::string& query);

  const Table& table() const { return table_; }
  Table::Losses take_losses() { return table_.take_losses(); }
  const ReadPoint& point() const { return point_; }
  // Appends some rows. True after the last.
  TaskResult<bool> read(std::vector<Record>& records, std::vector<std::string>& bad_rows);

 private:
  WholeRead(postgres::Connection connection, Table table, ReadPoint point)
      : connection_(std::move(connection)), table_(std::move(table)), point_(std::move(point)) {}

  postgres::Connection connection_;
  Table table_;
  ReadPoint point_;
};

}  // namespace highwater::connect::postgres_source
