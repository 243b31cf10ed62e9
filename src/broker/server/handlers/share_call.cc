#include "broker/server/handlers/share_call.h"

#include <utility>

#include "broker/engine/share/share_leader.h"
#include "broker/engine/share/share_node.h"
#include "broker/engine/share/share_partitions.h"

namespace highwater::server {

using api::ErrorCode;

engine::ShareError check_share_member(const std::optional<wire::Text>& group, const std::optional<wire::Text>& member,
                                      const RequestContext& context) {
  if (context.image->feature_level("share.version") < 1)
    return {ErrorCode::unsupported_version, "Share groups need the feature share.version=1."};
  if (!group) return {ErrorCode::invalid_request, "The request has no group id."};
  if (!context.allows(Operation::read, Resource::group, group->view())) return {ErrorCode::group_authorization_failed};
  if (!member || member->empty() || member->size() > share::member_id_max)
    return {ErrorCode::invalid_request, "A member id must have 1 to 36 characters."};
  return {};
}

ErrorCode check_share_partition(const TopicPartition& partition, const RequestContext& context) {
  const metadata::TopicImage* topic = context.image->find_topic(partition.topic_id);
  if (topic == nullptr) return ErrorCode::unknown_topic_id;
  if (!context.allows(Operation::read, Resource::topic, topic->name)) return ErrorCode::topic_authorization_failed;
  return topic->find_partition(partition.index) != nullptr ? ErrorCode::none : ErrorCode::unknown_topic_or_partition;
}

engine::ShareCaller share_caller(share::MemberHandle member, const RequestContext& context) {
  const share::GroupSettings settings =
      share::settings_of_group(context.doors.share_partitions->node().settings(), *context.image, member->group);
  return {std::move(member), settings};
}

std::optional<wire::Text> message_of(const engine::ShareError& error) {
  if (error.code == ErrorCode::none) return std::nullopt;
  return error.message.empty() ? wire::Text::borrow(api::error_text(error.code)) : wire::Text(error.message);
}

void ShareAcknowledging::start(const engine::ShareCaller& caller, RequestContext& context) {
  std::vector<engine::ShareAcks> parts;
  for (auto& [partition, batches] : asked_) {
    engine::ShareError& result = results_[partition];
    result.code = check_share_partition(partition, context);
    if (result.code != ErrorCode::unknown_topic_id && !share::is_well_formed(batches, highest_)) {
      result = {ErrorCode::invalid_request,
                "Acknowledgement batches must be in ascending order and have valid acknowledge types: one for the "
                "whole batch, or one for each offset."};
    }
    if (result.code != ErrorCode::none || batches.empty()) continue;
    sent_.push_back(partition);
    parts.push_back({partition, std::move(batches)});
  }
  writes_ = context.doors.share_partitions->acknowledge(caller, std::move(parts));
}

io::Task<ShareAcknowledging::Results> ShareAcknowledging::finish(RequestContext& context) {
  if (!writes_) co_return Results();
  std::vector<engine::ShareError> errors = co_await std::move(*writes_);
  engine::ShareTraffic& traffic = context.doors.share_partitions->leader().counters().traffic;
  for (std::size_t i = 0; i < errors.size(); ++i) {
    ++traffic.acknowledgements;
    if (errors[i].code != ErrorCode::none) ++traffic.failed_acknowledgements;
    results_[sent_[i]] = std::move(errors[i]);
  }
  co_return std::move(results_);
}

}  // namespace highwater::server
