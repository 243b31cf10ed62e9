#include "client/consumer/group_assignment.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "foundation/base/random.h"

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
  const auto assignment = assign_ranges({subscriber("b", {"t"}), subscriber("a", {"t", "u"}), subscriber("c", {"t"})},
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
  const auto assignment = assign_ranges(subscribers, {{"t", 3}});
  CHECK(assignment.at("z") == partitions("t", 0, 1));
  CHECK(assignment.at("y") == partitions("t", 1, 2));
  CHECK(assignment.at("a") == partitions("t", 2, 3));
}

TEST_CASE("cooperative: a partition that changes hands is nobody's until its owner gave it up") {
  std::vector<Subscriber> subscribers = {subscriber("a", {"t"}, partitions("t", 0, 4)), subscriber("b", {"t"})};
  const auto first = assign_cooperatively(subscribers, {{"t", 4}});
  CHECK(first.at("a").size() == 2);
  CHECK(first.at("b").empty());
  subscribers[0].subscription.owned = first.at("a");
  const auto second = assign_cooperatively(subscribers, {{"t", 4}});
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
      assignment = assign_cooperatively(subscribers, {{"t", 7}, {"u", 4}});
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

TEST_CASE("what members say of themselves and are told comes back as it was sent") {
  const Subscription sent{{"a", "t"}, partitions("t", 1, 3), 7};
  const auto read = decode_subscription(encode_subscription(sent).view());
  REQUIRE(read.has_value());
  CHECK(read->topics == sent.topics);
  CHECK(read->owned == sent.owned);
  CHECK(read->generation == 7);
  CHECK(decode_assignment(encode_assignment(sent.owned).view()) == sent.owned);
  CHECK(decode_assignment({}) == GroupPartitions());
  const std::vector<std::uint8_t> cut = {0, 1, 0, 0, 0, 9};
  CHECK_FALSE(decode_assignment(cut).has_value());
  CHECK_FALSE(decode_subscription(cut).has_value());
}

}  // namespace highwater::client
