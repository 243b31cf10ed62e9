// Reads a table that no key orders, with one query as the first snapshot does, while the other tables stream.
//
// Such rows cannot be matched with their events, so the query must see exactly the table's changes up to some position.
// It sees all before the binlog's end at its start, and none after the end when it has started. If the stream has no
// change of the table between the two, either is that position. A read lock makes them equal.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/mysql/source/server.h"
#include "connect/connectors/mysql/source/table.h"

namespace highwater::connect::mysql_source {

class TableScan {
 public:
  enum class Lock : bool { no, yes };
  enum class Phase : std::uint8_t {
    before_query,  // the stream has not reached its start
    in_doubt,      // it may see the changes that are streamed now
    spoiled,       // it cannot be placed in the stream; open another
    ready,         // the stream is at its position, or behind the cause of error()
  };

  // `streamed` is between transactions, and the table's definition is the one there.
  static TaskResult<TableScan> open(std::shared_ptr<const Table> table, const Position& streamed, Lock lock,
                                    const Options& options, SourceContext& context);

  Phase phase() const { return phase_; }
  // Why the query has failed.
  const std::optional<TaskError>& error() const { return error_; }
  // The stream must start no transaction from there on.
  std::optional<Coordinates> stream_limit() const;

  // With each batch of the stream, which ends at `position`.
  void on_batch(const Position& position, const SourceBatch& batch);
  // The table has changed without events.
  void on_unlogged_change();
  // When it is ready: appends some rows. True after the last.
  TaskResult<bool> read(std::vector<Record>& records, std::vector<std::string>& bad_rows);

 private:
  TableScan(std::shared_ptr<const Table> table, mysql::Connection connection)
      : table_(std::move(table)), connection_(std::move(connection)) {}

  TaskResult<bool> begin_view(Lock lock);

  std::shared_ptr<const Table> table_;
  mysql::Connection connection_;
  Phase phase_ = Phase::spoiled;
  std::optional<TaskError> error_;
  Coordinates start_;
  Coordinates end_;
};

}  // namespace highwater::connect::mysql_source
