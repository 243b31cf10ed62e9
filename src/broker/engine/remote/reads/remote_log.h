// Reads the remote part of a core's logs: finds the segment, reads and checks its batches, and finds their aborted
// transactions. It keeps no log open, so a store that hangs holds up neither a deletion nor a stop.
// Kafka: RemoteLogManager.read, collectAbortedTransactions, findOffsetByTimestamp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/transactions/txn_index.h"
#include "broker/engine/remote/reads/batch_collector.h"
#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/machines/tiering/segment_index.h"

namespace highwater::engine {

// What was read holds for a replica as long as this does not change.
struct LogVersion {
  Epoch leader_epoch = no_epoch;
  std::optional<log::EpochEntry> last_epoch;

  static LogVersion of(const Partition& partition);
  bool operator==(const LogVersion&) const = default;
};

struct SegmentPosition {
  Uuid segment;
  std::uint64_t position = 0;
};

struct RangeRequest {
  TopicPartition partition;
  LogVersion version;
  Offset from = 0;
  Isolation isolation = Isolation::read_uncommitted;
  std::size_t bytes = 0;                         // exceeded only to get one batch
  std::optional<SegmentPosition> position = {};  // of `from`, if known; saves the offset index
};

// All batches of the offsets from RangeRequest::from to `end`. There are none in a gap.
struct RemoteRange {
  BatchRun run;
  Offset end = 0;
  std::optional<SegmentPosition> end_position;
  std::vector<AbortedTxn> aborted;  // read_committed only
  std::size_t memory = 0;           // an upper bound of what it keeps alive
};

struct RemoteFault {
  enum class Kind : std::uint8_t {
    outdated,   // the replica or its segments changed meanwhile; look again
    not_ready,  // the metadata is not loaded, or the log start is about to move
    unavailable,
    damaged,
  };
  Kind kind = Kind::outdated;
  std::string text = {};     // names the object; only of the last two
  bool is_unlisted = false;  // the index has no segment for an offset

  ErrorCode code() const;
};

// Completes with true once the partition's index has all records that were committed before the call.
using IndexCatchUp = std::function<io::Future<bool>(const TopicPartition&)>;

class RemoteLog {
 public:
  // What RemoteStorage::read() may keep alive beyond the bytes that it shows.
  static constexpr std::size_t hidden_bytes_max = std::size_t{2} << 20;

  RemoteLog(io::Reactor& reactor, Logger logger, const HostedPartitions& partitions,
            const tiering::IndexSource& indexes, IndexCatchUp catch_up, RemoteStorage& storage);

  io::Task<Result<RemoteRange, RemoteFault>> read(RangeRequest request);

  struct TimeSearch {
    std::optional<LogStore::Found> found;
    Offset end = 0;  // without a result, no record below it has the timestamp
  };
  // The first record at or after `timestamp` between `from` and the local start.
  io::Task<Result<TimeSearch, RemoteFault>> find_by_time(TopicPartition partition, std::int64_t timestamp, Offset from);

 private:
  // Valid until the next suspension.
  struct Replica {
    Partition& partition;
    const tiering::SegmentIndex& index;
    tiering::History history;
  };
  // A copy of what the metadata says.
  struct Source {
    RemoteSegmentKey key;
    tiering::RemoteSegment segment;
    Offset end = 0;  // tiering::Located::end
    std::size_t batch_bytes_max = 0;
  };
  struct TxnMarker {
    ProducerId producer = no_producer_id;
    Offset offset = 0;
    bool is_abort = false;
  };
  // All markers from some offset of a segment up to `end`.
  struct MarkerRun {
    std::vector<TxnMarker> markers;
    Offset end = 0;
    std::optional<SegmentPosition> end_position;
  };
  using Status = Result<void, RemoteFault>;

  Result<Replica, RemoteFault> find_replica(const RangeRequest& request) const;
  static Result<Source, RemoteFault> find_source(const Replica& replica, Offset offset);
  static Status check_covered(const Replica& replica, Offset from, Offset end);
  RemoteFault fault_of(const Source& source, RemoteFault fault) const;
  RemoteFault fault_of(const Source& source, const io::ObjectError& error) const;
  RemoteFault damaged(const Source& source, SegmentObject object, std::string_view cause) const;

  io::Task<Result<TimeSearch, RemoteFault>> find_by_time_once(TopicPartition partition, std::int64_t timestamp,
                                                              Offset from);
  io::Task<Result<RemoteRange, RemoteFault>> read_once(const RangeRequest& request);
  io::Task<Result<RemoteRange, RemoteFault>> read_batches(const Source& source, const RangeRequest& request);
  io::Task<Result<bool, RemoteFault>> collect(const Source& source, BatchCollector& collector, std::uint64_t position,
                                              std::size_t bytes);

  // aborted_transactions.cc
  io::Task<Status> add_aborted(Source source, const RangeRequest& request, RemoteRange& range);
  io::Task<Result<TxnIndex::Search, RemoteFault>> search_txn_index(const Source& source, const RangeRequest& request,
                                                                   Offset from, RemoteRange& range);
  io::Task<Result<TxnIndex::Search, RemoteFault>> search_markers(RangeRequest request, Offset end, RemoteRange& range);
  io::Task<Result<MarkerRun, RemoteFault>> read_markers(const RangeRequest& request);
  static std::vector<TxnMarker> markers_in(const LogRead& read);
  io::Task<void> check_local_index(TopicPartition partition);
  io::Task<Offset> decided_end(const Source& source);

  io::Task<Result<TimeSearch, RemoteFault>> search_segment(const Source& source, RangeRequest request,
                                                           std::int64_t timestamp);

  io::Reactor& reactor_;
  Logger logger_;
  const HostedPartitions& partitions_;
  const tiering::IndexSource& indexes_;
  IndexCatchUp catch_up_;
  RemoteStorage& storage_;
  std::map<Uuid, Offset> decided_ends_;  // results of decided_end(), by segment
  Uuid last_bad_index_;                  // of the segment that was last logged for it
  // Results of read_markers(), by segment and first offset, so that a long transaction is followed only once.
  std::map<std::pair<Uuid, Offset>, MarkerRun> marker_runs_;
  std::size_t marker_run_bytes_ = 0;
};

}  // namespace highwater::engine
