// What a core has seen of its replicas' remote segments in the store. Implemented by engine/remote/tiering.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/machines/log/epochs.h"
#include "common/foundation/base/ids.h"
#include "common/io/future.h"
#include "common/protocol/api/log_faults.h"

namespace highwater::engine {

// What a replica had when it was reassigned away.
struct RemovedLog {
  TopicPartition id;
  std::string topic;
  std::size_t directory = 0;
  Offset local_start = 0;
  Offset high_watermark = 0;
  Offset end = 0;
  log::EpochCache epochs;
  std::string path = {};  // of its folder, once that is renamed
};

class RemoteGuard {
 public:
  // Looks in the store for the records between the local start and `end`. Local retention may remove at once what lies
  // below the result, which is at most `end`, and may be no_offset. One call at a time for each partition.
  virtual io::Future<Offset> confirm_copies(const TopicPartition& partition, Offset end) = 0;
  // The gravest of the findings that last.
  virtual api::ReplicaFault fault_of(const TopicPartition& partition) const = 0;

  // Goes on with the partition's Partition::EndCheck, later.
  virtual void check_end(const TopicPartition& partition) = 0;

  // Whether the topic exists and is tiered, by the newest metadata.
  virtual bool is_tiered(const Uuid& topic_id) const = 0;
  // Calls `release` once the log's records are known to be with the leader or in the store, unless the broker stops.
  virtual void hold(RemovedLog log, std::function<void()> release) = 0;
  // Those that are held because of a finding.
  virtual std::vector<RemovedLog> kept_logs() const = 0;

  // Of a tiered partition's settings, or of the offsets in a partition of `__consumer_offsets`. A failure counts until
  // a success is noted, which also stands for a save that is no longer needed.
  enum class Save : std::uint8_t { succeeded, failed };
  virtual void note_save(const TopicPartition& partition, Save save) = 0;
  // False while the store may be another one, or a copy of the cluster may write there too.
  virtual bool may_save() const = 0;
  // The leader deletes segments only below the log start that the store has, or while its saves fail.
  virtual void note_saved_start(const TopicPartition& partition, Offset start) = 0;

 protected:
  ~RemoteGuard() = default;
};

}  // namespace highwater::engine
