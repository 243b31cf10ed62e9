// What the leader of a quorum of one says to those who ask for other voters. Quorums that grow and shrink are the
// simulator's (sim/scenarios/voters.scn).
#include <doctest/doctest.h>

#include <string>

#include "broker/engine/quorum/test_lab.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/add_raft_voter_request.h"
#include "common/protocol/messages/add_raft_voter_response.h"
#include "common/protocol/messages/remove_raft_voter_request.h"
#include "common/protocol/messages/remove_raft_voter_response.h"
#include "common/protocol/messages/update_raft_voter_request.h"
#include "common/protocol/messages/update_raft_voter_response.h"

namespace highwater::engine {

namespace {

using api::ErrorCode;
using lab::Lab;
using lab::TestNode;
using messages::AddRaftVoterRequest;
using messages::AddRaftVoterResponse;
using messages::RemoveRaftVoterRequest;
using messages::RemoveRaftVoterResponse;

const Uuid other = Uuid::from_halves(7, 7);

AddRaftVoterRequest newcomer() {
  AddRaftVoterRequest request;
  request.cluster_id.reset();
  request.voter_id = 2;
  request.voter_directory_id = other;
  request.listeners.push_back({wire::Text("CONTROLLER"), wire::Text("127.0.0.1"), 19093});
  return request;
}

template <class Response, class Request>
io::Task<void> expect(TestNode& node, Request request, ErrorCode error, std::string message) {
  const ControllerCaller caller;
  auto answer = co_await node.channel.ask<Response>(request, caller);
  CHECK(api::error_from_wire(answer.error_code) == error);
  if constexpr (requires { answer.error_message; })
    CHECK((answer.error_message.has_value() ? answer.error_message->str() : std::string()) == message);
}

io::Task<void> ask_everything(TestNode& node) {
  const bool began = co_await node.begin();
  REQUIRE(began);
  AddRaftVoterRequest request = newcomer();
  request.cluster_id = wire::Text("other");
  co_await expect<AddRaftVoterResponse>(
      node, request, ErrorCode::inconsistent_cluster_id,
      "The given id \"other\" doesn't match the cluster id \"AAAAAAAAAAAAAAAAAAAABQ\"");
  request = newcomer();
  request.voter_directory_id = {};
  co_await expect<AddRaftVoterResponse>(node, request, ErrorCode::invalid_request,
                                        "Add voter request didn't include a valid voter");
  request = newcomer();
  request.listeners[0].name = wire::Text("OTHER");
  co_await expect<AddRaftVoterResponse>(
      node, request, ErrorCode::invalid_request,
      "Add voter request didn't include the endpoint (Endpoints(endpoints={ListenerName(OTHER)="
      "127.0.0.1/<unresolved>:19093})) for the default listener ListenerName(CONTROLLER)");
  // Nobody listens there.
  request = newcomer();
  co_await expect<AddRaftVoterResponse>(
      node, request, ErrorCode::request_timed_out,
      "Aborted add voter operation for since API_VERSIONS returned an error BROKER_NOT_AVAILABLE");
  RemoveRaftVoterRequest removal;
  removal.cluster_id.reset();
  removal.voter_id = 2;
  co_await expect<RemoveRaftVoterResponse>(node, removal, ErrorCode::invalid_request,
                                           "Remove voter request didn't include a valid voter");
  messages::UpdateRaftVoterRequest update;
  update.cluster_id.reset();
  update.current_leader_epoch = node.quorum.leader_epoch();
  update.voter_id = 2;
  update.voter_directory_id = other;
  update.listeners.push_back({wire::Text("CONTROLLER"), wire::Text("127.0.0.1"), 19093});
  update.kraft_version_feature.max_supported_version = 1;
  co_await expect<messages::UpdateRaftVoterResponse>(node, update, ErrorCode::voter_not_found, "");
  ++update.current_leader_epoch;
  co_await expect<messages::UpdateRaftVoterResponse>(node, update, ErrorCode::unknown_leader_epoch, "");
  co_await node.create("topic");
  co_await node.end();
}

io::Task<void> ask_static_quorum(TestNode& node) {
  const bool began = co_await node.begin();
  REQUIRE(began);
  AddRaftVoterRequest request = newcomer();
  co_await expect<AddRaftVoterResponse>(node, request, ErrorCode::unsupported_version,
                                        "Cluster doesn't support adding voter because the kraft.version feature is 0");
  co_await node.end();
}

}  // namespace

TEST_CASE("a leader refuses voters that it cannot take, in Kafka's words, and goes on") {
  Lab lab(1);
  lab.cores = 2;
  lab.live(ask_everything);
}

TEST_CASE("the voters of a static quorum stay until kraft.version has risen") {
  Lab lab(2);
  lab.witness.static_voters = true;
  lab.live(ask_static_quorum);
}

}  // namespace highwater::engine
