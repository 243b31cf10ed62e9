#include "machines/group/reserved_group.h"

#include "machines/group/test_machine.h"
#include "protocol/messages/consumer_group_heartbeat_request.h"

namespace highwater::group {
namespace {

constexpr std::uint8_t share_metadata = 11;
constexpr std::uint8_t streams_metadata = 17;

// A record of group "g". The coordinator does not read the value.
StateRecord foreign_record(std::uint8_t type) { return {{0, type, 0, 1, 'g'}, std::vector<std::uint8_t>{0, 0}}; }

ErrorCode join_as_consumer(test::Node& node) {
  messages::ConsumerGroupHeartbeatRequest request;
  request.group_id = "g";
  request.member_id = "m";
  request.rebalance_timeout_ms = 1000;
  request.subscribed_topic_names = std::vector<wire::Text>{"alpha"};
  request.topic_partitions.emplace();
  node.machine.on_consumer_heartbeat(1, {"c", "/127.0.0.1", 1}, request, node.now);
  const auto answers = node.machine.take_answers();
  return ErrorCode{std::get<messages::ConsumerGroupHeartbeatResponse>(answers.at(0).answer).error_code};
}

}  // namespace

TEST_CASE("a consumer group cannot take the name of a share or streams group") {
  for (const std::uint8_t type : {share_metadata, streams_metadata}) {
    const auto node = test::Node::loaded({foreign_record(type)});
    CHECK(join_as_consumer(*node) == ErrorCode::group_id_not_found);
    node->pass(Duration::from_seconds(30 * 86'400));
    CHECK(node->groups({}, {type == share_metadata ? "share" : "streams"}) == std::vector<std::string>{"g"});
    CHECK(node->log().empty());
  }
}

TEST_CASE("a share group refuses classic members, commits and deletion") {
  const auto node = test::Node::loaded({foreign_record(share_metadata)});
  node->join("g");
  const auto answers = node->machine.take_answers();
  CHECK(ErrorCode{std::get<messages::JoinGroupResponse>(answers.at(0).answer).error_code} ==
        ErrorCode::inconsistent_group_protocol);
  CHECK(node->commit({}) == ErrorCode::group_id_not_found);
  CHECK(node->delete_group("g") == ErrorCode::unsupported_version);
  CHECK(node->log().empty());
}

TEST_CASE("a streams group becomes a classic group after its tombstones, and keeps its offsets") {
  // Still in its initial rebalance delay: a member "m", but no assignment records.
  std::vector<StateRecord> log{foreign_record(streams_metadata), foreign_record(19)};
  log.back().key.insert(log.back().key.end(), {0, 1, 'm'});
  const auto node = test::Node::loaded(log);
  REQUIRE(node->commit({.offset = 7}) == ErrorCode::none);
  node->join("g");
  std::vector<int> tombstones;
  for (const StateRecord& record : node->log()) {
    if (!record.value) tombstones.push_back(record_type(record.key));
    log.push_back(record);
  }
  CHECK(tombstones == std::vector{22, 21, 20, 19, 17, 23});
  const auto reloaded = test::Node::loaded(log);
  CHECK(reloaded->groups({}, {"classic"}) == std::vector<std::string>{"g"});
  CHECK(reloaded->committed("alpha", 0) == 7);
}

TEST_CASE("the name of a deleted share group is free") {
  const StateRecord record = foreign_record(share_metadata);
  CHECK(join_as_consumer(*test::Node::loaded({record, {record.key, std::nullopt}})) == ErrorCode::none);
}

TEST_CASE("a consumer group that was stored over a share group still loads") {
  const auto earlier = test::Node::loaded({});
  REQUIRE(join_as_consumer(*earlier) == ErrorCode::none);
  std::vector<StateRecord> log = earlier->log();
  log.insert(log.begin(), foreign_record(share_metadata));
  CHECK(test::Node::loaded(log)->groups({}, {"consumer"}) == std::vector<std::string>{"g"});
}

TEST_CASE("a truncated key reserves no name") {
  CHECK_FALSE(parse_reserved_key(std::vector<std::uint8_t>{0, share_metadata, 0}));
  CHECK_FALSE(parse_reserved_key(std::vector<std::uint8_t>{0, share_metadata, 0, 2, 'g'}));
}

}  // namespace highwater::group
