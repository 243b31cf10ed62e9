#include "streams/runtime/instance.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>

#include "common/foundation/base/reader_share.h"

namespace highwater::streams {
namespace {

void add_health(Status& status, const JobHealth& health) {
  const supervisor::Status& job = health.status;
  if (!status.error) status.error = health.error;
  status.retries += static_cast<std::uint64_t>(job.retries);
  if (job.last_progress_time && job.last_progress_time->ms > status.last_progress_time)
    status.last_progress_time = job.last_progress_time->ms;
  if (job.last_error_time && job.last_error_time->ms > status.last_error_time) {
    status.last_error_time = job.last_error_time->ms;
    status.last_error = job.last_error;
  }
}

// Each checkpoint opens a database, and on a slow disk those of all workers overlap. So they take turns while memory is
// short. The holder of a turn waits for nothing but the disk.
std::unique_lock<std::mutex> take_database_turn() {
  static std::array<std::mutex, 8> turns;
  static std::atomic<std::size_t> next = 0;
  if (!service_gauge().has_reached(MemoryPressure::shrink_caches)) return {};
  const kafka::BlockingScope blocking;
  return std::unique_lock(turns.at(next++ % turns.size()));
}

}  // namespace

std::int64_t monotonic_ms() {
  return std::chrono::duration_cast<Milliseconds>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

std::int64_t wall_clock_ms() {
  return std::chrono::duration_cast<Milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count();
}

Result<void> SharedTask::check() const {
  const std::optional<Error>& error = task->error();
  if (!error) return {};
  return failure(storage && storage->is_invalid() ? Error::Kind::closed : Error::Kind::config, error->text);
}

std::vector<Store*> SharedTask::stores() const {
  std::vector<Store*> all;
  for (const std::size_t index : task->subtopology().stores) all.push_back(&task->store(index));
  return all;
}

std::size_t SharedTask::cached_bytes() const {
  std::size_t bytes = 0;
  for (const std::size_t index : task->subtopology().stores) bytes += task->store(index).cached_bytes();
  return bytes;
}

Result<void> SharedTask::checkpoint() const {
  if (!storage || task->error()) return check();
  const auto turn = take_database_turn();
  for (Store* store : stores()) {
    store->drop_expired();
    store->save();
  }
  if (!storage->is_open()) return check();
  const kafka::BlockingScope blocking;
  if (const Result<void> flushed = storage->flush(); !flushed) task->fail(flushed.error().text);
  if (!task->error()) storage->close_if_crowded();
  return check();
}

Result<std::shared_ptr<SharedTask>> Instance::open_task(TaskId id, const TopicLayout& topics, TaskHost& host) {
  auto shared = std::make_shared<SharedTask>();
  if (const std::lock_guard lock(mutex_); !tasks_.emplace(id, shared).second) return nullptr;
  const Subtopology& part = plan.subtopologies.at(id.subtopology);
  Result<std::unique_ptr<DiskStorage>> storage;
  const auto turn = take_database_turn();
  if (!part.stores.empty()) {
    std::string identity = "1";
    for (const std::size_t store : part.stores)
      identity += " " + plan.graph.stores[store].name + ":" + topics.changelogs[store].id;
    if (id.subtopology == global_subtopology)
      for (const std::size_t input : part.inputs) identity += " " + topics.topics[input].id;
    const kafka::BlockingScope blocking;
    storage = DiskStorage::open(directory->path_of(id), std::move(identity), options.memory->block_cache(),
                                settings.compaction_interval_ms);
  }
  if (!storage) {
    close_task(id);
    return std::unexpected(storage.error());
  }
  const std::lock_guard lock(shared->mutex);
  shared->storage = std::move(*storage);
  shared->task = std::make_unique<Task>(plan,
                                        TaskOptions{.subtopology = id.subtopology,
                                                    .partition = id.partition,
                                                    .storage = shared->storage.get(),
                                                    .combines_updates = settings.cache_bytes > 0,
                                                    .on_error = options.on_error,
                                                    .skips_versions = settings.skips_versions,
                                                    .is_exactly_once = settings.is_exactly_once},
                                        host);
  if (shared->storage) shared->storage->close_if_crowded();
  return shared;
}

void Instance::close_task(TaskId id) {
  if (const auto shared = find_task(id)) {
    const std::lock_guard lock(shared->mutex);
    shared->role = TaskStatus::Role::standby;
    shared->task.reset();
    shared->storage.reset();
  }
  const std::lock_guard lock(mutex_);
  tasks_.erase(id);
  unused_since_.erase(id);
}

std::shared_ptr<SharedTask> Instance::find_task(TaskId id) const {
  const std::lock_guard lock(mutex_);
  const auto found = tasks_.find(id);
  return found == tasks_.end() ? nullptr : found->second;
}

bool Instance::remove_unused_state() {
  const std::int64_t now = monotonic_ms();
  bool is_any_left = false;
  for (const TaskId id : directory->tasks()) {
    const std::lock_guard lock(mutex_);
    if (tasks_.contains(id)) continue;
    // After a failure the next call tries again.
    if (state_locked() != State::running ||
        now - unused_since_.emplace(id, now).first->second < settings.cleanup_delay_ms || !directory->remove(id))
      is_any_left = true;
  }
  return is_any_left;
}

void Instance::set_writers(Writers writers) {
  for (const auto& [topic, applications] : settings.writers)
    writers[topic].insert(applications.begin(), applications.end());
  {
    const std::lock_guard lock(mutex_);
    if (writers_ && *writers_ == writers) return;
    writers_ = std::make_shared<const Writers>(std::move(writers));
  }
  wake_jobs();
}

std::shared_ptr<const Writers> Instance::writers() const {
  const std::lock_guard lock(mutex_);
  return writers_;
}

void Instance::set_assignment(std::vector<ThreadInfo> threads) {
  const std::lock_guard lock(mutex_);
  assignment_ = std::move(threads);
}

Result<Location> Instance::locate(TaskId id) const {
  if (id.subtopology == global_subtopology) return Location{.is_local = true, .active = settings.server};
  const std::lock_guard lock(mutex_);
  if (assignment_.empty() || is_stopping_)
    return failure(Error::Kind::unreachable,
                   "The application has no partition assignment now: it is starting, rebalancing or stopping");
  Location location{.partition = id.partition};
  for (const ThreadInfo& thread : assignment_) {
    const auto found = thread.tasks.find(id);
    if (found == thread.tasks.end()) continue;
    if (found->second == Affinity::active) {
      location.active = thread.server;
      location.is_local = thread.process == directory->process_id();
    } else {
      location.standbys.push_back(thread.server);
    }
  }
  return location;
}

void Instance::publish(std::int64_t job, JobStatus status, const TaskCounters& added) {
  std::unique_lock lock(mutex_);
  JobStatus& known = jobs_[job];
  const bool has_changed = status.state != known.state;
  known = std::move(status);
  counters_ += added;
  lock.unlock();
  if (!has_changed) return;
  if (job == global_job) wake_jobs();
  announce_change();
}

void Instance::publish_health(std::int64_t job, JobHealth health) {
  std::unique_lock lock(mutex_);
  JobHealth& known = health_[job];
  const bool has_changed = health.error.value_or(Error()).text != known.error.value_or(Error()).text;
  known = std::move(health);
  lock.unlock();
  if (has_changed) announce_change();
}

void Instance::announce_change() const {
  changed_.notify_all();
  if (options.on_change) options.on_change();
}

void Instance::warn(const std::string& text) const {
  if (options.on_warning) return options.on_warning(text);
  std::fprintf(stderr, "highwater streams: %s: %s\n", settings.application_id.c_str(), text.c_str());
}

void Instance::give_up_position_log(const Error& cause) {
  if (!logs_positions.exchange(false)) return;
  warn("Cannot store input positions in topic '" + layout.position_log.name +
       "', so records may be processed again if a source is restored from a backup: " + cause.text);
}

State Instance::state_locked() const {
  if (failure_) return State::failed;
  if (is_closed_) return State::closed;
  State state = State::paused;
  for (const auto& [index, job] : jobs_) state = std::min(state, job.state);
  return state;
}

Status Instance::status() const {
  const std::lock_guard lock(mutex_);
  Status status{.state = state_locked(),
                .error = failure_,
                .consumed = counters_.consumed,
                .produced = counters_.produced,
                .dropped = counters_.dropped,
                .errors = counters_.errors,
                .restored = restored,
                .commits = commits,
                .late = counters_.late,
                .drops = counters_.drops,
                .out_of_order = counters_.out_of_order,
                .missed_lookups = counters_.missed_lookups,
                .outliers = counters_.outliers};
  for (const auto& [index, health] : health_) add_health(status, health);
  for (const auto& [index, job] : jobs_) {
    status.cache_bytes += job.cache_bytes;
    status.waiting += job.waiting;
    for (const Held& held : job.held) add_held(status.held, held);
    status.waits.insert(status.waits.end(), job.waits.begin(), job.waits.end());
    status.tasks.insert(status.tasks.end(), job.tasks.begin(), job.tasks.end());
  }
  for (const TaskStatus& task : status.tasks)
    for (const InputStatus& input : task.inputs)
      if (input.position >= 0) status.lag += std::max<std::int64_t>(input.end - input.position, 0);
  return status;
}

bool Instance::wait(State state, Milliseconds limit) const {
  const kafka::BlockingScope blocking;
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, std::min<Milliseconds>(limit, std::chrono::years(100)),
                    [&] { return state_locked() == state || state_locked() >= State::failed; });
  return state_locked() == state;
}

bool Instance::has_global_tables_loaded() const {
  const std::lock_guard lock(mutex_);
  const auto global = jobs_.find(global_job);
  return global == jobs_.end() || global->second.state >= State::running;
}

void Instance::wake_jobs() const {
  for (const std::function<void()>& wake : wakers) wake();
}

void Instance::stop(const std::optional<Error>& error) {
  {
    const std::lock_guard lock(mutex_);
    if (!failure_) failure_ = error;
    is_stopping_ = true;
  }
  wake_jobs();
  if (error) announce_change();
}

void Instance::mark_closed() {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(is_closed_, true)) return;
    directory.reset();
  }
  announce_change();
}

}  // namespace highwater::streams
