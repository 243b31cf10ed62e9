#include "broker/machines/group/classic_group.h"

#include <doctest/doctest.h>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/group/test_classic.h"
#include "common/protocol/messages/consumer_protocol_subscription.h"
#include "common/protocol/messages/group_metadata_value.h"

namespace highwater::group {
namespace {

using test::Bench;
using test::Client;
using State = ClassicGroup::State;

ClassicMember speaking(std::string id, std::vector<std::string> protocols) {
  ClassicMember member{.id = std::move(id), .client_id = std::string("c"), .client_host = std::string("/h")};
  for (std::string& name : protocols) member.protocols.push_back({std::move(name), test::bytes_of("m")});
  return member;
}

std::unique_ptr<ClassicGroup> group_of(std::vector<ClassicMember> members) {
  auto group = std::make_unique<ClassicGroup>("g", ClassicGroup::Start{.state = State::stable, .generation = 3});
  for (ClassicMember& member : members) group->add(std::move(member), "consumer");
  return group;
}

// As consumers send it: a version, then topics and user data.
std::string subscription(std::vector<wire::Text> topics, std::int16_t version = 0) {
  messages::ConsumerProtocolSubscription value;
  value.topics = std::move(topics);
  const std::vector<std::uint8_t> bytes = encoded_value(value, version);
  return {bytes.begin(), bytes.end()};
}

TEST_CASE("members agree on the protocol that most of them like best, among those that all speak") {
  CHECK(group_of({speaking("a", {"x", "y"}), speaking("b", {"y", "x"}), speaking("c", {"y", "x"})})->vote() == "y");
  CHECK(group_of({speaking("a", {"x", "y"}), speaking("b", {"x", "y"}), speaking("c", {"y"})})->vote() == "y");
}

TEST_CASE("a tie between protocols ends as in a Java map") {
  CHECK(group_of({speaking("a", {"range", "sticky"}), speaking("b", {"sticky", "range"})})->vote() == "sticky");
  CHECK(group_of({speaking("a", {"sticky", "range"}), speaking("b", {"range", "sticky"})})->vote() == "sticky");
}

TEST_CASE("a protocol that a member names twice counts once") {
  const auto made = group_of({speaking("a", {"x", "x"}), speaking("b", {"x"})});
  ClassicGroup& group = *made;
  CHECK(group.vote() == "x");
  group.remove("a");
  CHECK(group.vote() == "x");
  const std::vector<MemberProtocol> others = {{"y", {}}};
  CHECK_FALSE(group.supports("consumer", others));
}

TEST_CASE("the leader's place goes to another member, and to nobody in an empty group") {
  const auto made = group_of({speaking("b", {"x"}), speaking("a", {"x"})});
  ClassicGroup& group = *made;
  CHECK(group.is_leader("b"));
  group.remove("b");
  CHECK(group.is_leader("a"));
  group.remove("a");
  CHECK_FALSE(group.leader().has_value());
}

TEST_CASE("who may commit depends on member, generation and state") {
  Bench bench;
  const Committer admin{.generation_or_epoch = -1};
  bench.join({});
  CHECK(bench.group()->check_commit(admin) == ErrorCode::none);

  const std::vector<Client> members = bench.joined({{}, {.instance = "i"}});
  const ClassicGroup& group = *bench.group();
  const Committer one{.member_id = members[0].member, .generation_or_epoch = 1};
  CHECK(group.check_commit(one) == ErrorCode::rebalance_in_progress);
  Committer in_transaction = one;
  in_transaction.is_transactional = true;
  CHECK(group.check_commit(in_transaction) == ErrorCode::none);

  std::vector<std::pair<std::string, std::string>> nothing;
  bench.sync(members[0], nothing);
  CHECK(group.check_commit(one) == ErrorCode::none);
  CHECK(group.check_commit(admin) == ErrorCode::unknown_member_id);
  CHECK(group.check_commit({.generation_or_epoch = -1, .is_transactional = true}) == ErrorCode::none);
  CHECK(group.check_commit({.member_id = members[0].member, .generation_or_epoch = 2}) ==
        ErrorCode::illegal_generation);
  CHECK(group.check_commit({.member_id = "x", .generation_or_epoch = 1}) == ErrorCode::unknown_member_id);
  CHECK(group.check_commit({.member_id = "x", .instance_id = "i", .generation_or_epoch = 1}) ==
        ErrorCode::fenced_instance_id);
  CHECK(group.check_commit({.member_id = "x", .instance_id = "j", .generation_or_epoch = 1}) ==
        ErrorCode::unknown_member_id);
}

TEST_CASE("only an empty group can be deleted, and offsets of a group that does not consume") {
  Bench bench;
  bench.join({});
  CHECK(bench.group()->check_delete() == ErrorCode::none);
  CHECK(bench.group()->check_offset_delete() == ErrorCode::none);
  Bench workers;
  workers.stable({{.protocol_type = "connect"}});
  CHECK(workers.group()->check_delete() == ErrorCode::non_empty_group);
  CHECK(workers.group()->check_offset_delete() == ErrorCode::non_empty_group);
  Bench consumers;
  consumers.stable({{}});
  CHECK(consumers.group()->check_delete() == ErrorCode::non_empty_group);
  CHECK(consumers.group()->check_offset_delete() == ErrorCode::none);
}

TEST_CASE("offsets of topics that consumers subscribe to do not expire") {
  Bench bench;
  const Client one{.protocols = {{"range", subscription({"a"})}}};
  const Client newer{.protocols = {{"range", subscription({"b"}, 3)}}};
  const std::vector<Client> members = bench.stable({one, newer});
  const ClassicGroup& group = *bench.group();
  CHECK(group.is_subscribed_to("a"));
  CHECK(group.is_subscribed_to("b"));
  CHECK(group.idle_since(7, "a") == std::nullopt);
  CHECK(group.idle_since(7, "c") == 7);
  bench.send_join(members[0]);
  CHECK(group.idle_since(7, "c") == std::nullopt);  // who knows what they will want

  for (const Client& member : members) bench.leave(member);
  REQUIRE(group.is_empty());
  CHECK_FALSE(group.is_subscribed_to("a"));
  CHECK(group.idle_since(7, "a") == bench.now.wall.ms);
}

TEST_CASE("consumers whose subscription cannot be read keep all offsets") {
  Bench bench;
  bench.stable({{.protocols = {{"range", "?"}}}});
  CHECK(bench.group()->is_subscribed_to("any"));
  CHECK(bench.group()->idle_since(7, "any") == std::nullopt);
}

TEST_CASE("offsets of a group that never had members expire one by one") {
  const ClassicGroup group("g", {});
  CHECK(group.is_simple());
  CHECK(group.idle_since(7, "a") == 7);
  CHECK_FALSE(group.is_subscribed_to("a"));
}

TEST_CASE("an empty group of an old record has no time of its own") {
  const ClassicGroup group("g", {.protocol_type = consumer_protocol_type});
  CHECK_FALSE(group.is_simple());
}

TEST_CASE("a stable group is described with the metadata of its protocol, another without") {
  Bench bench;
  const std::vector<Client> members = bench.joined({{.instance = "i", .protocols = {{"x", "1"}, {"y", "2"}}}});
  auto shown = bench.group()->describe();
  CHECK(shown.group_state == "CompletingRebalance");
  CHECK(shown.protocol_type == "consumer");
  CHECK(shown.protocol_data.empty());
  CHECK(shown.members.at(0).member_metadata.empty());

  bench.sync(members[0], {{members[0].member, "here"}});
  shown = bench.group()->describe();
  CHECK(shown.group_id == "g");
  CHECK(shown.group_state == "Stable");
  CHECK(shown.protocol_data == "x");
  const auto& member = shown.members.at(0);
  CHECK(member.member_id == members[0].member);
  CHECK(member.group_instance_id == wire::Text("i"));
  CHECK(member.client_id == "c");
  CHECK(member.client_host == "/127.0.0.1");
  CHECK(as_text(member.member_metadata.view()) == "1");
  CHECK(as_text(member.member_assignment.view()) == "here");
}

}  // namespace
}  // namespace highwater::group
