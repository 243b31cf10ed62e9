// What is refused before anybody is asked; what is handed on is tested with Apache's brokers (tests/broker/interop).
#include "broker/server/handlers/test_asking.h"
#include "common/protocol/messages/create_topics_request.h"
#include "common/protocol/messages/default_principal_data.h"
#include "common/protocol/messages/envelope_request.h"
#include "common/protocol/messages/envelope_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using api::wire_code;
using asking::Asking;
using messages::EnvelopeRequest;
using messages::EnvelopeResponse;

constexpr std::int16_t metadata_key = 3;
constexpr std::int16_t create_topics_key = 19;

wire::Blob client_request(std::int16_t key, std::int16_t version) {
  wire::Writer writer;
  writer.i16(key);
  writer.i16(version);
  writer.i32(5);
  writer.i16(-1);
  writer.uvarint(0);
  return wire::Blob(ByteView(writer.flatten()));
}

EnvelopeRequest envelope_of(std::int16_t key, std::int16_t version) {
  wire::Writer principal;
  principal.i16(0);
  messages::DefaultPrincipalData data;
  data.type = "User";
  data.name = "ann";
  encode(principal, data, 0);
  EnvelopeRequest request;
  request.request_data = client_request(key, version);
  request.request_principal = wire::Blob(ByteView(principal.flatten()));
  request.client_host_address = wire::Blob(ByteView(std::vector<std::uint8_t>{10, 0, 0, 7}));
  return request;
}

std::int16_t error_of(const EnvelopeRequest& request) {
  Asking controller;
  controller.speak_to_controller();
  const auto response = controller.ask<EnvelopeResponse>(request, 0);
  CHECK(!response.response_data.has_value());
  return response.error_code;
}

}  // namespace

TEST_CASE("an envelope from nobody, or from nowhere, is refused") {
  EnvelopeRequest nobody = envelope_of(create_topics_key, 7);
  nobody.request_principal.reset();
  CHECK(error_of(nobody) == wire_code(ErrorCode::principal_deserialization_failure));
  nobody.request_principal = wire::Blob(ByteView(std::vector<std::uint8_t>{0, 9, 1}));
  CHECK(error_of(nobody) == wire_code(ErrorCode::principal_deserialization_failure));
  EnvelopeRequest nowhere = envelope_of(create_topics_key, 7);
  nowhere.client_host_address = wire::Blob(ByteView(std::vector<std::uint8_t>{10, 0, 7}));
  CHECK(error_of(nowhere) == wire_code(ErrorCode::invalid_request));
}

TEST_CASE("an envelope carries only what brokers hand on, in versions that are served") {
  CHECK(error_of(envelope_of(metadata_key, 12)) == wire_code(ErrorCode::invalid_request));
  CHECK(error_of(envelope_of(create_topics_key, 99)) == wire_code(ErrorCode::unsupported_version));
  EnvelopeRequest empty = envelope_of(create_topics_key, 7);
  empty.request_data = wire::Blob();
  CHECK(error_of(empty) == wire_code(ErrorCode::unsupported_version));
}

}  // namespace highwater::server
