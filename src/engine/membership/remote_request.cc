#include "engine/membership/remote_request.h"

#include <arpa/inet.h>

#include <array>

#include "protocol/messages/default_principal_data.h"

namespace highwater::engine {

std::vector<std::uint8_t> principal_bytes(const ControllerCaller& caller) {
  const std::string_view principal = caller.principal;
  const std::size_t colon = std::min(principal.find(':'), principal.size());
  messages::DefaultPrincipalData data;
  data.type = principal.substr(0, colon);
  data.name = principal.substr(std::min(colon + 1, principal.size()));
  data.token_authenticated = caller.token_authenticated;
  wire::Writer writer;
  writer.i16(messages::DefaultPrincipalData::highest_version);
  encode(writer, data, messages::DefaultPrincipalData::highest_version);
  return writer.flatten();
}

std::vector<std::uint8_t> address_bytes(const std::string& address) {
  std::array<std::uint8_t, 16> bytes;
  if (inet_pton(AF_INET6, address.c_str(), bytes.data()) == 1) return {bytes.begin(), bytes.end()};
  if (inet_pton(AF_INET, address.c_str(), bytes.data()) == 1) return {bytes.begin(), bytes.begin() + 4};
  return {127, 0, 0, 1};
}

Opened open_envelope(const messages::EnvelopeResponse& response, api::ApiKey key, std::int16_t version) {
  const api::ErrorCode error = api::error_from_wire(response.error_code);
  if (error != api::ErrorCode::none) return std::unexpected(error);
  if (!response.response_data.has_value()) return std::unexpected(api::ErrorCode::unknown_server_error);
  wire::Reader reader(response.response_data->view());
  messages::ResponseHeader header;
  if (!decode(reader, api::response_header_version(key, version), header))
    return std::unexpected(api::ErrorCode::unknown_server_error);
  return reader.rest();
}

}  // namespace highwater::engine
