// How a worker keeps the PositionLog, and reads it when a source has been restored.
#include <vector>

#include "client/internal/read_to_end.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "streams/runtime/position_log.h"
#include "streams/runtime/worker.h"

namespace highwater::streams {
namespace {

Result<PositionLog> read_log(const Instance& instance, const ClusterTopic& topic) {
  const kafka::Partition partition{topic.name, 0};
  HW_ASSIGN(kafka::Offsets ends, uncommitted_ends(instance, {partition}));
  HW_ASSIGN(kafka::Consumer consumer, kafka::Consumer::open(instance.settings.restore_consumer, instance.runtime));
  kafka::TopicRead read{.ranges = {{partition, {0, ends[partition], topic.id}}}};
  PositionLog log;
  HW_TRY(kafka::read_to_end(consumer, read, [&](const kafka::Received& record) {
    log.add(record.key.value_or(""), record.value.value_or(""));
    return kafka::AfterRecord::go_on;
  }));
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
