#include "broker/engine/quorum/membership/remote_request.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

#include "common/link/call.h"
#include "common/machines/access/groups.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/default_principal_data.h"
#include "common/protocol/messages/envelope_request.h"
#include "common/protocol/messages/envelope_response.h"
#include "common/protocol/messages/request_header.h"
#include "common/protocol/messages/response_header.h"

namespace highwater::engine {

namespace {

// Encodes the principal as a version followed by DefaultPrincipalData, like Kafka's default principal serde. The
// groups are tagged fields, which Apache Kafka skips.
std::vector<std::uint8_t> principal_bytes(const ControllerCaller& caller) {
  const std::string_view principal = caller.principal;
  const std::size_t colon = std::min(principal.find(':'), principal.size());
  messages::DefaultPrincipalData data;
  data.type = principal.substr(0, colon);
  data.name = principal.substr(std::min(colon + 1, principal.size()));
  data.token_authenticated = caller.token_authenticated;
  data.are_groups_known = caller.groups == nullptr || caller.groups->are_known();
  if (caller.groups != nullptr)
    for (const std::string& group : caller.groups->principals()) data.groups.push_back(wire::Text::borrow(group));
  wire::Writer writer;
  writer.i16(messages::DefaultPrincipalData::highest_version);
  encode(writer, data, messages::DefaultPrincipalData::highest_version);
  return writer.flatten();
}

// Encodes a numeric address in 4 or 16 bytes. Anything else becomes the loopback address.
std::vector<std::uint8_t> address_bytes(const std::string& address) {
  std::array<std::uint8_t, 16> bytes;
  if (inet_pton(AF_INET6, address.c_str(), bytes.data()) == 1) return {bytes.begin(), bytes.end()};
  if (inet_pton(AF_INET, address.c_str(), bytes.data()) == 1) return {bytes.begin(), bytes.begin() + 4};
  return {127, 0, 0, 1};
}

// The body of the response inside an envelope, or the envelope's error.
Result<ByteView, api::ErrorCode> open_envelope(const messages::EnvelopeResponse& response, api::ApiKey key,
                                               std::int16_t version) {
  const api::ErrorCode error = api::error_from_wire(response.error_code);
  if (error != api::ErrorCode::none) return std::unexpected(error);
  if (!response.response_data.has_value()) return std::unexpected(api::ErrorCode::unknown_server_error);
  wire::Reader reader(response.response_data->view());
  messages::ResponseHeader header;
  if (!decode(reader, api::response_header_version(key, version), header))
    return std::unexpected(api::ErrorCode::unknown_server_error);
  return reader.rest();
}

messages::EnvelopeRequest make_envelope(const ControllerRequest& request, api::ApiKey key, std::int16_t version) {
  wire::Writer inner;
  encode(inner,
         messages::RequestHeader{.request_api_key = static_cast<std::int16_t>(key),
                                 .request_api_version = version,
                                 .correlation_id = 0,
                                 .client_id = wire::Text(request.caller().client_id)},
         api::request_header_version(key, version));
  request.request().encode(inner, version);
  messages::EnvelopeRequest envelope;
  envelope.request_data = wire::Blob(inner.flatten());
  envelope.request_principal = wire::Blob(principal_bytes(request.caller()));
  envelope.client_host_address = wire::Blob(address_bytes(request.caller().client_address));
  return envelope;
}

Delivery reject_with(ControllerRequest& request, const controller::Refusal& why) {
  request.reject(why);
  return Delivery::done;
}

Delivery link_failed(ControllerRequest& request, link::LinkError error) {
  if (error != link::LinkError::unsupported) return Delivery::retry;
  return reject_with(request, {api::ErrorCode::unsupported_version, std::nullopt});
}

io::Task<Delivery> send_in_envelope(ControllerRequest& request, std::shared_ptr<link::Channel> channel) {
  const auto key = static_cast<api::ApiKey>(request.request().type().key);
  const auto version = link::choose_version(*channel, request.request(), request.caller().version_max);
  if (!version.has_value()) co_return link_failed(request, link::LinkError::unsupported);
  auto envelope = make_envelope(request, key, *version);
  const link::CallOptions options;
  auto received = co_await link::call<messages::EnvelopeResponse>(std::move(channel), std::move(envelope), options);
  if (!received.has_value()) co_return link_failed(request, received.error());
  const auto opened = open_envelope(received->value, key, *version);
  if (!opened.has_value()) {
    if (opened.error() == api::ErrorCode::not_controller) co_return Delivery::retry;
    // It is this broker that lacks a right, not the client.
    if (opened.error() == api::ErrorCode::cluster_authorization_failed)
      co_return reject_with(request, {api::ErrorCode::unknown_server_error,
                                      "The broker lacks the CLUSTER_ACTION permission on the controller."});
    co_return reject_with(request, {opened.error(), std::nullopt});
  }
  wire::Reader reader(*opened);
  if (!request.empty_response().decode(reader, *version))
    co_return reject_with(request, {api::ErrorCode::unknown_server_error, std::nullopt});
  request.own_response();
  co_return Delivery::done;
}

io::Task<Delivery> send_directly(ControllerRequest& request, std::shared_ptr<link::Channel> channel) {
  const wire::ResponseRef response = request.empty_response();
  const link::CallOptions options;
  const auto received = co_await link::call_into(*channel, request.request(), response, options);
  if (!received.has_value()) co_return link_failed(request, received.error());
  request.own_response();
  co_return response.error_code() == api::wire_code(api::ErrorCode::not_controller) ? Delivery::retry : Delivery::done;
}

}  // namespace

io::Task<Delivery> send_remote(ControllerRequest& request, std::shared_ptr<link::Channel> channel) {
  return request.is_forwarded() ? send_in_envelope(request, std::move(channel))
                                : send_directly(request, std::move(channel));
}

}  // namespace highwater::engine
