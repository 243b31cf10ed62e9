// Polls one table, or the query. Each pass is one transaction. Its rows are taken from the socket one by one, so memory
// does not depend on their number. After an error, neither the reader nor the connection may be used.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "services/connectors/jdbc_source/late_commits.h"
#include "services/connectors/jdbc_source/numbering.h"
#include "services/connectors/jdbc_source/row_order.h"

namespace highwater::connect::jdbc_source {

class TableReader {
 public:
  // `table` has no name for the query.
  static TaskResult<TableReader> create(TableName table, const Options& options, SourceContext& context);

  std::int64_t due_ms() const { return due_ms_; }
  // Why its rows are held back; usually empty.
  const std::string& obstacle() const { return obstacle_; }

  // Each returns whether the pass goes on. The connection is the reader's until it does not.
  TaskResult<bool> begin(postgres::Connection& connection, SourceBatch& batch, std::int64_t now_ms);
  TaskResult<bool> read(postgres::Connection& connection, SourceBatch& batch, std::int64_t now_ms);

 private:
  TableReader(TableName table, const Options& options, SourceContext& context);

  TaskResult<> describe(postgres::Connection& connection);
  TaskResult<std::optional<std::int64_t>> highest_new_id(postgres::Connection& connection, SourceBatch& batch);
  TaskResult<std::optional<std::int64_t>> current_time(postgres::Connection& connection, SourceBatch& batch);
  TaskResult<std::optional<std::int64_t>> safe_bound(postgres::Connection& connection, SourceBatch& batch,
                                                     std::int64_t now_ms);
  // Puts the next row into row_ and cells_. False at the end.
  TaskResult<bool> fetch(postgres::Connection& connection);
  TaskResult<> append_row(const std::optional<Position>& position, SourceBatch& batch);
  void store_offset(SourceBatch& batch) const;
  void warn_once(const std::string& text);

  TableName table_;
  const Options* options_;
  SourceContext* context_;
  std::string title_;     // for messages
  std::string relation_;  // what follows FROM
  Json partition_;

  Position delivered_;   // no row up to it is missing from the batches
  Position current_;     // of the last row in a batch; more rows may have it
  Numbering numbering_;  // only with mode=incrementing
  LateCommits late_commits_;
  std::int64_t due_ms_ = 0;
  std::string obstacle_;
  std::set<std::string> warnings_;  // that were logged

  std::optional<RowFormat> format_;
  std::optional<RowOrder> order_;  // none with mode=bulk
  postgres::Rows row_;             // fetched, but not yet in a batch
  std::vector<Cell> cells_;        // point into row_
};

}  // namespace highwater::connect::jdbc_source
