// Reads and writes `__remote_log_metadata` as a client.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>

#include "broker/machines/tiering/claims.h"
#include "broker/machines/tiering/segment_index.h"
#include "cli/tiered/apache_lookup.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/slice.h"
#include "toolkit/framework/session.h"

namespace highwater::tools::tiered {

class RecordedSegments {
 public:
  struct Partition {
    tiering::SegmentIndex index;
    std::set<Uuid> ever_recorded;  // also those whose deletion has finished
    ApacheLookup apache;
  };

  explicit RecordedSegments(Session& session) : session_(session) {}

  // Before the first read.
  void track(const TopicPartition& partition) { tracked_.try_emplace(partition); }
  const Partition& at(const TopicPartition& partition) const { return tracked_.at(partition); }
  // If tiering::claims_partition is tracked.
  const tiering::Claims& claims() const { return claims_; }
  // Zero if the topic does not exist.
  const Uuid& topic_id() const { return topic_id_; }

  // Brokers create the topic when they have a tiered partition.
  Result<void> wait_for_topic();
  // Reads what was committed before the call. A topic that does not exist has no records.
  Result<void> catch_up();
  // Records them as started and finished, in their order. After wait_for_topic().
  Result<void> write(const tiering::NamedPartition& partition, std::span<const tiering::RemoteSegment> segments);
  // Makes them claims of this cluster. After catch_up() has found the marker.
  Result<void> write_claims(std::span<const Uuid> ids);

 private:
  Result<bool> find_topic();
  Result<void> read(std::int32_t index, Offset end);
  Result<void> apply(const Slice& batches, Offset& position);

  Session& session_;
  Uuid topic_id_;
  std::int32_t partitions_ = 0;
  std::map<TopicPartition, Partition> tracked_;
  tiering::Claims claims_;
  std::map<std::int32_t, Offset> positions_;
};

}  // namespace highwater::tools::tiered
