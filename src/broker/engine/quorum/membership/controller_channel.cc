#include "broker/engine/quorum/membership/controller_channel.h"

#include <type_traits>

#include "broker/engine/quorum/controller/request_dispatch.h"
#include "broker/engine/quorum/membership/controller_router.h"
#include "common/protocol/messages/add_raft_voter_request.h"
#include "common/protocol/messages/add_raft_voter_response.h"
#include "common/protocol/messages/remove_raft_voter_request.h"
#include "common/protocol/messages/remove_raft_voter_response.h"
#include "common/protocol/messages/update_raft_voter_request.h"
#include "common/protocol/messages/update_raft_voter_response.h"

namespace highwater::engine {

namespace {

using namespace messages;

template <class Request>
constexpr bool is_voter_change =
    std::is_same_v<Request, AddRaftVoterRequest> || std::is_same_v<Request, RemoveRaftVoterRequest> ||
    std::is_same_v<Request, UpdateRaftVoterRequest>;

template <class Request, class Response>
class TypedRequest final : public ControllerRequest {
 public:
  TypedRequest(std::shared_ptr<const Request> request, ControllerCaller caller, Reply<Response> reply)
      : ControllerRequest(std::move(caller)), request_(std::move(request)), reply_(std::move(reply)) {}

  void submit(const LocalController& local, OperationDone done) override {
    if constexpr (is_voter_change<Request>) {
      local.voters.submit(request_, [this, kept = shared_from_this(), was_active = local.leader.is_active(),
                                     done = std::move(done)](Response response) mutable {
        response_ = std::move(response);
        done(was_active ? LocalOutcome::answered : LocalOutcome::not_active);
      });
    } else {
      ControllerRequest::submit(local, std::move(done));
    }
  }
  bool can_run_on_worker() const override { return request_dispatch::can_run_on_worker(*request_); }
  bool is_expensive(const controller::Controller& controller) const override {
    return request_dispatch::is_expensive(*request_, controller);
  }
  bool needs_retired_controllers() const override { return std::is_same_v<Request, UpdateFeaturesRequest>; }
  Proposal decide(controller::Controller& controller, EventContext& context) override {
    if constexpr (is_voter_change<Request>) {
      std::unreachable();  // submit() makes no event of it
    } else {
      auto decision = request_dispatch::decide(controller, *request_, context);
      response_ = std::move(decision.answer);
      return {std::move(decision.records), decision.atomicity, {decision.kraft_version}};
    }
  }
  void reject(const controller::Refusal& why) override {
    empty_response();
    controller::refuse(*request_, why, response_);
  }
  wire::RequestRef request() const override { return wire::RequestRef(*request_); }
  wire::ResponseRef empty_response() override {
    response_ = Response();
    return wire::ResponseRef(response_);
  }
  void own_response() override { own(response_); }
  void respond() override { reply_.complete(std::move(response_)); }

 private:
  std::shared_ptr<const Request> request_;
  Response response_;
  Reply<Response> reply_;
};

}  // namespace

template <class Response, class Request>
io::Future<Response> ControllerChannel::ask(std::shared_ptr<const Request> request, ControllerCaller caller) {
  auto route = [router = &router_, reach = reach_, request = std::move(request),
                caller = std::move(caller)](Reply<Response> reply) mutable {
    router->send(std::unique_ptr<ControllerRequest>(
                     new TypedRequest<Request, Response>(std::move(request), std::move(caller), std::move(reply))),
                 reach);
  };
  return cores_.call<Response>(own_, 0, std::move(route));
}

// All requests that the controller handles.
template io::Future<AddRaftVoterResponse> ControllerChannel::ask(std::shared_ptr<const AddRaftVoterRequest>,
                                                                 ControllerCaller);
template io::Future<RemoveRaftVoterResponse> ControllerChannel::ask(std::shared_ptr<const RemoveRaftVoterRequest>,
                                                                    ControllerCaller);
template io::Future<UpdateRaftVoterResponse> ControllerChannel::ask(std::shared_ptr<const UpdateRaftVoterRequest>,
                                                                    ControllerCaller);
template io::Future<AlterConfigsResponse> ControllerChannel::ask(std::shared_ptr<const AlterConfigsRequest>,
                                                                 ControllerCaller);
template io::Future<AllocateProducerIdsResponse> ControllerChannel::ask(
    std::shared_ptr<const AllocateProducerIdsRequest>, ControllerCaller);
template io::Future<AlterClientQuotasResponse> ControllerChannel::ask(std::shared_ptr<const AlterClientQuotasRequest>,
                                                                      ControllerCaller);
template io::Future<AlterPartitionResponse> ControllerChannel::ask(std::shared_ptr<const AlterPartitionRequest>,
                                                                   ControllerCaller);
template io::Future<AlterPartitionReassignmentsResponse> ControllerChannel::ask(
    std::shared_ptr<const AlterPartitionReassignmentsRequest>, ControllerCaller);
template io::Future<AlterUserScramCredentialsResponse> ControllerChannel::ask(
    std::shared_ptr<const AlterUserScramCredentialsRequest>, ControllerCaller);
template io::Future<AssignReplicasToDirsResponse> ControllerChannel::ask(
    std::shared_ptr<const AssignReplicasToDirsRequest>, ControllerCaller);
template io::Future<BrokerHeartbeatResponse> ControllerChannel::ask(std::shared_ptr<const BrokerHeartbeatRequest>,
                                                                    ControllerCaller);
template io::Future<BrokerRegistrationResponse> ControllerChannel::ask(std::shared_ptr<const BrokerRegistrationRequest>,
                                                                       ControllerCaller);
template io::Future<ControllerRegistrationResponse> ControllerChannel::ask(
    std::shared_ptr<const ControllerRegistrationRequest>, ControllerCaller);
template io::Future<CreateAclsResponse> ControllerChannel::ask(std::shared_ptr<const CreateAclsRequest>,
                                                               ControllerCaller);
template io::Future<DeleteAclsResponse> ControllerChannel::ask(std::shared_ptr<const DeleteAclsRequest>,
                                                               ControllerCaller);
template io::Future<CreatePartitionsResponse> ControllerChannel::ask(std::shared_ptr<const CreatePartitionsRequest>,
                                                                     ControllerCaller);
template io::Future<CreateTopicsResponse> ControllerChannel::ask(std::shared_ptr<const CreateTopicsRequest>,
                                                                 ControllerCaller);
template io::Future<DeleteTopicsResponse> ControllerChannel::ask(std::shared_ptr<const DeleteTopicsRequest>,
                                                                 ControllerCaller);
template io::Future<DescribeQuorumResponse> ControllerChannel::ask(std::shared_ptr<const DescribeQuorumRequest>,
                                                                   ControllerCaller);
template io::Future<CreateDelegationTokenResponse> ControllerChannel::ask(
    std::shared_ptr<const CreateDelegationTokenRequest>, ControllerCaller);
template io::Future<RenewDelegationTokenResponse> ControllerChannel::ask(
    std::shared_ptr<const RenewDelegationTokenRequest>, ControllerCaller);
template io::Future<ExpireDelegationTokenResponse> ControllerChannel::ask(
    std::shared_ptr<const ExpireDelegationTokenRequest>, ControllerCaller);
template io::Future<ElectLeadersResponse> ControllerChannel::ask(std::shared_ptr<const ElectLeadersRequest>,
                                                                 ControllerCaller);
template io::Future<ListPartitionReassignmentsResponse> ControllerChannel::ask(
    std::shared_ptr<const ListPartitionReassignmentsRequest>, ControllerCaller);
template io::Future<UnregisterBrokerResponse> ControllerChannel::ask(std::shared_ptr<const UnregisterBrokerRequest>,
                                                                     ControllerCaller);
template io::Future<UnregisterControllerResponse> ControllerChannel::ask(
    std::shared_ptr<const UnregisterControllerRequest>, ControllerCaller);
template io::Future<UpdateFeaturesResponse> ControllerChannel::ask(std::shared_ptr<const UpdateFeaturesRequest>,
                                                                   ControllerCaller);
template io::Future<IncrementalAlterConfigsResponse> ControllerChannel::ask(
    std::shared_ptr<const IncrementalAlterConfigsRequest>, ControllerCaller);

}  // namespace highwater::engine
