// Envelope: a request that a broker hands on for its client (KIP-590). It is answered as if the client had asked the
// controller itself: under the client's name, from the client's address.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/log_call.h"
#include "broker/server/handlers/quorum_handlers.h"
#include "broker/server/network/authorizer.h"
#include "common/foundation/wire/reader.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/default_principal_data.h"
#include "common/protocol/messages/envelope_request.h"
#include "common/protocol/messages/envelope_response.h"

namespace highwater::server {
namespace {

using api::ApiKey;
using api::ErrorCode;
using messages::EnvelopeRequest;
using messages::EnvelopeResponse;

// What brokers hand on (ApiKeys.forwardable).
constexpr std::array forwardable = {
    ApiKey::create_topics,
    ApiKey::delete_topics,
    ApiKey::create_acls,
    ApiKey::delete_acls,
    ApiKey::alter_configs,
    ApiKey::create_partitions,
    ApiKey::create_delegation_token,
    ApiKey::renew_delegation_token,
    ApiKey::expire_delegation_token,
    ApiKey::elect_leaders,
    ApiKey::incremental_alter_configs,
    ApiKey::alter_partition_reassignments,
    ApiKey::list_partition_reassignments,
    ApiKey::alter_client_quotas,
    ApiKey::alter_user_scram_credentials,
    ApiKey::describe_quorum,
    ApiKey::update_features,
    ApiKey::unregister_broker,
    ApiKey::allocate_producer_ids,
    ApiKey::add_raft_voter,
    ApiKey::remove_raft_voter,
    ApiKey::unregister_controller,
};

// The only one there is of DefaultPrincipalData.
constexpr std::int16_t principal_form = 0;

EnvelopeResponse refused(ErrorCode error) {
  EnvelopeResponse response;
  response.error_code = api::wire_code(error);
  return response;
}

// As DefaultKafkaPrincipalBuilder writes it: a version and the message. A broker that ignores groups does not
// say that it knows them, and has not applied their DENY.
std::optional<Principal> read_principal(const std::optional<wire::Blob>& bytes) {
  if (!bytes.has_value()) return std::nullopt;
  wire::Reader reader(bytes->view());
  const std::int16_t form = reader.i16();
  messages::DefaultPrincipalData data;
  if (form != principal_form || !decode(reader, form, data)) return std::nullopt;
  std::vector<std::string> groups;
  for (const wire::Text& group : data.groups) groups.push_back(group.str());
  return Principal{
      data.type.str(), data.name.str(), data.token_authenticated,
      data.are_groups_known ? std::make_shared<const access::Groups>(std::move(groups)) : access::Groups::unknown()};
}

// Of the four or sixteen bytes of an address (InetAddress.getByAddress).
std::optional<std::string> numeric_host(ByteView bytes) {
  if (bytes.size() == 4) return fmt::format("{}.{}.{}.{}", bytes[0], bytes[1], bytes[2], bytes[3]);
  if (bytes.size() != 16) return std::nullopt;
  std::string host;
  for (std::size_t i = 0; i < bytes.size(); i += 2)
    fmt::format_to(std::back_inserter(host), "{}{:x}", i == 0 ? "" : ":", bytes[i] << 8 | bytes[i + 1]);
  return host;
}

// An answer without the size in front.
wire::Blob without_size(const Answer& answer) {
  std::vector<std::uint8_t> bytes;
  for (const Piece& piece : answer.pieces) {
    const ByteView view = piece.bytes.view();
    bytes.insert(bytes.end(), view.begin(), view.end());
  }
  return wire::Blob(ByteView(bytes).subspan(sizeof(std::int32_t)));
}

}  // namespace

io::Task<EnvelopeResponse> envelope(const EnvelopeRequest& request, RequestContext& context) {
  auto principal = read_principal(request.request_principal);
  if (!principal.has_value()) co_return refused(ErrorCode::principal_deserialization_failure);
  auto address = numeric_host(request.client_host_address.view());
  if (!address.has_value()) co_return refused(ErrorCode::invalid_request);
  if (request.request_data.empty()) co_return refused(ErrorCode::unsupported_version);
  const Slice frame = context.slice_of(request.request_data.view());
  const auto header = read_request_header(frame.view());
  if (!header.has_value() || header->api == nullptr) co_return refused(ErrorCode::unsupported_version);
  if (std::ranges::find(forwardable, header->api->key) == forwardable.end())
    co_return refused(ErrorCode::invalid_request);
  static const HandlerTable table(all_handlers());
  const Handler* handler = table.find(*header, ListenerKind::controller);
  if (handler == nullptr) co_return refused(ErrorCode::unsupported_version);
  // The broker asks the next controller then, and the client never hears of it.
  if (!context.doors.metadata_log->is_active()) co_return refused(ErrorCode::not_controller);

  Peer client;
  client.principal = std::move(*principal);
  client.address = std::move(*address);
  client.listener = context.peer.listener;
  if (context.doors.authorizer != nullptr && !context.doors.authorizer->is_ready_for(client))
    co_return refused(ErrorCode::not_controller);
  RequestContext inner{frame, *header, client, context.doors, context.image, context.received};
  Answer answer = co_await handler->serve(inner);
  // It was found unreadable.
  if (answer.kind != AnswerKind::send) co_return refused(ErrorCode::unsupported_version);
  // A controller that has voted itself out may be gone already, and has done what it was asked for.
  const bool may_have_left = header->api->key == ApiKey::remove_raft_voter;
  if (!may_have_left && !context.doors.metadata_log->is_active()) co_return refused(ErrorCode::not_controller);
  EnvelopeResponse response;
  response.response_data = without_size(answer);
  co_return response;
}

}  // namespace highwater::server
