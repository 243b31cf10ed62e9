// How a worker keeps the PositionLog, and reads it when a source has been restored.
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "streams/runtime/position_log.h"
#include "streams/runtime/worker.h"

namespace highwater::streams {
namespace {

// A crashed instance's open transaction holds up the reader until it times out.
constexpr std::int64_t longest_standstill_ms = 60'000;

Result<PositionLog> read_log(const Instance& instance, const ClusterTopic& topic) {
  const kafka::Partition partition{topic.name, 0};
  HW_ASSIGN(kafka::Offsets ends, uncommitted_ends(instance, {partition}));
  HW_ASSIGN(kafka::Consumer consumer, kafka::Consumer::open(instance.settings.restore_consumer, instance.runtime));
  HW_TRY(consumer.assign({partition}));
  HW_TRY(consumer.seek_to(partition, {topic.id, 0}));
  PositionLog log;
  std::int64_t moved_at = monotonic_ms();
  for (std::int64_t position = 0; position < ends[partition];) {
    HW_ASSIGN(const kafka::Records records, consumer.poll(Milliseconds(100)));
    for (const kafka::Received& record : records) log.add(record.key.value_or(""), record.value.value_or(""));
    HW_ASSIGN(const std::int64_t next, consumer.position(partition));
    if (std::exchange(position, next) != next) moved_at = monotonic_ms();
    if (monotonic_ms() - moved_at < longest_standstill_ms) continue;
    return std::unexpected(consumer.trouble().value_or(
        Error{.kind = Error::Kind::timed_out, .text = "A transaction is open in topic '" + topic.name + "'"}));
  }
  return log;
}

}  // namespace

// An application that ran without this topic before an upgrade may be unable to create it.
Result<void> Worker::look_up_position_log(kafka::Admin& admin, ClusterTopic& topic) {
  if (!instance_.logs_positions) return {};
  Result<void> found = ensure_position_log(admin, settings_, topic);
  if (found || (found.error().is_transient() &&
                found.error().code != api::wire_code(api::ErrorCode::invalid_replication_factor)))
    return found;
  instance_.give_up_position_log(found.error());
  return {};
}

bool Worker::may_be_restored(const std::string& topic) const {
  const auto found = lineages_.find(topic);
  return found != lineages_.end() && (!found->second || !found->second->originals.empty());
}

// Call it after the transactions of the previous owners have ended.
Result<void> Worker::read_position_log() {
  logged_at_start_.clear();
  if (!instance_.logs_positions) return {};
  std::vector<kafka::Partition> wanted;
  for (const auto& [id, owned] : tasks_) {
    const Subtopology& part = instance_.plan.subtopologies.at(id.subtopology);
    for (const std::size_t input : part.inputs) {
      const ClusterTopic& topic = topics_.topics[input];
      const kafka::Partition partition{topic.name, id.partition};
      if (!part.stores.empty() || !owned_.contains(partition) || !may_be_restored(topic.name)) continue;
      // Once this instance has committed in the restored topic, the group's offset is no longer the backup's.
      const bool has_continued =
          committed_at_start_.contains(partition) &&
          instance_.history->position(partition).value_or(kafka::Position()).topic_id == topic.id;
      if (!has_continued) wanted.push_back(partition);
    }
  }
  if (wanted.empty()) return {};
  HW_ASSIGN(const PositionLog log, read_log(instance_, topics_.position_log));
  for (const kafka::Partition& partition : wanted) logged_at_start_.merge(log.find(partition));
  return {};
}

void Worker::log_positions(const Positions& positions) {
  if (!instance_.logs_positions) return;
  for (const auto& [partition, entry] : active_inputs_) {
    const auto& [owned, input] = entry;
    if (input->is_internal || !owned->shared->task->subtopology().stores.empty() || !positions.contains(partition))
      continue;
    const PositionLog::Earlier earlier{may_be_restored(partition.topic)};
    writer_->log_position(topics_.position_log, PositionLog::record_of(partition, positions, earlier));
  }
}

}  // namespace highwater::streams
