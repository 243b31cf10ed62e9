#include "client/cluster/coordinator.h"

#include "common/protocol/api/versions.h"
#include "common/protocol/messages/find_coordinator_request.h"
#include "common/protocol/messages/find_coordinator_response.h"

namespace highwater::client {

namespace {

using api::ErrorCode;

// The batched and the single form of the response have the same fields.
template <class Entry>
ClientResult<CoordinatorNode> coordinator_of(const Entry& entry) {
  const ErrorCode code = api::error_from_wire(entry.error_code);
  if (code != ErrorCode::none) return std::unexpected(ClientError::of(code));
  return CoordinatorNode{entry.node_id, {entry.host.str(), static_cast<std::uint16_t>(entry.port)}};
}

}  // namespace

void Coordinator::heard(ErrorCode code) {
  if (classify(code) == ErrorAction::find_coordinator) forget();
}

void Coordinator::forget() {
  connections_->disconnect();
  last_channel_.reset();
}

std::optional<io::Address> Coordinator::known_address() const {
  const std::shared_ptr<link::Channel> channel = last_channel_.lock();
  return channel != nullptr && channel->usable() ? std::optional(channel->address()) : std::nullopt;
}

io::Task<Coordinator::Connected> Coordinator::connected() {
  std::optional<io::Address> address = known_address();
  if (!address) {
    const ClientResult<CoordinatorNode> node = co_await find_coordinator(*cluster_, kind_, key_);
    if (!node.has_value()) co_return std::unexpected(node.error());
    // A concurrent caller may have connected first and have a request in flight.
    address = known_address().value_or(node->address);
  }
  Connected opened = co_await cluster_->dial(*connections_, std::move(*address));
  last_channel_ = opened.value_or(nullptr);
  co_return opened;
}

io::Task<ClientResult<CoordinatorNode>> find_coordinator(Cluster& cluster, CoordinatedKey kind, std::string key) {
  using Request = messages::FindCoordinatorRequest;
  auto channel = co_await cluster.any_channel();
  if (!channel.has_value()) co_return std::unexpected(channel.error());
  const auto version =
      (*channel)->version_of(api::ApiKey::find_coordinator, Request::lowest_version, Request::highest_version);
  const bool batched = version.has_value() && api::find_coordinator_names_keys(*version);
  Request request;
  request.key_type = static_cast<std::int8_t>(kind);
  if (batched) {
    request.coordinator_keys.emplace_back(key);
  } else {
    request.key = wire::Text(key);
  }
  const link::CallOptions options;
  auto answer = co_await link::call<messages::FindCoordinatorResponse>(*channel, std::move(request), options);
  if (!answer.has_value()) co_return std::unexpected(ClientError::of(answer.error()));
  if (!batched) co_return coordinator_of(answer->value);
  if (answer->value.coordinators.size() != 1) co_return std::unexpected(ClientError::of(link::LinkError::malformed));
  co_return coordinator_of(answer->value.coordinators.front());
}

}  // namespace highwater::client
