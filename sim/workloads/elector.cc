#include <fmt/core.h>

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/link/call.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/messages/add_raft_voter_request.h"
#include "common/protocol/messages/add_raft_voter_response.h"
#include "common/protocol/messages/describe_quorum_request.h"
#include "common/protocol/messages/describe_quorum_response.h"
#include "common/protocol/messages/remove_raft_voter_request.h"
#include "common/protocol/messages/remove_raft_voter_response.h"
#include "workloads/admin_client.h"
#include "world/node_host.h"

namespace highwater::sim {

namespace {

using Quorum = messages::describe_quorum_response_parts::PartitionData;
using Replica = messages::describe_quorum_response_parts::ReplicaState;

// Controllers join the quorum and leave it as this client wishes, whatever dies meanwhile. An epoch of the metadata log
// has one leader, whoever is asked.
class Elector : public io::sim::Program {
 public:
  Elector(io::sim::Process& process, Workload& workload, Random random) : client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  io::Task<void> run() {
    while (client_.writing()) {
      co_await client_.pause(100, 3'000);
      const std::optional<Quorum> quorum = co_await look();
      if (quorum.has_value()) co_await change(*quorum);
    }
    // In the healed world somebody leads.
    bool is_led = false;
    for (int i = 0; i < final_attempts_max && !is_led; ++i) {
      const std::optional<Quorum> quorum = co_await look();
      is_led = quorum.has_value();
      if (!is_led) co_await client_.between_attempts();
    }
    if (!is_led) client_.check("nobody leads the metadata quorum", Checker::answered);
    client_.finished();
  }

  io::Task<std::optional<Quorum>> look() {
    messages::DescribeQuorumRequest request;
    auto& topic = request.topics.emplace_back();
    topic.topic_name = api::cluster_metadata_topic;
    topic.partitions.emplace_back();
    auto answer = co_await ask<messages::DescribeQuorumResponse>(std::move(request));
    const bool is_told = answer.has_value() && answer->error_code == 0 && answer->topics.size() == 1 &&
                         answer->topics[0].partitions.size() == 1 && answer->topics[0].partitions[0].error_code == 0;
    if (!is_told) co_return std::nullopt;
    Quorum quorum = std::move(answer->topics[0].partitions[0]);
    const auto [known, is_new] = leaders_.try_emplace(quorum.leader_epoch, quorum.leader_id);
    if (known->second != quorum.leader_id)
      client_.check(fmt::format("nodes {} and {} both lead the metadata log in epoch {}", known->second,
                                quorum.leader_id, quorum.leader_epoch));
    co_return quorum;
  }

  io::Task<void> change(const Quorum& quorum) {
    const auto& controllers = client_.workload().controllers;
    std::vector<Replica> others;
    for (const Replica& observer : quorum.observers)
      if (controllers.contains(observer.replica_id)) others.push_back(observer);
    const bool grows = !others.empty() && (quorum.current_voters.size() < 2 || client_.random().below(3) > 0);
    if (grows) {
      const Replica& chosen = others[client_.random().below(others.size())];
      messages::AddRaftVoterRequest request;
      request.timeout_ms = 5'000;
      request.voter_id = chosen.replica_id;
      request.voter_directory_id = chosen.replica_directory_id;
      request.listeners.push_back(
          {wire::Text("CONTROLLER"), wire::Text(controllers.at(chosen.replica_id)), controller_port});
      co_await ask<messages::AddRaftVoterResponse>(std::move(request));
    } else if (quorum.current_voters.size() > 1) {
      const Replica& chosen = quorum.current_voters[client_.random().below(quorum.current_voters.size())];
      messages::RemoveRaftVoterRequest request;
      request.voter_id = chosen.replica_id;
      request.voter_directory_id = chosen.replica_directory_id;
      co_await ask<messages::RemoveRaftVoterResponse>(std::move(request));
    }
  }

  template <class Response, class Request>
  io::Task<std::optional<Response>> ask(Request request) {
    auto channel = co_await client_.cluster().any_channel();
    if (!channel.has_value()) co_return std::nullopt;
    const link::CallOptions options;
    auto answer = co_await link::call<Response>(*channel, std::move(request), options);
    if (!answer.has_value()) {
      client_.after(client::Certainty::unknown);
      co_return std::nullopt;
    }
    own(answer->value);
    co_return std::move(answer->value);
  }

  std::map<Epoch, NodeId> leaders_;
  AdminClient client_;
};

}  // namespace

std::unique_ptr<io::sim::Program> make_elector(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<Elector>(process, workload, random);
}

}  // namespace highwater::sim
