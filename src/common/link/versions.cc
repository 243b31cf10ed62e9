#include <algorithm>

#include "common/foundation/wire/reader.h"
#include "common/link/channel.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/api_versions_request.h"
#include "common/protocol/messages/api_versions_response.h"

namespace highwater::link {

namespace {

// An UNSUPPORTED_VERSION response has version 0. It lists the range of ApiVersions alone, or nothing before Kafka 2.4.
std::int16_t offered_version(ByteView body) {
  wire::Reader reader(body);
  messages::ApiVersionsResponse response;
  if (!decode(reader, std::int16_t{0}, response)) return 0;
  for (const auto& each : response.api_keys)
    if (each.api_key == static_cast<std::int16_t>(api::ApiKey::api_versions)) return each.max_version;
  return 0;
}

}  // namespace

// KIP-511: the newest version is tried first, then the one that the peer offers.
io::Task<LinkResult<void>> Channel::ask_versions() {
  for (std::int16_t version = messages::ApiVersionsRequest::highest_version;;) {
    Outgoing request = begin(api::ApiKey::api_versions, version);
    request.timeout = std::min(options_.connect_timeout, options_.request_timeout);  // part of connecting
    encode(request.writer,
           messages::ApiVersionsRequest{.client_software_name = "highwater", .client_software_version = "4.4"},
           version);
    auto answer = co_await exchange(std::move(request));
    if (!answer.has_value()) co_return std::unexpected(answer.error());
    if (wire::Reader(answer->body).i16() == api::wire_code(api::ErrorCode::unsupported_version)) {
      const std::int16_t offered = offered_version(answer->body);
      if (offered < 0 || offered >= version) co_return std::unexpected(LinkError::malformed);
      version = offered;
      continue;
    }
    wire::Reader reader(answer->body);
    messages::ApiVersionsResponse response;
    if (!decode(reader, version, response) || response.error_code != 0) co_return std::unexpected(LinkError::malformed);
    for (const auto& each : response.api_keys) versions_.push_back({each.api_key, each.min_version, each.max_version});
    for (const auto& each : response.finalized_features)
      features_.emplace_back(each.name.str(), each.max_version_level);
    co_return LinkResult<void>{};
  }
}

std::int16_t Channel::feature_level(std::string_view feature) const {
  const auto found = std::ranges::find(features_, feature, &std::pair<std::string, std::int16_t>::first);
  return found == features_.end() ? std::int16_t{0} : found->second;
}

}  // namespace highwater::link
