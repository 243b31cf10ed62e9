#include "broker/engine/quorum/raft/voter_announcer.h"

#include <fmt/core.h>

#include <utility>

#include "common/link/call.h"
#include "common/protocol/messages/add_raft_voter_request.h"
#include "common/protocol/messages/add_raft_voter_response.h"
#include "common/protocol/messages/remove_raft_voter_request.h"
#include "common/protocol/messages/remove_raft_voter_response.h"
#include "common/protocol/messages/update_raft_voter_request.h"
#include "common/protocol/messages/update_raft_voter_response.h"

namespace highwater::engine {

namespace {

using api::ErrorCode;
using VoteWish = raft::Raft::VoteWish;

constexpr int errors_before_warning = 3;

template <class Request>
void add_listeners(const std::vector<metadata::ListenerImage>& listeners, Request& request) {
  for (const auto& each : listeners) request.listeners.push_back({each.name, each.host, each.port});
}

}  // namespace

VoterAnnouncer::VoterAnnouncer(io::Reactor& reactor, const RaftOptions& options, RaftDriver& driver, Logger log)
    : reactor_(reactor),
      options_(options),
      driver_(driver),
      log_(std::move(log)),
      task_(std::in_place, reactor.ready()) {}

void VoterAnnouncer::announce_if_due() {
  if (!task_.has_value() || task_->size() > 0 || reactor_.now() < next_attempt_) return;
  const VoteWish wish = driver_.raft().vote_wish();
  if (wish == VoteWish::none) return;
  next_attempt_ = reactor_.now() + options_.times.fetch_timeout;
  task_->spawn(announce(wish));
}

io::Task<void> VoterAnnouncer::announce(VoteWish wish) {
  const Epoch epoch = driver_.raft().epoch();
  const wire::Text cluster(options_.cluster_id);
  const link::CallOptions call_options;
  const auto former = driver_.raft().former_self();
  auto channel = co_await driver_.voter_channel(driver_.raft().leader());
  std::optional<ErrorCode> error;
  std::string why;
  const auto take = [&](const auto& response) {
    if (!response.has_value()) {
      if (response.error() == link::LinkError::unsupported) error = ErrorCode::unsupported_version;
      return;
    }
    error = api::error_from_wire(response->value.error_code);
    if constexpr (requires { response->value.error_message; })
      if (response->value.error_message.has_value()) why = response->value.error_message->str();
  };
  if (channel != nullptr && wish == VoteWish::update) {
    messages::UpdateRaftVoterRequest request;
    request.cluster_id = cluster;
    request.current_leader_epoch = epoch;
    request.voter_id = options_.node;
    request.voter_directory_id = options_.directory_id;
    request.kraft_version_feature.max_supported_version = raft::kraft_version_highest;
    add_listeners(options_.listeners, request);
    auto response =
        co_await link::call<messages::UpdateRaftVoterResponse>(std::move(channel), std::move(request), call_options);
    take(response);
    // A leader without this API cannot raise kraft.version, so it does not need the information.
    if ((error == ErrorCode::none || error == ErrorCode::unsupported_version) && driver_.raft().epoch() == epoch)
      driver_.raft().on_vote_told();
  } else if (channel != nullptr && wish == VoteWish::join) {
    messages::AddRaftVoterRequest request;
    request.cluster_id = cluster;
    request.timeout_ms = static_cast<std::int32_t>(options_.request_timeout.ms());
    request.voter_id = options_.node;
    request.voter_directory_id = options_.directory_id;
    request.ack_when_committed = false;
    add_listeners(options_.listeners, request);
    auto response =
        co_await link::call<messages::AddRaftVoterResponse>(std::move(channel), std::move(request), call_options);
    take(response);
  } else if (channel != nullptr && former.has_value()) {
    log_.info("This controller is still a voter with a previous directory id; asking the leader to remove that voter");
    messages::RemoveRaftVoterRequest request;
    request.cluster_id = cluster;
    request.voter_id = former->id;
    request.voter_directory_id = former->directory;
    auto response =
        co_await link::call<messages::RemoveRaftVoterResponse>(std::move(channel), std::move(request), call_options);
    take(response);
  }
  if (error == ErrorCode::none) consecutive_errors_ = 0;
  // A few errors are normal while the leader is new or has not seen this node catch up.
  if (error.has_value() && error != ErrorCode::none && ++consecutive_errors_ == errors_before_warning)
    log_.warn("The leader of the metadata quorum rejected this controller's voter change: {}{}{}",
              api::error_name(*error), why.empty() ? "" : ": ", why);
}

}  // namespace highwater::engine
