#include "broker/machines/group/offsets.h"

#include <doctest/doctest.h>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/group/test_machine.h"
#include "common/protocol/messages/legacy_offset_commit_key.h"
#include "common/protocol/messages/legacy_offset_commit_value.h"
#include "common/protocol/messages/offset_commit_key.h"
#include "common/protocol/messages/offset_commit_value.h"

namespace highwater::group {
namespace {

using coordination::TransactionEnd;
using test::alpha;
using test::beta;
using test::Commit;
using test::Node;

constexpr auto a_day = Duration::from_seconds(86'400);

std::string hex(const std::vector<std::uint8_t>& bytes) {
  std::string text;
  for (const std::uint8_t byte : bytes) text += fmt::format("{:02x}", byte);
  return text;
}

StateRecord offset_record(Offset offset, std::int32_t partition = 0, std::string_view topic = "alpha",
                          const Uuid& topic_id = alpha) {
  messages::OffsetCommitKey key;
  key.group = "g";
  key.topic = topic;
  key.partition = partition;
  messages::OffsetCommitValue value;
  value.offset = offset;
  value.commit_timestamp = 5'000'000'000;
  value.topic_id = topic_id;
  return state_record(key, value, messages::OffsetCommitValue::highest_version);
}

StateRecord offset_tombstone(std::int32_t partition = 0) {
  StateRecord record = offset_record(0, partition);
  record.value.reset();
  return record;
}

}  // namespace

TEST_CASE("a committed offset is told with its epoch and metadata") {
  Node node;
  node.start();
  CHECK(node.commit({.offset = 42, .metadata = "note"}) == ErrorCode::none);
  const auto fetched = node.fetch("alpha", 0);
  CHECK(fetched.committed_offset == 42);
  CHECK(fetched.committed_leader_epoch == 3);
  CHECK(fetched.metadata == wire::Text("note"));
  CHECK(node.committed("alpha", 1) == no_offset);
  CHECK(node.committed("beta", 0) == no_offset);
  CHECK(node.committed("alpha", 0, "others") == no_offset);
}

TEST_CASE("a commit is written as Apache Kafka writes it") {
  Node node;
  node.start();
  node.now.wall.ms = 0x0102030405;
  node.commit({.partition = 2, .offset = 42, .metadata = "note"});
  node.commit({.partition = 2, .offset = 43, .retention_ms = 1, .version = 2});
  node.delete_offset("alpha", 2);
  const auto& log = node.log();
  REQUIRE(log.size() == 3);
  const std::string key =
      "0001000167"
      "0005616c706861"
      "00000002";
  CHECK(hex(log[0].key) == key);
  // version 4: offset, epoch, compact metadata, time, one tagged field with the topic id
  CHECK(hex(*log[0].value) ==
        "0004"
        "000000000000002a"
        "00000003"
        "056e6f7465"
        "0000000102030405"
        "010010"
        "00000000000000070000000000000001");
  // version 1: offset, metadata, time, time of expiry
  CHECK(hex(*log[1].value) ==
        "0001"
        "000000000000002b"
        "0000"
        "0000000102030405"
        "0000000102030406");
  CHECK(hex(log[2].key) == key);
  CHECK_FALSE(log[2].value.has_value());
}

TEST_CASE("a node that loads the log answers as the one that wrote it") {
  Node node;
  node.start();
  for (int i = 0; i < 50; ++i) {
    const std::string topic = i % 3 == 0 ? "alpha" : "beta";
    node.commit({.group = i % 7 == 0 ? "h" : "g",
                 .topic = topic,
                 .topic_id = i % 3 == 0 ? alpha : beta,
                 .partition = i % 11,
                 .offset = i,
                 .metadata = i % 5 == 0 ? "m" : ""});
  }
  node.delete_offset("beta", 4);
  const auto other = Node::loaded(node.log());
  CHECK(other->groups() == node.groups());
  for (const std::string_view group : {"g", "h"}) {
    messages::OffsetFetchRequest::OffsetFetchRequestGroup all;
    all.group_id = group;
    all.topics.reset();
    const auto fetched = node.machine.fetch_offsets(all, Offsets::Wanted::newest);
    CHECK(fetched.topics.size() == 2);
    CHECK(fetched == other->machine.fetch_offsets(all, Offsets::Wanted::newest));
  }
}

TEST_CASE("whoever commits without being a member makes a group that keeps offsets") {
  Node node;
  node.start();
  CHECK(node.commit({.generation = 3}) == ErrorCode::group_id_not_found);
  CHECK(node.commit({.generation = 3, .version = 8}) == ErrorCode::illegal_generation);
  CHECK(node.groups().empty());
  CHECK(node.commit({}) == ErrorCode::none);
  REQUIRE(node.machine.list({}, {}).size() == 1);
  const auto group = node.machine.list({}, {})[0];
  CHECK(group.protocol_type.empty());
  CHECK(group.group_state == "Empty");
  CHECK(group.group_type == "classic");
}

TEST_CASE("a stranger cannot commit for a group that has members") {
  Node node;
  node.start();
  node.commit({.offset = 7});
  node.join("g");
  CHECK(node.commit({.offset = 8}) == ErrorCode::unknown_member_id);
  CHECK(node.commit({.member = "forged", .generation = 0, .offset = 8}) == ErrorCode::unknown_member_id);
  CHECK(node.committed("alpha", 0) == 7);
}

TEST_CASE("metadata is limited in characters as Java counts them") {
  GroupSettings settings;
  settings.offset_metadata_bytes_max = 4;
  Node node(settings);
  node.start();
  CHECK(node.commit({.offset = 1, .metadata = "four"}) == ErrorCode::none);
  CHECK(node.commit({.offset = 2, .metadata = "äöüß"}) == ErrorCode::none);
  CHECK(node.commit({.offset = 3, .metadata = "fives"}) == ErrorCode::offset_metadata_too_large);
  CHECK(node.commit({.offset = 4, .metadata = "😀😀😀"}) == ErrorCode::offset_metadata_too_large);
  CHECK(node.committed("alpha", 0) == 2);
}

TEST_CASE("a commit that is refused for its metadata alone makes the group all the same") {
  Node node;
  node.start();
  CHECK(node.commit({.metadata = std::string(5'000, 'm')}) == ErrorCode::offset_metadata_too_large);
  CHECK(node.groups() == std::vector<std::string>{"g"});
  CHECK(node.commit({.member = "forged", .generation = 1}) == ErrorCode::unknown_member_id);
}

TEST_CASE("an offset of a topic that was made anew is not told by id") {
  Node node;
  node.start();
  node.commit({.offset = 5});
  CHECK(node.fetch("alpha", 0, alpha).committed_offset == 5);
  CHECK(node.fetch("alpha", 0, beta).committed_offset == no_offset);
  const auto old = Node::loaded({offset_record(6, 0, "alpha", Uuid())});
  CHECK(old->fetch("alpha", 0, beta).committed_offset == 6);
}

TEST_CASE("offsets are deleted unless the group reads the topic") {
  Node node;
  node.start();
  CHECK(node.delete_offset("alpha", 0).error_code == api::wire_code(ErrorCode::group_id_not_found));
  node.commit({.offset = 1});
  node.commit({.partition = 1, .offset = 1});
  CHECK(node.delete_offset("alpha", 0).topics.at(0).partitions.at(0).error_code == 0);
  CHECK(node.committed("alpha", 0) == no_offset);
  CHECK(node.committed("alpha", 1) == 1);
  const std::size_t written = node.log().size();
  CHECK(node.delete_offset("alpha", 9).topics.at(0).partitions.at(0).error_code == 0);
  CHECK(node.log().size() == written);
}

TEST_CASE("offsets expire when they are older than the retention, and the group with the last") {
  Node node;
  node.start();
  node.commit({.offset = 1});
  node.pass(a_day * 4);
  node.commit({.partition = 1, .offset = 1});
  node.pass(a_day * 3 - Duration::from_seconds(1));
  CHECK(node.committed("alpha", 0) == 1);
  node.pass(Duration::from_seconds(601));
  CHECK(node.committed("alpha", 0) == no_offset);
  CHECK(node.committed("alpha", 1) == 1);
  CHECK(node.groups() == std::vector<std::string>{"g"});
  node.pass(a_day * 4);
  CHECK(node.groups().empty());
  CHECK(Node::loaded(node.log())->groups().empty());
}

TEST_CASE("an old client says how long its offset is kept") {
  Node node;
  node.start();
  node.commit({.offset = 1, .retention_ms = 3'600'000, .version = 4});
  node.commit({.partition = 1, .offset = 1, .retention_ms = a_day.ms() * 30, .version = 4});
  const auto other = Node::loaded(node.log());
  for (Node* one : {&node, other.get()}) {
    one->pass(Duration::from_seconds(3'599));
    CHECK(one->committed("alpha", 0) == 1);
    one->pass(Duration::from_seconds(601));
    CHECK(one->committed("alpha", 0) == no_offset);
    one->pass(a_day * 29);
    CHECK(one->committed("alpha", 1) == 1);
  }
}

TEST_CASE("the longest retention time does not wrap into the past") {
  Node node;
  node.start();
  node.commit({.offset = 1, .retention_ms = INT64_MAX, .version = 4});
  node.pass(a_day * 8);
  CHECK(node.committed("alpha", 0) == 1);
}

TEST_CASE("offsets do not expire because the wall clock jumped ahead") {
  Node node;
  node.start();
  node.commit({.offset = 1});
  node.commit({.partition = 1, .offset = 1, .retention_ms = 3'600'000, .version = 4});
  node.now.wall.ms += (a_day * 8).ms();
  node.now.doubted_ms = (a_day * 8).ms();
  node.pass(Duration::from_seconds(1'201));
  CHECK(node.committed("alpha", 0) == 1);
  CHECK(node.committed("alpha", 1) == 1);
}

TEST_CASE("a round of expiry over many groups goes in slices") {
  Node node;
  node.start();
  for (int i = 0; i < 2'500; ++i) node.commit({.group = fmt::format("g{}", i), .offset = 1});
  node.now.instant = node.now.instant + a_day * 8;
  node.now.wall.ms += (a_day * 8).ms();
  node.machine.tick(node.now);
  CHECK(node.groups().size() > 1'000);
  CHECK(node.groups().size() < 2'500);
  CHECK(node.machine.next_deadline() <= node.now.instant);
  node.pass(Duration{});
  CHECK(node.groups().empty());
  CHECK(node.machine.next_deadline() > node.now.instant);
}

TEST_CASE("a topic takes its offsets along") {
  Node node;
  node.start();
  node.commit({.offset = 1});
  node.commit({.topic = "beta", .topic_id = beta, .offset = 2});
  node.machine.on_image(test::cluster_with({{"beta", beta}}, 6), node.now);
  node.pass(Duration{});
  CHECK(node.committed("alpha", 0) == no_offset);
  CHECK(node.committed("beta", 0) == 2);
  CHECK(Node::loaded(node.log())->committed("alpha", 0) == no_offset);
}

TEST_CASE("a topic that was made anew keeps what was committed since") {
  constexpr Uuid again = Uuid::from_halves(7, 9);
  Node node;
  node.start();
  node.commit({.offset = 1});
  node.commit({.topic_id = again, .partition = 1, .offset = 2});
  node.machine.on_image(test::cluster_with({{"alpha", again}, {"beta", beta}}, 6), node.now);
  node.pass(Duration{});
  CHECK(node.committed("alpha", 0) == no_offset);
  CHECK(node.committed("alpha", 1) == 2);
}

TEST_CASE("records of Kafka before 0.9 are read") {
  messages::LegacyOffsetCommitKey key;
  key.group = "g";
  key.topic = "alpha";
  messages::LegacyOffsetCommitValue value;
  value.offset = 12;
  value.metadata = "old";
  value.commit_timestamp = 5'000'000'000;
  const auto node = Node::loaded({state_record(key, value, 0)});
  CHECK(node->committed("alpha", 0) == 12);
  CHECK(node->fetch("alpha", 0).metadata == wire::Text("old"));
}

TEST_CASE("every version of an offset's value is read") {
  for (std::int16_t version = 0; version <= messages::OffsetCommitValue::highest_version; ++version) {
    CAPTURE(version);
    messages::OffsetCommitKey key;
    key.group = "g";
    key.topic = "alpha";
    messages::OffsetCommitValue value;
    value.offset = 12;
    value.leader_epoch = 4;
    value.commit_timestamp = 5'000'000'000;
    const auto node = Node::loaded({state_record(key, value, version)});
    CHECK(node->committed("alpha", 0) == 12);
    CHECK(node->fetch("alpha", 0).committed_leader_epoch == (version >= 3 ? 4 : -1));
  }
}

TEST_CASE("what is no offset is skipped") {
  std::vector<StateRecord> log{offset_record(3)};
  StateRecord later_version = offset_record(4);
  (*later_version.value)[1] = 99;
  StateRecord cut = offset_record(5);
  cut.value->resize(7);
  StateRecord short_key = offset_record(6);
  short_key.key.resize(6);
  log.insert(log.end(), {later_version, cut, short_key, {{}, std::nullopt}, {{0x7f}, std::nullopt}});
  CHECK(Node::loaded(log)->committed("alpha", 0) == 3);
}

TEST_CASE("an offset of an open transaction counts once the transaction is committed") {
  for (const TransactionEnd end : {TransactionEnd::committed, TransactionEnd::aborted}) {
    Node node;
    node.replay(offset_record(3), 0);
    node.replay(offset_record(8), 1, 77);
    node.start();
    CHECK(node.committed("alpha", 0) == 3);
    const auto unstable = node.fetch("alpha", 0, {}, Offsets::Wanted::stable);
    CHECK(unstable.error_code == api::wire_code(ErrorCode::unstable_offset_commit));
    CHECK(unstable.committed_offset == no_offset);
    CHECK(node.fetch("alpha", 1, {}, Offsets::Wanted::stable).error_code == 0);

    node.machine.replay_marker(77, end);
    CHECK(node.fetch("alpha", 0, {}, Offsets::Wanted::stable).committed_offset ==
          (end == TransactionEnd::committed ? 8 : 3));
  }
}

TEST_CASE("a plain commit behind that of a transaction stays when the transaction ends") {
  Node node;
  node.replay(offset_record(8), 0, 77);
  node.replay(offset_record(3), 1);
  node.start();
  node.machine.replay_marker(77, TransactionEnd::committed);
  CHECK(node.committed("alpha", 0) == 3);

  Node live;
  live.replay(offset_record(8), 0, 77);
  live.start();
  live.commit({.offset = 4});
  live.machine.replay_marker(77, TransactionEnd::committed);
  CHECK(live.committed("alpha", 0) == 4);
}

TEST_CASE("a tombstone ends what transactions had for that partition") {
  Node node;
  node.replay(offset_record(8), 0, 77);
  node.replay(offset_record(9, 1), 1, 77);
  node.replay(offset_record(5), 2, 78);
  node.replay(offset_tombstone(), 3);
  node.start();
  CHECK(node.fetch("alpha", 0, {}, Offsets::Wanted::stable).error_code == 0);
  node.machine.replay_marker(77, TransactionEnd::committed);
  node.machine.replay_marker(78, TransactionEnd::committed);
  CHECK(node.committed("alpha", 0) == no_offset);
  CHECK(node.committed("alpha", 1) == 9);
}

TEST_CASE("open transactions keep a group and its offsets from expiring") {
  Node node;
  node.replay(offset_record(3), 0);
  node.replay(offset_record(8), 1, 77);
  node.replay(offset_record(8, 1), 2, 77);
  node.start();
  node.pass(a_day * 9);
  CHECK(node.committed("alpha", 0) == 3);
  node.machine.replay_marker(77, TransactionEnd::aborted);
  node.pass(a_day);
  CHECK(node.groups().empty());
}

TEST_CASE("all offsets go with their group, those of open transactions too") {
  Node node;
  node.replay(offset_record(3), 0);
  node.replay(offset_record(8, 1), 1, 77);
  node.start();
  CHECK(node.delete_group("g") == ErrorCode::none);
  CHECK(node.groups().empty());
  REQUIRE(node.log().size() == 3);  // two offsets and the group
  node.machine.replay_marker(77, TransactionEnd::committed);
  CHECK(node.groups().empty());
  node.commit({.partition = 5, .offset = 1});
  CHECK(node.committed("alpha", 1) == no_offset);
}

TEST_CASE("an offset of a transaction is stored with its topic id, in every version") {
  for (const std::int16_t version : {std::int16_t{5}, std::int16_t{6}}) {
    Node node;
    node.start();
    CHECK(node.commit_in_transaction(77, {.offset = 8, .version = version}) == ErrorCode::none);
    node.machine.replay_marker(77, TransactionEnd::committed);
    const auto loaded = Node::loaded(node.log());
    for (Node* each : {&node, loaded.get()}) {
      CHECK(each->fetch("alpha", 0, alpha).committed_offset == 8);
      CHECK(each->fetch("alpha", 0, beta).committed_offset == no_offset);
    }
  }
}

TEST_CASE("from version 6 on a transaction learns that its group does not exist") {
  Node node;
  node.start();
  CHECK(node.commit_in_transaction(77, {.member = "m", .generation = 1, .version = 5}) ==
        ErrorCode::illegal_generation);
  CHECK(node.commit_in_transaction(77, {.member = "m", .generation = 1, .version = 6}) ==
        ErrorCode::group_id_not_found);
  CHECK(node.log().empty());
}

TEST_CASE("a deleted topic loses offsets that only an open transaction has") {
  Node node;
  node.start();
  node.commit_in_transaction(77, {.offset = 8, .version = 6});
  node.machine.on_image(test::cluster_with({{"beta", beta}}, 6), node.now);
  node.pass(Duration{});
  node.machine.replay_marker(77, TransactionEnd::committed);
  CHECK(node.committed("alpha", 0) == no_offset);
}

}  // namespace highwater::group
