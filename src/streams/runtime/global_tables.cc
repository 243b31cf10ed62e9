#include "streams/runtime/global_tables.h"

#include "common/foundation/base/try.h"
#include "streams/runtime/interval_timer.h"
#include "streams/runtime/restorer.h"

namespace highwater::streams {
namespace {

constexpr TaskId global_task{global_subtopology, 0};
constexpr std::string_view global_offsets_key = "offsets";

class GlobalUpdater final : public Job, public TaskHost {
 public:
  GlobalUpdater(Instance& instance, JobRunner& runner)
      : instance_(instance),
        runner_(runner),
        memory_(*instance.options.memory, runner.waker()),
        save_timer_(instance.settings.checkpoint_interval_ms, monotonic_ms()) {}

  Result<Milliseconds> step() override {
    if (!consumer_) HW_TRY(open());
    HW_ASSIGN(const bool has_records, poll());
    if (memory_.must_shrink() || save_timer_.is_due(monotonic_ms())) HW_TRY(save());
    runner_.set_obstacle(consumer_->trouble());
    if (has_records) return kafka::Task::at_once;
    const std::optional<std::int64_t> due = save_timer_.due();
    return due ? Milliseconds(std::clamp<std::int64_t>(*due - monotonic_ms(), 0, INT32_MAX)) : kafka::Task::until_woken;
  }

  Result<void> finish() override { return consumer_ ? save() : Result<void>(); }

  // A global table has no operator that would call these.
  Result<void> send(std::size_t, kafka::Record&, NullableBytes) override { return {}; }
  Result<bool> read_global(std::size_t, std::string_view, std::string&) override { return false; }
  std::int64_t wall_clock() override { return wall_clock_ms(); }

 private:
  // The database's identity has the topic ids, so the table of a recreated topic starts empty.
  Result<void> open() {
    instance_.close_task(global_task);
    TopicLayout layout = instance_.layout;
    Positions starts;
    HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(instance_.settings.admin, instance_.runtime));
    for (const std::size_t input : instance_.plan.subtopologies.at(global_subtopology).inputs) {
      ClusterTopic& topic = layout.topics[input];
      HW_TRY(look_up(admin, "Source", topic));
      inputs_.emplace(topic.name, inputs_.size());
      for (std::int32_t index = 0; index < topic.partitions; ++index) starts[{topic.name, index}].topic_id = topic.id;
    }
    HW_ASSIGN(shared_, instance_.open_task(global_task, layout, *this));
    HW_TRY(load_offsets());
    HW_ASSIGN(kafka::Consumer consumer, kafka::Consumer::open(instance_.settings.restore_consumer, instance_.runtime));
    consumer.on_topic_event([this](const kafka::TopicEvent& event) { return on_topic_event(event); });
    consumer.on_ready(runner_.waker());
    kafka::Partitions partitions;
    for (const auto& [partition, start] : starts) partitions.insert(partition);
    HW_TRY(consumer.assign(partitions));
    for (const auto& [partition, start] : starts)
      HW_TRY(consumer.seek_to(partition, {start.topic_id, offsets_[partition]}));
    HW_ASSIGN(unreached_ends_, consumer.offsets_for(partitions, kafka::latest));
    consumer_ = std::make_unique<kafka::Consumer>(std::move(consumer));
    return {};
  }

  // The next updater reads the topic as it is now.
  Result<void> on_topic_event(const kafka::TopicEvent& event) {
    using Kind = kafka::TopicEvent::Kind;
    const bool has_gap = event.kind == Kind::records_removed || event.kind == Kind::log_truncated;
    if (event.kind == Kind::offset_missing || (has_gap && offsets_[event.partition] == 0)) return {};
    const std::lock_guard lock(shared_->mutex);
    shared_->role = TaskStatus::Role::standby;
    if (has_gap) shared_->storage->invalidate();
    return failure(Error::Kind::closed, "Reloading the global tables: " + event.text);
  }

  Result<void> load_offsets() {
    const std::lock_guard lock(shared_->mutex);
    std::string saved;
    if (const Result<bool> found = shared_->storage->get(global_offsets_key, saved); !found)
      shared_->task->fail(found.error().text);
    FieldReader reader(saved);
    while (const NullableBytes topic = reader.field()) {
      const kafka::Partition partition{std::string(*topic), static_cast<std::int32_t>(reader.number())};
      offsets_[partition] = reader.number();
    }
    shared_->task->start();
    return shared_->check();
  }

  // Returns whether there were records.
  Result<bool> poll() {
    HW_ASSIGN(const kafka::Records records, consumer_->poll(Milliseconds(0)));
    std::erase_if(unreached_ends_,
                  [this](const auto& end) { return consumer_->position(end.first).value_or(-1) >= end.second; });
    const std::lock_guard lock(shared_->mutex);
    Task& task = *shared_->task;
    for_each_run(records, [&](const kafka::Partition& partition, std::span<const kafka::Received> run) {
      const std::size_t input = inputs_.at(partition.topic);
      for (const kafka::Received& record : run) {
        task.prepare(input, record);
        task.process(input);
      }
      offsets_[partition] = run.back().offset + 1;
      save_timer_.arm(monotonic_ms());
    });
    HW_TRY(shared_->check());
    memory_.update(shared_->cached_bytes());
    if (unreached_ends_.empty()) shared_->role = TaskStatus::Role::active;
    if (unreached_ends_.empty() || !records.empty()) runner_.on_success();
    const State state = !unreached_ends_.empty() ? State::restoring
                        : instance_.is_paused    ? State::paused
                                                 : State::running;
    instance_.publish(Instance::global_job, {.state = state, .cache_bytes = memory_.bytes()},
                      std::exchange(task.counters(), {}));
    return !records.empty();
  }

  // The offsets are written last: reading records again does no harm.
  Result<void> save() {
    const std::lock_guard lock(shared_->mutex);
    const bool has_changed = save_timer_.due().has_value();
    save_timer_.reset(monotonic_ms());
    for (Store* store : shared_->stores()) {
      store->log_changes([](std::string_view, NullableBytes) {});
      store->save();
      if (memory_.must_shrink()) store->evict();
    }
    memory_.update(shared_->cached_bytes());
    if (shared_->task->error() || !has_changed) return shared_->check();
    std::string saved;
    for (const auto& [partition, offset] : offsets_) {
      append_field(saved, partition.topic);
      append_int64(saved, partition.index);
      append_int64(saved, offset);
    }
    shared_->storage->stage(global_offsets_key, saved);
    if (const Result<void> written = shared_->storage->write(); !written) shared_->task->fail(written.error().text);
    return shared_->checkpoint();
  }

  Instance& instance_;
  JobRunner& runner_;
  MemoryPool::Share memory_;
  IntervalTimer save_timer_;  // armed while there are unsaved records
  std::shared_ptr<SharedTask> shared_;
  std::unique_ptr<kafka::Consumer> consumer_;
  std::map<std::string, std::size_t> inputs_;
  kafka::Offsets offsets_;
  kafka::Offsets unreached_ends_;
};

}  // namespace

std::unique_ptr<Job> create_global_updater(Instance& instance, JobRunner& runner) {
  return std::make_unique<GlobalUpdater>(instance, runner);
}

}  // namespace highwater::streams
