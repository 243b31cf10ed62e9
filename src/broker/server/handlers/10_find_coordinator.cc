// FindCoordinator: which broker has a group or a transactional id.
// v1 kinds of keys and a message · v3 flexible · v4 several keys (KIP-699) · v6 share groups (KIP-932)
// Version 0 matters although no client of today sends it: librdkafka compresses with lz4 only where it is advertised.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/coordination/state_partition.h"
#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/server/handlers/cluster_view.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/topic_creation.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/find_coordinator_request.h"
#include "common/protocol/messages/find_coordinator_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::FindCoordinatorRequest;
using messages::FindCoordinatorResponse;
using Coordinator = FindCoordinatorResponse::Coordinator;

// FindCoordinatorRequest.CoordinatorType.
enum class KeyType : std::int8_t { group = 0, transaction = 1, share = 2 };

bool is_known(KeyType type) { return type >= KeyType::group && type <= KeyType::share; }

std::string_view state_topic_of(KeyType type) {
  if (type == KeyType::share) return api::share_group_state_topic;
  return type == KeyType::transaction ? api::transaction_state_topic : api::group_offsets_topic;
}

Coordinator nobody(const wire::Text& key, ErrorCode error) {
  Coordinator answer;
  answer.key = key;
  answer.node_id = no_node;
  answer.port = -1;
  answer.error_code = api::wire_code(error);
  return answer;
}

// Kafka: SharePartitionKey.validate, "group:topic id:partition".
bool is_share_key(std::string_view key) {
  const std::size_t last = key.rfind(':');
  if (last == std::string_view::npos || last == 0) return false;
  const std::size_t first = key.rfind(':', last - 1);
  if (first == std::string_view::npos || first == 0) return false;
  const std::string_view partition = key.substr(last + 1);
  const bool is_number = !partition.empty() && partition.find_first_not_of("0123456789") == std::string_view::npos;
  return is_number && Uuid::from_text(key.substr(first + 1, last - first - 1)).has_value();
}

ErrorCode check_key(KeyType type, std::string_view key, const RequestContext& context) {
  switch (type) {
    case KeyType::group:
      return context.allows(Operation::describe, Resource::group, key) ? ErrorCode::none
                                                                       : ErrorCode::group_authorization_failed;
    case KeyType::transaction:
      return context.allows(Operation::describe, Resource::transactional_id, key)
                 ? ErrorCode::none
                 : ErrorCode::transactional_id_authorization_failed;
    case KeyType::share:
      if (!api::find_coordinator_knows_share_groups(context.version())) return ErrorCode::invalid_request;
      if (!context.allows(Operation::cluster_action, Resource::cluster, cluster_resource))
        return ErrorCode::cluster_authorization_failed;
      return is_share_key(key) ? ErrorCode::none : ErrorCode::invalid_request;
  }
  return ErrorCode::invalid_request;
}

Coordinator find(const wire::Text& key, std::string_view state_topic, const RequestContext& context) {
  const metadata::TopicImage* topic = context.image->find_topic(state_topic);
  if (topic == nullptr || topic->partitions.empty()) return nobody(key, ErrorCode::coordinator_not_available);
  const auto partitions = static_cast<std::int32_t>(topic->partitions.size());
  const metadata::PartitionImage* partition = topic->find_partition(engine::state_partition_of(key.view(), partitions));
  const ClusterView cluster(*context.image, context.listener());
  const std::optional<Node> node = partition == nullptr ? std::nullopt : cluster.alive_node(partition->leader);
  if (!node) return nobody(key, ErrorCode::coordinator_not_available);
  Coordinator found;
  found.key = key;
  found.node_id = node->broker->id;
  found.host = wire::Text::borrow(node->address->host);  // of the image, which the context holds
  found.port = node->address->port;
  return found;
}

FindCoordinatorResponse response_of(std::vector<Coordinator> found, std::int16_t version) {
  FindCoordinatorResponse response;
  if (api::find_coordinator_names_keys(version)) {
    response.coordinators = std::move(found);
    return response;
  }
  const Coordinator& only = found.front();
  const ErrorCode error = api::error_from_wire(only.error_code);
  response.error_code = only.error_code;
  // Kafka writes the name of the code where nothing is wrong.
  response.error_message = error == ErrorCode::none ? api::error_name(error) : api::error_text(error);
  response.node_id = only.node_id;
  response.host = only.host;
  response.port = only.port;
  return response;
}

}  // namespace

io::Task<FindCoordinatorResponse> find_coordinator(const FindCoordinatorRequest& request, RequestContext& context) {
  std::vector<wire::Text> keys = request.coordinator_keys;
  if (!api::find_coordinator_names_keys(context.version())) keys = {request.key};
  const auto type = static_cast<KeyType>(request.key_type);
  std::vector<ErrorCode> errors;
  bool asks_for_any = false;
  for (const wire::Text& key : keys) {
    errors.push_back(check_key(type, key.view(), context));
    asks_for_any |= errors.back() == ErrorCode::none;
  }
  const std::string_view state_topic = state_topic_of(type);
  // The first to ask for a group, or a transactional id, waits for the topic that will keep it.
  if (asks_for_any && context.image->find_topic(state_topic) == nullptr) {
    const std::vector<std::string> topic{std::string(state_topic)};
    co_await context.doors.topic_creation->ask_for(topic, context);
    context.image = context.doors.metadata->image();
  }
  std::vector<Coordinator> found;
  for (std::size_t i = 0; i < keys.size(); ++i)
    found.push_back(errors[i] == ErrorCode::none ? find(keys[i], state_topic, context) : nobody(keys[i], errors[i]));
  // Kafka refuses the request as a whole then, which is the one refusal with words.
  if (!is_known(type))
    for (Coordinator& refused : found) refused.error_message = api::error_text(ErrorCode::invalid_request);
  co_return response_of(std::move(found), context.version());
}

}  // namespace highwater::server
