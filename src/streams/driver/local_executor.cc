// The LocalExecutor: the tasks of all subtopologies, connected by queues.
#include <fmt/format.h>
#include <highwater/streams/local_executor.h>

#include <algorithm>
#include <deque>
#include <map>

#include "common/foundation/base/try.h"
#include "streams/operators/query.h"
#include "streams/operators/task.h"

namespace highwater::streams {

class LocalExecutorBody final : public TaskHost {
 public:
  // `counts` has the partitions of each topic.
  LocalExecutorBody(Plan plan, LocalOptions options, const std::vector<std::int32_t>& counts)
      : plan_(std::move(plan)), options_(std::move(options)), topics_(plan_.graph.topics.size()) {
    for (std::size_t topic = 0; topic < topics_.size(); ++topic) topics_[topic].partitions = counts[topic];
    for (const auto& [index, part] : plan_.subtopologies) {
      Tasks& tasks = tasks_[index];
      std::int32_t count = 1;
      for (std::size_t input = 0; input < part.inputs.size(); ++input) {
        topics_[part.inputs[input]].readers.emplace_back(&tasks, input);
        if (index != global_subtopology) count = std::max(count, counts[part.inputs[input]]);
      }
      for (std::int32_t partition = 0; partition < count; ++partition) {
        const TaskOptions own{.subtopology = index,
                              .partition = partition,
                              .combines_updates = options_.combines_updates,
                              .on_error = options_.on_error,
                              .mimics_test_driver = !options_.partitioner};
        all_.push_back(&tasks.emplace_back(plan_, own, *this));
      }
    }
    for (LocalTask* local : all_) {
      local->task.start();
      for (; local->task.has_deferred_work(); has_unflushed_ = options_.combines_updates) local->task.resume_work();
      note_error(local->task);
    }
  }

  // A negative offset is replaced by the topic's next one.
  Result<void> pipe(const kafka::Received& record) {
    Topic* topic = find(record.topic);
    if (topic == nullptr || topic->readers.empty())
      return failure(Error::Kind::config, "The topology does not read topic '" + std::string(record.topic) + "'");
    if (!held_.empty() && order_time_ < 0) {
      const auto& [tasks, input] = topic->readers.front();
      const std::int64_t time = time_of(tasks->front().task, input, record);
      if (std::exchange(held_time_, time) != time) HW_TRY(release_held());
    }
    deliver(*topic, record, true);
    return drain();
  }

  // What it causes has the order time of the records before it.
  Result<void> pipe_outlier(const kafka::Received& record) {
    ++outliers_;
    order_time_ = std::max<std::int64_t>(last_time_, 0);
    const Result<void> piped = pipe(record);
    order_time_ = -1;
    return piped;
  }

  Result<void> release_lookups() {
    if (!std::exchange(holds_lookups_, true)) choose_held_topics();
    return release_held();
  }

  // All tasks have reached `limit`, as the writers of their repartition topics would tell them in an Application.
  Result<void> close_windows(std::int64_t limit) {
    while (true) {
      LocalTask* first = *std::ranges::min_element(all_, {}, [](const LocalTask* local) {
        return std::pair(local->task.next_closing(), local->task.subtopology().closing_depth);
      });
      if (first->task.next_closing() > limit) return {};
      close_windows(first->task, first->task.next_closing());
      HW_TRY(drain());
      HW_TRY(flush_versions());
      HW_TRY(release_held());
    }
  }

  Result<void> advance(Milliseconds time) {
    now_ += time.count();
    for (LocalTask* local : all_) {
      if (local->task.punctuate(Clock::wall_clock, now_)) has_unflushed_ = options_.combines_updates;
      note_error(local->task);
    }
    return drain();
  }

  // What one task emits may be held back by the next.
  Result<void> flush() {
    while (std::exchange(has_unflushed_, false)) {
      for (LocalTask* local : all_) {
        local->task.flush();
        note_error(local->task);
      }
      HW_TRY(drain());
    }
    return {};
  }

  Result<std::optional<Milliseconds>> close_idle_windows() {
    const std::int64_t idle = options_.idle_close.count();
    HW_ASSIGN(std::optional<Milliseconds> delay, follow_wall_clock());
    if (idle <= 0) return delay;
    // What one task emits may belong to the windows of a later one, which waits until that task is idle too.
    int deepest = 0;
    for (const auto& [index, part] : plan_.subtopologies) deepest = std::max(deepest, part.closing_depth);
    for (int depth = 0; depth <= deepest; ++depth) {
      for (LocalTask* local : all_) {
        if (!local->closes_at || *local->closes_at > now_ || local->task.subtopology().closing_depth != depth) continue;
        if (local->idle_waits > 0) {
          --local->idle_waits;
          local->closes_at = now_ + idle;
          continue;
        }
        const std::optional<std::int64_t> next = close_windows(local->task, now_ - idle);
        local->closes_at = next ? std::optional(*next + idle) : std::nullopt;
      }
      HW_TRY(drain());
      HW_TRY(release_held());
    }
    for (const LocalTask* local : all_)
      if (local->closes_at)
        delay = std::min(delay.value_or(Milliseconds::max()), Milliseconds(*local->closes_at - now_));
    return delay;
  }

  // Processes what the tasks have written to each other, the lowest timestamp first.
  Result<void> drain() {
    while (!error_) {
      std::optional<std::size_t> next;
      for (std::size_t i = 0; i < topics_.size(); ++i)
        if (!topics_[i].queue.empty() && !topics_[i].is_held &&
            (!next || topics_[i].queue.front().record.timestamp < topics_[*next].queue.front().record.timestamp))
          next = i;
      if (!next) return {};
      deliver_first(*next);
    }
    return std::unexpected(*error_);
  }

  std::vector<OutputRecord> read(std::string_view name) {
    Topic* topic = find(name);
    return topic == nullptr ? std::vector<OutputRecord>() : std::exchange(topic->written, {});
  }

  Result<void> query(std::string_view name, const Query& query, const Visitor& visit) {
    HW_ASSIGN(const std::size_t store, plan_.queryable_store(name));
    bool continues = true;
    const Visitor visit_until_stopped = [&](const Event& event) { return continues = visit(event); };
    for (LocalTask& local : tasks_.at(plan_.graph.stores[store].subtopology)) {
      const bool is_selected = !options_.partitioner || !query.partition || query.partition == local.partition();
      if (continues && is_selected) HW_TRY(query_store(local.task.store(store), query, visit_until_stopped));
    }
    return {};
  }

  std::size_t trim_state() {
    const auto total = [this](auto&& prepare) {
      std::size_t bytes = 0;
      for (const std::size_t topic : held_) bytes += topics_[topic].held_bytes;
      for (LocalTask* local : all_) {
        for (const std::size_t store : local->task.subtopology().stores) {
          prepare(local->task.store(store));
          bytes += local->task.store(store).cached_bytes();
        }
      }
      return bytes;
    };
    // Logging would mark the combined updates as emitted.
    if (has_unflushed_) return total([](Store&) {});
    const std::size_t bytes = total([](Store& store) { store.log_changes([](std::string_view, NullableBytes) {}); });
    // Dropping visits every entry, so it waits until the state has grown by a quarter.
    if (bytes <= trimmed_bytes_ + trimmed_bytes_ / 4) return bytes;
    return trimmed_bytes_ = total([](Store& store) { store.drop_expired(); });
  }

  TaskCounters counters() const {
    TaskCounters total{.outliers = outliers_};
    for (LocalTask* local : all_) total += local->task.counters();
    return total;
  }

  std::vector<Held> held() const {
    std::vector<Held> all;
    for (const LocalTask* local : all_) local->task.list_held(all);
    return all;
  }

  Result<void> send(std::size_t index, kafka::Record& record, NullableBytes partition_key) override {
    Topic& topic = topics_[index];
    OutputRecord copy{std::optional<std::string>(record.key), std::optional<std::string>(record.value),
                      record.timestamp.value_or(now_)};
    for (const Header& header : record.headers) copy.headers.emplace_back(header.key, header.value);
    if (!topic.readers.empty()) {
      if (!record.partition && partition_key && options_.partitioner)
        record.partition = options_.partitioner(*partition_key, topic.partitions);
      topic.queue.push_back({record.partition.value_or(0), copy, order_time_});
      if (topic.is_held)
        topic.held_bytes += sizeof(Queued) + record.key.value_or("").size() + record.value.value_or("").size();
    }
    if (!plan_.graph.topics[index].is_internal) topic.written.push_back(std::move(copy));
    return {};
  }
  Result<bool> read_global(std::size_t store, std::string_view key, std::string& value) override {
    return tasks_.at(global_subtopology).front().task.read(store, key, value);
  }
  std::int64_t wall_clock() override { return now_; }
  std::int32_t partition_of(std::size_t topic, std::string_view key) override {
    return options_.partitioner ? options_.partitioner(key, topics_[topic].partitions) : 0;
  }

 private:
  struct LocalTask {
    LocalTask(const Plan& plan, const TaskOptions& options, TaskHost& host) : task(plan, options, host) {}
    std::int32_t partition() const { return task.options().partition; }

    Task task;
    std::optional<std::int64_t> closes_at;  // when a window may close without a record
    int idle_waits = 0;                     // further idle times before that
  };
  using Tasks = std::deque<LocalTask>;  // of one subtopology, by partition; never empty
  struct Queued {
    std::int32_t partition = 0;
    OutputRecord record;
    std::int64_t order_time = -1;  // only after an outlier
  };
  struct Topic {
    std::int32_t partitions = 1;
    std::vector<std::pair<Tasks*, std::size_t>> readers;
    std::deque<Queued> queue;
    std::vector<OutputRecord> written;
    std::int64_t next_offset = 0;
    bool is_held = false;  // its queue waits for release_held()
    std::size_t held_bytes = 0;
  };

  Topic* find(std::string_view name) {
    for (std::size_t i = 0; i < topics_.size(); ++i)
      if (plan_.graph.topics[i].name == name) return &topics_[i];
    return nullptr;
  }

  void note_error(Task& task) {
    if (!error_ && task.error()) error_ = task.error();
  }

  std::optional<std::int64_t> close_windows(Task& task, std::int64_t limit) {
    const std::optional<std::int64_t> next = task.close_windows(limit);
    if (task.take_closed()) has_unflushed_ = options_.combines_updates;
    note_error(task);
    return next;
  }

  // As Worker::follow_wall_clock().
  Result<std::optional<Milliseconds>> follow_wall_clock() {
    constexpr std::int64_t step_ms = 1'000;
    std::optional<Milliseconds> delay;
    for (LocalTask* local : all_) {
      const Watermark& watermark = local->task.watermark();
      if (!watermark.follows_clock()) continue;
      const std::int64_t due = std::max(watermark.due().value_or(0), current_at_ + Watermark::patience_ms);
      if (due <= now_) local->task.advance_to(watermark.limit(now_));
      if (local->task.take_closed()) has_unflushed_ = options_.combines_updates;
      note_error(local->task);
      HW_TRY(drain());
      const Milliseconds own(std::max(due - now_, step_ms));
      delay = std::min(delay.value_or(own), own);
    }
    if (delay) HW_TRY(release_held());
    return delay;
  }

  // Brings all tasks to the time of an input record, so that none holds back a result that should precede it.
  Result<void> advance_tasks(Task& reader, std::size_t input, const kafka::Received& record) {
    const bool has_versions = has_unflushed_ && all_.size() > 1;
    if ((!plan_.follows_task_time && !has_versions) || reader.options().subtopology == global_subtopology) return {};
    const std::int64_t time = time_of(reader, input, record);
    const std::pair input_time(time, reader.subtopology().inputs[input]);
    if (time < 0 || time > max_timestamp || std::exchange(last_input_, input_time) == input_time) return {};
    HW_TRY(flush_versions());
    const bool is_future = plan_.graph.ignores_outliers && time > now_ + max_clock_skew_ms;
    if (!plan_.follows_task_time || is_future || order_time_ >= 0) return {};
    return close_windows(time);
  }

  Result<void> flush_versions() {
    for (bool has_flushed = has_unflushed_; std::exchange(has_flushed, false);) {
      for (LocalTask* local : all_) {
        has_flushed |= local->task.flush_versions();
        note_error(local->task);
      }
      HW_TRY(drain());
    }
    return {};
  }

  static std::int64_t time_of(Task& reader, std::size_t input, const kafka::Received& record) {
    return reader.extracts_time(input) ? reader.peek_time(input, record) : record.timestamp;
  }

  // The results of one lookup may update the table of another, which then comes later.
  void choose_held_topics() {
    std::map<std::int32_t, std::size_t> depths;  // by subtopology
    for (std::size_t round = 0; round < tasks_.size(); ++round)
      for (const auto& [index, part] : plan_.subtopologies)
        for (const std::size_t input : part.inputs)
          if (const auto writer = plan_.graph.topics[input].ordered_writer)
            depths[index] = std::max(depths[index], depths[*writer] + 1);
    std::multimap<std::size_t, std::size_t> by_depth;
    for (const auto& [index, part] : plan_.subtopologies) {
      for (const std::size_t input : part.inputs) {
        topics_[input].is_held = plan_.graph.topics[input].ordered_writer && !part.table_inputs.empty() &&
                                 std::ranges::count(part.table_inputs, input) == 0;
        if (topics_[input].is_held) by_depth.emplace(depths[index], input);
      }
    }
    for (const auto& [depth, topic] : by_depth) held_.push_back(topic);
  }

  Result<void> release_held() {
    for (const std::size_t topic : held_) {
      if (!topics_[topic].queue.empty()) HW_TRY(flush_versions());
      while (!topics_[topic].queue.empty()) {
        deliver_first(topic);
        HW_TRY(drain());
      }
      topics_[topic].held_bytes = 0;
    }
    return {};
  }

  void deliver_first(std::size_t index) {
    Topic& topic = topics_[index];
    const auto& [partition, record, order_time] = topic.queue.front();
    const std::int64_t outer_time = std::exchange(order_time_, order_time);
    std::vector<Header> headers;
    headers.reserve(record.headers.size());
    for (const auto& [key, value] : record.headers) headers.push_back({key, value});
    deliver(topic, {plan_.graph.topics[index].name, partition, -1, record.timestamp, record.key, record.value, headers},
            false);
    topic.queue.pop_front();
    order_time_ = outer_time;
  }

  void deliver(Topic& topic, kafka::Received record, bool is_input) {
    if (record.offset < 0) record.offset = topic.next_offset++;
    const auto partition = static_cast<std::size_t>(record.partition);
    for (const auto& [tasks, input] : topic.readers) {
      // Any task without stores can serve a partition that was added.
      LocalTask& local = (*tasks)[partition % tasks->size()];
      if (options_.partitioner && partition >= tasks->size() && !local.task.subtopology().stores.empty() &&
          local.task.options().subtopology != global_subtopology) {
        local.task.fail(
            fmt::format("Topic '{}' has new partitions, so its keys map to different partitions", record.topic));
      } else {
        if (is_input && !advance_tasks(local.task, input, record)) return;
        local.task.prepare(input, record);
        local.task.process(input, order_time_);
        if (is_input) last_time_ = std::max(last_time_, local.task.watermark().time());
        if (is_input && !local.task.watermark().due()) current_at_ = now_;
      }
      local.closes_at = now_ + options_.idle_close.count();
      local.idle_waits = local.task.subtopology().closing_depth;
      note_error(local.task);
    }
    has_unflushed_ = options_.combines_updates;
  }

  Plan plan_;
  LocalOptions options_;
  std::vector<Topic> topics_;
  std::map<std::int32_t, Tasks> tasks_;  // by subtopology
  std::vector<LocalTask*> all_;          // the same, in order
  std::optional<Error> error_;           // the first of any task
  std::int64_t now_ = 0;
  std::pair<std::int64_t, std::size_t> last_input_{-1, 0};  // its time and topic
  std::int64_t last_time_ = -1;                             // the highest watermark after an input record
  std::int64_t current_at_ = 0;   // now_ at the last input record that was not from the future
  std::int64_t order_time_ = -1;  // while an outlier, or a result of one, is processed
  std::uint64_t outliers_ = 0;
  std::size_t trimmed_bytes_ = 0;
  bool has_unflushed_ = false;
  bool holds_lookups_ = false;
  std::vector<std::size_t> held_;  // topics, in the order of their release
  std::int64_t held_time_ = -1;
};

namespace {

Result<std::vector<std::int32_t>> count_partitions(const Plan& plan, const LocalOptions& options) {
  std::vector<std::int32_t> counts;
  for (const TopicSpec& topic : plan.graph.topics) {
    const auto given = options.partitions.find(topic.name);
    if (!options.partitioner || topic.is_internal || given == options.partitions.end()) {
      counts.push_back(options.partitioner && topic.is_internal ? 0 : 1);
    } else {
      counts.push_back(std::max(given->second, 1));
    }
  }
  if (!options.partitioner) return counts;
  return plan.partition_counts(std::move(counts));
}

}  // namespace

LocalExecutor::LocalExecutor(std::unique_ptr<LocalExecutorBody> body) : body_(std::move(body)) {}
LocalExecutor::LocalExecutor(LocalExecutor&&) noexcept = default;
LocalExecutor& LocalExecutor::operator=(LocalExecutor&&) noexcept = default;
LocalExecutor::~LocalExecutor() = default;

Result<LocalExecutor> LocalExecutor::open(const Graph& graph, const ErrorHandler& on_error) {
  return open_with(graph, {.on_error = on_error});
}

Result<LocalExecutor> LocalExecutor::open_with(const Graph& graph, LocalOptions options) {
  HW_ASSIGN(Plan plan, Plan::create(graph.body()));
  HW_ASSIGN(const std::vector<std::int32_t> counts, count_partitions(plan, options));
  auto body = std::make_unique<LocalExecutorBody>(std::move(plan), std::move(options), counts);
  HW_TRY(body->drain());
  return LocalExecutor(std::move(body));
}

Result<void> LocalExecutor::pipe(const kafka::Record& record) {
  return body_->pipe({record.topic, record.partition.value_or(0), -1, record.timestamp.value_or(body_->wall_clock()),
                      record.key, record.value, record.headers});
}

Result<void> LocalExecutor::pipe_received(const kafka::Received& record) { return body_->pipe(record); }
Result<void> LocalExecutor::pipe_outlier(const kafka::Received& record) { return body_->pipe_outlier(record); }
Result<void> LocalExecutor::release_lookups() { return body_->release_lookups(); }
Result<void> LocalExecutor::advance_wall_clock(Milliseconds time) { return body_->advance(time); }
Result<void> LocalExecutor::flush() { return body_->flush(); }
Result<std::optional<Milliseconds>> LocalExecutor::close_idle_windows() { return body_->close_idle_windows(); }
std::vector<OutputRecord> LocalExecutor::read(std::string_view topic) { return body_->read(topic); }
std::size_t LocalExecutor::trim_state() { return body_->trim_state(); }
std::uint64_t LocalExecutor::late_records() const { return body_->counters().late; }
std::uint64_t LocalExecutor::out_of_order_records() const { return body_->counters().out_of_order; }
std::uint64_t LocalExecutor::missed_lookups() const { return body_->counters().missed_lookups; }
std::uint64_t LocalExecutor::outliers() const { return body_->counters().outliers; }
std::vector<Held> LocalExecutor::held() const { return body_->held(); }
Drops LocalExecutor::drops() const { return body_->counters().drops; }

Result<void> LocalExecutor::query(std::string_view store, const Query& query, const Visitor& visit) const {
  return body_->query(store, query, visit);
}

}  // namespace highwater::streams
