#include "broker/recovery/integrity/segment_checks.h"

#include "broker/engine/replication/partition/log_use.h"

namespace highwater::engine {

BatchRules batch_rules_of(const HostedPartition& hosted, const Segment& segment) {
  Partition& partition = *hosted.partition;
  BatchRules rules{.base = segment.base, .limit = partition.store().segments().limit_of(segment)};
  rules.is_compacted = partition.store().settings().cleanup_compact || partition.compacted_to.has_value();
  rules.log_start = partition.store().local_start();
  if (segment.extent == Segment::Extent::unknown && segment.sealed)
    rules.gaps = rules.is_compacted ? Gaps::not_at_end : Gaps::none;
  // The epoch cache has no checksum either. Only another replica can tell which of the two is wrong.
  if (hosted.assignment.replicas.size() < 2) return rules;
  rules.epochs = partition.store().admission().epochs();
  if (partition.leader_epoch() != no_epoch) rules.epoch_max = partition.leader_epoch();
  return rules;
}

io::Task<void> check_origin(HostedPartition& hosted, Offset base) {
  const SegmentView segments = hosted.partition->store().segments();
  const Segment* const segment = segments.find(base);
  if (segment == nullptr || segment->origin != Segment::Origin::unchecked || !segment->sealed) co_return;
  const LogUse use(hosted);
  const Segment::Pin pin(*segment);
  (void)co_await hosted.partition->store().load_indexes(*segment);
}

}  // namespace highwater::engine
