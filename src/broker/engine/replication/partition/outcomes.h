// Parameters and results of appends, reads and offset lookups. Plain values that may cross cores. An offset or epoch of
// -1 means "none"; timestamps are milliseconds since 1970.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/file_part.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/slice.h"
#include "common/foundation/base/time.h"
#include "common/io/memory_pool.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/records/append_origin.h"

namespace highwater::engine {

using api::ErrorCode;

enum class Acks : std::int8_t { none = 0, leader = 1, all = -1 };

// The origin of a write, and what permits it to open a transaction in the log (KIP-890).
enum class Verification : std::uint8_t { required, waived };
struct WriteRight {
  records::AppendOrigin origin = records::AppendOrigin::client;
  std::int16_t marker_version = 0;  // transaction.version of a marker
  Instant marker_connection;        // as log::WriteTerms::connection
  Verification verification = Verification::required;
  std::uint64_t guard = 0;  // from begin_transactions()
};

struct AppendPart {
  TopicPartition partition;
  Slice records;  // part of the request frame; the append takes ownership and may modify the bytes
  WriteRight right = {};
};

struct RecordError {
  std::int32_t batch_index = 0;
  std::string message;
};

struct AppendOutcome {
  ErrorCode error = ErrorCode::none;
  Offset base_offset = no_offset;  // of a mirror append: the log end
  std::int64_t log_append_time_ms = -1;
  Offset log_start_offset = no_offset;
  std::string message;
  std::vector<RecordError> record_errors;
};

struct AppendOptions {
  Acks acks = Acks::all;
  Instant deadline = Instant::never();
  bool zstd_allowed = true;  // Produce v7 and above
  // Set for a mirror append, which needs Acks::all: the name that the topic's `highwater.mirror` must have.
  std::shared_ptr<const std::string> mirror = {};
};

struct ReadPart {
  TopicPartition partition;
  Offset offset = 0;
  Epoch current_leader_epoch = no_epoch;
  Epoch last_fetched_epoch = no_epoch;
  Offset log_start_offset = no_offset;  // the follower's; consumers send -1
  std::size_t max_bytes = 0;
  std::uint64_t rank = 0;  // in a session: identifies the part, and lower ranks are served first
  // Of a follower that fetches ahead: how far its log is committed, below `offset`. With `max_bytes` 0 it gets no
  // records.
  Offset committed_end = no_offset;
};

// Unique on this node; 0 is none.
using ReadSessionId = std::uint64_t;

class SessionWatch;

// The cores' side of a fetch session; see PartitionRouter::read_in_session().
struct ReadSession {
  ReadSessionId id = 0;
  std::vector<std::uint32_t> cores;     // that know it
  std::shared_ptr<SessionWatch> watch;  // null on a node with one core
  std::uint64_t last_fetch = 0;         // see DelayedFetches::end_wait()
};

enum class Isolation : std::uint8_t { read_uncommitted, read_committed };

struct ReadOptions {
  Isolation isolation = Isolation::read_uncommitted;
  std::size_t min_bytes = 1;
  std::size_t max_bytes = INT32_MAX;
  Instant deadline;          // end of the long poll; one in the past means no wait
  NodeId replica = no_node;  // -1: a consumer
  BrokerEpoch replica_epoch = -1;
  // Fetch from follower (KIP-392). A consumer with a non-empty rack is redirected to a replica in that rack. In a
  // follower's fetch, the flag says that it should get a new high watermark at once.
  bool may_read_from_follower = false;
  std::string rack = {};
  // Allows records to be returned as a file range, for zero-copy sends.
  bool may_stay_in_file = false;
  bool lacks_lease = false;      // set by the ReadProcessor: leaders that may have been replaced refuse the read
  ReadSessionId session = 0;     // set by the PartitionRouter
  bool is_window_full = false;   // of a pipelined fetch, which then gets no records
  Instant remote_deadline = {};  // a read that has only remote parts waits until then, even past `deadline`
  // If set, the read takes its memory from FetchMemory, and leaves the lease for its records here when it completes.
  // It must stay valid while the future is awaited.
  io::MemoryPool::Lease* reservation = nullptr;
  std::size_t memory_bytes = SIZE_MAX;  // that are reserved for one core's read; a batch from a file cannot exceed them
};

struct AbortedTransaction {
  ProducerId producer_id = no_producer_id;
  Offset first_offset = no_offset;
};

// Where the epoch that the reader asked for ends here (KIP-595); the reader must truncate.
struct DivergingEpoch {
  Epoch epoch = no_epoch;
  Offset end_offset = no_offset;
};

struct ReadOutcome {
  ErrorCode error = ErrorCode::none;
  Offset high_watermark = no_offset;
  Offset last_stable_offset = no_offset;
  Offset log_start_offset = no_offset;
  Offset readable_end = no_offset;  // for this reader
  std::optional<DivergingEpoch> diverging;
  std::vector<AbortedTransaction> aborted;  // read_committed only
  std::vector<Slice> records;               // starts at a batch boundary, may end inside a batch
  FilePart file;                            // a file range, instead of `records`
  Offset next_offset = no_offset;           // behind the last batch of a local read
  // Bytes that count towards min_bytes, including those that did not fit the limits (DelayedFetch.tryComplete).
  std::size_t readable = 0;
  std::size_t needs_bytes = 0;  // it has records, but ReadOptions::memory_bytes must be this large for the first batch
  NodeId preferred_replica = no_node;  // where the consumer should read instead
  bool has_offset_update = false;      // for followers: the high watermark or log start changed
  bool awaits_remote = false;          // its records are being loaded from the remote store
  ReadPart part;                       // what was read
  bool is_idle = false;                // in a session: later reads may leave it out

  // Whether the fetch must complete regardless of min_bytes.
  bool must_respond() const {
    return error != ErrorCode::none || diverging.has_value() || preferred_replica != no_node;
  }
  std::size_t size() const {
    std::size_t sum = file.length;
    for (const Slice& slice : records) sum += slice.size();
    return sum;
  }
};

// Special timestamps of ListOffsets.
inline constexpr std::int64_t latest_timestamp = -1;
inline constexpr std::int64_t earliest_timestamp = -2;
inline constexpr std::int64_t max_timestamp = -3;
inline constexpr std::int64_t earliest_local_timestamp = -4;
inline constexpr std::int64_t latest_tiered_timestamp = -5;
inline constexpr std::int64_t earliest_pending_upload_timestamp = -6;

struct OffsetQuery {
  TopicPartition partition;
  Epoch current_leader_epoch = no_epoch;
  std::int64_t timestamp = latest_timestamp;
  NodeId replica = no_node;      // for a follower, the latest offset is the log end
  Duration remote_timeout = {};  // of a lookup in the remote store; zero: the broker's setting
};

struct OffsetResult {
  ErrorCode error = ErrorCode::none;
  std::int64_t timestamp = -1;
  Offset offset = no_offset;
  Epoch leader_epoch = no_epoch;
};

}  // namespace highwater::engine
