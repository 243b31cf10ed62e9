// Reads a view: first its definitions for the topic of schema changes, then the rows of its tables.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/capture/earlier_rows.h"
#include "connect/connectors/capture/snapshot_marker.h"
#include "connect/connectors/mysql/source/table.h"
#include "connect/connectors/mysql/source/view.h"

namespace highwater::connect::mysql_source {

// Smaller than other sources' batches: the records of a batch take several times the memory of their rows.
inline constexpr std::size_t batch_bytes = capture::batch_bytes / 2;

class Snapshot {
 public:
  // The references outlive it. The stream's catalog has the ids of the columns.
  Snapshot(View view, const capture::EarlierRows& earlier, const mysql_schema::Catalog& streamed, const Server& server,
           const Options& options, capture::Gaps& gaps, SourceContext& context);

  // Appends a batch. True after the last row.
  TaskResult<bool> read(std::vector<Record>& records);
  // Whether the rows of a table without a key may include changes that follow the view's position.
  bool has_later_keyless_rows() const { return has_later_keyless_rows_; }

 private:
  // These two return the bytes that they have read.
  std::size_t announce_definition(std::vector<Record>& records);
  TaskResult<std::size_t> read_row(std::vector<Record>& records);
  TaskResult<> start_table(const TableId& id, std::vector<Record>& records);
  TaskResult<std::string> override_source(const std::string& query);

  const capture::EarlierRows& earlier_;
  const mysql_schema::Catalog& streamed_;
  const Options& options_;
  capture::Gaps& gaps_;
  SourceContext& context_;
  View view_;
  mysql_schema::Catalog catalog_;                // of the definitions that were announced; the stream's can be older
  std::optional<std::string> server_collation_;  // until it is announced
  Definitions::const_iterator next_drop_;
  Definitions::const_iterator next_definition_;
  std::size_t next_table_ = 0;
  std::optional<Table> table_;  // whose rows the connection is sending
  Origin origin_;
  capture::SnapshotMarker marker_;
  bool has_later_keyless_rows_ = false;
};

}  // namespace highwater::connect::mysql_source
