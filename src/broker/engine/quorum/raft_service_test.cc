#include "broker/engine/quorum/raft/raft_service.h"

#include <doctest/doctest.h>

#include <utility>

#include "broker/engine/quorum/metadata_log/snapshot_file.h"
#include "broker/engine/quorum/test_lab.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/begin_quorum_epoch_request.h"
#include "common/protocol/messages/begin_quorum_epoch_response.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/fetch_snapshot_request.h"
#include "common/protocol/messages/fetch_snapshot_response.h"
#include "common/protocol/messages/vote_request.h"
#include "common/protocol/messages/vote_response.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

using api::ErrorCode;
using api::wire_code;
using lab::Lab;
using lab::TestNode;
using messages::FetchRequest;
using messages::FetchResponse;

constexpr NodeId observer = 7;

FetchRequest from(Offset offset, Epoch last_epoch, Epoch leader_epoch) {
  FetchRequest request;
  request.replica_state.replica_id = observer;
  request.max_wait_ms = 0;
  auto& topic = request.topics.emplace_back();
  topic.topic_id = metadata_topic_id;
  auto& partition = topic.partitions.emplace_back();
  partition.fetch_offset = offset;
  partition.last_fetched_epoch = last_epoch;
  partition.current_leader_epoch = leader_epoch;
  return request;
}

const FetchResponse::PartitionData& data_of(const FetchResponse& response) {
  REQUIRE(response.responses.size() == 1);
  REQUIRE(response.responses[0].partitions.size() == 1);
  return response.responses[0].partitions[0];
}

RaftService::Caller caller(TestNode& node) { return {"CONTROLLER", node.process.reactor(0).now()}; }

io::Task<FetchResponse> ask(TestNode& node, FetchRequest request) {
  RaftService& service = node.quorum.raft_service();
  auto response = co_await service.fetch(request, caller(node));
  co_return response;
}

io::Task<void> follow(TestNode& node) {
  const bool began = co_await node.begin();
  REQUIRE(began);
  const Epoch epoch = node.quorum.leader_epoch();

  // It knows nothing yet, and learns who leads.
  const FetchResponse stranger = co_await ask(node, from(0, 0, 0));
  CHECK(data_of(stranger).error_code == wire_code(ErrorCode::fenced_leader_epoch));
  CHECK(data_of(stranger).current_leader.leader_id == node.quorum.leader());
  CHECK(data_of(stranger).current_leader.leader_epoch == epoch);
  REQUIRE(stranger.node_endpoints.size() == 1);
  CHECK(stranger.node_endpoints[0].port != 0);

  Offset next = 0;
  while (next < node.quorum.high_watermark()) {
    const Epoch last_epoch = next == 0 ? 0 : epoch;
    const FetchResponse fetched = co_await ask(node, from(next, last_epoch, epoch));
    REQUIRE(data_of(fetched).error_code == 0);
    REQUIRE(!data_of(fetched).records->empty());
    for (const Slice& slice : data_of(fetched).records->slices()) {
      records::BatchScanner scanner(slice.view());
      while (const auto batch = scanner.next()) next = batch->view().last_offset() + 1;
    }
  }
  CHECK(next == node.quorum.high_watermark());

  // What comes while it waits ends the waiting.
  FetchRequest waiting = from(next, epoch, epoch);
  waiting.max_wait_ms = 60'000;
  const Instant asked = node.process.reactor(0).now();
  const FetchResponse woken = co_await ask(node, waiting);
  CHECK(!data_of(woken).records->empty());
  CHECK(node.process.reactor(0).now() - asked < Duration::from_seconds(1));

  const FetchResponse beyond = co_await ask(node, from(1'000'000, epoch, epoch));
  CHECK(data_of(beyond).diverging_epoch.epoch == epoch);
  CHECK(data_of(beyond).records->empty());
  co_await node.end();
}

io::Task<void> refuse(TestNode& node) {
  const bool began = co_await node.begin();
  REQUIRE(began);
  const Epoch epoch = node.quorum.leader_epoch();
  FetchRequest foreign = from(0, 0, epoch);
  foreign.cluster_id = "another";
  const FetchResponse other_cluster = co_await ask(node, foreign);
  CHECK(other_cluster.error_code == wire_code(ErrorCode::inconsistent_cluster_id));
  const FetchResponse ahead = co_await ask(node, from(0, 0, epoch + 1));
  CHECK(data_of(ahead).error_code == wire_code(ErrorCode::unknown_leader_epoch));
  const FetchResponse negative = co_await ask(node, from(-1, 0, epoch));
  CHECK(data_of(negative).error_code == wire_code(ErrorCode::invalid_request));
  FetchRequest same_id = from(0, 0, epoch);
  same_id.replica_state.replica_id = node.quorum.leader();
  const FetchResponse itself = co_await ask(node, same_id);
  CHECK(data_of(itself).error_code == wire_code(ErrorCode::unknown_server_error));
  CHECK(data_of(itself).records->empty());
  FetchRequest unknown = from(0, 0, epoch);
  unknown.topics[0].topic_id = Uuid::from_halves(9, 9);
  const FetchResponse other_topic = co_await ask(node, unknown);
  CHECK(other_topic.error_code == wire_code(ErrorCode::invalid_request));

  RaftService& service = node.quorum.raft_service();
  messages::VoteRequest vote;
  vote.topics.emplace_back().topic_name = "__cluster_metadata";
  vote.topics[0].partitions.emplace_back().replica_epoch = epoch + 5;
  const auto refused = co_await service.vote(vote, caller(node));
  CHECK(refused.topics.at(0).partitions.at(0).error_code == wire_code(ErrorCode::inconsistent_voter_set));
  CHECK(!refused.topics[0].partitions[0].vote_granted);
  CHECK(refused.topics[0].partitions[0].leader_epoch == epoch);
  messages::BeginQuorumEpochRequest old;
  old.topics.emplace_back().topic_name = "__cluster_metadata";
  old.topics[0].partitions.emplace_back().leader_epoch = epoch - 1;
  const auto late = co_await service.begin_epoch(old, caller(node));
  CHECK(late.topics.at(0).partitions.at(0).error_code == wire_code(ErrorCode::fenced_leader_epoch));
  CHECK(node.quorum.leader_epoch() == epoch);
  co_await node.end();
}

messages::FetchSnapshotRequest part_of(const FetchResponse::PartitionData& told, std::int64_t position, Epoch epoch) {
  messages::FetchSnapshotRequest request;
  request.max_bytes = 100;
  auto& topic = request.topics.emplace_back();
  topic.name = "__cluster_metadata";
  auto& partition = topic.partitions.emplace_back();
  partition.current_leader_epoch = epoch;
  partition.snapshot_id.end_offset = told.snapshot_id.end_offset;
  partition.snapshot_id.epoch = told.snapshot_id.epoch;
  partition.position = position;
  return request;
}

io::Task<void> fetch_snapshot(TestNode& node) {
  const bool began = co_await node.begin();
  REQUIRE(began);
  const Epoch epoch = node.quorum.leader_epoch();
  FetchResponse told = co_await ask(node, from(0, 0, epoch));
  for (int i = 0; data_of(told).snapshot_id.epoch == no_epoch; ++i) {
    REQUIRE(i < 1000);
    co_await node.create("t" + std::to_string(i));
    told = co_await ask(node, from(0, 0, epoch));
  }
  RaftService& service = node.quorum.raft_service();
  std::vector<std::uint8_t> bytes;
  std::int64_t size = 1;
  while (static_cast<std::int64_t>(bytes.size()) < size) {
    const auto request = part_of(data_of(told), static_cast<std::int64_t>(bytes.size()), epoch);
    const auto part = co_await service.fetch_snapshot(request, caller(node));
    const auto& partition = part.topics.at(0).partitions.at(0);
    REQUIRE(partition.error_code == 0);
    REQUIRE(!partition.unaligned_records.empty());
    size = partition.size;
    const ByteView view = partition.unaligned_records.view();
    bytes.insert(bytes.end(), view.begin(), view.end());
  }
  CHECK(parse_snapshot(bytes).has_value());

  const auto behind = part_of(data_of(told), size, epoch);
  const auto too_far = co_await service.fetch_snapshot(behind, caller(node));
  CHECK(too_far.topics.at(0).partitions.at(0).error_code == wire_code(ErrorCode::position_out_of_range));
  auto gone = part_of(data_of(told), 0, epoch);
  gone.topics[0].partitions[0].snapshot_id.end_offset += 1;
  const auto missing = co_await service.fetch_snapshot(gone, caller(node));
  CHECK(missing.topics.at(0).partitions.at(0).error_code == wire_code(ErrorCode::snapshot_not_found));
  co_await node.end();
}

}  // namespace

TEST_CASE("an observer learns the leader, reads the committed log to its end and is woken by what comes next") {
  Lab lab(1);
  lab.live(follow);
}

TEST_CASE("strangers, impostors and those who would lead get no records, and the quorum stays as it is") {
  Lab lab(2);
  lab.live(refuse);
}

TEST_CASE("an observer without a log gets the newest snapshot, piece by piece") {
  Lab lab(3);
  lab.witness.snapshots.max_new_bytes = 2000;
  lab.live(fetch_snapshot);
}

}  // namespace highwater::engine
