#include "broker/machines/group/assignors.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/random.h"

namespace highwater::group {
namespace {

Uuid topic(std::uint64_t number) { return Uuid::from_halves(0, number); }

struct Group {
  AssignmentTask task;

  explicit Group(Assignor assignor, std::map<std::uint64_t, std::int32_t> topics) {
    task.assignor = assignor;
    for (const auto& [number, partitions] : topics) task.topics.emplace(topic(number), partitions);
  }
  // Members that say the same are given the same subscription.
  void add(const std::string& id, const std::vector<std::uint64_t>& topics, std::optional<std::string> instance = {}) {
    std::vector<Uuid> ids;
    for (const std::uint64_t number : topics) ids.push_back(topic(number));
    const auto known = std::ranges::find(task.subscriptions, ids);
    const auto index = static_cast<std::size_t>(known - task.subscriptions.begin());
    if (known == task.subscriptions.end()) task.subscriptions.push_back(ids);
    task.members.push_back({id, std::move(instance), index, nullptr});
  }
  std::vector<Partitions> run() {
    const Assignments assignments = assign(task);
    std::vector<Partitions> found;
    for (std::size_t i = 0; i < assignments.size(); ++i) {
      found.push_back(*assignments[i]);
      task.members[i].assigned = assignments[i];
    }
    return found;
  }
};

std::size_t size_of(const Partitions& partitions) {
  std::size_t size = 0;
  for (const auto& [id, indexes] : partitions) size += indexes.size();
  return size;
}

}  // namespace

TEST_CASE("ranges: the first members get what does not divide evenly, of each topic") {
  Group group(Assignor::range, {{1, 3}, {2, 3}});
  group.add("a", {1, 2});
  group.add("b", {1, 2});
  CHECK(group.run() ==
        std::vector<Partitions>{{{topic(1), {0, 1}}, {topic(2), {0, 1}}}, {{topic(1), {2}}, {topic(2), {2}}}});
}

TEST_CASE("ranges: members share a topic with its subscribers only") {
  Group group(Assignor::range, {{1, 3}, {2, 3}, {3, 2}});
  group.add("a", {1, 2});
  group.add("b", {3});
  group.add("c", {2, 3});
  CHECK(group.run() == std::vector<Partitions>{{{topic(1), {0, 1, 2}}, {topic(2), {0, 1}}},
                                               {{topic(3), {0}}},
                                               {{topic(2), {2}}, {topic(3), {1}}}});
}

TEST_CASE("ranges: members without partitions have none of the topic") {
  Group group(Assignor::range, {{1, 1}});
  group.add("a", {1});
  group.add("b", {1});
  CHECK(group.run() == std::vector<Partitions>{{{topic(1), {0}}}, {}});
}

TEST_CASE("ranges: a static member keeps its place under a new id") {
  Group group(Assignor::range, {{1, 4}});
  group.add("a", {1}, "y");
  group.add("z", {1}, "x");
  const auto before = group.run();
  CHECK(before == std::vector<Partitions>{{{topic(1), {2, 3}}}, {{topic(1), {0, 1}}}});
}

TEST_CASE("uniform: a new member takes no more than its share, and the others keep the rest") {
  Group group(Assignor::uniform, {{1, 4}, {2, 2}});
  group.add("a", {1, 2});
  group.add("b", {1, 2});
  const auto before = group.run();
  CHECK(before == std::vector<Partitions>{{{topic(1), {0, 1, 2}}}, {{topic(1), {3}}, {topic(2), {0, 1}}}});
  group.add("c", {1, 2});
  CHECK(group.run() == std::vector<Partitions>{{{topic(1), {0, 1}}},
                                               {{topic(1), {3}}, {topic(2), {0}}},
                                               {{topic(1), {2}}, {topic(2), {1}}}});
}

TEST_CASE("uniform: an assignment that is balanced stays the very same value") {
  Group group(Assignor::uniform, {{1, 5}, {2, 4}});
  for (const char* id : {"a", "b", "c"}) group.add(id, {1, 2});
  group.run();
  const Assignments again = assign(group.task);
  for (std::size_t i = 0; i < again.size(); ++i) CHECK(again[i] == group.task.members[i].assigned);
}

TEST_CASE("uniform: what two members claim belongs to one of them, and what is gone to none") {
  Group group(Assignor::uniform, {{1, 2}});
  group.add("a", {1});
  group.add("b", {1});
  const auto claimed = std::make_shared<const Partitions>(Partitions{{topic(1), {0, 7}}, {topic(5), {0}}});
  group.task.members[0].assigned = group.task.members[1].assigned = claimed;
  CHECK(group.run() == std::vector<Partitions>{{{topic(1), {0}}}, {{topic(1), {1}}}});
}

TEST_CASE("members without topics get nothing") {
  for (const Assignor assignor : {Assignor::uniform, Assignor::range}) {
    Group group(assignor, {});
    group.add("a", {});
    CHECK(group.run() == std::vector<Partitions>{{}});
  }
}

// Each partition has one owner who subscribes to its topic; how far loads are apart, and how much moves.
TEST_CASE("random groups: every partition has one subscriber, loads are level, and little moves") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    const bool all_alike = seed % 2 == 0;
    const Assignor assignor = seed % 3 == 0 ? Assignor::range : Assignor::uniform;
    std::map<std::uint64_t, std::int32_t> topics;
    const std::uint64_t topic_count = 1 + random.below(5);
    for (std::uint64_t i = 1; i <= topic_count; ++i) topics[i] = static_cast<std::int32_t>(1 + random.below(12));
    Group group(assignor, topics);
    const auto add = [&](int number) {
      std::vector<std::uint64_t> wanted;
      for (const auto& [id, unused] : topics) {
        if (all_alike || random.below(3) > 0) wanted.push_back(id);
      }
      group.add("m" + std::to_string(number), wanted);
    };
    for (int i = 0; i < 5; ++i) add(i);
    std::vector<Partitions> before = group.run();
    for (int i = 5; i < 8; ++i) {
      add(i);
      const std::vector<Partitions> now = group.run();
      std::map<TopicPartition, std::size_t> owners;
      for (std::size_t member = 0; member < now.size(); ++member) {
        const auto& wanted = group.task.subscriptions[group.task.members[member].subscription];
        for (const auto& [id, indexes] : now[member]) {
          CHECK(std::ranges::find(wanted, id) != wanted.end());
          for (const std::int32_t index : indexes) CHECK(owners.emplace(TopicPartition{id, index}, member).second);
        }
      }
      std::size_t wanted_partitions = 0;
      for (const auto& [id, partitions] : group.task.topics) {
        const bool has_subscriber = std::ranges::any_of(group.task.members, [&](const auto& member) {
          return std::ranges::binary_search(group.task.subscriptions[member.subscription], id);
        });
        if (has_subscriber) wanted_partitions += static_cast<std::size_t>(partitions);
      }
      CHECK(owners.size() == wanted_partitions);
      if (assignor == Assignor::uniform && all_alike) {
        const auto [least, most] = std::ranges::minmax(now, {}, size_of);
        CHECK(size_of(most) - size_of(least) <= 1);
        // Only what the new member got has moved.
        std::size_t moved = 0;
        for (std::size_t member = 0; member < before.size(); ++member) {
          for (const auto& [id, indexes] : now[member]) {
            for (const std::int32_t index : indexes) {
              const auto had = before[member].find(id);
              if (had == before[member].end() || !contains(had->second, index)) ++moved;
            }
          }
        }
        CHECK(moved == 0);
      }
      before = now;
    }
  }
}

}  // namespace highwater::group
