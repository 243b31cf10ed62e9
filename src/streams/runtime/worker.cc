#include "streams/runtime/worker.h"

#include <algorithm>

#include "common/foundation/base/try.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t step_ms = 10;    // then other jobs get the thread
constexpr std::int64_t round_ms = 200;  // of all tasks
constexpr std::int64_t min_slice_ms = 5;
constexpr std::int64_t paused_listing_interval_ms = 1'000;
constexpr std::int64_t topic_check_interval_ms = 10'000;  // while records come
constexpr int batch_records = 2'000;
constexpr std::size_t queued_bytes_per_worker = 32 << 20;

}  // namespace

Result<Milliseconds> Worker::step() {
  if (!consumer_) connect();
  const std::int64_t end = monotonic_ms() + step_ms;
  do {
    delay_ = kafka::Task::until_woken;
    for (const auto part :
         {&Worker::adopt_writers,    &Worker::follow_turn,       &Worker::update_pauses,      &Worker::poll,
          &Worker::apply_assignment, &Worker::restore,           &Worker::take_orders,        &Worker::mark_cuts,
          &Worker::process,          &Worker::ask_for_cuts,      &Worker::finish_cuts,        &Worker::serve_waits,
          &Worker::serve_merges,     &Worker::follow_wall_clock, &Worker::close_idle_windows, &Worker::update_pauses,
          &Worker::limit_memory,     &Worker::run_timers,        &Worker::trim_snapshots,     &Worker::fill_indexes})
      if (ok()) (this->*part)();
  } while (ok() && delay_ == kafka::Task::at_once && monotonic_ms() < end);
  if (ok()) refresh_positions();
  publish();
  if (!ok() && writer_) return std::unexpected(writer_->reconsider(result_.error()));
  HW_TRY(result_);
  update_health();
  return delay_;
}

Result<void> Worker::finish() {
  if (!writer_) return {};
  checkpoint();
  publish();
  return result_;
}

void Worker::update_pauses() {
  if (is_paused_ != must_pause()) {
    is_paused_ = !is_paused_;
    restart_timeouts();
    commit();
    // Its stages join again, because their orders may be old.
    for (auto& [index, part] : parts_)
      if (!is_paused_ && !pause_requested_at_ && part.cut.phase <= StageCut::Phase::reading) part.cut = {};
    *has_cut_news_ = true;
    // No task may seem to have caught up.
    if (!is_paused_ && std::ranges::any_of(tasks_, [](const auto& entry) { return entry.second.inputs.buffers_all; }))
      refresh_ends();
    run_again_in(0);
  }
  const std::size_t limit = queue_limit();
  for (const auto& [partition, entry] : active_inputs_) {
    TaskInput& input = *entry.second;
    const bool pauses = is_paused_ || (input.bytes() > (input.is_paused ? limit / 4 : limit) && !input.must_read());
    if (std::exchange(input.is_paused, pauses) == pauses) continue;
    ok(pauses ? consumer_->pause({partition}) : consumer_->resume({partition}));
    run_again_in(0);
  }
}

std::size_t Worker::queue_limit() const {
  return std::clamp<std::size_t>(queued_bytes_per_worker / (active_inputs_.size() + 1), 256 << 10, 4 << 20);
}

TimeSlice Worker::time_slice() const {
  return {monotonic_ms, std::max(round_ms / (std::ssize(tasks_) + 1), min_slice_ms)};
}

void Worker::poll() {
  if (const std::int64_t wait = next_poll_ - monotonic_ms(); wait > 0) return run_again_in(wait);
  const Result<kafka::Records> records = consumer_->poll(Milliseconds(0));
  // What was read from a deleted topic cannot be read again. But a broker with old metadata can make a topic seem
  // deleted, so exactly-once must not commit results without its offsets.
  if (!replaced_topic_.empty() && !settings_.is_exactly_once) checkpoint();
  if (!ok(records)) return;
  if (records->empty()) return refresh_positions();
  run_again_in(0);
  active_at_ = monotonic_ms();
  // Nothing tells a producer that its topic was replaced. No transaction is open here.
  if (!has_uncommitted_work_ && active_at_ - topics_checked_at_ >= topic_check_interval_ms && !ok(check_topics()))
    return;
  if (!may_take(*records)) return;
  for_each_run(*records, [this](const kafka::Partition& partition, std::span<const kafka::Received> run) {
    const auto [task, input] = active_inputs_.at(partition);
    if (input->checks_future())
      expire_future(*task, active_at_);  // which rows are from the future depends on the clock
    input->probes.note_records(active_at_);
    run = input->pass_gate(run);
    if (run.empty()) return;
    const std::lock_guard lock(task->shared->mutex);
    add_input(*task, *input, run, time_slice());
  });
}

void Worker::process_subtopology(std::int32_t subtopology, std::int64_t now) {
  const std::vector<OwnedTask*> active = active_tasks(subtopology);
  const bool aligns = active.size() > 1 && is_aligned(subtopology);
  for (OwnedTask* owned : active) {
    owned->inputs.buffers_all = aligns || marks_since_ || !owned->shared->task->subtopology().ordered_outputs.empty();
    owned->inputs.clear_blocks();
    if (owned->inputs.buffers_all || instance_.plan.graph.ignores_outliers || instance_.options.commits_early)
      for (TaskInput& input : owned->inputs.partitions)
        input.lag = input.is_gated ? std::max<std::int64_t>(input.end - input.fetched, 0)
                                   : consumer_->lag(input.partition).value_or(0);
    limit_ordered_time(*owned);
    expire_future(*owned, now);
  }
  if (is_held()) return;
  if (aligns) process_aligned(subtopology, active, now);
  for (OwnedTask* owned : active) {
    if (!aligns) {
      const std::lock_guard lock(owned->shared->mutex);
      TimeSlice slice = time_slice();
      if (owned->inputs.process(*owned->shared->task, now, settings_.max_idle_ms, slice, batch_records) ==
          TaskInputs::Outcome::has_more)
        run_again_in(0);
    }
    if (const auto until = owned->inputs.idle_until(settings_.max_idle_ms); until && *until > now)
      run_again_in(*until - now);
    for (const TaskInput& input : owned->inputs.partitions)
      if (const auto due = input.probes.due(); due && input.is_jump) run_again_in(*due - now);
  }
}

void Worker::resume_work(OwnedTask& owned) {
  Task& task = *owned.shared->task;
  if (!task.has_deferred_work()) return;
  TimeSlice slice = time_slice();
  do {
    task.resume_work();
  } while (task.has_deferred_work() && !slice.is_over());
  // Otherwise every commit of a busy task could find it unfinished, and its readers would wait forever.
  const auto is_stated = [](const TaskInput& input) { return input.finished == input.committed; };
  if (!task.has_deferred_work() && !follows_cuts() && !std::ranges::all_of(owned.inputs.partitions, is_stated))
    task.request_commit();
  has_uncommitted_work_ = has_uncommitted_input_ = true;
  active_at_ = monotonic_ms();
  run_again_in(0);
}

void Worker::process() {
  const std::int64_t now = monotonic_ms();
  const std::int64_t wall_clock = wall_clock_ms();
  bool wants_commit = false;
  std::size_t cached_bytes = 0;
  Result<void> record_failure;
  for (const auto& [subtopology, part] : parts_) process_subtopology(subtopology, now);
  for (auto& [id, owned] : tasks_) {
    const std::lock_guard lock(owned.shared->mutex);
    Task& task = *owned.shared->task;
    const bool awaits_order = follows_cuts() && parts_.at(id.subtopology).cut.phase == StageCut::Phase::idle;
    if (owned.shared->role == Role::active && !is_held() && !awaits_order) {
      const std::int64_t clock = task.clock();
      has_uncommitted_work_ |= task.punctuate(Clock::wall_clock, clock);
      // A later time needs another cut.
      if (const auto due = task.next_punctuation(Clock::wall_clock); due && (!follows_cuts() || *due <= clock))
        run_again_in(*due - clock);
      resume_work(owned);
      wants_commit |= task.take_commit_request();
    }
    if (task.counters().consumed > 0) {
      has_uncommitted_work_ = has_uncommitted_input_ = true;
      processed_at_ = now;
      note_activity(owned, now);
      if (!task.watermark().due()) current_at_ = wall_clock;
      owned.blocked_at.reset();
    }
    if (owned.shared->has_open_storage()) checkpoint_timer_.arm(now);
    cached_bytes += owned.shared->cached_bytes();
    counters_ += std::exchange(task.counters(), {});
    if (task.has_failed_cleanly() && !settings_.is_exactly_once) {
      record_failure = owned.shared->check();
      task.error().reset();
    }
    ok(owned.shared->check());
  }
  memory_.update(cached_bytes);
  // Otherwise each new start would write the results before that record again.
  if (!record_failure) commit();
  if (!ok(record_failure) || !ok(writer_->check())) return;
  if (wants_commit) commit();
}

// The consumer's position also passes transaction markers and aborted records.
void Worker::refresh_positions() {
  if (const TaskNotes* notes = instance_.plan.graph.notes.get(); notes != nullptr && !active_inputs_.empty()) {
    const std::uint64_t edits = notes->edits;
    has_uncommitted_work_ |= std::exchange(seen_note_edits_, edits) != edits;
  }
  for (const auto& [partition, entry] : active_inputs_) {
    if (!ok()) return;
    if (partition.topic == replaced_topic_) continue;
    const Result<std::int64_t> position = consumer_->position(partition);
    // A start that was left to auto.offset.reset is known, or fails, only in a later poll.
    if (!position && entry.second->fetched < 0) continue;
    if (!ok(position)) return;
    entry.second->set_fetched(*position);
    if (entry.second->is_gated)
      entry.second->available = std::max(entry.second->available, *position + consumer_->lag(partition).value_or(0));
    has_uncommitted_work_ |= entry.second->has_news();
  }
}

void Worker::refresh_ends() {
  refresh_positions();
  if (!ok() || active_inputs_.empty()) return;
  Result<kafka::Offsets> ends = consumer_->offsets_for(owned_, kafka::latest);
  if (!ok(ends)) return;
  for (const auto& [partition, entry] : active_inputs_)
    (entry.second->is_gated ? entry.second->available : entry.second->end) = (*ends)[partition];
  ends_listed_at_ = monotonic_ms();
}

void Worker::commit() {
  if (!ok()) return;
  refresh_positions();
  const kafka::CommittedOffsets offsets = ok() && has_uncommitted_work_ ? state_progress() : kafka::CommittedOffsets();
  Positions positions;
  for (const auto& [partition, entry] : active_inputs_)
    if (entry.second->position() >= 0) positions[partition] = {entry.second->topic_id, entry.second->position()};
  for (const auto& [id, task] : tasks_)
    if (task.shared->role == Role::active) positions.insert(task.kept.begin(), task.kept.end());
  Positions logged = positions;
  for (const auto& [partition, entry] : active_inputs_) {
    if (!instance_.plan.graph.notes) break;
    // The local history only overwrites, so it gets an empty note too.
    const kafka::Position& note = positions[note_partition(partition)] = {entry.first->note, 0};
    if (!note.topic_id.empty()) logged[note_partition(partition)] = note;
  }
  for (const auto& [partition, entry] : active_inputs_)
    if (entry.second->merge)
      for (const auto& [lane, offset] : entry.second->merge->cursors())
        logged[{cursor_topic(partition), lane}].offset = offset;
  if (ok() && has_uncommitted_work_) log_positions(logged);
  if (ok() && has_uncommitted_work_ && ok(writer_->commit(tasks_in(Role::active), offsets, logged))) {
    for (const auto& [partition, entry] : active_inputs_) entry.second->committed = entry.second->position();
    instance_.history->note_commit(positions);
    has_uncommitted_work_ = false;
    if (std::exchange(has_uncommitted_input_, false)) runner_.on_progress();
    checkpoint_timer_.arm(monotonic_ms());
    cleanup_timer_.arm(monotonic_ms());
    ask_for_mark();
  }
  committed_at_ = monotonic_ms();
  commit_timer_.reset(committed_at_);
}

void Worker::checkpoint() {
  commit();
  for (const auto& [id, task] : tasks_)
    if (const std::lock_guard lock(task.shared->mutex); ok()) ok(task.shared->checkpoint());
  if (ok()) ok(instance_.history->save());
  checkpoint_timer_.reset(monotonic_ms());
}

void Worker::close_unused_storage() {
  const std::int64_t now = monotonic_ms();
  const bool is_idle = now - active_at_ >= std::max<std::int64_t>(settings_.checkpoint_interval_ms / 2, 1'000);
  if (is_idle && !is_observing_) observer_.reset();
  if (observer_ && !is_observing_) checkpoint_timer_.arm(now);
  for (const auto& [id, task] : tasks_) {
    const std::lock_guard lock(task.shared->mutex);
    if (ok() && is_idle && task.shared->storage) task.shared->storage->close_if_unused();
    if (task.shared->has_open_storage()) checkpoint_timer_.arm(now);
  }
}

void Worker::limit_memory() {
  if (!memory_.must_shrink() || borrows_cache()) return;
  commit();
  if (!ok()) return;
  std::size_t remaining = 0;
  std::size_t stores = 0;
  for (const auto& [id, task] : tasks_) {
    const std::lock_guard lock(task.shared->mutex);
    for (Store* store : task.shared->stores()) {
      store->drop_expired();
      remaining += store->cached_bytes();
      ++stores;
    }
  }
  if (remaining < memory_.bytes() / 3 * 2) return run_again_in(0);
  spill_snapshots();
  checkpoint();
  std::size_t kept = 0;
  for (const auto& [id, task] : tasks_) {
    const std::lock_guard lock(task.shared->mutex);
    // Small stores stay complete, so that their lookups never reach the disk.
    for (Store* store : task.shared->stores())
      if (ok() && store->cached_bytes() * stores * 4 >= remaining) store->evict();
    kept += task.shared->cached_bytes();
  }
  if (kept < remaining) run_again_in(0);
}

// Returns false if it must be repeated.
bool Worker::purge_repartition_topics() {
  kafka::Offsets offsets;
  for (const auto& [partition, entry] : active_inputs_) {
    const std::size_t topic = entry.first->shared->task->subtopology().inputs[entry.second->index];
    if (instance_.plan.graph.topics[topic].is_internal && entry.second->committed > 0)
      offsets[partition] = entry.second->committed;
  }
  if (offsets.empty() || offsets == purged_) return true;
  commit();  // no transaction stays open while this waits
  Result<kafka::Admin> admin = kafka::Admin::open(settings_.impatient_admin, instance_.runtime);
  const Result<kafka::Offsets> purged = admin ? admin->delete_records(offsets) : std::unexpected(admin.error());
  if (purged) {
    purged_ = offsets;
  } else {
    instance_.warn("Cannot purge the repartition topics: " + purged.error().text);
  }
  return purged.has_value() || !purged.error().is_transient();
}

void Worker::run_timers() {
  const std::int64_t now = monotonic_ms();
  if (commit_timer_.is_due(now) && now - committed_at_ < commit_interval()) commit_timer_.reset(now);
  if (has_uncommitted_work_) commit_timer_.arm(now);
  if (commit_timer_.is_due(now)) commit();
  if (checkpoint_timer_.is_due(now)) {
    checkpoint();
    close_unused_storage();
  }
  if (ok() && cleanup_timer_.is_due(now)) {
    cleanup_timer_.reset(now);
    const bool is_purged = purge_repartition_topics();
    if (instance_.remove_unused_state() || !is_purged) cleanup_timer_.arm(now);
  }
  // Listing offsets would block while a broker is unreachable.
  if (ok() && is_paused_ && !obstacle_ && served_lag_requests_ != instance_.lag_requests) {
    const std::int64_t delay = ends_listed_at_ + paused_listing_interval_ms - now;
    if (delay > 0) {
      run_again_in(delay);
    } else {
      served_lag_requests_ = instance_.lag_requests;
      refresh_ends();
    }
  }
  for (const IntervalTimer* timer : {&commit_timer_, &checkpoint_timer_, &cleanup_timer_})
    if (const std::optional<std::int64_t> due = timer->due()) run_again_in(*due - monotonic_ms());
}

void Worker::update_health() {
  std::optional<Error> trouble = consumer_->trouble();
  if (trouble && is_missing_topic(*trouble) && lacks_source()) trouble.reset();
  if (!trouble) trouble = restorer_.trouble();
  if (!trouble && cuts_ != nullptr) trouble = cuts_->trouble();
  if (trouble || obstacle_) runner_.set_obstacle(obstacle_ = std::move(trouble));
  const auto is_done = [](const auto& entry) { return entry.second.second->committed >= entry.second.second->end; };
  if (state_ == State::running && (is_paused_ || std::ranges::all_of(active_inputs_, is_done))) runner_.on_success();
}

void Worker::publish() {
  JobStatus status{.state = state_ == State::running && is_paused_ ? State::paused : state_,
                   .cache_bytes = memory_.bytes(),
                   .waits = waits_,
                   .waiting = waiting_};
  for (const auto& [id, task] : tasks_) {
    TaskStatus entry{id.subtopology, id.partition, task.shared->role, restorer_.lag(*task.shared)};
    for (const TaskInput& input : task.inputs.partitions) {
      const std::int64_t end = std::max(
          input.end, input.is_gated ? input.available : input.fetched + consumer_->lag(input.partition).value_or(0));
      // A task with deferred work, or with the results of a cut that has not ended, has not caught up.
      const bool is_unfinished = task.shared->task->has_deferred_work() ||
                                 (task.shared->task->is_within_cut() && input.finished < input.position());
      const std::int64_t limit = is_unfinished && end > 0 ? end - 1 : max_time;
      entry.inputs.push_back(
          {input.partition, std::min(input.position(), limit), std::min(input.committed, limit), end});
    }
    status.tasks.push_back(std::move(entry));
    if (task.shared->role == Role::active) task.shared->task->list_held(status.held);
    counters_ += std::exchange(task.shared->task->counters(), {});
  }
  instance_.publish(index_, std::move(status), std::exchange(counters_, {}));
}

}  // namespace highwater::streams
