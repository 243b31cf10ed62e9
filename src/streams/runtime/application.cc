// The public Application: starts and stops the jobs, and answers queries.
#include <fmt/format.h>

#include <csignal>
#include <list>

#include "client/internal/partitioner.h"
#include "common/foundation/base/reader_share.h"
#include "common/foundation/base/try.h"
#include "streams/operators/query.h"
#include "streams/runtime/global_tables.h"
#include "streams/runtime/worker.h"
#include "streams/state/indexes.h"

namespace highwater::streams {

class ApplicationBody {
 public:
  Instance instance;

  explicit ApplicationBody(kafka::Runtime runtime) : instance(std::move(runtime)) {}
  ~ApplicationBody() { close(); }

  void start_jobs() {
    const auto& parts = instance.plan.subtopologies;
    if (parts.contains(global_subtopology))
      runners_.emplace_back(instance, Instance::global_job,
                            [this](JobRunner& runner) { return create_global_updater(instance, runner); });
    for (std::int64_t index = 0; parts.contains(0) && index < instance.settings.threads; ++index)
      runners_.emplace_back(instance, index, [this, index](JobRunner& runner) -> std::unique_ptr<Job> {
        return std::make_unique<Worker>(instance, runner, index);
      });
    for (const JobRunner& runner : runners_) instance.wakers.push_back(runner.waker());
    for (const StoreDefinition& store : instance.plan.graph.stores)
      for (const std::function<void()>& wake : instance.wakers)
        if (store.indexes) store.indexes->on_change(wake);
    instance.wake_jobs();
  }

  void set_paused(bool is_paused) {
    if (instance.is_paused.exchange(is_paused) != is_paused) instance.wake_jobs();
  }

  void close() {
    const std::lock_guard lock(closing_);
    instance.stop();
    for (JobRunner& runner : runners_) runner.close();
    instance.close_task({global_subtopology, 0});
    instance.mark_closed();
  }

  std::int32_t partition_count(std::size_t store) const {
    return std::max(instance.layout.changelogs[store].partitions, 1);
  }
  TaskId task_of(std::size_t store, std::int32_t partition) const {
    return {instance.plan.graph.stores[store].subtopology, partition};
  }
  std::int32_t partition_of(std::size_t store, std::string_view key) const {
    return client::partition_of_key(as_bytes(key), partition_count(store));
  }

  Result<PagePtr> next_page(std::size_t index, std::int32_t partition, const Query& query, const OrderedRead& how,
                            Cursor& cursor, EntryPage& page) const {
    const auto absent = [&] {
      return failure(Error::Kind::unreachable,
                     fmt::format("Partition {} of store '{}' is not available on this instance now", partition,
                                 instance.plan.graph.stores[index].name));
    };
    const auto shared = instance.find_task(task_of(index, partition));
    if (!shared) return absent();
    const std::unique_lock lock =
        how.never_waits ? std::unique_lock(shared->mutex, std::try_to_lock) : std::unique_lock(shared->mutex);
    if (!lock || !shared->task) return absent();
    Store& store = shared->task->store(index);
    const bool is_active = shared->role == TaskStatus::Role::active;
    const bool has_stop = store.has_snapshot(cursor.stop);
    if ((!has_stop && !query.allows_stale && !is_active) || store.is_converting()) return absent();
    if ((cursor.stop != 0 && !has_stop && is_active) ||
        (!cursor.index.empty() && !(has_stop && store.has_index(cursor.index, cursor.stop))))
      return failure(Error::Kind::timed_out, fmt::format("Partition {} has no snapshot of that cut", partition));
    if (!has_stop) cursor.stop = 0;  // a standby replica knows no cuts
    const bool was_open = shared->has_open_storage();
    const bool avoids_disk = how.never_waits && shared->storage;
    if (avoids_disk) shared->storage->avoid_disk();
    PagePtr kept =
        store.read_page(cursor, how.pages && !avoids_disk ? PageUse{how.pages, monotonic_ms()} : PageUse(), page);
    const bool is_whole = !avoids_disk || shared->storage->allow_disk();
    // Reads can open databases faster than their owners close them. One that was closed has nothing to flush.
    if (!was_open && shared->has_open_storage() &&
        service_gauge().has_reached(cursor.is_done ? MemoryPressure::throttle : MemoryPressure::refuse_new))
      shared->storage->close_if_crowded();
    // Its idle owner must close the database again, or act on the error.
    if (shared->has_open_storage() != was_open || shared->task->error()) instance.wake_jobs();
    if (shared->task->error() || !is_whole) return absent();
    return kept;
  }

  Result<std::vector<std::int32_t>> partitions_for(std::size_t store, const Query& query, NullableBytes key) const {
    if (query.partition) return std::vector{*query.partition};
    if (key) return std::vector{partition_of(store, *key)};
    std::vector<std::int32_t> local;
    for (std::int32_t partition = 0; partition < partition_count(store); ++partition) {
      const Result<Location> location = instance.locate(task_of(store, partition));
      if (!location) return std::unexpected(location.error());
      if (location->is_local || (query.allows_stale && instance.find_task(task_of(store, partition))))
        local.push_back(partition);
    }
    return local;
  }

 private:
  std::mutex closing_;
  std::list<JobRunner> runners_;
};

std::shared_ptr<MemoryPool> create_memory_pool(std::size_t cache_bytes, std::size_t storage_bytes) {
  return std::make_shared<MemoryPool>(cache_bytes, storage_bytes);
}

Application::Application(std::unique_ptr<ApplicationBody> body) : body_(std::move(body)) {}
Application::Application(Application&&) noexcept = default;
Application& Application::operator=(Application&&) noexcept = default;
Application::~Application() = default;

Result<Application> Application::start(const Graph& graph, const Config& config, ApplicationOptions options) {
  HW_ASSIGN(Settings settings, Settings::read(config));
  HW_ASSIGN(Plan plan, Plan::create(graph.body()));
  if (!options.runtime) {
    // Operators may block, so each job gets a thread when it needs one.
    HW_ASSIGN(options.runtime,
              kafka::Runtime::open({.active_threads = static_cast<std::size_t>(settings.threads) + 1}));
  }
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(settings.admin, *options.runtime));
  HW_ASSIGN(TopicLayout layout, TopicLayout::prepare(admin, plan, settings));
  HW_ASSIGN(auto directory, StateDirectory::lock(settings.directory));
  auto history = std::make_unique<TopicHistory>(settings.directory);
  HW_TRY(history->adopt(admin, *options.runtime, plan, settings, layout));
  if (!options.memory)
    options.memory = create_memory_pool(static_cast<std::size_t>(settings.cache_bytes),
                                        static_cast<std::size_t>(settings.block_cache_bytes));
  for (const auto& [partition, offset] : options.start_offsets)
    options.start_positions.insert({partition, {"", offset}});
  // Readers take the high watermark for the end of what a commit covers.
  const bool raises_acks = settings.producer.contains("acks") && settings.producer.at("acks") == "1";
  if (raises_acks) settings.producer["acks"] = "all";
  auto body = std::make_unique<ApplicationBody>(*options.runtime);
  Instance& instance = body->instance;
  instance.is_paused = options.starts_paused;
  instance.logs_positions = needs_position_log(plan, settings);
  instance.plan = std::move(plan);
  instance.settings = std::move(settings);
  instance.layout = std::move(layout);
  instance.options = std::move(options);
  instance.set_writers(instance.options.writers);
  instance.directory = std::move(directory);
  instance.history = std::move(history);
  if (raises_acks) instance.warn("Using acks=all instead of acks=1, so that consumers miss no results");
  body->start_jobs();
  return Application(std::move(body));
}

Result<void> Application::run(const Graph& graph, const Config& config, ApplicationOptions options) {
  Result<Application> application = start(graph, config, std::move(options));
  if (!application) return std::unexpected(application.error());
  // A signal handler can reach only static data. A second signal ends the process.
  static std::atomic<bool> is_signalled;
  is_signalled = false;
  const auto on_signal = [](int) { is_signalled = true; };
  const auto on_interrupt = std::signal(SIGINT, on_signal);
  const auto on_terminate = std::signal(SIGTERM, on_signal);
  while (!is_signalled && !application->wait(State::failed, Milliseconds(100))) continue;
  std::signal(SIGINT, on_interrupt);
  std::signal(SIGTERM, on_terminate);
  return application->close();
}

Result<void> Application::delete_local_state(const Config& config) {
  HW_ASSIGN(const Settings settings, Settings::read(config));
  HW_ASSIGN(const auto directory, StateDirectory::lock(settings.directory));
  return directory->remove_all();
}

Result<void> Application::delete_cluster_state(const Graph& graph, const Config& config) {
  HW_ASSIGN(const kafka::Runtime runtime, kafka::Runtime::open({.event_loops = 1}));
  return delete_cluster_state(graph, config, runtime);
}

Result<void> Application::delete_cluster_state(const Graph& graph, const Config& config,
                                               const kafka::Runtime& runtime) {
  HW_ASSIGN(const Settings settings, Settings::read(config));
  HW_ASSIGN(const Plan plan, Plan::create(graph.body()));
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(settings.admin, runtime));
  HW_TRY(delete_internal_topics_and_group(admin, plan, settings));
  TopicHistory::remove_file(settings.directory);
  return {};
}

Status Application::status() const {
  Instance& instance = body_->instance;
  if (instance.is_paused) {
    ++instance.lag_requests;
    instance.wake_jobs();
  }
  return instance.status();
}

bool Application::wait(State state, Milliseconds limit) const { return body_->instance.wait(state, limit); }
void Application::pause() { body_->set_paused(true); }
void Application::resume() { body_->set_paused(false); }

void Application::set_writers(Writers writers) { body_->instance.set_writers(std::move(writers)); }

Result<void> Application::query(std::string_view store, const Query& query, const Visitor& visit) const {
  const Result<std::size_t> index = body_->instance.plan.queryable_store(store);
  if (!index) return std::unexpected(index.error());
  QueryReader reader(body_->instance.plan.graph.stores[*index], query);
  const auto partitions = body_->partitions_for(*index, query, reader.key());
  if (!partitions) return std::unexpected(partitions.error());
  for (const std::int32_t partition : *partitions) {
    const Result<bool> continues = reader.read(
        [&](Cursor& cursor, EntryPage& page) {
          return body_->next_page(*index, partition, query, reader.how(), cursor, page);
        },
        visit);
    if (!continues) return std::unexpected(continues.error());
    if (!*continues) break;
  }
  return {};
}

Result<Location> Application::locate(std::string_view store, const void* key) const {
  const Result<std::size_t> index = body_->instance.plan.queryable_store(store);
  if (!index) return std::unexpected(index.error());
  std::optional<Error> error;
  Serializer keys(*body_->instance.plan.graph.stores[*index].format.key, error);
  const NullableBytes bytes = keys.encode(key);
  if (error) return std::unexpected(*error);
  return body_->instance.locate(body_->task_of(*index, body_->partition_of(*index, bytes.value_or(""))));
}

Result<std::vector<Location>> Application::locate_all(std::string_view store) const {
  const Result<std::size_t> index = body_->instance.plan.queryable_store(store);
  if (!index) return std::unexpected(index.error());
  std::vector<Location> locations;
  for (std::int32_t partition = 0; partition < body_->partition_count(*index); ++partition) {
    Result<Location> location = body_->instance.locate(body_->task_of(*index, partition));
    if (!location) return std::unexpected(location.error());
    locations.push_back(std::move(*location));
  }
  return locations;
}

Result<void> Application::close() {
  body_->close();
  const Status last = status();
  if (last.state == State::failed && last.error) return std::unexpected(*last.error);
  return {};
}

}  // namespace highwater::streams
