// How a worker joins the group, and opens, restores, suspends and closes its tasks.
#include <fmt/format.h>

#include <algorithm>

#include "streams/runtime/plan_routes.h"
#include "streams/runtime/worker.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t handover_check_ms = 10;  // while another worker of this instance still has a task
constexpr std::int64_t min_housekeeping_interval_ms = 10;

}  // namespace

Worker::Worker(Instance& instance, JobRunner& runner, std::int64_t index)
    : instance_(instance),
      runner_(runner),
      settings_(instance.settings),
      index_(index),
      group_(instance, index, runner.waker()),
      restorer_(instance, runner.waker(), turn_name()),
      memory_(*instance.options.memory, runner.waker()),
      turn_(turn_name()),
      topics_(instance.layout),
      ordered_depth_(ordered_depth(instance.plan)),
      commit_timer_(settings_.commit_interval_ms, monotonic_ms()),
      checkpoint_timer_(std::max(settings_.checkpoint_interval_ms, min_housekeeping_interval_ms), monotonic_ms()),
      cleanup_timer_(std::max(settings_.purge_interval_ms, min_housekeeping_interval_ms), monotonic_ms()) {}

Worker::~Worker() {
  result_ = failure(Error::Kind::closed, "");  // leaving the group must not commit
  for (const auto& [id, task] : tasks_) {
    close_note(id);
    instance_.close_task(id);
  }
  tasks_.clear();
  observer_.reset();
  writer_.reset();
  consumer_.reset();
}

void Worker::connect() {
  // While a topic is missing, the attempts must not rebalance the group.
  if (runner_.is_recovering() && !ok(adopt_topics())) return;
  Config producer_config = settings_.producer;
  if (settings_.is_exactly_once)
    producer_config["transactional.id"] =
        fmt::format("{}-{}-{}", settings_.application_id, instance_.directory->process_id(), index_);
  Result<kafka::Producer> producer = kafka::Producer::open(producer_config, instance_.runtime);
  if (!ok(producer) || (settings_.is_exactly_once && !ok(producer->init_transactions()))) return;
  Config consumer_config = settings_.consumer;
  consumer_config.emplace(client::read_turn_key, turn_name());
  if (consumer_config.contains("group.instance.id")) consumer_config["group.instance.id"] += fmt::format("-{}", index_);
  Result<kafka::Consumer> consumer =
      kafka::Consumer::open_with_assignors(consumer_config, {group_.assignor()}, instance_.runtime);
  if (!ok(consumer)) return;
  consumer_ = std::make_unique<kafka::Consumer>(std::move(*consumer));
  writer_ = std::make_unique<Writer>(instance_, std::move(*producer), *consumer_,
                                     [this](Milliseconds waited) { return on_slow_write(waited); });
  consumer_->on_topic_event([this](const kafka::TopicEvent& event) { return on_topic_event(event); });
  consumer_->on_ready(runner_.waker());
  listen_to_cuts();

  std::vector<std::string> topics;
  for (const auto& [index, part] : instance_.plan.subtopologies)
    for (const std::size_t input : part.inputs)
      if (index != global_subtopology) topics.push_back(instance_.layout.topics[input].name);
  const auto assigned = [this](const kafka::Partitions& partitions) {
    owned_ = partitions;
    ok(consumer_->pause(partitions));
  };
  const auto lost = [this](const kafka::Partitions&) {
    ok<void>(failure(Error::Kind::fenced,
                     "The group has removed this worker: see session.timeout.ms and max.poll.interval.ms"));
  };
  ok(consumer_->subscribe(topics, {assigned, [this](const kafka::Partitions&) { suspend(); }, lost}));
}

std::vector<SharedTask*> Worker::tasks_in(Role role) const {
  std::vector<SharedTask*> found;
  for (const auto& [id, task] : tasks_)
    if (task.shared->role == role) found.push_back(task.shared.get());
  return found;
}

std::vector<Worker::OwnedTask*> Worker::active_tasks(std::int32_t subtopology) {
  std::vector<OwnedTask*> active;
  for (auto& [id, owned] : tasks_)
    if (id.subtopology == subtopology && owned.shared->role == Role::active) active.push_back(&owned);
  return active;
}

void Worker::suspend() {
  commit();
  if (!ok()) return;
  active_inputs_.clear();
  owned_.clear();
  assigned_.reset();
  waits_.clear();
  waiting_ = 0;
  for (auto& [index, part] : parts_) part.cut = {};
  for (auto& [id, task] : tasks_) {
    close_note(id);
    task.shared->role = Role::standby;
    task.inputs.partitions.clear();
    task.inputs.clear_blocks();
  }
  state_ = State::rebalancing;
  publish();
}

bool Worker::open_assigned_tasks(const GroupLink::Tasks& assigned) {
  ok(restorer_.follow({}));
  std::erase_if(tasks_, [&](const auto& entry) {
    if (assigned.contains(entry.first)) return false;
    if (const std::lock_guard lock(entry.second.shared->mutex); ok()) ok(entry.second.shared->checkpoint());
    instance_.close_task(entry.first);
    return true;
  });
  for (const auto& [id, affinity] : assigned) {
    if (tasks_.contains(id) || !ok()) continue;
    auto output = std::make_unique<TaskOutput>(*writer_, topics_, parts_[id.subtopology].spread);
    const Result<std::shared_ptr<SharedTask>> opened = instance_.open_task(id, topics_, *output);
    if (!ok(opened) || !*opened) continue;
    output->attach(*(*opened)->task);
    tasks_[id].output = std::move(output);
    tasks_[id].shared = *opened;
  }
  return ok() && tasks_.size() == assigned.size();
}

void Worker::apply_assignment() {
  if (const auto received = group_.take(owned_)) {
    // A change of the sources rebalances the group. Looking them up first gives the more precise error.
    if (!ok(adopt_topics()) || !ok(*received) || !ok(check_missing_sources())) return;
    assigned_ = **received;
  }
  if (!assigned_) return;
  const GroupLink::Tasks assigned = *assigned_;
  if (!open_assigned_tasks(assigned)) return run_again_in(handover_check_ms);
  cleanup_timer_.arm(monotonic_ms());
  assigned_.reset();
  // This waits for the previous owner's last transaction, so the changelog ends that are listed next include it.
  const Result<kafka::Offsets> committed = owned_.empty() ? kafka::Offsets() : consumer_->committed(owned_);
  if (!ok(committed)) return;
  committed_at_start_ = *committed;
  if (!ok(read_statements()) || !ok(read_position_log()) || !ok(restorer_.follow(tasks_in(Role::standby)))) return;
  for (const auto& [id, task] : tasks_)
    if (assigned.at(id) == Affinity::active) task.shared->role = Role::restoring;
  state_ = State::restoring;
}

void Worker::restore() {
  activate_restored_tasks();
  if (!ok()) return;
  const Result<bool> has_records = restorer_.poll();
  if (!ok(has_records)) return;
  if (*has_records) {
    active_at_ = monotonic_ms();
    checkpoint_timer_.arm(active_at_);
    runner_.on_success();
    run_again_in(0);
  }
  activate_restored_tasks();
}

void Worker::activate_restored_tasks() {
  if (state_ != State::restoring) return;
  std::vector<OwnedTask*> restored;
  for (auto& [id, task] : tasks_)
    if (task.shared->role == Role::restoring && restorer_.lag(*task.shared) == 0) restored.push_back(&task);
  const bool is_complete = restored.size() == tasks_in(Role::restoring).size();
  // Only the changelogs tell whether a missing offset was lost.
  if (!is_complete && (restored.empty() || committed_at_start_.size() < owned_.size())) return;
  if (!ok(seek_to_starts(restored))) return;
  for (OwnedTask* task : restored) activate(*task);
  adopt_writers();
  // The start positions become durable before any record is read.
  commit();
  if (ok()) ok(instance_.history->save());
  refresh_ends();
  if (is_complete && ok()) state_ = State::running;
  run_again_in(0);
}

void Worker::activate(OwnedTask& task) {
  if (!ok(restorer_.release(*task.shared))) return;
  Task& operators = *task.shared->task;
  const std::vector<std::size_t>& topics = operators.subtopology().inputs;
  for (std::size_t index = 0; index < topics.size(); ++index) {
    const ClusterTopic& topic = topics_.topics[topics[index]];
    const kafka::Partition partition{topic.name, operators.options().partition};
    if (!owned_.contains(partition)) continue;
    TaskInput& input = task.inputs.partitions.emplace_back();
    input.partition = partition;
    input.topic_id = topic.id;
    input.index = index;
    input.is_paused = true;
    if (committed_at_start_.contains(partition)) input.committed = committed_at_start_.at(partition);
    active_inputs_[partition] = {&task, &input};
  }
  const std::lock_guard lock(task.shared->mutex);
  if (!ok(task.shared->check())) return;
  // It may have stopped within a cut.
  if (follows_cuts()) operators.begin_cut(0);
  operators.start();
  resume_progress(task);
  if (cuts_ != nullptr) resume_cut(task);
  start_time_order(task);
  task.shared->role = Role::active;
  has_uncommitted_work_ = true;
}

}  // namespace highwater::streams
