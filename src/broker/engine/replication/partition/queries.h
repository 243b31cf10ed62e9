// Parameters and results of partition operations other than append and read. Plain values that may cross cores.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/engine/replication/partition/outcomes.h"
#include "common/foundation/base/ids.h"

namespace highwater::engine {

// DeleteRecords (KIP-107): `before` becomes the log start offset.
inline constexpr Offset before_high_watermark = -1;

enum class DeleteReason : std::uint8_t { request, remote_retention };

struct DeleteQuery {
  TopicPartition partition;
  Offset before = before_high_watermark;
  Instant deadline = Instant::never();  // for the followers to delete them, too
  DeleteReason reason = DeleteReason::request;
};

struct DeleteResult {
  ErrorCode error = ErrorCode::none;
  Offset log_start = no_offset;  // the smallest start of the log over all live replicas
};

// OffsetForLeaderEpoch (KIP-320).
struct EpochQuery {
  TopicPartition partition;
  Epoch current_leader_epoch = no_epoch;
  Epoch leader_epoch = no_epoch;
  bool is_for_recovery = false;  // see recovery_query.h
};

struct EpochResult {
  ErrorCode error = ErrorCode::none;
  Epoch leader_epoch = no_epoch;
  Offset end_offset = no_offset;
};

// DescribeProducers (KIP-664).
struct ProducersQuery {
  TopicPartition partition;
};

struct ActiveProducer {
  ProducerId producer_id = no_producer_id;
  std::int16_t epoch = 0;
  std::int32_t last_sequence = -1;
  std::int64_t last_timestamp = -1;
  std::int32_t coordinator_epoch = -1;
  Offset txn_start_offset = no_offset;
};

struct ProducersResult {
  ErrorCode error = ErrorCode::none;
  std::vector<ActiveProducer> producers;  // by id
};

// The first write of a transaction to a partition is verified with the coordinator (KIP-890). The write carries a
// guard, which is valid until the transaction is open in the partition or a marker has ended it.
struct TransactionQuery {
  TopicPartition partition;
  ProducerId producer_id = no_producer_id;
  std::int16_t epoch = 0;
  std::int32_t base_sequence = -1;  // of the write
  bool bumps_epochs = false;        // the client uses transaction.version 2
};

struct TransactionResult {
  ErrorCode error = ErrorCode::none;
  std::uint64_t guard = 0;  // 0: the transaction is open here already
};

// DescribeLogDirs (KIP-113).
enum class LogRole : std::uint8_t { current, future };

struct LogDescription {
  std::size_t directory = 0;
  std::string topic;
  std::int32_t index = 0;
  std::uint64_t size_bytes = 0;
  Offset lag = 0;  // of a future log behind the current one; of a current log behind its high watermark
  LogRole role = LogRole::current;
  std::optional<std::uint64_t> remote_bytes = {};  // of a tiered log whose metadata is loaded
  bool is_tiered = false;
};

struct DirectoryDescription {
  ErrorCode error = ErrorCode::none;
  std::string path;
  std::int64_t total_bytes = -1;
  std::int64_t usable_bytes = -1;
  std::vector<LogDescription> logs;  // by topic and index
};

// AlterReplicaLogDirs (KIP-113).
struct MoveQuery {
  TopicPartition partition;
  std::size_t directory = 0;
};

}  // namespace highwater::engine
