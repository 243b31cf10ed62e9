#include "streams/runtime/restorer.h"

#include "client/internal/read_turn.h"
#include "common/foundation/base/try.h"

namespace highwater::streams {
namespace {

// This bounds the memory of a conversion, and the time in which its worker does nothing else.
constexpr std::size_t converted_bytes_per_poll = 4 << 20;

std::unexpected<Error> discard_state(SharedTask& task, const std::string& topic) {
  const std::lock_guard lock(task.mutex);
  task.storage->invalidate();
  return failure(Error::Kind::closed, "The local state is ahead of topic '" + topic + "' and will be restored again");
}

}  // namespace

Result<kafka::Offsets> uncommitted_ends(const Instance& instance, const kafka::Partitions& partitions) {
  Config config = instance.settings.restore_consumer;
  config["isolation.level"] = "read_uncommitted";
  HW_ASSIGN(kafka::Consumer uncommitted, kafka::Consumer::open(config, instance.runtime));
  return uncommitted.offsets_for(partitions, kafka::latest);
}

kafka::Partitions Restorer::partitions_of(const SharedTask& task) const {
  kafka::Partitions partitions;
  for (const std::size_t store : task.task->subtopology().stores)
    partitions.insert({instance_.layout.changelogs[store].name, task.task->options().partition});
  return partitions;
}

kafka::Partitions Restorer::all_partitions() const {
  kafka::Partitions partitions;
  for (const auto& [partition, changelog] : changelogs_) partitions.insert(partition);
  return partitions;
}

Result<void> Restorer::follow(std::span<SharedTask* const> tasks) {
  consumer_.reset();
  changelogs_.clear();
  for (SharedTask* shared : tasks) {
    Task& task = *shared->task;
    for (const std::size_t store : task.subtopology().stores) {
      const ClusterTopic& topic = instance_.layout.changelogs[store];
      changelogs_[{topic.name, task.options().partition}] = {shared, &task.store(store), topic.id};
    }
  }
  return changelogs_.empty() ? Result<void>() : list_ends();
}

Result<void> Restorer::list_ends() {
  HW_ASSIGN(kafka::Offsets ends, uncommitted_ends(instance_, all_partitions()));
  for (auto& [partition, changelog] : changelogs_) {
    changelog.end = ends[partition];
    if (changelog.store->offset() > changelog.end) return discard_state(*changelog.task, partition.topic);
  }
  return {};
}

Result<void> Restorer::open_consumer() {
  Config config = instance_.settings.restore_consumer;
  config.emplace(client::read_turn_key, turn_);
  HW_ASSIGN(kafka::Consumer opened, kafka::Consumer::open(config, instance_.runtime));
  consumer_ = std::make_unique<kafka::Consumer>(std::move(opened));
  consumer_->on_topic_event([this](const kafka::TopicEvent& event) { return on_topic_event(event); });
  consumer_->on_ready(wake_);
  HW_TRY(consumer_->assign(all_partitions()));
  for (const auto& [partition, changelog] : changelogs_)
    HW_TRY(consumer_->seek_to(partition, {changelog.topic_id, changelog.store->offset()}));
  return {};
}

Result<void> Restorer::on_topic_event(const kafka::TopicEvent& event) {
  using Kind = kafka::TopicEvent::Kind;
  // The next worker looks the topics up, and fails if one was replaced.
  if (event.kind == Kind::deleted || event.kind == Kind::recreated) return failure(Error::Kind::closed, event.text);
  const auto found = changelogs_.find(event.partition);
  if (found == changelogs_.end()) return {};
  if (event.kind == Kind::log_truncated) return discard_state(*found->second.task, event.partition.topic);
  if (event.kind == Kind::records_removed && !found->second.store->definition().retention)
    instance_.warn("The state may be incomplete: " + event.text);
  return {};
}

Result<void> Restorer::release(const SharedTask& task) {
  const kafka::Partitions partitions = partitions_of(task);
  for (const kafka::Partition& partition : partitions) changelogs_.erase(partition);
  if (changelogs_.empty()) consumer_.reset();
  return consumer_ ? consumer_->pause(partitions) : Result<void>();
}

Result<bool> Restorer::convert_some() {
  for (const auto& [partition, changelog] : changelogs_) {
    if (!changelog.store->is_converting()) continue;
    const std::lock_guard lock(changelog.task->mutex);
    changelog.store->convert(converted_bytes_per_poll);
    HW_TRY(changelog.task->checkpoint());
    return true;
  }
  return false;
}

Result<bool> Restorer::poll() {
  if (changelogs_.empty()) return false;
  HW_ASSIGN(const bool has_converted, convert_some());
  if (has_converted) return true;
  if (!consumer_) HW_TRY(open_consumer());
  HW_ASSIGN(const kafka::Records records, consumer_->poll(Milliseconds(0)));
  for_each_run(records, [this](const kafka::Partition& partition, std::span<const kafka::Received> run) {
    const Changelog& changelog = changelogs_.at(partition);
    const std::lock_guard lock(changelog.task->mutex);
    changelog.task->task->stop();
    for (const kafka::Received& record : run)
      changelog.store->restore(record.key, record.value,
                               record.headers.empty() ? "" : record.headers.front().value.value_or(""));
  });
  instance_.restored += records.size();
  // The position also passes transaction markers and aborted records.
  for (auto& [partition, changelog] : changelogs_) {
    HW_ASSIGN(const std::int64_t position, consumer_->position(partition));
    changelog.store->set_offset(position);
    changelog.end = std::max(changelog.end, position + consumer_->lag(partition).value_or(0));
  }
  return !records.empty();
}

std::int64_t Restorer::lag(const SharedTask& task) const {
  std::int64_t total = 0;
  if (changelogs_.empty()) return total;
  for (const kafka::Partition& partition : partitions_of(task))
    if (const auto found = changelogs_.find(partition); found != changelogs_.end())
      total += std::max<std::int64_t>(found->second.end - found->second.store->offset(),
                                      found->second.store->is_converting() ? 1 : 0);
  return total;
}

}  // namespace highwater::streams
