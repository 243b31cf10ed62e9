// For tests: runs a graph over complete topics, with a seeded choice of partitions, caches, commits, evictions and
// restarts. Tasks merge their inputs by order time, as in an Application.
#pragma once

#include <doctest/doctest.h>
#include <highwater/streams/local_executor.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "streams/operators/task.h"
#include "streams/state/test_storage.h"

namespace highwater::streams {

using TestTopics = std::map<std::string, std::vector<OutputRecord>>;

class TestCluster final : public TaskHost {
 public:
  TestCluster(const Graph& graph, unsigned seed) : plan_(Plan::create(graph.body()).value()), seed_(seed) {
    const auto partitions = static_cast<std::int32_t>(1 + draw() % 4);
    for (const TopicSpec& topic : plan_.graph.topics) counts_.push_back(topic.is_internal ? 0 : partitions);
    counts_ = plan_.partition_counts(counts_).value();
    has_cache_ = draw() % 4 > 0;
  }

  // The inputs are complete below `end`. Returns the sinks, with their partitions merged by timestamp.
  TestTopics run(const TestTopics& inputs, std::int64_t end) {
    for (std::size_t topic = 0; topic < counts_.size(); ++topic)
      if (const auto given = inputs.find(plan_.graph.topics[topic].name); given != inputs.end())
        for (const OutputRecord& record : given->second)
          lanes_[{topic, partition_for(record.key, topic), 0}].push_back({record, record.timestamp});
    for (std::set<std::int32_t> done; done.size() < plan_.subtopologies.size();) {
      for (const auto& [index, part] : plan_.subtopologies) {
        const auto is_unwritten = [&](const NodeSpec& node) {
          return node.topic && !node.parents.empty() && !done.contains(node.subtopology) &&
                 std::ranges::count(part.inputs, *node.topic) > 0;
        };
        if (done.contains(index) || std::ranges::any_of(plan_.graph.nodes, is_unwritten)) continue;
        for (std::int32_t partition = 0; partition < counts_[part.inputs.front()]; ++partition)
          run_task(index, partition, end);
        done.insert(index);
      }
    }
    TestTopics outputs;
    for (auto lane = next_lane({}, {}); lane != lanes_.end(); lane = next_lane({}, {})) {
      outputs[plan_.graph.topics[std::get<0>(lane->first)].name].push_back(lane->second.front().record);
      lane->second.pop_front();
    }
    return outputs;
  }

  Result<void> send(std::size_t topic, kafka::Record& record, NullableBytes partition_key) override {
    const TopicSpec& spec = plan_.graph.topics[topic];
    const std::int64_t time = record.timestamp.value_or(0);
    REQUIRE(time <= task_->record_time());
    newest_result_ = spec.is_internal ? newest_result_ : std::max(newest_result_, time);
    if (!spec.is_internal) REQUIRE(newest_result_ - time <= spec.disorder);
    // Without an order, the reader takes the writers one after another.
    const std::int64_t order = spec.ordered_writer ? task_->record_time() : spec.is_internal ? -1 : time;
    lanes_[{topic, record.partition.value_or(partition_for(partition_key, topic)), task_->options().partition}]
        .push_back({{std::optional<std::string>(record.key), std::optional<std::string>(record.value), time}, order});
    return {};
  }
  Result<bool> read_global(std::size_t, std::string_view, std::string&) override { return false; }
  std::int64_t wall_clock() override { return 0; }

  TaskCounters counters;

 private:
  struct Sent {
    OutputRecord record;
    std::int64_t order_time = 0;
  };
  using Lanes = std::map<std::tuple<std::size_t, std::int32_t, std::int32_t>, std::deque<Sent>>;
  using Changelog = std::vector<std::pair<std::string, std::optional<std::string>>>;

  std::uint64_t draw() { return (seed_ = seed_ * 6364136223846793005U + 1442695040888963407U) >> 33; }
  std::int32_t partition_for(NullableBytes key, std::size_t topic) const {
    std::uint32_t sum = 0;
    for (const char byte : key.value_or("")) sum += static_cast<unsigned char>(byte);
    return static_cast<std::int32_t>(sum % static_cast<std::uint32_t>(counts_[topic]));
  }

  // Of the current task, or of all that remain.
  Lanes::iterator next_lane(const Subtopology& part, std::optional<std::int32_t> partition) {
    const auto turn = [&](const Lanes::value_type& lane) {
      const auto& [topic, reader, writer] = lane.first;
      if (lane.second.empty() || (partition && (reader != partition || std::ranges::count(part.inputs, topic) == 0)))
        return std::pair(max_time, false);
      return std::pair(lane.second.front().order_time, std::ranges::count(part.table_inputs, topic) == 0);
    };
    const auto lane = std::ranges::min_element(lanes_, {}, turn);
    return lane == lanes_.end() || turn(*lane).first == max_time ? lanes_.end() : lane;
  }

  void run_task(std::int32_t subtopology, std::int32_t partition, std::int64_t end) {
    const Subtopology& part = plan_.subtopologies.at(subtopology);
    changelogs_.clear();
    newest_result_ = 0;
    storage_.emplace();
    const TaskOptions options{subtopology, partition, &*storage_, has_cache_};
    restart(options);
    for (auto lane = next_lane(part, partition); lane != lanes_.end(); lane = next_lane(part, partition)) {
      const std::size_t topic = std::get<0>(lane->first);
      const auto input = static_cast<std::size_t>(std::ranges::find(part.inputs, topic) - part.inputs.begin());
      const auto& [record, order_time] = lane->second.front();
      const kafka::Received received{.timestamp = record.timestamp, .key = record.key, .value = record.value};
      task_->prepare(input, received);
      task_->process(input, plan_.graph.topics[topic].is_internal ? order_time : -1);
      lane->second.pop_front();
      if (draw() % 8 == 0) commit();
      if (draw() % 32 == 0) restart(options);
    }
    task_->close_windows(end);
    commit();
    task_.reset();
  }

  void commit() {
    task_->flush();
    for (const std::size_t index : task_->subtopology().stores) {
      Store& store = task_->store(index);
      const auto write = [&](std::string_view key, NullableBytes value) {
        changelogs_[index].emplace_back(key, value);
      };
      store.log_changes(write);
      store.log_progress(write);
      store.set_offset(std::ssize(changelogs_[index]));
      if (draw() % 2 == 0) store.drop_expired();
      if (draw() % 4 > 0) continue;
      store.save();
      store.evict();
    }
    REQUIRE(task_->error().value_or(Error()).text == "");
    counters += std::exchange(task_->counters(), {});
  }

  void restart(const TaskOptions& options) {
    if (task_) commit();
    task_.emplace(plan_, options, *this);
    for (const auto& [index, changelog] : changelogs_) {
      Store& store = task_->store(index);
      for (auto entry = changelog.begin() + store.offset(); entry != changelog.end(); ++entry)
        store.restore(entry->first, entry->second);
    }
    task_->start();
  }

  Plan plan_;
  std::uint64_t seed_;
  std::vector<std::int32_t> counts_;
  bool has_cache_ = false;
  std::int64_t newest_result_ = 0;  // of the current task
  Lanes lanes_;                     // by topic, partition and writer
  std::map<std::size_t, Changelog> changelogs_;
  std::optional<MemoryStorage> storage_;
  std::optional<Task> task_;
};

}  // namespace highwater::streams
