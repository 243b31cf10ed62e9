#include "mirror/mirror_maker/connectors/stream.h"

#include <fmt/core.h>

#include <utility>

namespace highwater::connect::mirror_maker {
namespace {

constexpr std::size_t purge_points_max = 128;

}  // namespace

std::string Stream::name() const { return fmt::format("{}-{}", partition.topic, partition.index); }

std::optional<std::int64_t> Stream::next() const {
  const auto& point = machine.state().point;
  return point ? std::optional(point->position) : std::nullopt;
}

CopyPosition Stream::position() const {
  const mirror::Checkpoint& state = machine.state();
  CopyPosition stored{next(), topic_id, copy_id, last_record};
  if (topic.compaction) stored.complete_ms = state.safe_ms;
  stored.needs_audit = topic.compaction && state.needs_audit;
  stored.audit_from = state.audit_from;
  return stored;
}

void Stream::restore(const CopyPosition& position, std::int64_t unknown_safe_ms) {
  topic_id = position.topic_id;
  copy_id = position.copy_id;
  last_record = position.last_record;
  mirror::Checkpoint state{.safe_ms = position.complete_ms.value_or(unknown_safe_ms),
                           .needs_audit = position.needs_audit,
                           .audit_from = position.audit_from};
  if (position.next) state.point = {last_record ? last_record->offset + 1 : *position.next, *position.next};
  machine = mirror::PartitionMachine(std::move(state));
}

void Stream::start_over() {
  machine.start_over();
  last_record.reset();
  slow_start.reset();
  purge_points.clear();
}

void Stream::add_purge_point(OffsetPair copied, std::int64_t time_ms) {
  if (!purge_points.empty() && (time_ms - purge_point_ms < step_ms || purge_points.size() == purge_points_max)) {
    purge_points.back() = copied;
  } else {
    purge_points.push_back(copied);
    purge_point_ms = time_ms;
  }
}

std::int64_t Stream::copy_offset_of(std::int64_t limit) const {
  std::int64_t offset = 0;
  for (const OffsetPair& point : purge_points) {
    if (point.upstream >= limit) break;
    offset = point.downstream + 1;
  }
  return offset;
}

}  // namespace highwater::connect::mirror_maker
