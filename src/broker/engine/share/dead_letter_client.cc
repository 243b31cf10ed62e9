#include "broker/engine/share/dead_letter_client.h"

#include <fmt/format.h>

#include <utility>

#include "broker/engine/quorum/membership/broker_channel.h"
#include "broker/engine/quorum/membership/controller_channel.h"
#include "common/link/call.h"
#include "common/protocol/messages/create_topics_request.h"
#include "common/protocol/messages/create_topics_response.h"
#include "common/protocol/messages/produce_request.h"
#include "common/protocol/messages/produce_response.h"

namespace highwater::engine {
namespace {

// A shorter one causes more duplicates, a longer one delays the retry after a leader has frozen.
constexpr Duration dead_letter_timeout = Duration::from_seconds(10);

link::ChannelOptions dead_letter_channel(const DeadLetterClient::Deps& deps) {
  return {.client_id = fmt::format("broker-{}-share-dead-letters", deps.node_id),
          .connect_timeout = Duration::from_seconds(2),
          .request_timeout = dead_letter_timeout + Duration::from_seconds(2),
          .in_flight_max = DeadLetterTopics::calls_max,
          .idle_max = Duration::from_seconds(300),
          .security = deps.security};
}

template <class Entry>
DeadLetterTopics::Response response_in(const Entry& entry) {
  return {api::error_from_wire(entry.error_code), entry.error_message ? entry.error_message->str() : std::string()};
}

}  // namespace

DeadLetterClient::DeadLetterClient(Deps deps)
    : deps_(std::move(deps)), peers_(deps_.reactor, dead_letter_channel(deps_)) {}

const share::DeadLetterRules& DeadLetterClient::rules() {
  if (std::exchange(rules_offset_, deps_.image->offset()) != deps_.image->offset())
    rules_ = share::dead_letter_rules(deps_.broker, deps_.node_id, *deps_.image);
  return rules_;
}

io::Task<DeadLetterTopics::Response> DeadLetterClient::append(share::DeadLetterRoute route, Slice batch) {
  messages::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = static_cast<std::int32_t>(dead_letter_timeout.ms());
  auto& topic = request.topic_data.emplace_back();
  topic.name = route.topic;
  topic.topic_id = route.partition.topic_id;
  auto& partition = topic.partition_data.emplace_back();
  partition.index = route.partition.index;
  partition.records = wire::Records(std::move(batch));

  const auto channel = co_await broker_channel(peers_, deps_.image, deps_.listener, route.leader);
  if (!channel.has_value()) {
    const bool is_refused = channel.error() == link::LinkError::authentication;
    co_return Response{api::ErrorCode::network_exception, is_refused ? peers_.failure_text() : std::string()};
  }
  const link::CallOptions options;
  const auto response = co_await link::call<messages::ProduceResponse>(*channel, std::move(request), options);
  if (!response.has_value()) co_return Response{api::ErrorCode::network_exception};
  for (const auto& of_topic : response->value.responses)
    for (const auto& of_partition : of_topic.partition_responses)
      if (of_partition.index == route.partition.index) co_return response_in(of_partition);
  co_return Response{api::ErrorCode::unknown_server_error, "The response does not contain the partition."};
}

io::Task<DeadLetterTopics::Response> DeadLetterClient::create(std::string name) {
  messages::CreateTopicsRequest request;
  request.timeout_ms = static_cast<std::int32_t>(dead_letter_timeout.ms());
  auto& topic = request.topics.emplace_back();
  topic.name = name;
  topic.num_partitions = rules().partitions;
  topic.replication_factor = rules().replication_factor;
  topic.configs.push_back({"errors.deadletterqueue.group.enable", "true"});
  topic.configs.push_back({"message.timestamp.type", "CreateTime"});
  ControllerCaller caller;
  caller.deadline = deps_.reactor.now() + dead_letter_timeout;
  const auto response = co_await deps_.controller.ask<messages::CreateTopicsResponse>(request, std::move(caller));
  if (response.topics.empty()) co_return Response{api::ErrorCode::unknown_server_error};
  co_return response_in(response.topics.front());
}

}  // namespace highwater::engine
