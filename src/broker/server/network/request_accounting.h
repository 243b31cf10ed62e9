// What the metrics, the client accounting and the request log take from a request and its response, for any API.
#pragma once

#include <algorithm>
#include <optional>

#include "broker/server/network/client_usage.h"
#include "broker/server/network/request_context.h"
#include "broker/server/network/request_record.h"
#include "common/foundation/wire/values.h"

namespace highwater::server {

// Counts the error codes of a response and of its topics, partitions and groups.
template <class Part>
void count_errors(const Part& part, RequestContext& context) {
  if constexpr (requires { part.begin(); }) {
    for (const auto& each : part) count_errors(each, context);
  }
  if constexpr (requires { part.error_code; }) {
    if (part.error_code != 0) context.count_error(part.error_code);
  }
  if constexpr (requires { part.topics; }) count_errors(part.topics, context);
  if constexpr (requires { part.groups; }) count_errors(part.groups, context);
  if constexpr (requires { part.results; }) count_errors(part.results, context);
  if constexpr (requires { part.responses; }) count_errors(part.responses, context);
  if constexpr (requires { part.partitions; }) count_errors(part.partitions, context);
  if constexpr (requires { part.coordinators; }) count_errors(part.coordinators, context);
  if constexpr (requires { part.partition_responses; }) count_errors(part.partition_responses, context);
}

inline std::string_view recorded_name(const wire::Text& name) {
  return name.view().substr(0, ClientUsage::name_bytes_max);
}
inline std::string_view recorded_name(const std::optional<wire::Text>& name) {
  return name ? recorded_name(*name) : "";
}

template <class Topics>
void record_topics(const Topics& topics, const metadata::MetadataImage& image, RequestRecord& record) {
  if constexpr (requires { topics.has_value(); }) {
    if (topics) record_topics(*topics, image, record);
  } else {
    for (std::size_t i = 0; i < std::min(topics.size(), RequestRecord::topics_max); ++i) {
      std::string_view name;
      if constexpr (requires { topics[i].name; }) name = recorded_name(topics[i].name);
      if constexpr (requires { topics[i].topic; }) name = recorded_name(topics[i].topic);
      if constexpr (requires { topics[i].topic_name; }) name = recorded_name(topics[i].topic_name);
      if constexpr (requires { topics[i].topic_id; }) {
        if (const auto* known = image.find_topic(topics[i].topic_id)) name = known->name;
      }
      if (!name.empty()) record.topics.emplace_back(name);
    }
  }
}

template <class Request>
void record_names(const Request& request, const metadata::MetadataImage& image, RequestRecord& record) {
  if constexpr (requires { request.group_id; }) record.group = recorded_name(request.group_id);
  if constexpr (requires { request.transactional_id; })
    record.transactional_id = recorded_name(request.transactional_id);
  if constexpr (requires { request.topics; }) record_topics(request.topics, image, record);
  if constexpr (requires { request.topic_names; }) {
    for (std::size_t i = 0; i < std::min(request.topic_names.size(), RequestRecord::topics_max); ++i)
      record.topics.emplace_back(recorded_name(request.topic_names[i]));
  }
}

// Call after count_errors().
template <class Request>
void account_request(const Request& request, RequestContext& context) {
  using api::ApiKey;
  constexpr auto key = static_cast<ApiKey>(Request::message_key);
  if (context.usage == nullptr) return;
  if (context.record != nullptr) record_names(request, *context.image, *context.record);
  if constexpr (requires { request.max_wait_ms; })
    context.requested_wait = Duration::from_ms(std::max(request.max_wait_ms, 0));
  if constexpr (key == ApiKey::join_group || key == ApiKey::sync_group) context.requested_wait = unlimited_wait;

  constexpr bool is_heartbeat = key == ApiKey::consumer_group_heartbeat || key == ApiKey::share_group_heartbeat ||
                                key == ApiKey::streams_group_heartbeat;
  if constexpr (key == ApiKey::sync_group || is_heartbeat) {
    // The coordinator gives this error, as Kafka's does, for a record that its topic does not take.
    if (context.first_error == api::ErrorCode::unknown_server_error)
      context.usage->add_rebalance(request.group_id.view(), {.oversized = 1});
    if (context.first_error == api::ErrorCode::rebalance_in_progress)
      context.usage->add_rebalance(request.group_id.view(), {.interrupted = 1});
  }
  if (context.first_error != api::ErrorCode::none && context.first_error != api::ErrorCode::member_id_required) return;
  if constexpr (key == ApiKey::init_producer_id) {
    ++context.usage->counters.new_producer_ids;
  } else if constexpr (key == ApiKey::join_group) {
    if (request.member_id.empty()) context.usage->add_membership(request.group_id.view(), {.joins = 1});
  } else if constexpr (key == ApiKey::leave_group) {
    context.usage->add_membership(request.group_id.view(), {.leaves = 1});
  } else if constexpr (key == ApiKey::sync_group) {
    context.usage->add_rebalance(request.group_id.view(), {.completed = 1});
  } else if constexpr (is_heartbeat) {
    if (request.member_epoch == 0) context.usage->add_membership(request.group_id.view(), {.joins = 1});
    if (request.member_epoch < 0) context.usage->add_membership(request.group_id.view(), {.leaves = 1});
  }
}

}  // namespace highwater::server
