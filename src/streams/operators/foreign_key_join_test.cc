#include <doctest/doctest.h>
#include <highwater/streams/serdes.h>

#include <deque>
#include <map>
#include <random>
#include <tuple>

#include "streams/operators/task.h"

namespace highwater::streams {
namespace {

constexpr std::int32_t join_partitions = 3;

// A left row's first letter is its foreign key; 'z' means none.
Plan foreign_key_plan(JoinKind kind) {
  Graph graph;
  const Format texts{detail::default_codec<std::string>(), detail::default_codec<std::string>()};
  static const auto text_at = [](const void* row) {
    return row == nullptr ? "null" : *static_cast<const std::string*>(row);
  };
  const auto table = [&](const char* name) { return graph.to_table(graph.source(name, texts), {name, texts}); };
  const auto reference = [key = std::string()](const Event& event) mutable -> const void* {
    key = text_at(event.value).substr(0, 1);
    return key == "z" ? nullptr : &key;
  };
  const auto pair = [text = std::string()](const Event&, const void* left, const void* right) mutable -> const void* {
    return &(text = text_at(left) + "+" + text_at(right));
  };
  const NodeId left = table("left");
  graph.sink(graph.join_foreign_key(left, table("right"), kind, reference, pair, texts, texts, {"", texts}), "out",
             texts);
  return Plan::create(graph.body()).value();
}

// Keeps only the order of the records from one task to one partition, so that all others can overtake each other.
class ReorderingCluster final : public TaskHost {
 public:
  explicit ReorderingCluster(JoinKind kind) : plan_(foreign_key_plan(kind)) {
    for (const auto& [index, part] : plan_.subtopologies)
      for (std::int32_t partition = 0; partition < join_partitions; ++partition)
        tasks_.emplace_back(plan_, TaskOptions{index, partition}, *this).start();
  }

  void change(std::string_view table, std::string_view key, NullableBytes row) {
    const auto topic = std::ranges::find(plan_.graph.topics, table, &TopicSpec::name) - plan_.graph.topics.begin();
    deliver(static_cast<std::size_t>(topic), key.front() % join_partitions, key, row);
  }
  // Returns false if no record can be delivered.
  bool deliver_one(std::size_t choice) {
    std::vector<decltype(lanes_)::iterator> open;
    for (auto each = lanes_.begin(); each != lanes_.end(); ++each)
      if (const auto& [topic, partition, writer] = each->first;
          writer != delayed_responder || !plan_.graph.topics[topic].name.contains("responses"))
        open.push_back(each);
    if (open.empty()) return false;
    const auto lane = open[choice % open.size()];
    const auto [topic, partition, writer] = lane->first;
    const auto [key, value] = lane->second.front();
    lane->second.pop_front();
    if (lane->second.empty()) lanes_.erase(lane);
    deliver(topic, partition, key, value);
    return true;
  }

  Result<void> send(std::size_t topic, kafka::Record& record, NullableBytes) override {
    if (plan_.graph.topics[topic].is_internal) {
      const std::int32_t partition = record.partition.value_or(record.key.value_or("a").front() % join_partitions);
      lanes_[{topic, partition, writer_}].emplace_back(record.key, record.value.value());
    } else if (record.value) {
      result[std::string(*record.key)] = *record.value;
    } else {
      result.erase(std::string(*record.key));
    }
    return {};
  }
  Result<bool> read_global(std::size_t, std::string_view, std::string&) override { return false; }
  std::int64_t wall_clock() override { return 0; }

  std::map<std::string, std::string> result;
  std::optional<std::int32_t> delayed_responder;  // a partition of the right table

 private:
  void deliver(std::size_t topic, std::int32_t partition, NullableBytes key, NullableBytes value) {
    const kafka::Received record{.timestamp = 1, .key = key, .value = value};
    writer_ = partition;
    for (Task& task : tasks_) {
      for (std::size_t input = 0; input < task.subtopology().inputs.size(); ++input) {
        if (task.options().partition != partition || task.subtopology().inputs[input] != topic) continue;
        task.prepare(input, record);
        task.process(input);
        REQUIRE(!task.error());
      }
    }
  }

  Plan plan_;
  std::list<Task> tasks_;
  std::int32_t writer_ = 0;
  std::map<std::tuple<std::size_t, std::int32_t, std::int32_t>,
           std::deque<std::pair<std::optional<std::string>, std::string>>>
      lanes_;
};

TEST_CASE("a row that moves to a missing partner and changes again leaves an inner join") {
  ReorderingCluster cluster(JoinKind::inner);
  cluster.change("right", "a", "N");
  cluster.change("left", "1", "a1");
  while (cluster.deliver_one(0)) continue;
  CHECK(cluster.result["1"] == "a1+N");
  cluster.change("left", "1", "b2");
  cluster.change("left", "1", "b3");
  while (cluster.deliver_one(0)) continue;
  CHECK(cluster.result.empty());
}

TEST_CASE("a row that returns to a partner that was deleted meanwhile does not keep its first response") {
  ReorderingCluster cluster(JoinKind::inner);
  cluster.change("right", "a", "N");
  cluster.delayed_responder = 'a' % join_partitions;
  cluster.change("left", "1", "a1");
  cluster.change("left", "1", "c1");
  cluster.change("left", "1", std::nullopt);
  while (cluster.deliver_one(0)) continue;
  cluster.change("right", "a", std::nullopt);
  cluster.change("left", "1", "a1");
  cluster.delayed_responder.reset();
  while (cluster.deliver_one(0)) continue;
  CHECK(cluster.result.empty());
}

TEST_CASE("a foreign-key join equals its definition however subscriptions and responses are delayed") {
  for (unsigned seed = 0; seed < 3'000; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const JoinKind kind = seed % 4 == 0 ? JoinKind::left : JoinKind::inner;
    ReorderingCluster cluster(kind);
    std::map<std::string, std::string> left, right, expected;
    if (seed % 2 == 1) cluster.delayed_responder = 'a' % join_partitions;
    for (auto changes = 4 + random() % 12; changes > 0; --changes) {
      const bool is_left = random() % 3 > 0;
      const std::string key(1, is_left ? "112"[random() % 3] : "ab"[random() % 2]);
      auto& table = is_left ? left : right;
      table[key] = {"aabbz"[random() % 5], "0001"[random() % 4]};
      if (random() % 3 == 0) table.erase(key);
      cluster.change(is_left ? "left" : "right", key, table.contains(key) ? NullableBytes(table[key]) : std::nullopt);
      while (random() % (2 + seed % 3) > 0) cluster.deliver_one(random());
    }
    cluster.delayed_responder.reset();
    for (int steps = 0; cluster.deliver_one(random()); ++steps) REQUIRE(steps < 200);
    for (const auto& [key, row] : left) {
      const auto partner = right.find(row.substr(0, 1));
      if (partner != right.end() || kind == JoinKind::left)
        expected[key] = row + "+" + (partner == right.end() ? "null" : partner->second);
    }
    REQUIRE(cluster.result == expected);
  }
}

}  // namespace
}  // namespace highwater::streams
