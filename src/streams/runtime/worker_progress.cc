// How a worker states the progress of its tasks, and waits for that of the tasks before them (docs/clients/streams.md).
#include <fmt/format.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "streams/runtime/plan_routes.h"
#include "streams/runtime/progress_observer.h"
#include "streams/runtime/repartition_merge.h"
#include "streams/runtime/time_sorter.h"
#include "streams/runtime/worker.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t min_observation_interval_ms = 10;
constexpr std::int64_t max_blocked_interval_ms = 1'000;
constexpr std::int64_t max_holding_interval_ms = 5'000;  // while only open windows depend on it
constexpr std::int64_t reported_wait_ms = 1'000;
constexpr std::int64_t min_early_commit_ms = 50;
constexpr std::int64_t max_early_commit_ms = 1'000;
constexpr std::int64_t min_backlog_records = 1'000;
constexpr std::size_t min_note_bytes = 256;
constexpr std::size_t max_note_bytes = 2'048;  // each commit repeats it for each input and store

// Cursors count unless the group's offset was moved back, and in a restored topic only below `shared_end`.
Cursors logged_cursors(const Positions& saved, const TaskInput& input, std::int64_t shared_end) {
  const auto own = saved.find(input.partition);
  Cursors cursors;
  if (own == saved.end() || own->second.offset > input.fetched) return cursors;
  if (own->second.topic_id != input.topic_id && input.fetched >= shared_end) return cursors;
  const std::string name = cursor_topic(input.partition);
  for (const auto& [lane, position] : saved)
    if (lane.topic == name) cursors[lane.index] = position.offset;
  return shared_end > 0 ? TimeSorter::cursors_below(std::move(cursors), shared_end) : cursors;
}

// The changelog has room for the lanes of any number of writers, and earlier releases look there.
bool states_cursors(const SharedTask& shared, const TaskInput& input) {
  return !input.is_internal || shared.task->subtopology().stores.empty();
}

}  // namespace

Result<void> Worker::read_statements() {
  stated_at_start_.clear();
  if (committed_at_start_.empty()) return {};
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(settings_.admin, instance_.runtime));
  // The transactions of this worker's partitions have ended.
  HW_ASSIGN(const kafka::CommittedOffsets offsets,
            admin.group_offsets_with_metadata(settings_.application_id, kafka::Admin::Pending::ignore));
  for (const auto& [partition, committed] : offsets)
    if (const auto statement = owned_.contains(partition) ? Statement::decode(committed.metadata) : std::nullopt)
      stated_at_start_[partition] = *statement;
  return {};
}

void Worker::resume_progress(OwnedTask& owned) {
  Task& task = *owned.shared->task;
  const Plan& plan = instance_.plan;
  const Subtopology& part = task.subtopology();
  Positions saved = part.stores.empty() ? logged_at_start_ : Positions();
  // A store that was added later has none.
  for (const std::size_t store : part.stores)
    if (saved.empty()) saved = decode_positions(task.store(store).inputs().value_or("")).value_or(Positions());
  open_note(owned, saved);
  TaskTime stated;
  for (TaskInput& input : owned.inputs.partitions) {
    const std::size_t topic = part.inputs[input.index];
    input.is_internal = plan.graph.topics[topic].is_internal;
    input.is_table = std::ranges::count(part.table_inputs, topic) > 0;
    input.passes_future = plan.graph.ignores_outliers;
    input.requires_order = plan.graph.topics[topic].requires_order;
    input.is_stream = use_of(plan, topic) == InputUse::stream;
    const Result<std::int64_t> start = consumer_->position(input.partition);
    const std::optional<std::int32_t> writer = plan.graph.topics[topic].ordered_writer;
    if (!start && !writer) continue;  // see refresh_positions()
    if (!ok(start)) return;
    input.set_fetched(*start);
    const std::int64_t shared_end = owned.shared_ends[input.partition];
    Cursors cursors = logged_cursors(saved, input, shared_end);
    const auto found = stated_at_start_.find(input.partition);
    const bool has_stated = found != stated_at_start_.end() && input.committed == *start;
    if (has_stated) {
      stated = found->second.task;
      // After a restore, the statement is the backup's.
      if (states_cursors(*owned.shared, input) && (shared_end == 0 || cursors.empty())) cursors = found->second.cursors;
    }
    if (!writer) {
      order_mixed_input(task, input, cursors);
      continue;
    }
    // The records of tasks whose source is gone keep their lanes.
    const std::int32_t writers =
        std::max(task_count(plan.subtopologies.at(*writer), topics_), cursors.empty() ? 0 : cursors.rbegin()->first);
    const bool in_offset_order = part.stores.empty() && writers > max_stated_lanes;
    const std::int64_t horizon = input.checks_future() ? wall_clock_ms() + max_clock_skew_ms : max_time;
    input.set_merge(std::make_unique<RepartitionMerge>(RepartitionMerge::Options{writers, in_offset_order, horizon},
                                                       *start, cursors));
  }
  // A row from the future must not hide the others on their way to a lookup either.
  for (TaskInput& input : owned.inputs.partitions) {
    if (part.ordered_outputs.empty() || input.is_internal) continue;
    const InputUse use = use_of(plan, part.inputs[input.index]);
    input.is_table = input.is_table || use == InputUse::table || use == InputUse::repartitioned_table;
  }
  owned.output->resume(stated);
  owned.inputs.max_lead = max_lead(plan, task.options().subtopology);
  owned.inputs.version_delay = version_delay(plan, task.options().subtopology);
  owned.blocked_at.reset();
  owned.closing.reset();
  writers_.reset();
}

// A changelog or the PositionLog outlasts the group's offsets, and is newer than those of a backup.
void Worker::open_note(OwnedTask& owned, const Positions& saved) {
  TaskNotes* const notes = instance_.plan.graph.notes.get();
  if (notes == nullptr) return;
  std::optional<std::string> logged, stated, remembered;
  for (const TaskInput& input : owned.inputs.partitions) {
    const kafka::Partition name = note_partition(input.partition);
    if (saved.contains(input.partition)) logged = saved.contains(name) ? saved.at(name).topic_id : "";
    if (const auto found = stated_at_start_.find(input.partition); found != stated_at_start_.end())
      stated = found->second.note;
    if (input.committed >= 0 || instance_.history->position(input.partition))
      remembered = instance_.history->position(name).value_or(kafka::Position()).topic_id;
  }
  if (!stated) stated = remembered;
  std::size_t tasks = 0;
  for (const auto& [index, part] : instance_.plan.subtopologies)
    if (index != global_subtopology) tasks += static_cast<std::size_t>(task_count(part, topics_));
  const TaskOptions& options = owned.shared->task->options();
  notes->open({options.subtopology, options.partition}, logged ? logged : stated, tasks, runner_.waker());
}

void Worker::close_note(TaskId id) const {
  if (instance_.plan.graph.notes) instance_.plan.graph.notes->close({id.subtopology, id.partition});
}

void Worker::adopt_writers() {
  std::shared_ptr<const Writers> writers = instance_.writers();
  if (writers == writers_) return;
  writers_ = std::move(writers);
  *has_cut_news_ = true;
  Routes routes = describe_routes(instance_.plan, topics_, settings_.application_id, *writers_);
  has_uncommitted_work_ |= routes != routes_ && !active_inputs_.empty();
  routes_ = std::move(routes);
  for (auto& [subtopology, part] : parts_) {
    ProgressTracker::Options options{{}, *writers_, settings_.application_id, subtopology, routes_};
    const bool waits = keeps_order(instance_.plan.subtopologies.at(subtopology));
    part.has_writers = false;
    for (OwnedTask* owned : active_tasks(subtopology)) {
      for (TaskInput& input : owned->inputs.partitions) {
        const std::set<std::string>& own = routes_.at(input.partition.topic).writers.value();
        options.inputs.insert(input.partition);
        options.writers[input.partition.topic] = waits ? own : std::set<std::string>();
        const bool has_writers = waits && !own.empty();
        input.has_writers = has_writers && !input.is_gated;
        input.is_ignored =
            settings_.max_idle_ms < 0 || (has_writers && settings_.order_timeout_ms == 0 && !input.requires_order);
        input.progress = {};
        part.has_writers |= input.has_writers;
      }
    }
    part.progress.emplace(std::move(options), part.has_writers ? std::max<std::int64_t>(settings_.max_idle_ms, 0) : 0);
  }
}

kafka::CommittedOffsets Worker::state_progress() {
  adopt_writers();
  kafka::CommittedOffsets offsets;
  Statement statement{topology_hash(routes_), group_.generation(), static_cast<std::int32_t>(routes_.size())};
  for (auto& [id, owned] : tasks_) {
    if (owned.shared->role != Role::active) continue;
    const std::lock_guard lock(owned.shared->mutex);
    owned.shared->task->flush();
    statement.task = owned.output->state_time();
    if (follows_cuts()) statement.cut = owned.stated = owned.whole;
    statement.revision = instance_.plan.graph.cuts.revision;
    if (statement.task.is_unfinished) run_again_in(0);
    if (!ok(owned.shared->check())) break;
    std::size_t longest = 0;
    for (TaskInput& input : owned.inputs.partitions) {
      if (input.position() < 0 || input.partition.topic == replaced_topic_) continue;
      statement.route = routes_.at(input.partition.topic);
      statement.cursors = input.merge && states_cursors(*owned.shared, input) ? input.merge->cursors() : Cursors();
      statement.waiting = owned.inputs.waiting(*owned.shared->task, input);
      input.is_understated = !input.queue.empty() && !input.has_order_time();
      // As in TaskOutput::state_time().
      if (statement.waiting.time != max_time)
        statement.waiting.time = statement.task.newest < 0 ? -1 : std::min(statement.waiting.time, wall_clock_ms());
      input.stated_seen = input.seen;
      if (!statement.task.is_unfinished) input.finished = input.position();
      statement.finished = input.finished;
      offsets[input.partition] = {input.position(), statement.encode()};
      longest = std::max(longest, offsets[input.partition].metadata.size());
    }
    if (!instance_.plan.graph.notes) continue;
    const std::size_t room = Statement::max_bytes - std::min(longest + 1, Statement::max_bytes - min_note_bytes);
    owned.note = instance_.plan.graph.notes->text_of({id.subtopology, id.partition}, std::min(room, max_note_bytes));
    for (const TaskInput& input : owned.inputs.partitions)
      if (const auto stated = offsets.find(input.partition); stated != offsets.end())
        Statement::append_note(stated->second.metadata, owned.note);
  }
  return offsets;
}

// Each commit logs every changed row, so frequent commits would slow down a worker that is already behind.
std::int64_t Worker::commit_interval() const {
  const auto is_working = [](const auto& entry) { return entry.second.cut.phase != StageCut::Phase::idle; };
  const bool has_default_interval = settings_.backlog_commit_interval_ms > settings_.commit_interval_ms;
  // Nobody sees a part of a cut, so there a commit only shortens the recovery, and keeps a transaction from expiring.
  if (follows_cuts() && has_default_interval && std::ranges::any_of(parts_, is_working)) {
    const std::int64_t unit = settings_.backlog_commit_interval_ms;
    const std::int64_t began = writer_->transaction_began_at().value_or(monotonic_ms());
    return std::min(5 * unit, began - committed_at_ + (2 * unit));
  }
  const bool has_backlog = std::ranges::any_of(active_inputs_, [](const auto& entry) {
    const TaskInput& input = *entry.second.second;
    return input.known_end() - input.position() >= min_backlog_records;
  });
  return has_backlog ? settings_.backlog_commit_interval_ms : settings_.commit_interval_ms;
}

// The readers of an ordered topic wait for the commits of its writers. Together they may take one commit interval.
void Worker::commit_for_readers() {
  const bool is_early = instance_.options.commits_early;
  if (ordered_depth_ == 0 && !is_early) return;
  bool has_news = false;
  bool has_any_news = false;
  bool is_behind = false;
  bool has_caught_up = false;
  bool has_full_reader = false;
  for (const auto& [partition, entry] : active_inputs_) {
    const auto& [owned, input] = entry;
    has_full_reader |= input->is_internal && input->is_awaited && input->bytes() >= queue_limit();
    if (is_early && !input->is_internal) is_behind |= input->has_unfetched();
    has_any_news |= input->has_news();
    if (owned->shared->task->subtopology().ordered_outputs.empty() || !input->has_news()) continue;
    has_news = true;
    has_caught_up |= !input->has_unfetched();
  }
  if (is_early && has_any_news && !is_behind) {
    const std::int64_t early = committed_at_ + settings_.commit_interval_ms / 4 - monotonic_ms();
    if (early <= 0) return commit();
    run_again_in(early);
  }
  if (!has_news || !(has_caught_up || has_full_reader)) return;
  const std::int64_t interval =
      std::min(commit_interval() / (ordered_depth_ + 1), has_full_reader ? min_early_commit_ms : max_early_commit_ms);
  const std::int64_t delay = committed_at_ + interval - monotonic_ms();
  delay > 0 ? run_again_in(delay) : commit();
}

bool Worker::open_observer() {
  if (observer_) return true;
  Result<kafka::Admin> admin = kafka::Admin::open(settings_.impatient_admin, instance_.runtime);
  if (ok(admin)) observer_ = std::move(*admin);
  return ok();
}

void Worker::observe_writers(std::int32_t subtopology) {
  Part& part = parts_.at(subtopology);
  const std::vector<OwnedTask*> active = active_tasks(subtopology);
  if (!open_observer()) return;
  refresh_positions();
  std::vector<TaskInputs*> inputs;
  for (OwnedTask* owned : active) inputs.push_back(&owned->inputs);
  SubtopologyProgress& progress = part.progress.value();
  observe(observer_.value(), progress.tracker(), progress.begin(inputs, monotonic_ms()));
  progress.end(inputs);
  part.observed_at = monotonic_ms();
  run_again_in(0);
  for (OwnedTask* owned : active) {
    const std::lock_guard lock(owned->shared->mutex);
    Task& task = *owned->shared->task;
    for (TaskInput& input : owned->inputs.partitions) {
      if (!input.has_writers) continue;
      if (order_mixed_input(task, input, {})) ok(consumer_->seek_to(input.partition, {input.topic_id, input.fetched}));
    }
  }
}

// A task that gets no records closes the windows whose end its writers have reached.
void Worker::follow_writers(OwnedTask& owned, std::int64_t now) {
  const std::lock_guard lock(owned.shared->mutex);
  Task& task = *owned.shared->task;
  const std::optional<TaskInputs::Drained> drained = owned.inputs.drained(task);
  const std::int64_t limit = drained ? std::min(drained->bound, drained->newest) : -1;
  if (limit < task.next_closing()) return owned.closing.reset();
  if (!owned.closing) owned.closing = {limit, now + settings_.max_idle_ms};
  if (now < owned.closing->due) return;
  task.close_windows(std::min(limit, owned.closing->limit));
  owned.closing.reset();
  has_uncommitted_work_ |= task.take_closed();
}

void Worker::report_wait(const Part& part, OwnedTask& owned, std::int64_t now) {
  const TaskInputs::Block& block = owned.inputs.block();
  if (block.input == nullptr) return owned.blocked_at.reset();
  if (!owned.blocked_at) owned.stalled_at = owned.blocked_at.emplace(now);
  const std::int64_t waited = now - *owned.blocked_at;
  if (waited < reported_wait_ms) run_again_in(reported_wait_ms - waited);
  if (waited < reported_wait_ms && !settings_.has_order_timeout) return;
  const Obstacle obstacle = part.progress.value().explain(block);
  if (obstacle.text.empty()) return;
  const std::string& topic = block.input->partition.topic;
  const std::string text = fmt::format("Waiting for topic '{}': {}", topic, obstacle.text);
  const auto is_same = [&](const Wait& wait) { return wait.input == topic && wait.writer == obstacle.application; };
  for (const TaskInput& input : owned.inputs.partitions)
    if (waited >= reported_wait_ms && !input.is_empty())
      waiting_ += static_cast<std::uint64_t>(std::max<std::int64_t>(input.known_end() - input.position(), 0));
  if (waited >= reported_wait_ms && std::ranges::none_of(waits_, is_same))
    waits_.push_back({topic, obstacle.application, text, wall_clock_ms() - waited});
  if (!settings_.has_order_timeout || block.input->is_overdue) return;
  if (settings_.order_timeout_ms == 0 && block.input->requires_order) return;
  if (std::exchange(owned.stalled_offset, obstacle.offset) != obstacle.offset) owned.stalled_at = now;
  // The writer may be among them, and a memory limit must not change results.
  if (!obstacle.application.empty() && client::ReadTurn::is_anyone_waiting()) owned.stalled_at = now;
  const std::int64_t left = owned.stalled_at + settings_.order_timeout_ms - now;
  run_again_in(left);
  if (left > 0) return;
  block.input->is_overdue = true;
  if (settings_.order_timeout_ms == 0) return;  // it was not meant to wait
  instance_.warn(text +
                 ". The wait has exceeded highwater.time.order.timeout.ms, so the task continues, and may process "
                 "records out of timestamp order or drop them as late");
}

// The longer nothing happens, the less often it looks.
std::optional<std::int64_t> Worker::next_observation(const Part& part, const OwnedTask& owned) const {
  const std::int64_t shortest = std::clamp<std::int64_t>(part.has_writers ? settings_.commit_interval_ms / 16 : 0,
                                                         min_observation_interval_ms, 100);
  if (owned.inputs.needs_observation()) {
    const std::int64_t quiet = part.observed_at - owned.blocked_at.value_or(part.observed_at);
    return part.observed_at + std::clamp(quiet / 8, shortest, max_blocked_interval_ms);
  }
  const bool is_overdue = std::ranges::any_of(owned.inputs.partitions, &TaskInput::is_overdue);
  if (!is_overdue && (!part.has_writers || owned.shared->task->next_closing() == max_time ||
                      !std::ranges::all_of(owned.inputs.partitions, &TaskInput::is_empty)))
    return std::nullopt;
  return part.observed_at + std::clamp((part.observed_at - active_at_) / 8, 4 * shortest, max_holding_interval_ms);
}

void Worker::serve_waits() {
  waits_.clear();
  waiting_ = 0;
  is_observing_ = false;
  if (is_held() || follows_cuts()) return;
  commit_for_readers();
  for (auto& [subtopology, part] : parts_) {
    const std::int64_t now = monotonic_ms();
    const std::vector<OwnedTask*> active = active_tasks(subtopology);
    std::int64_t due = max_time;
    for (OwnedTask* owned : active) {
      report_wait(part, *owned, now);
      due = std::min(due, next_observation(part, *owned).value_or(max_time));
    }
    if (due == max_time || !ok()) continue;
    is_observing_ = true;
    run_again_in(due - now);
    if (due > now) continue;
    observe_writers(subtopology);
    for (OwnedTask* owned : active)
      if (ok() && part.has_writers) follow_writers(*owned, now);
  }
}

void Worker::serve_merges() {
  for (const auto& [partition, entry] : active_inputs_) {
    TaskInput& input = *entry.second;
    if (is_held() || !input.take_seek()) continue;
    if (!ok(consumer_->seek_to(partition, {input.topic_id, input.fetched}))) return;
    run_again_in(0);
  }
}

}  // namespace highwater::streams
