// Sends a request to a controller in another process, directly or in an Envelope. Kafka: ForwardingManagerImpl,
// EnvelopeUtils.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/membership/controller_channel.h"
#include "engine/membership/controller_router.h"
#include "foundation/wire/reader.h"
#include "foundation/wire/writer.h"
#include "link/call.h"
#include "machines/controller/refusals.h"
#include "protocol/api/versions.h"
#include "protocol/messages/envelope_request.h"
#include "protocol/messages/envelope_response.h"
#include "protocol/messages/request_header.h"
#include "protocol/messages/response_header.h"

namespace highwater::engine {

// Encodes the principal as a version followed by DefaultPrincipalData, like Kafka's default principal serde.
std::vector<std::uint8_t> principal_bytes(const ControllerCaller& caller);
// Encodes a numeric address in 4 or 16 bytes. Anything else becomes the loopback address.
std::vector<std::uint8_t> address_bytes(const std::string& address);

// The body of the response inside an envelope, or the envelope's error.
using Opened = Result<ByteView, api::ErrorCode>;
Opened open_envelope(const messages::EnvelopeResponse& response, api::ApiKey key, std::int16_t version);

template <class Request, class Response>
class RemoteRequest : public ControllerRequest {
 public:
  RemoteRequest(std::shared_ptr<const Request> request, ControllerCaller caller, Reply<Response> reply)
      : request_(std::move(request)), caller_(std::move(caller)), reply_(std::move(reply)) {}

  Instant deadline() const override { return caller_.deadline; }
  bool is_forwarded() const override { return !caller_.principal.empty(); }
  io::Task<Outcome> send_remote(std::shared_ptr<link::Channel> channel) override {
    if (is_forwarded()) {
      const Outcome forwarded = co_await send_in_envelope(std::move(channel));
      co_return forwarded;
    }
    const link::CallOptions options;
    auto received = co_await link::call<Response>(std::move(channel), Request(*request_), options);
    if (!received.has_value()) co_return failed(received.error());
    if constexpr (requires { received->value.error_code; })
      if (received->value.error_code == api::wire_code(api::ErrorCode::not_controller)) co_return Outcome::retry;
    set_owned_response(std::move(received->value));
    co_return Outcome::done;
  }
  void reject(const controller::Refusal& why) override { response_ = controller::refused<Response>(*request_, why); }
  void respond() override { reply_.complete(std::move(response_)); }

 protected:
  const std::shared_ptr<const Request>& request() const { return request_; }
  const ControllerCaller& caller() const { return caller_; }
  void set_response(Response response) { response_ = std::move(response); }

 private:
  static constexpr auto key = static_cast<api::ApiKey>(Request::message_key);

  Outcome failed(link::LinkError error) {
    if (error != link::LinkError::unsupported) return Outcome::retry;
    reject({api::ErrorCode::unsupported_version, std::nullopt});
    return Outcome::done;
  }
  // Copies borrowed data: the response outlives its frame and may be read on another core.
  void set_owned_response(Response response) {
    response_ = std::move(response);
    own(response_);
  }

  io::Task<Outcome> send_in_envelope(std::shared_ptr<link::Channel> channel) {
    const std::int16_t highest = Request::latest_unstable ? Request::highest_version - 1 : Request::highest_version;
    const auto version = channel->version_of(key, Request::lowest_version, std::min(highest, caller_.version_max));
    if (!version.has_value() || !representable(*request_, *version)) co_return failed(link::LinkError::unsupported);
    wire::Writer inner;
    encode(inner,
           messages::RequestHeader{.request_api_key = Request::message_key,
                                   .request_api_version = *version,
                                   .correlation_id = 0,
                                   .client_id = wire::Text(caller_.client_id)},
           api::request_header_version(key, *version));
    encode(inner, *request_, *version);
    messages::EnvelopeRequest envelope;
    envelope.request_data = wire::Blob(inner.flatten());
    envelope.request_principal = wire::Blob(principal_bytes(caller_));
    envelope.client_host_address = wire::Blob(address_bytes(caller_.client_address));
    const link::CallOptions options;
    auto received = co_await link::call<messages::EnvelopeResponse>(std::move(channel), std::move(envelope), options);
    if (!received.has_value()) co_return failed(received.error());
    const Opened opened = open_envelope(received->value, key, *version);
    if (!opened.has_value()) {
      if (opened.error() == api::ErrorCode::not_controller) co_return Outcome::retry;
      // It is this broker that lacks a right, not the client.
      if (opened.error() == api::ErrorCode::cluster_authorization_failed) {
        reject({api::ErrorCode::unknown_server_error, "The broker lacks CLUSTER_ACTION at the controller."});
      } else {
        reject({opened.error(), std::nullopt});
      }
      co_return Outcome::done;
    }
    wire::Reader reader(*opened);
    Response response;
    if (decode(reader, *version, response)) {
      set_owned_response(std::move(response));
    } else {
      reject({api::ErrorCode::unknown_server_error, std::nullopt});
    }
    co_return Outcome::done;
  }

  std::shared_ptr<const Request> request_;
  ControllerCaller caller_;
  Response response_;
  Reply<Response> reply_;
};

}  // namespace highwater::engine
