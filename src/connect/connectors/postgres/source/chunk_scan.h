// The queries that read a table in chunks, in the order of its key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/capture/snapshot_reader.h"
#include "connect/connectors/postgres/source/column_history.h"
#include "connect/connectors/postgres/source/publication.h"

namespace highwater::connect::postgres_source {

// The connection that its functions take has locked the table.
class ChunkScan {
 public:
  // The options outlive it.
  ChunkScan(CapturedTable captured, capture::SnapshotRequest request, const Options& options)
      : options_(&options),
        captured_(std::move(captured)),
        request_(std::move(request)),
        chunk_rows_(options.chunk_rows) {}

  const CapturedTable& captured() const { return captured_; }
  // Reads the present columns. It precedes the functions below.
  TaskResult<> describe(postgres::Connection& connection, ColumnHistory& history, const Logger& log);

  Table& table() { return *table_; }
  // Whether columns order the rows, as read() needs.
  bool has_order() const { return !order_.empty(); }
  // Selects the cells of all published rows.
  std::string whole_query() const;
  // Continues after the chunk's progress. `lsn` is the end of the log at the query.
  TaskResult<> read(postgres::Connection& connection, Lsn lsn, capture::Chunk& chunk);

 private:
  TaskResult<> follow_publication(postgres::Connection& connection, const Attributes& attributes);
  TaskResult<std::string> prepare_query(postgres::Connection& connection, Lsn lsn, capture::Chunk& chunk);
  TaskResult<std::string> look_for_keys(postgres::Connection& connection, Lsn lsn, capture::Chunk& chunk);

  const Options* options_;
  CapturedTable captured_;
  capture::SnapshotRequest request_;
  std::vector<std::string> names_;  // of the columns when captured_ was last compared with them
  Relation relation_;               // that table_ was made for
  cdc::OtherIds ids_;               // the same
  std::optional<Table> table_;
  std::vector<std::string> order_;
  std::int64_t chunk_rows_;  // less than configured while rows are large
};

}  // namespace highwater::connect::postgres_source
