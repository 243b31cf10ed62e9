// Reads a table that has no key in one snapshot, while the stream goes on. The table's later changes wait for the rows
// that they refer to. They wait in memory: a read that is interrupted starts again, and then includes them.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/postgres/source/read_points.h"
#include "connect/connectors/postgres/source/table.h"

namespace highwater::connect::postgres_source {

enum class MayEnd : bool { no, yes };

class WholeRead {
 public:
  // Beyond it, the stream must wait for the end of the read.
  static constexpr std::size_t max_held_bytes = 64 << 20;

  // `query` selects the cells of the table's tuples. Another connection holds a lock on the table meanwhile, so that no
  // rewrite follows the snapshot. Nothing if a standby has replayed its log during every attempt.
  static TaskResult<std::optional<WholeRead>> begin(postgres::Connection connection, Table table,
                                                    const std::string& query);

  const Table& table() const { return table_; }
  std::string take_loss() { return table_.take_loss(); }
  const ReadPoint& point() const { return point_; }
  // Appends some rows, and after the last ones, if it may end, the changes that have waited. Then it returns true, and
  // has appended a record unless the table has had none since begin().
  TaskResult<bool> read(std::vector<Record>& records, std::vector<std::string>& bad_rows, MayEnd may_end);
  bool has_all_rows() const { return has_all_rows_; }
  // Takes those records of a change, from `first` on, that must wait.
  void hold(const Message& change, std::vector<Record>& records, std::size_t first);
  bool is_full() const { return held_bytes_ > max_held_bytes; }

 private:
  WholeRead(postgres::Connection connection, Table table, ReadPoint point)
      : connection_(std::move(connection)), table_(std::move(table)), point_(std::move(point)) {}

  postgres::Connection connection_;
  Table table_;
  ReadPoint point_;
  bool has_all_rows_ = false;
  std::optional<Record> last_row_;  // kept for the mark at the end, since no row may be sent twice
  std::vector<Record> held_;
  std::size_t held_bytes_ = 0;
};

}  // namespace highwater::connect::postgres_source
