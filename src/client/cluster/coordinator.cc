#include "client/cluster/coordinator.h"

#include <algorithm>
#include <array>

#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"

namespace highwater::client {

namespace {

using api::ErrorCode;

constexpr std::array lost_coordinator = {
    ErrorCode::not_coordinator,
    ErrorCode::coordinator_not_available,
};
constexpr std::array passing = {
    ErrorCode::not_coordinator,       ErrorCode::coordinator_not_available, ErrorCode::coordinator_load_in_progress,
    ErrorCode::rebalance_in_progress, ErrorCode::request_timed_out,         ErrorCode::unstable_offset_commit,
    ErrorCode::network_exception,     ErrorCode::leader_not_available,      ErrorCode::throttling_quota_exceeded,
};
template <class Codes>
bool has(const Codes& codes, ErrorCode code) {
  return std::ranges::find(codes, code) != codes.end();
}

}  // namespace

bool is_passing(const ClientError& error) {
  if (error.origin == ClientError::Origin::broker) return has(passing, error.code);
  return error.link != link::LinkError::unsupported && error.link != link::LinkError::malformed;
}

void Coordinator::heard(ErrorCode code) {
  if (has(lost_coordinator, code)) forget();
}

void Coordinator::forget() {
  if (channel_ != nullptr) channel_->close();
  channel_.reset();
}

io::Task<Coordinator::Connected> Coordinator::connected() {
  if (channel_ != nullptr && channel_->usable()) co_return Connected(channel_);
  const ClientResult<io::Address> address = co_await find();
  if (!address.has_value()) co_return std::unexpected(address.error());
  auto channel = std::make_shared<link::Channel>(cluster_->reactor(), *address, cluster_->options().channel);
  const link::LinkResult<void> opened = co_await channel->open();
  if (!opened.has_value()) co_return std::unexpected(ClientError::of(opened.error()));
  forget();
  channel_ = channel;
  co_return Connected(std::move(channel));
}

io::Task<ClientResult<io::Address>> Coordinator::find() {
  auto channel = co_await cluster_->any_channel();
  if (!channel.has_value()) co_return std::unexpected(channel.error());
  messages::FindCoordinatorRequest request;
  request.key_type = static_cast<std::int8_t>(kind_);
  request.coordinator_keys.emplace_back(key_);
  const link::CallOptions options;
  auto answer = co_await link::call<messages::FindCoordinatorResponse>(*channel, std::move(request), options);
  if (!answer.has_value()) co_return std::unexpected(ClientError::of(answer.error()));
  const auto& coordinators = answer->value.coordinators;
  if (coordinators.size() != 1) co_return std::unexpected(ClientError::of(link::LinkError::malformed));
  const ErrorCode code = api::error_from_wire(coordinators[0].error_code);
  if (code != ErrorCode::none) co_return std::unexpected(ClientError::of(code));
  co_return ClientResult<io::Address>(
      io::Address{coordinators[0].host.str(), static_cast<std::uint16_t>(coordinators[0].port)});
}

}  // namespace highwater::client
