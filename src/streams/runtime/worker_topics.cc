// Where a worker starts to read, and what it does when a topic changes (docs/clients/streams.md). A replaced source or
// sink ends the worker, so the next one meets the change as it would after a stop of the application.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "client/internal/lineage.h"
#include "common/foundation/base/try.h"
#include "streams/runtime/worker.h"

namespace highwater::streams {
namespace {

constexpr Milliseconds slow_write(10'000);

std::optional<kafka::Position> find_position(const Positions& positions, const kafka::Partition& partition) {
  const auto found = positions.find(partition);
  return found == positions.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace

Result<TopicLayout> Worker::look_up_topics(const Config& admin_config) {
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(admin_config, instance_.runtime));
  Result<TopicLayout> now = topics_.refreshed(admin, instance_.plan, settings_);
  topics_checked_at_ = monotonic_ms();
  if (!now && needs_repair(now.error())) {
    instance_.history->note_loss();
    if (const Result<void> saved = instance_.history->save(); !saved) instance_.warn(saved.error().text);
  }
  if (now) HW_TRY(look_up_position_log(admin, now->position_log));
  return now;
}

Result<void> Worker::adopt_topics() {
  HW_ASSIGN(topics_, look_up_topics(settings_.admin));
  for (const std::string& warning : instance_.history->note_topics(instance_.plan, topics_)) instance_.warn(warning);
  return look_up_lineages();
}

// Until its restore has finished, a source may end before the position at which a task must continue.
Result<void> Worker::look_up_lineages() {
  std::set<std::string> names;
  for (std::size_t i = 0; i < topics_.topics.size(); ++i)
    if (is_source(instance_.plan, i) && !instance_.plan.graph.topics[i].is_internal && topics_.topics[i].partitions > 0)
      names.insert(topics_.topics[i].name);
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(settings_.admin, instance_.runtime));
  lineages_ = client::find_lineages(admin, names);
  for (const auto& [name, lineage] : lineages_)
    if (lineage && lineage->is_unfinished)
      return failure(Error::Kind::closed, fmt::format("Source topic '{}' is being restored", name));
  return {};
}

// For a new assignment.
Result<void> Worker::check_missing_sources() const {
  for (std::size_t i = 0; i < topics_.topics.size(); ++i) {
    const ClusterTopic& topic = topics_.topics[i];
    if (topic.partitions > 0 || !is_source(instance_.plan, i)) continue;
    // The group's leader has asked another broker.
    if (std::ranges::count(owned_, topic.name, &kafka::Partition::topic) > 0)
      return failure(Error::Kind::closed, fmt::format("Source topic '{}' has changed", topic.name));
    instance_.warn(fmt::format("Source topic '{}' does not exist. The other sources are read without it", topic.name));
  }
  return {};
}

bool Worker::lacks_source() const {
  for (std::size_t i = 0; i < topics_.topics.size(); ++i)
    if (topics_.topics[i].partitions == 0 && is_source(instance_.plan, i)) return true;
  return false;
}

// The consumer reports changes of sources, and the other clients report outages.
Result<void> Worker::check_topics() {
  const Result<TopicLayout> now = look_up_topics(settings_.impatient_admin);
  if (!now && (is_missing_topic(now.error()) || needs_repair(now.error()))) return std::unexpected(now.error());
  if (now && !topics_.position_log.id.empty() && now->position_log != topics_.position_log)
    return failure(Error::Kind::closed, fmt::format("Topic '{}' was deleted", topics_.position_log.name));
  for (std::size_t i = 0; now && i < now->topics.size(); ++i) {
    ClusterTopic& known = topics_.topics[i];
    if (known == now->topics[i] || is_source(instance_.plan, i)) continue;
    if (!known.id.empty())
      return failure(Error::Kind::closed,
                     fmt::format("Sink topic '{}' was recreated, or its partition count has changed", known.name));
    known = now->topics[i];
    (void)instance_.history->note_topics(instance_.plan, topics_);
  }
  return {};
}

Result<void> Worker::on_slow_write(Milliseconds waited) {
  if (waited >= slow_write && !obstacle_)
    runner_.set_obstacle(obstacle_ =
                             Error{.kind = Error::Kind::timed_out, .text = "The brokers are not acknowledging writes"});
  return check_topics();
}

Result<void> Worker::on_topic_event(const kafka::TopicEvent& event) {
  using Kind = kafka::TopicEvent::Kind;
  const std::string& topic = event.partition.topic;
  const bool is_internal = std::ranges::count(topics_.internal_topics(instance_.plan), topic, &ClusterTopic::name) > 0;
  if (event.kind == Kind::deleted || event.kind == Kind::recreated) {
    if (!is_internal) replaced_topic_ = topic;
    return failure(Error::Kind::closed, event.text);
  }
  const auto input = active_inputs_.find(event.partition);
  if (input == active_inputs_.end() || (event.kind != Kind::records_removed && event.kind != Kind::log_truncated))
    return {};
  bool can_continue = !is_internal;
  // A sorter would take new records for those that it has seen at their offsets.
  if (input->second.second->merge && event.kind == Kind::log_truncated) can_continue = false;
  if (can_continue && event.kind == Kind::log_truncated) {
    // It continues where the logs diverge, if that is known. From the start, it would process everything again.
    HW_ASSIGN(kafka::Offsets starts, consumer_->offsets_for({event.partition}, kafka::earliest));
    can_continue = event.next && event.next->offset > starts[event.partition];
  }
  if (!can_continue) return lost_state(event.text + ". To continue, set the group's offset for this partition");
  instance_.warn(event.text);
  if (TaskInput& gated = *input->second.second; gated.is_gated && event.kind == Kind::log_truncated) {
    gated.available = gated.observed = -1;
    cuts_->forget(topic);
    if (!std::exchange(gated.early, {}).empty() && event.next && event.next->offset > gated.fetched)
      HW_TRY(consumer_->seek_to(event.partition, {gated.topic_id, gated.fetched}));
  }
  if (const auto& notes = instance_.plan.graph.notes; notes && event.kind == Kind::records_removed) {
    const TaskOptions& task = input->second.first->shared->task->options();
    notes->on_removed({task.subtopology, task.partition}, event);
  }
  return {};
}

// Also notes the positions of missing sources in `task`.
std::vector<InputFacts> Worker::describe_inputs(OwnedTask& task) const {
  Task& operators = *task.shared->task;
  const std::vector<Store*> stores = task.shared->stores();
  const auto logged = std::ranges::find_if(stores, [](const Store* store) { return store->inputs().has_value(); });
  const std::optional<Positions> in_state =
      logged == stores.end() ? Positions() : decode_positions((*logged)->inputs().value_or(""));
  task.kept.clear();
  std::vector<InputFacts> inputs;
  for (const std::size_t index : operators.subtopology().inputs) {
    const ClusterTopic& topic = topics_.topics[index];
    const kafka::Partition partition{topic.name, operators.options().partition};
    const bool is_logged = logged_at_start_.contains(partition);
    const auto remembered = [&](const kafka::Partition& key) {
      if (!stores.empty()) return find_position(in_state.value_or(Positions()), key);
      return is_logged ? find_position(logged_at_start_, key) : instance_.history->position(key);
    };
    if (!owned_.contains(partition)) {
      for (const kafka::Partition& key : {partition, earlier_partition(partition)})
        if (const auto position = remembered(key); position && !stores.empty()) task.kept[key] = *position;
      continue;
    }
    InputFacts& input = inputs.emplace_back(
        InputFacts{.partition = partition,
                   .topic_id = topic.id,
                   .is_internal = instance_.plan.graph.topics[index].is_internal,
                   .is_new = instance_.history->is_new(partition, topic.id),
                   .is_stateful = !stores.empty(),
                   .is_logged = is_logged,
                   .remembered = remembered(partition),
                   .configured = find_position(instance_.options.start_positions, partition),
                   .earlier = remembered(earlier_partition(partition)).value_or(kafka::Position()).topic_id});
    if (lineages_.contains(topic.name)) input.lineage = lineages_.at(topic.name);
    if (committed_at_start_.contains(partition)) input.committed = committed_at_start_.at(partition);
  }
  const bool has_offsets =
      std::ranges::any_of(inputs, [](const InputFacts& input) { return input.committed.has_value(); });
  for (InputFacts& input : inputs) input.has_state_without_positions = !in_state && !has_offsets;
  const auto has_read = [](const InputFacts& input) {
    return input.committed > input.configured.value_or(kafka::Position()).offset;
  };
  if (std::ranges::any_of(inputs, has_read)) warn_of_empty_stores(operators);
  return inputs;
}

// Earlier releases wrote nothing to a partition whose store did not change, so one empty partition shows no loss.
void Worker::warn_of_empty_stores(Task& task) const {
  for (const std::size_t store : task.subtopology().stores) {
    const auto has_changelog = [&](const auto& entry) {
      const SharedTask& other = *entry.second.shared;
      return entry.first.subtopology == task.options().subtopology &&
             (other.task->store(store).offset() > 0 || restorer_.lag(other) > 0);
    };
    // An auxiliary store may have been added later.
    if (task.store(store).definition().is_auxiliary || std::ranges::any_of(tasks_, has_changelog)) continue;
    instance_.warn(
        fmt::format("Partition {} of store '{}' starts empty although the group has committed offsets. If its "
                    "changelog was deleted, earlier records are missing from it",
                    task.options().partition, task.store(store).definition().name));
  }
}

Result<void> Worker::seek_to_starts(std::span<OwnedTask* const> tasks) {
  std::vector<InputFacts> inputs;
  std::map<kafka::Partition, OwnedTask*> readers;
  for (OwnedTask* task : tasks)
    for (InputFacts& input : describe_inputs(*task)) {
      readers[input.partition] = task;
      inputs.push_back(std::move(input));
    }
  HW_ASSIGN(auto starts, choose_starts(inputs));
  const std::string& reset = settings_.consumer.at("auto.offset.reset");
  std::map<std::int64_t, kafka::Partitions> at_ends;
  for (auto& [partition, start] : starts) {
    if (!start.offset && (reset == "earliest" || reset == "latest"))
      start.offset = reset == "latest" ? kafka::latest : kafka::earliest;
    if (start.offset && *start.offset < 0) at_ends[*start.offset].insert(partition);
  }
  for (const auto& [end, partitions] : at_ends) {
    HW_ASSIGN(const kafka::Offsets offsets, consumer_->offsets_for(partitions, end));
    for (const auto& [partition, offset] : offsets) starts.at(partition).offset = offset;
  }
  for (const InputFacts& input : inputs) {
    const InputStart& start = starts.at(input.partition);
    if (start.offset) HW_TRY(consumer_->seek_to(input.partition, {input.topic_id, *start.offset}));
    if (!start.warning.empty()) instance_.warn(start.warning);
    OwnedTask& reader = *readers.at(input.partition);
    if (!start.earlier.empty()) reader.kept[earlier_partition(input.partition)] = {start.earlier, 0};
    reader.shared_ends[input.partition] = start.shared_end;
  }
  return {};
}

}  // namespace highwater::streams
