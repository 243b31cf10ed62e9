#include "broker/engine/quorum/raft/describe_quorum.h"

#include <doctest/doctest.h>

#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/describe_quorum_request.h"
#include "common/protocol/messages/describe_quorum_response.h"

namespace highwater::engine {

namespace {

const Uuid directory = Uuid::from_halves(5, 6);

raft::Raft leading(std::int16_t kraft_version = 1) {
  raft::RaftStart start;
  start.self = {{1, directory}, {{"CONTROLLER", "localhost", 9093}}, 0, 1};
  start.voters = {start.self};
  start.kraft_version = kraft_version;
  auto raft = *raft::Raft::create(std::move(start));
  raft.tick({});
  for (int i = 0; i < 2; ++i) raft.on_persisted(*raft.take_output().to_persist, {});
  raft.on_appended(3);
  raft.on_durable(3);
  return raft;
}

const raft::Observers nobody;

messages::DescribeQuorumRequest about(std::string_view topic, std::int32_t index) {
  messages::DescribeQuorumRequest request;
  request.topics.emplace_back();
  request.topics[0].topic_name = topic;
  request.topics[0].partitions.emplace_back();
  request.topics[0].partitions[0].partition_index = index;
  return request;
}

}  // namespace

TEST_CASE("the leader of a quorum of one is its only voter, up to date with itself, at its own listeners") {
  const raft::Raft raft = leading();
  const auto answer = describe_quorum(about("__cluster_metadata", 0), {raft, nobody, 5, WallTime{77}, Instant{}});
  const auto& partition = answer.topics.at(0).partitions.at(0);
  CHECK(partition.error_code == 0);
  CHECK(partition.leader_id == 1);
  CHECK(partition.leader_epoch == 1);
  CHECK(partition.high_watermark == 3);
  CHECK(partition.observers.empty());
  REQUIRE(partition.current_voters.size() == 1);
  const auto& voter = partition.current_voters[0];
  CHECK(voter.replica_directory_id == directory);
  CHECK(voter.log_end_offset == 5);
  CHECK(voter.last_fetch_timestamp == 77);
  CHECK(voter.last_caught_up_timestamp == 77);
  CHECK(answer.nodes.at(0).listeners.at(0).port == 9093);
}

TEST_CASE("a voter of a static quorum has no directory id") {
  const raft::Raft raft = leading(0);
  const auto answer = describe_quorum(about("__cluster_metadata", 0), {raft, nobody, 5, WallTime{77}, Instant{}});
  CHECK(answer.topics.at(0).partitions.at(0).current_voters.at(0).replica_directory_id == Uuid{});
}

TEST_CASE("observers are told with the times of the wall; who never caught up has none, the silent are left out") {
  const raft::Raft raft = leading();
  const Instant now = Instant{} + Duration::from_seconds(1000);
  raft::Observers observers;
  observers.on_fetch({2, directory}, 3, 3, now + Duration::from_ms(-10));
  observers.on_fetch({3, {}}, 1, 3, now + Duration::from_ms(-20));
  observers.on_fetch({4, {}}, 3, 3, now + Duration::from_seconds(-300));
  const auto answer = describe_quorum(about("__cluster_metadata", 0), {raft, observers, 5, WallTime{500'000}, now});
  const auto& told = answer.topics.at(0).partitions.at(0).observers;
  REQUIRE(told.size() == 2);
  CHECK(told[0].replica_id == 2);
  CHECK(told[0].replica_directory_id == directory);
  CHECK(told[0].log_end_offset == 3);
  CHECK(told[0].last_fetch_timestamp == 499'990);
  CHECK(told[0].last_caught_up_timestamp == 499'990);
  CHECK(told[1].last_fetch_timestamp == 499'980);
  CHECK(told[1].last_caught_up_timestamp == -1);
  CHECK(answer.nodes.size() == 1);
}

TEST_CASE("voters are told with how far each has come") {
  raft::RaftStart start;
  for (const NodeId id : {1, 2, 3}) start.voters.push_back({{id, {}}, {}, 0, 1});
  start.self = start.voters[0];
  auto raft = *raft::Raft::create(std::move(start));
  raft.tick(raft.next_deadline());
  for (int i = 0; i < 2; ++i) {
    const auto output = raft.take_output();
    raft.on_vote_answer(output.votes.at(0), {{api::ErrorCode::none, no_node, raft.epoch()}, true}, {});
  }
  REQUIRE(raft.leads());
  raft::Observers replicas;
  replicas.on_fetch({2, directory}, 4, 5, Instant{});
  const auto answer = describe_quorum(about("__cluster_metadata", 0), {raft, replicas, 5, WallTime{77}, Instant{}});
  const auto& partition = answer.topics.at(0).partitions.at(0);
  CHECK(partition.observers.empty());
  REQUIRE(partition.current_voters.size() == 3);
  CHECK(partition.current_voters[0].log_end_offset == 5);
  CHECK(partition.current_voters[1].log_end_offset == 4);
  CHECK(partition.current_voters[1].last_fetch_timestamp == 77);
  CHECK(partition.current_voters[2].log_end_offset == -1);
}

TEST_CASE("any other partition is unknown, and so is the metadata log beside another one") {
  const raft::Raft raft = leading();
  auto both = about("__cluster_metadata", 0);
  both.topics.push_back(about("t", 1).topics[0]);
  for (const auto& request : {about("t", 0), about("__cluster_metadata", 1), both}) {
    const auto answer = describe_quorum(request, {raft, nobody, 5, WallTime{77}, Instant{}});
    CHECK(answer.error_code == 0);
    CHECK(answer.nodes.empty());
    REQUIRE(answer.topics.size() == request.topics.size());
    for (const auto& topic : answer.topics) {
      CHECK(topic.partitions.at(0).error_code == api::wire_code(api::ErrorCode::unknown_topic_or_partition));
    }
  }
}

}  // namespace highwater::engine
