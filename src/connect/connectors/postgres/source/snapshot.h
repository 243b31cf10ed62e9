// Reads the captured tables in one transaction, row by row.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/capture/earlier_rows.h"
#include "connect/connectors/capture/snapshot_marker.h"
#include "connect/connectors/postgres/source/column_history.h"
#include "connect/connectors/postgres/source/publication.h"

namespace highwater::connect::postgres_source {

class Snapshot {
 public:
  // `exported` is the snapshot of a new slot; if empty, the present is read. `lsn` is only shown in the events.
  // A table that is altered before it can be locked is a retriable error. The references outlive it.
  static TaskResult<Snapshot> begin(const std::string& exported, Lsn lsn, const capture::EarlierRows& earlier,
                                    ColumnHistory& history, const Options& options, capture::Gaps& gaps,
                                    SourceContext& context);

  // Call read() only after it has returned true: until then, a crash of the server could undo commits that it sees.
  TaskResult<bool> is_durable();
  // True once all rows are read.
  TaskResult<bool> read(std::vector<Record>& records);

 private:
  Snapshot(postgres::Connection connection, const Options& options, capture::Gaps& gaps, SourceContext& context)
      : connection_(std::move(connection)), options_(&options), gaps_(&gaps), context_(&context) {}

  TaskResult<> start_table(const CapturedTable& captured, std::vector<Record>& records);
  TaskResult<std::string> override_source(const std::string& query, const Relation& relation,
                                          const Attributes& attributes);
  TaskResult<> append_row(std::string_view line, std::vector<Record>& records);

  postgres::Connection connection_;
  const Options* options_;
  capture::Gaps* gaps_;
  SourceContext* context_;
  const capture::EarlierRows* earlier_ = nullptr;
  ColumnHistory* history_ = nullptr;
  std::optional<Lsn> unflushed_end_;
  std::vector<CapturedTable> tables_;
  std::size_t next_table_ = 0;
  Origin origin_;
  std::optional<Table> table_;  // being copied
  capture::SnapshotMarker marker_;
  std::string buffer_;
  Tuple cells_;
};

}  // namespace highwater::connect::postgres_source
