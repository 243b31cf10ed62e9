// Runs a pull query on a table. Partitions that another server owns are read from it: it runs the same statement on its
// own stores and returns the rows in the internal format, each after its size.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "sql/pull/pull_tree.h"
#include "sql/runtime/persistent_queries.h"
#include "sql/runtime/row_sink.h"
#include "sql/runtime/state_budget.h"

namespace highwater::sql {

inline constexpr std::string_view forwarded_pull_path = "/highwater/pull";
// The error_code of a response with ErrorCause::snapshot_too_old.
inline constexpr int lost_snapshot_code = 50372;

using PartitionSet = std::set<std::int32_t>;

// Where a lookup searches for a key: in the partition that Kafka's default partitioner gives it, or in the others.
enum class Search : std::uint8_t { expected_partition, other_partitions };
// The member of a forwarded request that lists the partitions.
constexpr std::string_view partitions_member(Search search) {
  return search == Search::expected_partition ? "partitions" : "otherPartitions";
}

struct PullQuery {
  const PullPlan& plan;
  const PersistentQuery& source;  // maintains the table
  bool reads_standbys = false;
  std::optional<std::int64_t> max_lag;  // of a standby, in changelog records
  ProcessingLog log;
  streams::CutNumber stop = 0;  // the snapshot to read; 0 for the store as it is
  bool never_waits = false;     // it fails rather than wait for a store, the disk or another server
};

// The request for another server, which gets partitions_member() added.
struct Forwarding {
  const http::Client& client;
  std::function<Json()> body;
  std::function<http::Headers()> headers;
};

// Waits up to `limit` for partitions that are moving or restoring.
SqlResult<void> run_pull_query(const PullQuery& query, const PersistentQueries& queries, const Forwarding& forwarding,
                               kafka::Milliseconds limit, RowSink& sink);
// For a forwarded request. Fails at once if a partition is not here.
SqlResult<void> run_local_pull_query(const PullQuery& query, const PersistentQueries& queries,
                                     const PartitionSet& partitions, Search search, RowSink& sink);
// Whether this server's partitions of the query's view have all its indexes at the stop.
bool has_local_indexes(const PersistentQuery& source, const PersistentQueries& queries, const Catalog& catalog,
                       streams::CutNumber stop);
// `read` passes the rows of one of the tree's scans to a sink, as run_pull_query() does.
using ScanReader = std::function<SqlResult<void>(std::size_t scan, std::span<const JoinedValues>, RowSink&)>;
SqlResult<void> run_pull_tree(const PullTree& tree, const ScanReader& read, StateBudget& budget,
                              const SpillOpener& spill, RowSink& sink);
// An empty row only shows that the server is alive.
void append_forwarded_row(std::string& out, std::span<const Value> row);

}  // namespace highwater::sql
