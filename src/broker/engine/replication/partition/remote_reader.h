// Serves the part of tiered logs that lies below their local start. One per core; implemented by engine/remote/reads.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/engine/log/storage/commit/tail.h"
#include "broker/engine/replication/partition/outcomes.h"
#include "common/foundation/base/result.h"
#include "common/io/future.h"

namespace highwater::engine {

class Partition;

struct RemoteRead {
  enum class State : std::uint8_t {
    ready,
    loading,  // Partition::on_remote_load() follows, unless too many loads are waiting
    local,    // compaction has left no batch before the local start; read on from there
  };
  State state = State::ready;
  LogRead found = {};
  std::vector<AbortedTransaction> aborted = {};
};

class RemoteReader {
 public:
  // Never waits: what is not in memory is loaded for a later call. `limits.from` is below the local start.
  virtual Result<RemoteRead, ErrorCode> try_read(const Partition& partition, const ReadLimits& limits,
                                                 Isolation isolation) = 0;
  // ListOffsets for a timestamp or for the largest one, in the remote segments and in the local log.
  virtual io::Future<OffsetResult> find_by_time(OffsetQuery query, Isolation isolation) = 0;
  // Of the partition's finished segments. Nothing until its metadata is loaded.
  virtual std::optional<std::uint64_t> remote_bytes(const TopicPartition& partition) const = 0;
  // Whether a read has failed, and has not succeeded since.
  virtual bool has_failed_read(const TopicPartition& partition) const = 0;
  // remote.fetch.max.wait.ms
  virtual Duration fetch_max_wait() const = 0;

 protected:
  ~RemoteReader() = default;
};

}  // namespace highwater::engine
