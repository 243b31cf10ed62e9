// The LocalExecutor: one task per subtopology, connected by queues.
#include <highwater/streams/local_executor.h>

#include <deque>
#include <map>

#include "streams/operators/query.h"
#include "streams/operators/task.h"

namespace highwater::streams {

class LocalExecutorBody final : public TaskHost {
 public:
  LocalExecutorBody(Plan plan, const ErrorHandler& on_error)
      : plan_(std::move(plan)), topics_(plan_.graph.topics.size()) {
    for (const auto& [index, part] : plan_.subtopologies) {
      Task& task = tasks_.try_emplace(index, plan_, TaskOptions{.subtopology = index, .on_error = on_error}, *this)
                       .first->second;
      for (std::size_t input = 0; input < part.inputs.size(); ++input)
        topics_[part.inputs[input]].readers.emplace_back(&task, input);
    }
    for (auto& [index, task] : tasks_) task.start();
  }

  // A negative offset is replaced by the topic's next one.
  Result<void> pipe(const kafka::Received& record) {
    Topic* topic = find(record.topic);
    if (topic == nullptr || topic->readers.empty())
      return failure(Error::Kind::config, "The topology does not read topic '" + std::string(record.topic) + "'");
    deliver(*topic, record);
    return drain();
  }

  Result<void> advance(Milliseconds time) {
    now_ += time.count();
    for (auto& [index, task] : tasks_) task.punctuate(Clock::wall_clock, now_);
    return drain();
  }

  // Processes what the tasks have written to each other, the lowest timestamp first.
  Result<void> drain() {
    for (;;) {
      for (auto& [index, task] : tasks_)
        if (const auto& error = task.error()) return std::unexpected(*error);
      std::optional<std::size_t> next;
      for (std::size_t i = 0; i < topics_.size(); ++i)
        if (!topics_[i].queue.empty() &&
            (!next || topics_[i].queue.front().timestamp < topics_[*next].queue.front().timestamp))
          next = i;
      if (!next) return {};
      Topic& topic = topics_[*next];
      const OutputRecord& record = topic.queue.front();
      std::vector<Header> headers;
      headers.reserve(record.headers.size());
      for (const auto& [key, value] : record.headers) headers.push_back({key, value});
      deliver(topic, {plan_.graph.topics[*next].name, 0, -1, record.timestamp, record.key, record.value, headers});
      topic.queue.pop_front();
    }
  }

  std::vector<OutputRecord> read(std::string_view name) {
    Topic* topic = find(name);
    return topic == nullptr ? std::vector<OutputRecord>() : std::exchange(topic->written, {});
  }

  Result<void> query(std::string_view name, const Query& query, const Visitor& visit) {
    const Result<std::size_t> store = plan_.queryable_store(name);
    if (!store) return std::unexpected(store.error());
    return query_store(tasks_.at(plan_.graph.stores[*store].subtopology).store(*store), query, visit);
  }

  std::size_t trim_state() {
    const auto total = [this](auto&& prepare) {
      std::size_t bytes = 0;
      for (auto& [index, task] : tasks_) {
        for (const std::size_t store : task.subtopology().stores) {
          prepare(task.store(store));
          bytes += task.store(store).cached_bytes();
        }
      }
      return bytes;
    };
    const std::size_t bytes = total([](Store& store) { store.log_changes([](std::string_view, NullableBytes) {}); });
    // Dropping visits every entry, so it waits until the state has grown by a quarter.
    if (bytes <= trimmed_bytes_ + trimmed_bytes_ / 4) return bytes;
    return trimmed_bytes_ = total([](Store& store) { store.drop_expired(); });
  }

  Result<void> send(std::size_t index, kafka::Record& record, NullableBytes) override {
    OutputRecord copy{std::optional<std::string>(record.key), std::optional<std::string>(record.value),
                      record.timestamp.value_or(now_)};
    for (const Header& header : record.headers) copy.headers.emplace_back(header.key, header.value);
    if (!topics_[index].readers.empty()) topics_[index].queue.push_back(copy);
    if (!plan_.graph.topics[index].is_internal) topics_[index].written.push_back(std::move(copy));
    return {};
  }
  Result<bool> read_global(std::size_t store, std::string_view key, std::string& value) override {
    return tasks_.at(global_subtopology).read(store, key, value);
  }
  std::int64_t wall_clock() override { return now_; }

 private:
  struct Topic {
    std::vector<std::pair<Task*, std::size_t>> readers;
    std::deque<OutputRecord> queue;
    std::vector<OutputRecord> written;
    std::int64_t next_offset = 0;
  };

  Topic* find(std::string_view name) {
    for (std::size_t i = 0; i < topics_.size(); ++i)
      if (plan_.graph.topics[i].name == name) return &topics_[i];
    return nullptr;
  }
  static void deliver(Topic& topic, kafka::Received record) {
    if (record.offset < 0) record.offset = topic.next_offset++;
    for (const auto& [task, input] : topic.readers) {
      task->prepare(input, record);
      task->process(input);
    }
  }

  Plan plan_;
  std::vector<Topic> topics_;
  std::map<std::int32_t, Task> tasks_;
  std::int64_t now_ = 0;
  std::size_t trimmed_bytes_ = 0;
};

LocalExecutor::LocalExecutor(std::unique_ptr<LocalExecutorBody> body) : body_(std::move(body)) {}
LocalExecutor::LocalExecutor(LocalExecutor&&) noexcept = default;
LocalExecutor& LocalExecutor::operator=(LocalExecutor&&) noexcept = default;
LocalExecutor::~LocalExecutor() = default;

Result<LocalExecutor> LocalExecutor::open(const Graph& graph, const ErrorHandler& on_error) {
  Result<Plan> plan = Plan::create(graph.body());
  if (!plan) return std::unexpected(plan.error());
  auto body = std::make_unique<LocalExecutorBody>(std::move(*plan), on_error);
  if (const Result<void> started = body->drain(); !started) return std::unexpected(started.error());
  return LocalExecutor(std::move(body));
}

Result<void> LocalExecutor::pipe(const kafka::Record& record) {
  return body_->pipe({record.topic, record.partition.value_or(0), -1, record.timestamp.value_or(body_->wall_clock()),
                      record.key, record.value, record.headers});
}

Result<void> LocalExecutor::pipe_received(const kafka::Received& record) { return body_->pipe(record); }
Result<void> LocalExecutor::advance_wall_clock(Milliseconds time) { return body_->advance(time); }
std::vector<OutputRecord> LocalExecutor::read(std::string_view topic) { return body_->read(topic); }
std::size_t LocalExecutor::trim_state() { return body_->trim_state(); }

Result<void> LocalExecutor::query(std::string_view store, const Query& query, const Visitor& visit) const {
  return body_->query(store, query, visit);
}

}  // namespace highwater::streams
