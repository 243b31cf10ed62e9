#include "client/consumer/group_assignment.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "client/consumer/assignor.h"
#include "common/foundation/base/random.h"

namespace highwater::client {
namespace {

Subscriber subscriber(std::string id, std::vector<std::string> topics, GroupPartitions owned = {}) {
  return {std::move(id), std::nullopt, {std::move(topics), std::move(owned), 1}};
}

GroupPartitions partitions(const std::string& topic, std::int32_t first, std::int32_t end) {
  GroupPartitions found;
  for (std::int32_t i = first; i < end; ++i) found.insert({topic, i});
  return found;
}

using GroupAssignment = std::map<std::string, GroupPartitions>;

GroupAssignment assign_by(std::string_view name, const std::vector<Subscriber>& subscribers,
                          const PartitionCounts& counts) {
  const MemberAssignments assignments = run_assignor(*find_assignor(name), subscribers, counts).value();
  GroupAssignment found;
  for (const auto& [member, assignment] : assignments) found[member] = assignment.partitions;
  return found;
}

std::size_t total(const GroupAssignment& assignment) {
  std::size_t count = 0;
  GroupPartitions all;
  for (const auto& [member, owned] : assignment) {
    count += owned.size();
    all.insert(owned.begin(), owned.end());
  }
  CHECK(all.size() == count);
  return count;
}

}  // namespace

TEST_CASE("ranges: the first subscribers of a topic get what is left over") {
  const auto assignment =
      assign_by("range", {subscriber("b", {"t"}), subscriber("a", {"t", "u"}), subscriber("c", {"t"})},
                {{"t", 5}, {"u", 2}, {"v", 9}});
  GroupPartitions first = partitions("t", 0, 2);
  first.merge(partitions("u", 0, 2));
  CHECK(assignment.at("a") == first);
  CHECK(assignment.at("b") == partitions("t", 2, 4));
  CHECK(assignment.at("c") == partitions("t", 4, 5));
}

TEST_CASE("ranges: static members come first, in the order of their instance ids") {
  std::vector<Subscriber> subscribers = {subscriber("a", {"t"}), subscriber("z", {"t"}), subscriber("y", {"t"})};
  subscribers[1].instance_id = "1";
  subscribers[2].instance_id = "2";
  const auto assignment = assign_by("range", subscribers, {{"t", 3}});
  CHECK(assignment.at("z") == partitions("t", 0, 1));
  CHECK(assignment.at("y") == partitions("t", 1, 2));
  CHECK(assignment.at("a") == partitions("t", 2, 3));
}

TEST_CASE("cooperative: a partition that changes hands is nobody's until its owner gave it up") {
  std::vector<Subscriber> subscribers = {subscriber("a", {"t"}, partitions("t", 0, 4)), subscriber("b", {"t"})};
  const auto first = assign_by("cooperative-sticky", subscribers, {{"t", 4}});
  CHECK(first.at("a").size() == 2);
  CHECK(first.at("b").empty());
  subscribers[0].subscription.owned = first.at("a");
  const auto second = assign_by("cooperative-sticky", subscribers, {{"t", 4}});
  CHECK(second.at("a") == first.at("a"));
  CHECK(total(second) == 4);
}

TEST_CASE("cooperative: whoever comes and goes, two rounds give everything to somebody, evenly") {
  Random random(7);
  std::vector<Subscriber> subscribers;
  for (int round = 0; round < 200; ++round) {
    if (subscribers.size() < 2 || random.below(2) == 0) {
      subscribers.push_back(subscriber("m" + std::to_string(round), {"t", "u"}));
    } else {
      subscribers.erase(subscribers.begin() + static_cast<std::ptrdiff_t>(random.below(subscribers.size())));
    }
    GroupAssignment assignment;
    for (int i = 0; i < 2; ++i) {
      assignment = assign_by("cooperative-sticky", subscribers, {{"t", 7}, {"u", 4}});
      for (Subscriber& each : subscribers) each.subscription.owned = assignment.at(each.member_id);
    }
    CHECK(total(assignment) == 11);
    std::size_t fewest = 11;
    std::size_t most = 0;
    for (const auto& [member, owned] : assignment) {
      fewest = std::min(fewest, owned.size());
      most = std::max(most, owned.size());
    }
    CHECK(most - fewest <= 1);
  }
}

TEST_CASE("round robin continues across topics and skips members that do not subscribe") {
  const auto even =
      assign_by("roundrobin", {subscriber("b", {"t", "u"}), subscriber("a", {"t", "u"})}, {{"t", 3}, {"u", 3}});
  CHECK(even.at("a") == GroupPartitions{{"t", 0}, {"t", 2}, {"u", 1}});
  const auto uneven =
      assign_by("roundrobin", {subscriber("a", {"t"}), subscriber("b", {"t", "u"}), subscriber("c", {"t", "u", "v"})},
                {{"t", 1}, {"u", 2}, {"v", 3}});
  CHECK(uneven.at("a") == partitions("t", 0, 1));
  CHECK(uneven.at("b") == partitions("u", 0, 1));
  CHECK(total(uneven) == 6);
}

TEST_CASE("sticky members send their previous assignment in Java's layout, and keep it") {
  using namespace std::string_literals;
  const std::string without_generation = "\0\0\0\1\0\1t\0\0\0\2\0\0\0\0\0\0\0\1"s;
  const std::string with_generation = without_generation + "\0\0\0\7"s;
  CHECK(find_assignor("sticky")->user_data({{"t"}, partitions("t", 0, 2), 7}) == with_generation);
  std::vector<Subscriber> subscribers = {subscriber("a", {"t"}), subscriber("b", {"t"})};
  subscribers[0].subscription.user_data = "\x7f\xff\xff\xff garbage";
  for (const std::string& data : {with_generation, without_generation}) {
    subscribers[1].subscription.user_data = data;
    CHECK(assign_by("sticky", subscribers, {{"t", 4}}).at("b") == partitions("t", 0, 2));
  }
}

TEST_CASE("sticky assignment is complete, balanced and stable for any subscriptions") {
  Random random(11);
  for (int round = 0; round < 100; ++round) {
    PartitionCounts counts;
    std::vector<Subscriber> subscribers;
    for (std::uint64_t left = 1 + random.below(6); left > 0; --left)
      subscribers.push_back(subscriber(std::to_string(left), {}));
    std::size_t expected = 0;
    for (const char* topic : {"t", "u", "v", "w"}) {
      expected += static_cast<std::size_t>(counts[topic] = static_cast<std::int32_t>(random.below(9)));
      for (int i = 0; i < 3; ++i) subscribers[random.below(subscribers.size())].subscription.topics.emplace_back(topic);
    }
    const GroupAssignment assignment = assign_by("cooperative-sticky", subscribers, counts);
    CHECK(total(assignment) == expected);
    for (Subscriber& each : subscribers) {
      each.subscription.owned = assignment.at(each.member_id);
      for (const auto& [member, owned] : assignment) {
        for (const GroupPartition& partition : owned) {
          const bool subscribes = std::ranges::count(each.subscription.topics, partition.topic) > 0;
          CHECK((subscribes ? owned.size() <= each.subscription.owned.size() + 1 : member != each.member_id));
        }
      }
    }
    CHECK(assign_by("cooperative-sticky", subscribers, counts) == assignment);
  }
}

TEST_CASE("a new member of a large sticky group takes only its share") {
  std::vector<Subscriber> subscribers = {subscriber("new", {"t"})};
  for (std::int32_t i = 0; i < 500; ++i)
    subscribers.push_back(subscriber(std::to_string(i), {"t"}, partitions("t", i * 40, (i + 1) * 40)));
  CHECK(total(assign_by("cooperative-sticky", subscribers, {{"t", 20'000}})) == 20'000 - 39);
}

TEST_CASE("what members say of themselves and are told comes back as it was sent") {
  const Subscription sent{{"a", "t"}, partitions("t", 1, 3), 7};
  const auto read = decode_subscription(encode_subscription(sent).view());
  REQUIRE(read.has_value());
  CHECK(read->topics == sent.topics);
  CHECK(read->owned == sent.owned);
  CHECK(read->generation == 7);
  CHECK(decode_assignment(encode_assignment({sent.owned}).view()) == sent.owned);
  CHECK(decode_assignment({}) == GroupPartitions());
  const std::vector<std::uint8_t> cut = {0, 1, 0, 0, 0, 9};
  CHECK_FALSE(decode_assignment(cut).has_value());
  CHECK_FALSE(decode_subscription(cut).has_value());
}

}  // namespace highwater::client
