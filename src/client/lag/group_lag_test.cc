#include "client/lag/group_lag.h"

#include <doctest/doctest.h>

#include "client/lag/lag_report.h"

namespace highwater::client::lag {
namespace {

PartitionLag in_log(std::optional<Offset> offset, Offset start, Offset end, GroupKind kind = GroupKind::subscribed) {
  PartitionLag partition{.is_stored = offset.has_value(), .offset = offset, .exists = true, .start = start, .end = end};
  count_unread(partition, kind);
  return partition;
}

PartitionLag aged(PartitionLag partition, Age::State state, std::int64_t ms = 0) {
  partition.age = {state, ms};
  return partition;
}

GroupLag group_of(const std::vector<PartitionLag>& partitions) {
  GroupLag group;
  for (const PartitionLag& partition : partitions)
    group.partitions.emplace(Partition{"t", static_cast<std::int32_t>(group.partitions.size())}, partition);
  return group;
}

TEST_CASE("unread records are counted from the offset, or from the start of the log if that is later") {
  CHECK(in_log(4, 2, 10).unread == 6);
  CHECK(in_log(4, 2, 10).first_unread() == 4);
  for (const auto offset : {std::optional<Offset>(), std::optional<Offset>(1)}) {
    CHECK(in_log(offset, 2, 10).unread == 8);
    CHECK(in_log(offset, 2, 10).first_unread() == 2);
  }
  CHECK(in_log(12, 2, 10).unread == 0);
}

TEST_CASE("Apache Kafka's figure ignores the start of the log") {
  CHECK(in_log(1, 2, 10).lag == 9);
  CHECK(in_log(12, 2, 10).lag == -2);
  CHECK(!in_log({}, 2, 10).lag);
}

TEST_CASE("a group that chooses its partitions is not charged with the others, and its total says so") {
  constexpr GroupKind kind = GroupKind::self_assigned;
  CHECK(total_of(group_of({in_log(4, 0, 10, kind), in_log({}, 7, 7, kind)})).is_complete);
  const GroupLag group = group_of({in_log(4, 0, 10, kind), in_log({}, 0, 7, kind)});
  CHECK(total_of(group).unread == 6);
  CHECK(!total_of(group).is_complete);
  REQUIRE(omissions(group).size() == 1);
  CHECK(omissions(group)[0].starts_with("The total leaves out t-1 ("));
}

TEST_CASE("a share partition has the coordinator's lag") {
  PartitionLag partition{.is_stored = true, .offset = 2, .share_lag = 3, .start = 0, .end = 10};
  count_unread(partition, GroupKind::share);
  CHECK(partition.unread == 3);
  partition.share_lag.reset();
  count_unread(partition, GroupKind::share);
  CHECK(partition.basis == Basis::unavailable);
}

TEST_CASE("a partition without a leader makes the total and the age lower bounds") {
  PartitionLag offline{.offset = 3,
                       .log_error = admin::Error{.cause = ClientError::of(api::ErrorCode::leader_not_available)}};
  count_unread(offline, GroupKind::subscribed);
  const GroupLag group = group_of({aged(in_log(4, 0, 10), Age::State::known, 5), offline});
  const Total total = total_of(group);
  CHECK(total.unread == 6);
  CHECK(!total.is_complete);
  CHECK(!total.has_all_ages);
  CHECK(!total.committed_lag);
  CHECK(notes(group) == std::vector<std::string>{"The total leaves out t-1 (no leader)."});
}

TEST_CASE("the oldest record is exact unless the age of an unread record is unknown") {
  std::vector partitions{aged(in_log(0, 0, 9), Age::State::known, 5), aged(in_log(8, 0, 9), Age::State::known, 70),
                         aged(in_log(8, 0, 9), Age::State::only_markers), in_log(9, 0, 9)};
  const Total total = total_of(group_of(partitions));
  CHECK(total.oldest == Partition{"t", 1});
  CHECK(total.age_ms == 70);
  CHECK(total.has_all_ages);
  CHECK(notes(group_of(partitions)).empty());
  partitions.resize(10, aged(in_log(0, 0, 1), Age::State::denied));
  CHECK(!total_of(group_of(partitions)).has_all_ages);
  CHECK(notes(group_of(partitions)) ==
        std::vector<std::string>{"The age is unknown in t-4, t-5, t-6, t-7 and 2 more (you need READ on the topic)."});
}

TEST_CASE("a group whose assignment is unknown has no complete total") {
  GroupLag group = group_of({in_log(4, 0, 10)});
  group.members_error = admin::Error{.cause = ClientError::of(api::ErrorCode::topic_authorization_failed)};
  CHECK(!totals_by_topic(group).at("t").is_complete);
  CHECK(omissions(group).size() == 1);
}

TEST_CASE("a sum of huge lags does not overflow") {
  CHECK(total_of(group_of({in_log(0, 0, INT64_MAX), in_log(0, 0, INT64_MAX)})).unread == INT64_MAX);
}

TEST_CASE("a reset covers the partitions without a commit, or names them") {
  GroupLag group = group_of({in_log(4, 0, 10), in_log({}, 0, 10), PartitionLag{.owners = {Owner{}}}});
  CHECK(scope_of_reset(group, Reset::to_position).covered == admin::Partitions{{"t", 0}, {"t", 1}});
  CHECK(scope_of_reset(group, Reset::to_position).left_out == std::vector<Partition>{{"t", 2}});
  CHECK(scope_of_reset(group, Reset::by_shift).covered == admin::Partitions{{"t", 0}});
  group.kind = GroupKind::self_assigned;
  CHECK(scope_of_reset(group, Reset::to_position).left_out == std::vector<Partition>{{"t", 1}, {"t", 2}});
}

TEST_CASE("each member gets the shortest name that no other has") {
  std::vector<Owner> members{{"app-3f2a9c1e-77aa", "app"}, {"Zm9vYmFyYmF6", "app"},
                             {"audit-1234", "audit"},      {"pod-0-5678", "app", "", "pod-0"},
                             {"-0123456789", ""},          {"samesame-1", "twin"},
                             {"samesame-2", "twin"}};
  name_members(members);
  std::string names;
  for (const Owner& member : members) names += member.name + ' ';
  CHECK(names == "app-3f2a9c1e app-Zm9vYmFy audit pod-0 01234567 samesame-1 samesame-2 ");
}

TEST_CASE("a member's lag is the sum of its partitions") {
  GroupLag group = group_of({aged(in_log(4, 0, 10), Age::State::known, 5), in_log(10, 0, 10),
                             aged(in_log({}, 0, 3), Age::State::known, 70), in_log(0, 0, 99)});
  group.members = {{.member_id = "late"}, {.member_id = "current"}, {.member_id = "idle"}};
  for (const std::int32_t index : {0, 2}) group.partitions.at({"t", index}).owners = {group.members[0]};
  group.partitions.at({"t", 1}).owners = {group.members[1]};
  const std::vector<MemberLag> members = totals_by_member(group);
  REQUIRE(members.size() == 3);
  CHECK(members[0].partitions == std::vector<Partition>{{"t", 0}, {"t", 2}});
  CHECK(members[0].total.unread == 9);
  CHECK(members[0].total.oldest == Partition{"t", 2});
  CHECK(members[1].total.unread == 0);
  CHECK(members[2].partitions.empty());
}

TEST_CASE("an age is one word") {
  CHECK(age_text(999) == "0s");
  CHECK(age_text(725'000) == "12m05s");
  CHECK(age_text(12'000'000) == "3h20m");
  CHECK(age_text(187'200'000) == "2d04h");
}

}  // namespace
}  // namespace highwater::client::lag
