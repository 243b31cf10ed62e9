#include "client/share/share_member.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/protocol/messages/share_group_heartbeat_request.h"
#include "common/protocol/messages/share_group_heartbeat_response.h"

namespace highwater::client {
namespace {

constexpr std::int32_t leaving_member_epoch = -1;
constexpr Duration refusal_backoff = Duration::from_seconds(1);

}  // namespace

ShareMember::ShareMember(Cluster& cluster, const ShareOptions& options, Notifier& changed,
                         std::vector<std::string> topics)
    : cluster_(&cluster),
      options_(&options),
      changed_(&changed),
      coordinator_(cluster, CoordinatedKey::group, options.group),
      topics_(std::move(topics)),
      poll_by_(now() + options.poll_interval_max),
      heartbeat_due_(cluster.reactor()),
      metadata_due_(cluster.reactor()) {
  Random& random = cluster.reactor().random();
  const std::uint64_t high = random.next();
  id_ = Uuid::from_halves(high, random.next()).to_text();
  tasks_.emplace(cluster.reactor().ready());
  tasks_->spawn(metadata_loop());
  tasks_->spawn(heartbeat_loop());
}

void ShareMember::subscribe(std::vector<std::string> topics) {
  topics_ = std::move(topics);
  sends_topics_ = true;
  heartbeat_due_.notify();
  refresh_metadata();
}

void ShareMember::refresh_metadata() {
  needs_metadata_ = true;
  metadata_due_.notify();
}

void ShareMember::expect_poll_by(Instant deadline) {
  if (std::exchange(poll_by_, deadline) <= now()) heartbeat_due_.notify();
}

std::optional<ConsumerError> ShareMember::take_error() {
  return is_fatal_ ? error_ : std::exchange(error_, std::nullopt);
}

std::map<NodeId, SharePartitions> ShareMember::partitions_by_leader() {
  std::map<NodeId, SharePartitions> partitions;
  std::size_t named = 0;
  for (const std::string& topic : topics_) {
    const TopicFacts* const facts = cluster_->topic(topic);
    const auto assigned = facts == nullptr ? assignment_.end() : assignment_.find(facts->id);
    if (assigned == assignment_.end()) continue;
    ++named;
    for (const std::int32_t index : assigned->second) {
      if (const auto leader = cluster_->leader(topic, index)) {
        partitions[leader->node][{facts->id, index}] = topic;
      } else {
        refresh_metadata();
      }
    }
  }
  if (named < assignment_.size()) refresh_metadata();
  return partitions;
}

io::Task<void> ShareMember::metadata_loop() {
  for (;;) {
    if (!needs_metadata_) co_await metadata_due_.wait(now() + cluster_->options().metadata_age_max);
    needs_metadata_ = false;
    const ClientResult<void> refreshed = co_await cluster_->refresh(topics_);
    if (refreshed) {
      check_topics();
    } else {
      needs_metadata_ = true;
    }
    changed_->notify();
    co_await cluster_->reactor().sleep_until(now() + options_->backoff);
  }
}

void ShareMember::check_topics() {
  for (const std::string& topic : topics_) {
    const TopicFacts* const facts = cluster_->topic(topic);
    if (facts == nullptr || is_fatal_ || classify(api::ApiKey::metadata, facts->error) != ErrorAction::fail) continue;
    error_ = ConsumerError::of(ClientError::of(facts->error), fmt::format("Looking up topic '{}'", topic));
  }
}

io::Task<void> ShareMember::heartbeat_loop() {
  while (!is_fatal_) {
    if (poll_by_ <= now()) {
      co_await send_leave();
      if (poll_by_ <= now()) co_await heartbeat_due_.wait();
      continue;
    }
    const Duration pause = co_await heartbeat();
    changed_->notify();
    const bool is_resubscribed = sends_topics_ && pause > refusal_backoff;
    if (!is_resubscribed) co_await heartbeat_due_.wait(now() + pause);
  }
}

io::Task<Duration> ShareMember::heartbeat() {
  messages::ShareGroupHeartbeatRequest request;
  request.group_id = options_->group;
  request.member_id = id_;
  request.member_epoch = epoch_;
  if (std::exchange(sends_topics_, false)) {
    request.subscribed_topic_names.emplace(topics_.begin(), topics_.end());
    if (!options_->rack.empty()) request.rack_id = wire::Text(options_->rack);
  }
  const link::CallOptions options;
  const auto response = co_await coordinator_.ask<messages::ShareGroupHeartbeatResponse>(std::move(request), options);
  if (!response) co_return handle_error(response.error(), "");
  const messages::ShareGroupHeartbeatResponse& value = response->value;
  if (value.error_code != 0)
    co_return handle_error(ClientError::of(api::error_from_wire(value.error_code)),
                           value.error_message.value_or("").view());
  may_be_member_ = true;
  epoch_ = value.member_epoch;
  transient_error_.reset();
  if (value.assignment) {
    assignment_.clear();
    for (const auto& topic : value.assignment->topic_partitions) assignment_[topic.topic_id] = topic.partitions;
  }
  co_return Duration::from_ms(std::max(value.heartbeat_interval_ms, 1));
}

Duration ShareMember::handle_error(const ClientError& error, std::string_view message) {
  coordinator_.heard(error.code);
  sends_topics_ = true;  // a full request also gets the assignment again
  const ErrorAction action = classify(api::ApiKey::share_group_heartbeat, error);
  if (action == ErrorAction::rejoin) {
    epoch_ = 0;
    assignment_.clear();
    return std::min(options_->backoff, refusal_backoff);
  }
  std::string attempted = fmt::format("Sending a heartbeat to share group '{}'", options_->group);
  if (!message.empty()) attempted += fmt::format(" ({})", message);
  (is_retriable(action) ? transient_error_ : error_) = ConsumerError::of(error, std::move(attempted));
  is_fatal_ = action == ErrorAction::fatal;
  return is_retriable(action) ? std::min(options_->backoff, refusal_backoff) : refusal_backoff;
}

io::Task<void> ShareMember::send_leave() {
  epoch_ = 0;
  sends_topics_ = true;
  assignment_.clear();
  if (!std::exchange(may_be_member_, false)) co_return;
  messages::ShareGroupHeartbeatRequest request;
  request.group_id = options_->group;
  request.member_id = id_;
  request.member_epoch = leaving_member_epoch;
  const link::CallOptions options;
  co_await coordinator_.ask<messages::ShareGroupHeartbeatResponse>(std::move(request), options);
}

io::Task<void> ShareMember::leave() {
  tasks_.reset();
  co_await send_leave();
}

}  // namespace highwater::client
