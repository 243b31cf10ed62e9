// AlterPartition: one case per reason for which a leader's proposal stands or falls.
#include "broker/machines/controller/test_world.h"
#include "common/protocol/messages/alter_partition_reassignments_request.h"
#include "common/protocol/messages/alter_partition_reassignments_response.h"
#include "common/protocol/messages/alter_partition_request.h"
#include "common/protocol/messages/alter_partition_response.h"
#include "common/protocol/messages/assign_replicas_to_dirs_request.h"
#include "common/protocol/messages/assign_replicas_to_dirs_response.h"

namespace highwater::controller {
namespace {

using namespace world;
using Nodes = std::vector<NodeId>;
using metadata::LeaderRecovery;
using Request = messages::AlterPartitionRequest;
using Proposal = messages::alter_partition_request_parts::PartitionData;
using Answer = messages::AlterPartitionResponse::PartitionData;

// Brokers 1, 2 and 3, and the topic "t" with one partition on them, led by 1.
struct ThreeReplicas : World {
  explicit ThreeReplicas(std::int16_t elr = 1) : World(elr) {
    for (const NodeId id : {1, 2, 3, 4}) join(id);
    messages::CreateTopicsRequest request;
    auto topic = wish("t", -1, -1);
    topic.assignments.emplace_back().broker_ids = {1, 2, 3};
    request.topics.push_back(std::move(topic));
    REQUIRE(take(controller.create_topics(request, random)).topics.at(0).error_code == 0);
  }

  Proposal proposal(const Nodes& isr) const {
    Proposal proposal;
    proposal.partition_index = 0;
    proposal.leader_epoch = partition("t").leader_epoch;
    proposal.partition_epoch = partition("t").partition_epoch;
    for (const NodeId id : isr) {
      const metadata::BrokerImage* broker = image->find_broker(id);
      proposal.new_isr_with_epochs.push_back({id, broker == nullptr ? 0 : broker->epoch});
    }
    return proposal;
  }
  Request request(std::vector<Proposal> proposals) const {
    Request request;
    request.broker_id = partition("t").leader;
    request.broker_epoch = image->find_broker(request.broker_id)->epoch;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = image->find_topic("t")->id;
    topic.partitions = std::move(proposals);
    return request;
  }
  Answer propose(const Request& request) {
    const auto answer = take(controller.alter_partition(request));
    REQUIRE(answer.error_code == 0);
    return answer.topics.at(0).partitions.at(0);
  }
  Answer propose(Proposal proposal) { return propose(request({std::move(proposal)})); }
  std::int16_t error_of(const Proposal& refused) {
    const metadata::PartitionImage before = partition("t");
    const std::int16_t error = propose(refused).error_code;
    CHECK(partition("t") == before);
    return error;
  }
  void move(const Nodes& brokers) {
    messages::AlterPartitionReassignmentsRequest wanted;
    auto& topic = wanted.topics.emplace_back();
    topic.name = "t";
    topic.partitions.emplace_back().replicas = brokers;
    const auto answer = take(controller.alter_reassignments(wanted));
    REQUIRE(answer.responses.at(0).partitions.at(0).error_code == 0);
  }
};

}  // namespace

TEST_CASE("only the present leader has its leader epoch raised, and nothing else changes") {
  ThreeReplicas cluster;
  metadata::PartitionImage expected = cluster.partition("t");
  Proposal proposal = cluster.proposal({1});
  for (const Epoch refused : {expected.leader_epoch, INT32_MAX}) {
    proposal.raised_leader_epoch = refused;
    CHECK(cluster.error_of(proposal) == api::wire_code(api::ErrorCode::invalid_request));
  }
  proposal.raised_leader_epoch = expected.leader_epoch = 1'000'007;
  ++expected.partition_epoch;
  CHECK(cluster.propose(proposal).leader_epoch == expected.leader_epoch);
  CHECK(cluster.partition("t") == expected);
  ++proposal.raised_leader_epoch;
  CHECK(cluster.error_of(proposal) == api::wire_code(api::ErrorCode::fenced_leader_epoch));
}

TEST_CASE("a leader takes a follower out of the ISR and in again, and learns what the partition is now") {
  ThreeReplicas world;
  const Epoch epoch = world.partition("t").leader_epoch;
  const Answer shrunk = world.propose(world.proposal({1, 2}));
  CHECK(shrunk.error_code == 0);
  CHECK(shrunk.leader_id == 1);
  CHECK(shrunk.leader_epoch == epoch);
  CHECK(shrunk.isr == Nodes{1, 2});
  CHECK(shrunk.partition_epoch == 1);
  CHECK(shrunk.leader_recovery_state == 0);
  CHECK(world.partition("t").isr == Nodes{1, 2});
  CHECK(names(world.last) == Names{"PartitionChangeRecord"});
  CHECK(world.propose(world.proposal({1, 2, 3})).partition_epoch == 2);
  CHECK(world.partition("t").isr == Nodes{1, 2, 3});
}

TEST_CASE("an ISR that is so already is answered without a record") {
  ThreeReplicas world;
  const Answer same = world.propose(world.proposal({1, 2, 3}));
  CHECK(same.error_code == 0);
  CHECK(same.isr == Nodes{1, 2, 3});
  CHECK(same.partition_epoch == 0);
  CHECK(world.last.empty());
}

TEST_CASE("a leader that names no broker epochs is believed") {
  ThreeReplicas world;
  Proposal old = world.proposal({});
  old.new_isr = {1, 3};
  CHECK(world.propose(old).isr == Nodes{1, 3});
}

TEST_CASE("a proposal of another epoch is refused by what it tells of the caller") {
  ThreeReplicas world;
  world.propose(world.proposal({1, 2}));
  Proposal proposal = world.proposal({1, 2, 3});
  ++proposal.leader_epoch;
  CHECK(world.error_of(proposal) == code(ErrorCode::not_controller));
  proposal = world.proposal({1, 2, 3});
  ++proposal.partition_epoch;
  CHECK(world.error_of(proposal) == code(ErrorCode::not_controller));
  proposal = world.proposal({1, 2, 3});
  --proposal.partition_epoch;
  CHECK(world.error_of(proposal) == code(ErrorCode::invalid_update_version));
  proposal = world.proposal({1, 2, 3});
  --proposal.leader_epoch;
  CHECK(world.error_of(proposal) == code(ErrorCode::fenced_leader_epoch));
}

TEST_CASE("only the leader proposes, in its present life, for partitions that exist") {
  ThreeReplicas world;
  Request request = world.request({world.proposal({1, 2})});
  ++request.broker_epoch;
  CHECK(world.take(world.controller.alter_partition(request)).error_code == code(ErrorCode::stale_broker_epoch));
  request.broker_id = 9;
  CHECK(world.take(world.controller.alter_partition(request)).error_code == code(ErrorCode::stale_broker_epoch));
  request = world.request({world.proposal({1, 2})});
  request.broker_id = 2;
  request.broker_epoch = world.image->find_broker(2)->epoch;
  CHECK(world.propose(request).error_code == code(ErrorCode::invalid_request));
  request = world.request({world.proposal({1, 2})});
  request.topics[0].partitions[0].partition_index = 1;
  CHECK(world.propose(request).error_code == code(ErrorCode::unknown_topic_or_partition));
  request.topics[0].topic_id = Uuid::from_halves(5, 5);
  CHECK(world.propose(request).error_code == code(ErrorCode::unknown_topic_id));
  CHECK(world.partition("t").isr == Nodes{1, 2, 3});
}

TEST_CASE("an ISR without the leader, with strangers or with repetitions is refused") {
  ThreeReplicas world;
  for (const Nodes& isr : {Nodes{}, Nodes{2, 3}, Nodes{1, 4}, Nodes{1, 2, 2}}) {
    CHECK(world.error_of(world.proposal(isr)) == code(ErrorCode::invalid_request));
  }
}

TEST_CASE("a fenced or leaving follower, or one that has started anew, does not come back into the ISR") {
  ThreeReplicas world;
  const Proposal of_former_life = world.proposal({1, 2, 3});
  world.beat(3, World::Wish::stay_fenced);
  CHECK(world.error_of(world.proposal({1, 2, 3})) == code(ErrorCode::ineligible_replica));
  world.now = world.now + Duration::from_ms(9'001);
  world.join(3, 2);
  Proposal late = world.proposal({1, 2, 3});
  late.new_isr_with_epochs = of_former_life.new_isr_with_epochs;
  CHECK(world.error_of(late) == code(ErrorCode::ineligible_replica));
  CHECK(world.propose(world.proposal({1, 2, 3})).error_code == 0);
  world.create("led-by-all", 8, 3);
  CHECK(!world.beat(3, World::Wish::leave).should_shut_down);
  CHECK(world.error_of(world.proposal({1, 2, 3})) == code(ErrorCode::ineligible_replica));
}

TEST_CASE("a follower in an offline directory does not join the ISR, but one that is reported as LOST does") {
  ThreeReplicas world;
  const auto assign = [&](const Uuid& directory) {
    messages::AssignReplicasToDirsRequest request;
    request.broker_id = 3;
    request.broker_epoch = world.image->find_broker(3)->epoch;
    auto& place = request.directories.emplace_back();
    place.id = directory;
    auto& topic = place.topics.emplace_back();
    topic.topic_id = world.image->find_topic("t")->id;
    topic.partitions.push_back({0});
    REQUIRE(world.take(world.controller.assign_replicas_to_dirs(request)).error_code == 0);
  };
  assign(Uuid::from_halves(7, 7));  // not among the broker's online directories
  REQUIRE(world.partition("t").isr == Nodes{1, 2});
  CHECK(world.error_of(world.proposal({1, 2, 3})) == code(ErrorCode::ineligible_replica));
  CHECK(world.propose(world.proposal({1})).isr == Nodes{1});
  assign(metadata::lost_directory);
  CHECK(world.propose(world.proposal({1, 3})).isr == Nodes{1, 3});
}

TEST_CASE("a leader elected uncleanly says when it has recovered, and has no followers in sync before") {
  ThreeReplicas world;
  CHECK(world.propose(world.proposal({1})).error_code == 0);
  world.register_broker(world.registration(1, 2));  // its acknowledged records may be gone
  REQUIRE(world.partition("t").leader == no_node);
  world.beat(1, World::Wish::serve);
  REQUIRE(world.partition("t").leader == 1);
  REQUIRE(world.partition("t").leader_recovery == LeaderRecovery::recovering);
  Proposal proposal = world.proposal({1, 2});
  proposal.leader_recovery_state = static_cast<std::int8_t>(LeaderRecovery::recovering);
  CHECK(world.error_of(proposal) == code(ErrorCode::invalid_request));
  proposal.leader_recovery_state = 7;
  CHECK(world.error_of(proposal) == code(ErrorCode::invalid_request));
  const Answer recovered = world.propose(world.proposal({1}));
  CHECK(recovered.leader_recovery_state == 0);
  CHECK(world.partition("t").leader_recovery == LeaderRecovery::recovered);
  proposal = world.proposal({1});
  proposal.leader_recovery_state = static_cast<std::int8_t>(LeaderRecovery::recovering);
  CHECK(world.error_of(proposal) == code(ErrorCode::invalid_request));
}

TEST_CASE("followers that leave an ISR below its minimum stay eligible") {
  ThreeReplicas world;
  messages::ConfigRecord minimum;
  minimum.resource_type = static_cast<std::int8_t>(metadata::ResourceType::topic);
  minimum.resource_name = "t";
  minimum.name = "min.insync.replicas";
  minimum.value = "2";
  world.apply({{std::move(minimum), 0}});
  CHECK(world.propose(world.proposal({1, 2})).error_code == 0);
  CHECK(world.partition("t").elr.empty());
  CHECK(world.propose(world.proposal({1})).error_code == 0);
  CHECK(world.partition("t").elr == Nodes{2});
  CHECK(world.propose(world.proposal({1, 3})).error_code == 0);
  CHECK(world.partition("t").elr.empty());
}

TEST_CASE("the ISR that completes a reassignment ends it, and tells a leader that goes with it") {
  ThreeReplicas world;
  world.move({1, 4});
  CHECK(world.propose(world.proposal({1, 2, 3, 4})).isr == Nodes{1, 4});
  CHECK(world.partition("t").replicas == Nodes{1, 4});
  CHECK(world.partition("t").adding.empty());
  CHECK(world.partition("t").removing.empty());
  world.move({4, 2});
  const Answer last = world.propose(world.proposal({1, 4, 2}));
  CHECK(last.error_code == code(ErrorCode::new_leader_elected));
  CHECK(last.isr.empty());
  CHECK(world.partition("t").replicas == Nodes{4, 2});
  CHECK(world.partition("t").leader == 4);
}

TEST_CASE("a partition that is named twice is decided twice") {
  ThreeReplicas world;
  const auto answer =
      world.take(world.controller.alter_partition(world.request({world.proposal({1, 2}), world.proposal({1, 2, 3})})));
  CHECK(answer.topics.at(0).partitions.at(0).error_code == 0);
  CHECK(answer.topics.at(0).partitions.at(1).error_code == code(ErrorCode::invalid_update_version));
  CHECK(world.partition("t").isr == Nodes{1, 2});
}

}  // namespace highwater::controller
