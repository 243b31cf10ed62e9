#include "broker/engine/quorum/controller/voter_changes.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/link/call.h"
#include "common/machines/metadata/features.h"
#include "common/protocol/messages/add_raft_voter_request.h"
#include "common/protocol/messages/add_raft_voter_response.h"
#include "common/protocol/messages/api_versions_request.h"
#include "common/protocol/messages/api_versions_response.h"
#include "common/protocol/messages/remove_raft_voter_request.h"
#include "common/protocol/messages/remove_raft_voter_response.h"
#include "common/protocol/messages/update_raft_voter_request.h"
#include "common/protocol/messages/update_raft_voter_response.h"

namespace highwater::engine {

namespace {

using api::ErrorCode;
using raft::VoterRefusal;

const VoterRefusal change_in_progress{ErrorCode::request_timed_out,
                                      "Request timed out waiting for leader to handle previous voter change request"};

template <class Listeners>
std::vector<raft::VoterEndpoint> endpoints_of(const Listeners& listeners) {
  std::vector<raft::VoterEndpoint> endpoints;
  for (const auto& each : listeners) endpoints.push_back({each.name.str(), each.host.str(), each.port});
  return endpoints;
}

// The format of Kafka's Endpoints.toString().
std::string endpoints_text(const std::vector<raft::VoterEndpoint>& endpoints) {
  std::string text;
  for (const auto& each : endpoints)
    text += fmt::format("{}ListenerName({})={}/<unresolved>:{}", text.empty() ? "" : ", ", each.listener, each.host,
                        each.port);
  return fmt::format("Endpoints(endpoints={{{}}})", text);
}

template <class Response>
Response make_response(const std::optional<VoterRefusal>& refusal) {
  Response response;
  if constexpr (requires { response.error_message; }) response.error_message.reset();
  if (!refusal.has_value()) return response;
  response.error_code = api::wire_code(refusal->error);
  if constexpr (requires { response.error_message; })
    response.error_message = refusal->message.empty() ? std::string(api::error_text(refusal->error)) : refusal->message;
  return response;
}

}  // namespace

struct VoterChanges::Change {
  enum class Kind : std::uint8_t { add, remove, update };
  Kind kind;
  raft::Voter voter;

  raft::Raft::NextVoters next(const raft::Raft& raft) const {
    switch (kind) {
      case Kind::add:
        return raft.voters_with(voter);
      case Kind::remove:
        return raft.voters_without(voter.key);
      case Kind::update:
        break;
    }
    return raft.voters_updated(voter);
  }
};

// Shared between the event and the request, which may time out first.
struct VoterChanges::Progress {
  bool is_written = false;
  bool has_ended = false;
  std::optional<VoterRefusal> refusal;
};

class VoterChanges::Event final : public ControllerEvent {
 public:
  Event(Change change, std::shared_ptr<Progress> progress, Notifier& progressed)
      : change_(std::move(change)), progress_(std::move(progress)), progressed_(progressed) {}

  Proposal decide(controller::Controller&, EventContext& context) override {
    auto voters = change_.next(context.leader.raft);
    Proposal proposal;
    if (voters.has_value()) {
      proposal.quorum_change.voters = std::move(*voters);
      progress_->is_written = true;
      progressed_.notify();
    } else {
      progress_->refusal = std::move(voters.error());
    }
    return proposal;
  }
  void reject(const controller::Refusal& why) override {
    const bool lost_leadership = why.error == ErrorCode::not_controller;
    progress_->refusal =
        VoterRefusal{lost_leadership ? ErrorCode::not_leader_or_follower : why.error, why.message.value_or("")};
  }
  void respond() override {
    progress_->has_ended = true;
    progressed_.notify();
  }

 private:
  Change change_;
  std::shared_ptr<Progress> progress_;
  Notifier& progressed_;
};

VoterChanges::VoterChanges(const Deps& deps)
    : reactor_(deps.reactor),
      options_(deps.options),
      status_(deps.status),
      driver_(deps.driver),
      leader_(deps.leader),
      events_(deps.events),
      progressed_(reactor_),
      tasks_(reactor_.ready()) {}

std::optional<VoterRefusal> VoterChanges::check_request(const std::optional<wire::Text>& cluster) const {
  const std::string& own = options_.cluster_id;
  if (cluster.has_value() && cluster->view() != own)
    return VoterRefusal{ErrorCode::inconsistent_cluster_id,
                        fmt::format("The given id \"{}\" doesn't match the cluster id \"{}\"", cluster->view(), own)};
  if (!leader_.is_active()) return VoterRefusal{ErrorCode::not_leader_or_follower};
  return std::nullopt;
}

// After a timeout the record stays in the log and may still be committed.
io::Task<std::optional<VoterRefusal>> VoterChanges::write(Change change, Until until) {
  auto progress = std::make_shared<Progress>();
  const Instant deadline = reactor_.now() + options_.request_timeout;
  busy_until_ = deadline;
  events_.submit(std::make_unique<Event>(std::move(change), progress, progressed_));
  const auto should_wait = [&] {
    const bool is_enough = until == Until::written && progress->is_written;
    return !progress->has_ended && !is_enough && status_.running() && reactor_.now() < deadline;
  };
  while (should_wait()) co_await progressed_.wait(deadline);
  busy_until_ = {};
  if (!progress->has_ended && !(until == Until::written && progress->is_written))
    co_return VoterRefusal{ErrorCode::request_timed_out};
  co_return progress->refusal;
}

// Checks that the new voter is reachable and supports the quorum's kraft.version.
io::Task<std::optional<VoterRefusal>> VoterChanges::probe_voter(raft::Voter& added) {
  const auto& listener = options_.listeners[0].name;
  const auto endpoint = std::ranges::find(added.endpoints, listener, &raft::VoterEndpoint::listener);
  io::Address address{endpoint->host, endpoint->port};
  ErrorCode error = ErrorCode::broker_not_available;
  auto channel = co_await driver_.peers().channel(std::move(address));
  if (channel.has_value()) {
    messages::ApiVersionsRequest request;
    request.client_software_name = "highwater";
    request.client_software_version = "4.4";
    const link::CallOptions call_options;
    auto response =
        co_await link::call<messages::ApiVersionsResponse>(std::move(*channel), std::move(request), call_options);
    if (response.has_value()) {
      error = api::error_from_wire(response->value.error_code);
      added.kraft_version_lowest = added.kraft_version_highest = 0;
      for (const auto& feature : response->value.supported_features) {
        if (feature.name.view() != metadata::kraft_version_feature) continue;
        added.kraft_version_lowest = feature.min_version;
        added.kraft_version_highest = feature.max_version;
      }
    }
  }
  if (error != ErrorCode::none)
    co_return VoterRefusal{
        ErrorCode::request_timed_out,
        fmt::format("Aborted add voter operation for since API_VERSIONS returned an error {}", api::error_name(error))};
  const std::int16_t level = driver_.raft().kraft_version();
  if (added.kraft_version_lowest > level || added.kraft_version_highest < level)
    co_return VoterRefusal{
        ErrorCode::invalid_request,
        fmt::format("Aborted add voter operation for {} since the kraft.version range (min: {}, "
                    "max: {} doesn't support the finalized version {}",
                    raft::key_text(added.key), added.kraft_version_lowest, added.kraft_version_highest, level)};
  co_return std::nullopt;
}

io::Task<std::optional<VoterRefusal>> VoterChanges::add_voter(raft::Voter added, Until until) {
  const auto decided = driver_.raft().voters_with(added);
  if (!decided.has_value()) co_return decided.error();
  // Block other changes during the probe.
  busy_until_ = reactor_.now() + options_.request_timeout + options_.request_timeout;
  auto refusal = co_await probe_voter(added);
  // A lagging voter would stall every commit that needs its acknowledgement.
  if (!refusal.has_value() && !leader_.replicas().has_caught_up(added.key, reactor_.now()))
    refusal = VoterRefusal{
        ErrorCode::request_timed_out,
        fmt::format("Aborted add voter operation for {} since it is lagging behind", raft::key_text(added.key))};
  if (refusal.has_value()) {
    busy_until_ = {};
    co_return refusal;
  }
  Change change{Change::Kind::add, std::move(added)};
  co_return co_await write(std::move(change), until);
}

io::Task<messages::AddRaftVoterResponse> VoterChanges::handle(
    std::shared_ptr<const messages::AddRaftVoterRequest> request) {
  using Response = messages::AddRaftVoterResponse;
  if (auto refusal = check_request(request->cluster_id)) co_return make_response<Response>(refusal);
  raft::Voter added{{request->voter_id, request->voter_directory_id}, endpoints_of(request->listeners), 0, 0};
  if (added.key.id < 0 || added.key.directory == Uuid{})
    co_return make_response<Response>(
        VoterRefusal{ErrorCode::invalid_request, "Add voter request didn't include a valid voter"});
  const std::string& listener = options_.listeners[0].name;
  if (std::ranges::find(added.endpoints, listener, &raft::VoterEndpoint::listener) == added.endpoints.end())
    co_return make_response<Response>(VoterRefusal{
        ErrorCode::invalid_request,
        fmt::format("Add voter request didn't include the endpoint ({}) for the default listener ListenerName({})",
                    endpoints_text(added.endpoints), listener)});
  if (reactor_.now() < busy_until_) co_return make_response<Response>(change_in_progress);
  const Until until = request->ack_when_committed ? Until::committed : Until::written;
  auto refusal = co_await add_voter(std::move(added), until);
  co_return make_response<Response>(refusal);
}

io::Task<messages::RemoveRaftVoterResponse> VoterChanges::handle(
    std::shared_ptr<const messages::RemoveRaftVoterRequest> request) {
  using Response = messages::RemoveRaftVoterResponse;
  if (auto refusal = check_request(request->cluster_id)) co_return make_response<Response>(refusal);
  const raft::ReplicaKey removed{request->voter_id, request->voter_directory_id};
  if (removed.id < 0 || removed.directory == Uuid{})
    co_return make_response<Response>(
        VoterRefusal{ErrorCode::invalid_request, "Remove voter request didn't include a valid voter"});
  if (reactor_.now() < busy_until_) co_return make_response<Response>(change_in_progress);
  Change change{Change::Kind::remove, {removed, {}}};
  auto refusal = co_await write(std::move(change), Until::committed);
  co_return make_response<Response>(refusal);
}

io::Task<messages::UpdateRaftVoterResponse> VoterChanges::handle(
    std::shared_ptr<const messages::UpdateRaftVoterRequest> request) {
  const raft::Voter updated{{request->voter_id, request->voter_directory_id},
                            endpoints_of(request->listeners),
                            request->kraft_version_feature.min_supported_version,
                            request->kraft_version_feature.max_supported_version};
  const auto is_default = [this](const raft::VoterEndpoint& endpoint) {
    return endpoint.listener == options_.listeners[0].name;
  };
  const bool is_valid = updated.key.id >= 0 && updated.key.directory != Uuid{} &&
                        std::ranges::any_of(updated.endpoints, is_default) && updated.kraft_version_lowest >= 0 &&
                        updated.kraft_version_highest >= updated.kraft_version_lowest;
  auto refusal = check_request(request->cluster_id);
  if (!refusal.has_value() && request->current_leader_epoch != driver_.raft().epoch()) {
    const bool is_late = request->current_leader_epoch < driver_.raft().epoch();
    refusal = VoterRefusal{is_late ? ErrorCode::fenced_leader_epoch : ErrorCode::unknown_leader_epoch};
  }
  if (!refusal.has_value() && !is_valid) refusal = VoterRefusal{ErrorCode::invalid_request};
  if (!refusal.has_value() && reactor_.now() < busy_until_) refusal = change_in_progress;
  if (!refusal.has_value()) {
    if (driver_.raft().kraft_version() == 0) {
      refusal = driver_.raft().hear_of_voter(updated, reactor_.now());
    } else {
      Change change{Change::Kind::update, updated};
      refusal = co_await write(std::move(change), Until::written);
    }
  }
  auto response = make_response<messages::UpdateRaftVoterResponse>(refusal);
  if (!driver_.initialized()) co_return response;
  response.current_leader.leader_id = driver_.raft().leader();
  response.current_leader.leader_epoch = driver_.raft().epoch();
  const auto address = driver_.address_of(driver_.raft().leader());
  if (address.has_value()) {
    response.current_leader.host = address->host;
    response.current_leader.port = address->port;
  }
  co_return response;
}

}  // namespace highwater::engine
