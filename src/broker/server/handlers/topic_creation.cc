#include "broker/server/handlers/topic_creation.h"

#include <utility>

#include "broker/engine/quorum/membership/controller_channel.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/machines/controller/limits.h"
#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/topic_mutation.h"
#include "broker/server/handlers/wanted_topic.h"
#include "broker/server/network/peer_text.h"
#include "common/io/reactor.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/topic_name.h"
#include "common/protocol/messages/create_topics_request.h"
#include "common/protocol/messages/create_topics_response.h"

namespace highwater::server {

TopicCreation::TopicCreation(Deps deps)
    : reactor_(deps.reactor),
      settings_(deps.settings),
      controller_(deps.controller),
      partitions_(deps.partitions),
      status_(deps.status),
      log_(std::move(deps.log)),
      tasks_(deps.reactor.ready()) {}

io::Future<io::Done> TopicCreation::ask_for(const std::vector<std::string>& topics, const RequestContext& context) {
  // A coordinator's topic is created by the broker for itself: the client needs neither a right nor quota for it.
  const bool for_client = context.header.api->key == api::ApiKey::metadata;
  const QuotaShare* quota = for_client ? context.quota(QuotaType::mutation) : nullptr;
  std::vector<std::string> fresh;
  for (const std::string& topic : topics) {
    if (asked_for_.size() >= asked_for_max) break;
    if (asked_for_.contains(topic)) continue;
    const auto under_way = static_cast<std::int64_t>(asked_for_.size() + 1) * settings_.topics.num_partitions;
    if (!api::is_internal_topic(topic) && !has_memory_for(under_way, context)) continue;
    if (quota != nullptr && quota->try_record(settings_.topics.num_partitions, reactor_.now()) > Duration{}) break;
    asked_for_.insert(topic);
    fresh.push_back(topic);
  }
  if (fresh.empty()) return io::Future<io::Done>::ready({});
  engine::ControllerCaller caller = for_client ? controller_caller(context) : engine::ControllerCaller{};
  caller.deadline = context.received + context.doors.settings->network.request_timeout;
  auto [promise, future] = reactor_.make_future<io::Done>();
  const std::uint64_t waiter = ++last_waiter_;
  waiters_.emplace(waiter, std::move(promise));
  tasks_.spawn(give_up(waiter));
  tasks_.spawn(create_and_tell(waiter, create(std::move(fresh), std::move(caller))));
  return std::move(future);
}

void TopicCreation::ask_for_state_topic(std::string_view topic) {
  if (!asked_for_.emplace(topic).second) return;
  tasks_.spawn(create({std::string(topic)}, {.deadline = reactor_.now() + settings_.network.request_timeout}));
}

std::vector<std::string> TopicCreation::ask_for_streams_topics(const std::vector<Topic>& topics, Duration pause,
                                                               const RequestContext& context) {
  const Instant now = reactor_.now();
  std::erase_if(streams_failures_, [now](const auto& entry) { return entry.second.until <= now; });
  const QuotaShare* quota = context.quota(QuotaType::mutation);
  std::vector<std::string> failures;
  messages::CreateTopicsRequest request;
  std::int64_t partitions = 0;
  for (const Topic& topic : topics) {
    const std::string name = topic.name.str();
    if (const auto failed = streams_failures_.find(name); failed != streams_failures_.end()) {
      failures.push_back(name + " (" + failed->second.reason + ")");
      continue;
    }
    // The controller refuses all topics of a request that has too many partitions; the rest follows with later
    // heartbeats.
    const bool fits =
        request.topics.empty() || partitions + topic.num_partitions <= controller::partitions_per_request_max;
    if (!fits || asked_for_.size() >= asked_for_max || asked_for_.contains(name)) continue;
    if (!has_memory_for(partitions + topic.num_partitions, context)) continue;
    const bool is_charged = quota != nullptr && topic.num_partitions <= controller::partitions_per_request_max;
    if (is_charged && quota->try_record(topic.num_partitions, now) > Duration{}) break;
    asked_for_.insert(name);
    request.topics.push_back(topic);
    partitions += topic.num_partitions;
  }
  if (request.topics.empty()) return failures;
  engine::ControllerCaller caller = controller_caller(context);
  caller.deadline = now + context.doors.settings->network.request_timeout;
  caller.request_bytes = encoded_size(request, messages::CreateTopicsRequest::highest_version);
  tasks_.spawn(create_for_streams(std::move(request), std::move(caller), pause));
  return failures;
}

io::Task<void> TopicCreation::create_for_streams(messages::CreateTopicsRequest request, engine::ControllerCaller caller,
                                                 Duration pause) {
  const auto response = co_await controller_.ask<messages::CreateTopicsResponse>(request, std::move(caller));
  for (const Topic& topic : request.topics) asked_for_.erase(topic.name.str());
  for (const auto& result : response.topics) {
    const api::ErrorCode error = api::error_from_wire(result.error_code);
    if (error == api::ErrorCode::none || error == api::ErrorCode::topic_already_exists) continue;
    const std::string_view reason = result.error_message ? result.error_message->view() : api::error_text(error);
    warn(result.name.view(), error, reason);
    if (streams_failures_.size() < asked_for_max)
      streams_failures_[result.name.str()] = {std::string(reason), reactor_.now() + pause};
  }
}

void TopicCreation::tell(std::uint64_t waiter) {
  const auto found = waiters_.find(waiter);
  if (found == waiters_.end()) return;
  found->second.complete({});
  waiters_.erase(found);
}

io::Task<void> TopicCreation::give_up(std::uint64_t waiter) {
  co_await reactor_.sleep_until(reactor_.now() + wait_max);
  tell(waiter);
}

io::Task<void> TopicCreation::create_and_tell(std::uint64_t waiter, io::Task<void> creation) {
  co_await std::move(creation);
  co_await partitions_.settled();
  tell(waiter);
}

io::Task<void> TopicCreation::create(std::vector<std::string> topics, engine::ControllerCaller caller) {
  messages::CreateTopicsRequest request;
  for (const std::string& topic : topics) request.topics.push_back(wanted_topic(topic, settings_));
  caller.request_bytes = topics.size() * api::topic_name_length_max;

  const messages::CreateTopicsResponse response =
      co_await controller_.ask<messages::CreateTopicsResponse>(request, std::move(caller));
  for (const std::string& topic : topics) asked_for_.erase(topic);
  for (const auto& result : response.topics) {
    const api::ErrorCode error = api::error_from_wire(result.error_code);
    if (error == api::ErrorCode::none || error == api::ErrorCode::topic_already_exists) {
      warned_of_.erase(result.name.str());
    } else {
      warn(result.name.view(), error, result.error_message ? result.error_message->view() : std::string_view());
    }
  }
}

void TopicCreation::warn(std::string_view topic, api::ErrorCode error, std::string_view message) {
  const std::string_view key = replication_key(topic);
  if (key.empty() || error != api::ErrorCode::invalid_replication_factor) {
    return log_.warn("Auto topic creation failed for {} with error '{}': {}", shown(topic), api::error_name(error),
                     message);
  }
  status_.note_refused_topic(std::string(topic), reactor_.now());
  if (!warned_of_.emplace(topic).second) return;
  log_.warn("Auto topic creation failed for {} with error '{}': {} Start more brokers, or lower {}.", topic,
            api::error_name(error), message, key);
}

}  // namespace highwater::server
