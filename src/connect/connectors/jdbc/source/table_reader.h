// Polls one table, or the query. Each pass is one transaction. Its rows are taken from the socket one by one, so memory
// does not depend on their number. A dialect finds the rows that are safe to read; this class turns them into batches
// and offsets. After an error, neither the reader nor the connection may be used.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/connectors/jdbc/source/row_order.h"
#include "connect/connectors/jdbc/source/row_samples.h"

namespace highwater::connect::jdbc_source {

// The server issues ids in order, but writers may choose any.
enum class IdIssuer : std::uint8_t { server, writers };

class TableReader {
 public:
  virtual ~TableReader() = default;

  // Call it once, before the first pass.
  TaskResult<> load_offset();

  std::int64_t due_ms() const { return due_ms_; }
  // Why its rows are held back; usually empty.
  const std::string& obstacle() const { return obstacle_; }

  // Each returns whether the pass goes on. The connection is the reader's until it does not.
  TaskResult<bool> begin(SourceBatch& batch, std::int64_t now_ms);
  TaskResult<bool> read(SourceBatch& batch, std::int64_t now_ms);

 protected:
  // `table` has no name for the query.
  TableReader(TableName table, const Options& options, SourceContext& context);

  // Begins the transaction and sends the query, unless there is nothing to read yet.
  virtual TaskResult<bool> start_query(SourceBatch& batch, std::int64_t now_ms) = 0;
  // Puts the next row into cells_, which stay valid until the next call. False at the end.
  virtual TaskResult<bool> fetch() = 0;
  virtual TaskResult<> commit() = 0;
  // The members of the offset that the dialect keeps; an empty text is left out.
  virtual std::vector<std::pair<const char*, std::string>> state() = 0;
  virtual void restore_state(const Json& offset) = 0;
  // Whether a row has a time between the two instants.
  virtual TaskResult<bool> has_row_between(std::int64_t from_us, std::int64_t until_us) = 0;

  // Makes format_ and order_. Returns whether the columns have changed.
  TaskResult<bool> adopt_columns(std::vector<ResultColumn> columns);
  // From the text of the server's time in UTC, and the seconds by which its zone is ahead of the one that the columns
  // are taken to have. Rows are read only before the result.
  TaskResult<std::int64_t> time_bound(std::string_view now, std::int64_t shift_seconds, SourceBatch& batch);
  // With mode=incrementing: fails if `now` shows new rows below the offset, and otherwise becomes samples_.
  TaskResult<> follow_samples(RowSamples now, std::int64_t server_start, IdIssuer issuer);
  // Looks again sooner than usual, and after a while names the obstacle.
  void wait_for(std::string_view obstacle, std::int64_t waited_ms, std::int64_t now_ms);
  std::unexpected<TaskError> cannot_read(TaskError error) const;
  std::unexpected<TaskError> ids_began_again(std::string_view evidence) const;
  void warn_once(const std::string& text);

  TableName table_;
  const Options* options_;
  SourceContext* context_;
  std::string title_;     // for messages
  std::string relation_;  // what follows FROM
  Position delivered_;    // no row up to it is missing from the batches
  std::optional<RowFormat> format_;
  std::optional<RowOrder> order_;  // none with mode=bulk
  RowSamples samples_;             // as of the offset or later
  std::vector<Cell> cells_;
  bool is_behind_ = false;  // their row appeared before delivered_, so it does not move the offset

 private:
  TaskResult<> append_row(const std::optional<Position>& position, SourceBatch& batch);
  // Unless it is unchanged.
  void store_offset(SourceBatch& batch);

  Json partition_;
  std::string stored_;             // the last offset
  std::int64_t server_start_ = 0;  // when samples_ were taken; 0 if it is unknown
  Position current_;               // of the last row in a batch; more rows may have it
  bool has_row_ = false;           // in cells_, and not yet in a batch
  std::int64_t due_ms_ = 0;
  std::string obstacle_;
  std::set<std::string> warnings_;  // that were logged
};

}  // namespace highwater::connect::jdbc_source
