// How a worker's tasks follow cuts: they join their stage, process their inputs up to the ends of an order, release
// their results, commit and report (docs/dev/decisions/0046-cuts.md).
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "streams/runtime/plan_routes.h"
#include "streams/runtime/worker.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t rejoin_interval_ms = 200;  // while servers disagree on the shape of a stage
constexpr std::int64_t report_retry_ms = 100;
constexpr std::int64_t pause_grace_ms = 2'000;
constexpr std::int64_t pause_check_ms = 20;
constexpr std::int64_t stir_delay_ms = 1'000;
constexpr std::int64_t decline_interval_ms = 200;
constexpr std::int64_t lost_input_check_ms = 5'000;

std::vector<std::size_t> outputs_of_stage(const Plan& plan, std::int32_t subtopology) {
  std::vector<std::size_t> topics;
  for (const NodeSpec& node : plan.graph.nodes)
    if (node.subtopology == subtopology && node.topic && !node.parents.empty()) topics.push_back(*node.topic);
  return topics;
}

// A former owner that does not know of its expulsion may have reported a cut without changes for the tasks.
bool has_missed_stop(const CutMachine& machine, const CutReport& join, CutNumber whole) {
  const ResultId result{join.stage.application, join.shape.revision};
  const std::optional<SharedCut> latest = machine.newest_shared({&result, 1});
  return latest && latest->stops.front() > whole && latest->outdated_at == max_time;
}

bool has_read_cut(const Task& task, const TaskInputs& inputs, std::int64_t time) {
  const auto is_read = [](const TaskInput& input) { return input.is_empty() && input.position() >= input.end; };
  return !task.has_deferred_work() && task.next_punctuation(Clock::wall_clock).value_or(max_time) > time &&
         std::ranges::all_of(inputs.partitions, is_read);
}

}  // namespace

void Worker::mark_result(const SharedTask& shared, CutNumber number) {
  for (Store* store : shared.stores())
    if (store->definition().order) store->mark_cut(number);
}

// -- Joining --

void Worker::listen_to_cuts() {
  if (cuts_ == nullptr) return;
  cut_listener_ = cuts_->listen(settings_.application_id, [news = has_cut_news_, wake = runner_.waker()] {
    *news = true;
    wake();
  });
}

// The task has just become active.
void Worker::resume_cut(OwnedTask& owned) {
  owned.whole = {};
  for (TaskInput& input : owned.inputs.partitions) {
    input.is_gated = follows_cuts();
    const auto stated = stated_at_start_.find(input.partition);
    if (!input.is_gated || stated == stated_at_start_.end() || input.committed != input.position()) continue;
    input.finished = stated->second.finished_offset(input.committed);
    if (stated->second.revision == instance_.plan.graph.cuts.revision) owned.whole = stated->second.cut;
  }
  if (owned.whole.number > 0) mark_result(*owned.shared, owned.whole.number);
  parts_.at(owned.shared->task->options().subtopology).cut = {};
  *has_cut_news_ = true;
}

StageShape Worker::shape_of(std::int32_t subtopology) const {
  const Plan& plan = instance_.plan;
  const Subtopology& part = plan.subtopologies.at(subtopology);
  const std::shared_ptr<const Writers> writers = instance_.writers();
  StageShape shape{.tasks = task_count(part, topics_), .revision = plan.graph.cuts.revision, .is_last = true};
  for (const std::size_t input : part.inputs) {
    const ClusterTopic& topic = topics_.topics[input];
    if (topic.partitions == 0 || !follows_cuts()) continue;  // a missing source has no partitions
    std::string& writer = shape.inputs[topic.name];
    const auto named = writers->find(topic.name);
    // Such a topic has parts of cuts, so it is no source even for the moment in which its writer is replaced.
    const bool needs_writer = plan.graph.topics[input].uncompacted_ms > 0;
    if (plan.graph.topics[input].is_internal) {
      writer = settings_.application_id;
    } else if (named != writers->end() && named->second.size() == 1 &&
               (needs_writer || cuts_->is_member(*named->second.begin()))) {
      writer = *named->second.begin();
    }
  }
  for (const std::size_t output : outputs_of_stage(plan, subtopology)) {
    shape.outputs.insert(topics_.topics[output].name);
    if (follows_cuts() && plan.graph.topics[output].is_internal) shape.is_last = false;
  }
  return shape;
}

CutReport Worker::report_of(CutReport::Kind kind, std::int32_t subtopology) {
  CutReport report{
      .kind = kind, .epoch = parts_.at(subtopology).cut.epoch, .stage = {settings_.application_id, subtopology}};
  for (const OwnedTask* owned : active_tasks(subtopology))
    report.tasks.insert(owned->shared->task->options().partition);
  return report;
}

// Returns whether the machine has applied the join, so that its order is not older than what the tasks have done.
bool Worker::keep_joined(std::int32_t subtopology, StageCut& stage) {
  const bool is_applied = cuts_->has_applied(stage.join);
  const std::int64_t epoch = cuts_->read([](const CutMachine& machine) { return machine.epoch(); });
  if (epoch < 0) return false;
  CutReport report = report_of(CutReport::Kind::join, subtopology);
  report.shape = shape_of(subtopology);
  if (stage.epoch == epoch && stage.shape == report.shape) {
    if (!is_applied) return false;
    const CutNumber whole = active_tasks(subtopology).front()->whole.number;
    const auto has_place = [&](const CutMachine& machine) {
      return machine.has_members(report.stage, report.shape, report.tasks) &&
             (!stage.shape.is_last || !has_missed_stop(machine, report, whole));
    };
    if (cuts_->read(has_place)) return true;
    if (const std::int64_t delay = stage.changed_at + rejoin_interval_ms - monotonic_ms(); delay > 0) {
      *has_cut_news_ = true;
      run_again_in(delay);
      return false;
    }
  }
  stage = {.epoch = epoch, .shape = report.shape, .changed_at = monotonic_ms()};
  // A former owner may have written the output of the open order without reporting it.
  stage.lists_outputs = true;
  const auto is_source = [](const auto& input) { return input.second.empty(); };
  if (std::ranges::any_of(stage.shape.inputs, is_source)) refresh_ends();
  if (!ok()) return false;
  const std::vector<OwnedTask*> active = active_tasks(subtopology);
  Ends ends;
  report.cut = active.front()->whole;
  for (OwnedTask* owned : active) {
    if (owned->whole != report.cut) report.cut = {};
    for (TaskInput& input : owned->inputs.partitions)
      if (stage.reads_source(input)) input.add_available(ends);
  }
  cuts_->observe(ends);
  report.epoch = epoch;
  stage.join = cuts_->send(std::move(report));
  return false;
}

// -- Reading a cut --

void Worker::take_orders() {
  if (!follows_cuts() || !has_cut_news_->exchange(false)) return;
  for (auto& [subtopology, part] : parts_) {
    StageCut& stage = part.cut;
    // A stage looks again when it has reported, and a worker when it is no longer held.
    if (stage.phase == StageCut::Phase::releasing || active_tasks(subtopology).empty()) continue;
    if (!ok() || !keep_joined(subtopology, stage) || stage.phase == StageCut::Phase::reporting) continue;
    const StageId id{settings_.application_id, subtopology};
    auto order = cuts_->read([&](const CutMachine& machine) { return machine.order_of(id); });
    if (!order || order == stage.order) continue;
    if (is_held()) {
      *has_cut_news_ = true;
      continue;
    }
    stage.order = std::move(order);
    stage.phase = StageCut::Phase::reading;
    stage.changed_at = monotonic_ms();
    for (OwnedTask* owned : active_tasks(subtopology)) begin_cut(*owned, *stage.order);
    run_again_in(0);
  }
}

void Worker::begin_cut(OwnedTask& owned, const CutOrder& order) {
  const std::lock_guard lock(owned.shared->mutex);
  Task& task = *owned.shared->task;
  task.begin_cut(order.cut.time);
  if (!task.holds_results()) owned.whole = {};
  for (TaskInput& input : owned.inputs.partitions) {
    const ClusterTopic& topic = topics_.topics[task.subtopology().inputs[input.index]];
    const auto found = order.ends.find(topic.name);
    const bool is_known = found != order.ends.end() && (found->second.id.empty() || found->second.id == topic.id);
    input.end = is_known ? found->second.of(input.partition.index) : 0;
    // The next worker looks the topic up.
    for (std::int32_t added = topic.partitions; is_known && added < std::ssize(found->second.offsets); ++added)
      if (found->second.of(added) > 0)
        ok<void>(failure(Error::Kind::closed, fmt::format("Source topic '{}' has new partitions", topic.name)));
    const TimeSlice slice = time_slice();
    for (; ok() && !input.early.empty() && input.early.front().offset < input.end; input.early.pop())
      add_input(owned, input, {&input.early.front(), 1}, slice);
  }
}

// Several tasks of a table may have written the partition, so a task that keeps the order of time sorts each cut.
void Worker::add_input(OwnedTask& owned, TaskInput& input, std::span<const kafka::Received> records, TimeSlice slice) {
  Task& task = *owned.shared->task;
  const auto has_writer = [&] {
    const std::shared_ptr<const Writers> writers = instance_.writers();
    return writers->contains(input.partition.topic) && !writers->at(input.partition.topic).empty();
  };
  if (input.is_gated && !input.is_internal && !input.merge && input.queue.empty() && settings_.order_timeout_ms > 0 &&
      keeps_order(task.subtopology()) && has_writer())
    sort_table_input(task, input, records.front().offset);
  owned.inputs.add(task, input, records, 2 * queue_limit(), slice);
}

// Fetched records beyond the cut show that there must be another one.
void Worker::ask_for_cuts() {
  if (!follows_cuts()) return;
  refresh_positions();
  const std::int64_t now = monotonic_ms();
  Ends ends;
  for (const auto& [partition, entry] : active_inputs_) {
    TaskInput& input = *entry.second;
    const StageCut& stage = parts_.at(entry.first->shared->task->options().subtopology).cut;
    const std::int64_t stir_at = std::exchange(input.stir_at, 0);
    if (stage.epoch < 0 || input.is_internal || input.available <= std::max({input.end, input.fetched, input.observed}))
      continue;
    if (stage.reads_source(input)) {
      input.add_available(ends);
      continue;
    }
    // The writer reports its own records, but not those of other producers.
    if (stage.phase != StageCut::Phase::idle || is_held()) continue;
    input.stir_at = std::max(stir_at > 0 ? stir_at : now + stir_delay_ms, stage.changed_at + stir_delay_ms);
    run_again_in(input.stir_at - now);
    if (now < input.stir_at) continue;
    input.observed = input.available;
    input.stir_at = 0;
    cuts_->stir(stage.shape.inputs.at(partition.topic));
  }
  if (!ends.empty()) cuts_->observe(ends);
}

// A partition that has lost its last records may never reach the end of the cut.
void Worker::check_lost_input(std::span<OwnedTask* const> tasks, StageCut& stage) {
  const std::int64_t due = std::max({stage.changed_at, active_at_, stage.checked_at}) + lost_input_check_ms;
  run_again_in(due - monotonic_ms());
  if (due > monotonic_ms() || obstacle_ || !open_observer()) return;
  stage.checked_at = monotonic_ms();
  for (OwnedTask* owned : tasks) {
    for (TaskInput& input : owned->inputs.partitions) {
      if (input.fetched >= input.end) continue;
      const auto listed = observer_.value().with({.retries = 0}).list_offsets({input.partition}, kafka::latest);
      const std::int64_t end = listed.at(input.partition).value_or(max_time);
      if (end >= input.end) continue;
      input.end = input.available = input.observed = end;
      cuts_->forget(input.partition.topic);
    }
  }
}

// -- Finishing it --

// What the tasks have read is not the state at their cut if compaction has removed a record for one beyond it.
bool Worker::declines_cut(std::int32_t subtopology, StageCut& stage) {
  const std::int64_t now = wall_clock_ms();
  bool is_doubtful = false;
  for (OwnedTask* owned : active_tasks(subtopology)) {
    for (const TaskInput& input : owned->inputs.partitions) {
      const std::size_t topic = owned->shared->task->subtopology().inputs[input.index];
      const std::int64_t spared = instance_.plan.graph.topics[topic].uncompacted_ms;
      if (spared == 0 || stage.order->cut.time > now - spared) continue;
      refresh_positions();
      is_doubtful |=
          input.early.empty() ? input.fetched < input.available : input.early.front().timestamp <= now - spared;
    }
  }
  if (!is_doubtful) return false;
  run_again_in(decline_interval_ms);
  if (monotonic_ms() < stage.declined_at + decline_interval_ms) return true;
  stage.declined_at = monotonic_ms();
  CutReport report = report_of(CutReport::Kind::decline, subtopology);
  report.cut = stage.order->cut;
  cuts_->send(std::move(report));
  return true;
}

// After a restart, a paused result can be read only if all its tasks have stopped at the same cut. So a pause briefly
// gives way to a cut that is being written, or that the tasks of another worker have finished.
bool Worker::must_pause() {
  if (!instance_.is_paused) {
    pause_requested_at_.reset();
    return false;
  }
  const std::int64_t now = monotonic_ms();
  if (!pause_requested_at_) pause_requested_at_ = now;
  if (!follows_cuts() || now - *pause_requested_at_ >= pause_grace_ms) return true;
  for (const auto& [subtopology, part] : parts_) {
    const StageCut& stage = part.cut;
    const std::ptrdiff_t own_tasks = std::ssize(active_tasks(subtopology));
    if (!stage.shape.is_last || own_tasks == 0 || own_tasks == stage.shape.tasks) continue;
    run_again_in(pause_check_ms);
    const StageId id{settings_.application_id, subtopology};
    const auto is_owed = [&](const CutMachine& machine) {
      return machine.is_partly_finished(id) &&
             (stage.phase != StageCut::Phase::idle || machine.order_of(id) != stage.order);
    };
    if (stage.phase == StageCut::Phase::releasing || cuts_->read(is_owed)) return false;
  }
  return true;
}

void Worker::release_results(std::int32_t subtopology, StageCut& stage) {
  const std::vector<OwnedTask*> active = active_tasks(subtopology);
  const Cut cut = stage.order->cut;
  // Together, so that the tasks have the same cut if the worker is paused or stopped.
  const auto is_read = [&](OwnedTask* it) { return has_read_cut(*it->shared->task, it->inputs, cut.time); };
  if (stage.phase == StageCut::Phase::reading && !std::ranges::all_of(active, is_read))
    return check_lost_input(active, stage);
  if (stage.phase == StageCut::Phase::reading && declines_cut(subtopology, stage)) return;
  stage.phase = StageCut::Phase::releasing;
  bool is_whole = true;
  for (OwnedTask* owned : active) {
    const std::lock_guard lock(owned->shared->mutex);
    Task& task = *owned->shared->task;
    owned->whole = {};
    task.end_cut();
    if (!task.has_deferred_work()) task.flush();
    is_whole = ok(owned->shared->check()) && is_whole && !task.has_deferred_work();
  }
  if (!is_whole) return run_again_in(0);
  for (OwnedTask* owned : active) {
    const std::lock_guard lock(owned->shared->mutex);
    owned->whole = cut;
    mark_result(*owned->shared, cut.number);
  }
  stage.lists_outputs = stage.lists_outputs || stage.order->lists_outputs;
  stage.phase = StageCut::Phase::reporting;
}

// No task of the stage writes before all have reported, so the high watermarks are where the output of the cut ends.
Result<Ends> Worker::list_outputs(std::int32_t subtopology, const CutOrder& order) {
  Ends ends;
  kafka::Partitions partitions;
  for (const std::size_t output : outputs_of_stage(instance_.plan, subtopology)) {
    if (!open_observer()) return std::unexpected(result_.error());
    ClusterTopic topic = topics_.topics[output];
    if (order.lists_outputs && !instance_.plan.graph.topics[output].is_internal) {
      HW_TRY(look_up(observer_.value(), "Sink", topic));
      if (topic != topics_.topics[output]) HW_TRY(check_topics());
    }
    ends[topic.name].id = topic.id;
    for (std::int32_t index = 0; index < topic.partitions; ++index) partitions.insert({topic.name, index});
  }
  if (partitions.empty()) return ends;
  for (const auto& [partition, end] : observer_.value().list_offsets(partitions, kafka::latest)) {
    HW_TRY(end);
    ends[partition.topic].raise(partition.index, *end);
  }
  return ends;
}

void Worker::report_cut(std::int32_t subtopology, StageCut& stage) {
  CutReport report = report_of(CutReport::Kind::finish, subtopology);
  report.cut = stage.order->cut;
  for (const std::size_t output : outputs_of_stage(instance_.plan, subtopology)) {
    const auto delivered = writer_->take_ends(output);
    stage.lists_outputs = stage.lists_outputs || !delivered;
    if (!delivered || delivered->empty()) continue;
    TopicEnds& ends = report.ends[topics_.topics[output].name];
    ends.id = topics_.topics[output].id;
    for (const auto& [partition, end] : *delivered) ends.raise(partition, end);
  }
  if (stage.lists_outputs) {
    Result<Ends> ends = list_outputs(subtopology, *stage.order);
    if (!ends && ok(check_topics())) run_again_in(report_retry_ms);
    if (!ends) return;
    report.ends = std::move(*ends);
  }
  for (const OwnedTask* owned : active_tasks(subtopology)) {
    if (!follows_cuts()) break;
    report.due = std::min(report.due, owned->shared->task->next_punctuation(Clock::wall_clock).value_or(max_time));
    // A later commit states the cut, if this one had nothing else to write.
    const auto is_stated = [](const TaskInput& input) { return input.finished == input.position(); };
    has_uncommitted_work_ |= (stage.shape.is_last && owned->stated != owned->whole) ||
                             !std::ranges::all_of(owned->inputs.partitions, is_stated);
  }
  cuts_->send(std::move(report));
  stage.phase = StageCut::Phase::idle;
  stage.lists_outputs = false;
  stage.changed_at = monotonic_ms();
  *has_cut_news_ = true;
}

void Worker::finish_cuts() {
  using enum StageCut::Phase;
  if (!follows_cuts()) return;
  bool has_finished = false;
  for (auto& [subtopology, part] : parts_) {
    if (!ok() || is_held() || (part.cut.phase != reading && part.cut.phase != releasing)) continue;
    release_results(subtopology, part.cut);
    has_finished = has_finished || part.cut.phase == reporting;
  }
  if (has_finished) commit();
  for (auto& [subtopology, part] : parts_)
    if (ok() && part.cut.phase == reporting) report_cut(subtopology, part.cut);
  // An order or a reset may have come while the stage was releasing.
  if (has_finished) run_again_in(0);
}

}  // namespace highwater::streams
