#include "engine/membership/controller_channel.h"

#include <type_traits>

#include "engine/controller/request_event.h"
#include "engine/membership/controller_router.h"
#include "engine/membership/remote_request.h"
#include "protocol/messages/add_raft_voter_request.h"
#include "protocol/messages/add_raft_voter_response.h"
#include "protocol/messages/remove_raft_voter_request.h"
#include "protocol/messages/remove_raft_voter_response.h"
#include "protocol/messages/update_raft_voter_request.h"
#include "protocol/messages/update_raft_voter_response.h"

namespace highwater::engine {

namespace {

using namespace messages;

template <class Request>
constexpr bool is_voter_change =
    std::is_same_v<Request, AddRaftVoterRequest> || std::is_same_v<Request, RemoveRaftVoterRequest> ||
    std::is_same_v<Request, UpdateRaftVoterRequest>;

template <class Request, class Response>
void submit_local(const LocalController& local, std::shared_ptr<const Request> request, const ControllerCaller& caller,
                  Reply<Response> reply, std::shared_ptr<bool> was_inactive = nullptr) {
  if constexpr (is_voter_change<Request>) {
    if (was_inactive != nullptr) *was_inactive = !local.leader.is_active();
    local.voters.submit(std::move(request), std::move(reply));
  } else {
    local.events.submit(std::make_unique<RequestEvent<Request, Response>>(std::move(request), caller.principal,
                                                                          caller.deadline, caller.request_bytes,
                                                                          std::move(reply), std::move(was_inactive)));
  }
}

// A request that the router can deliver locally as well as remotely.
template <class Request, class Response>
class RoutedRequest final : public RemoteRequest<Request, Response> {
 public:
  RoutedRequest(Cores& cores, const LocalController& local, std::shared_ptr<const Request> request,
                ControllerCaller caller, Reply<Response> reply)
      : RemoteRequest<Request, Response>(std::move(request), std::move(caller), std::move(reply)),
        cores_(cores),
        local_(local) {}

  io::Task<ControllerRequest::Outcome> send_local() override {
    auto was_inactive = std::make_shared<bool>(false);
    auto submitted = cores_.template call<Response>(0, 0, [&](Reply<Response> reply) {
      submit_local<Request>(local_, this->request(), this->caller(), std::move(reply), was_inactive);
    });
    auto response = co_await std::move(submitted);
    if (*was_inactive) co_return ControllerRequest::Outcome::retry;
    this->set_response(std::move(response));
    co_return ControllerRequest::Outcome::done;
  }

 private:
  Cores& cores_;
  const LocalController& local_;
};

}  // namespace

template <class Response, class Request>
io::Future<Response> ControllerChannel::ask(std::shared_ptr<const Request> request, ControllerCaller caller) {
  auto route = [router = &router_, cores = &cores_, reach = reach_, request = std::move(request),
                caller = std::move(caller)](Reply<Response> reply) {
    if (reach == Reach::here || router->is_standalone()) {
      submit_local<Request>(router->local(), request, caller, std::move(reply));
    } else {
      router->send(std::make_unique<RoutedRequest<Request, Response>>(*cores, router->local(), request, caller,
                                                                      std::move(reply)));
    }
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
template io::Future<UpdateFeaturesResponse> ControllerChannel::ask(std::shared_ptr<const UpdateFeaturesRequest>,
                                                                   ControllerCaller);
template io::Future<IncrementalAlterConfigsResponse> ControllerChannel::ask(
    std::shared_ptr<const IncrementalAlterConfigsRequest>, ControllerCaller);

}  // namespace highwater::engine
