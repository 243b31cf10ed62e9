#include "broker/engine/quorum/controller/log_queries.h"

#include <map>

#include "common/protocol/api/error_code.h"
#include "common/protocol/api/replica_id.h"
#include "common/protocol/messages/offset_for_leader_epoch_request.h"
#include "common/protocol/messages/offset_for_leader_epoch_response.h"

namespace highwater::engine {

namespace {

using controller::LogQuery;
using controller::LogReport;
using Outcome = LogReport::Outcome;
using EpochEndOffset = messages::OffsetForLeaderEpochResponse::EpochEndOffset;

Outcome outcome_of(const EpochEndOffset& result) {
  using api::ErrorCode;
  const ErrorCode error = api::error_from_wire(result.error_code);
  if (error == ErrorCode::none) return Outcome::found;
  if (error == ErrorCode::corrupt_message) return Outcome::damaged;
  if (error == ErrorCode::not_leader_or_follower || error == ErrorCode::topic_authorization_failed)
    return Outcome::unsupported;
  return Outcome::not_ready;
}

}  // namespace

messages::OffsetForLeaderEpochRequest log_request(const metadata::MetadataImage& image,
                                                  std::span<const LogQuery> queries) {
  messages::OffsetForLeaderEpochRequest request;
  request.replica_id = api::recovery_replica_id;
  std::map<Uuid, std::size_t> places;
  for (const LogQuery& query : queries) {
    const metadata::TopicImage* topic = image.find_topic(query.partition.topic_id);
    if (topic == nullptr) continue;
    const auto [place, is_new] = places.try_emplace(topic->id, request.topics.size());
    if (is_new) request.topics.emplace_back().topic = wire::Text(topic->name);
    auto& partition = request.topics[place->second].partitions.emplace_back();
    partition.partition = query.partition.index;
    partition.current_leader_epoch = query.leader_epoch;
    partition.leader_epoch = query.epoch;
  }
  return request;
}

std::vector<LogReport> log_reports(const metadata::MetadataImage& image, std::span<const LogQuery> queries,
                                   const messages::OffsetForLeaderEpochResponse& response) {
  std::map<TopicPartition, const EpochEndOffset*> results;
  for (const auto& responded : response.topics) {
    const metadata::TopicImage* topic = image.find_topic(responded.topic.view());
    if (topic == nullptr) continue;
    for (const EpochEndOffset& result : responded.partitions) results[{topic->id, result.partition}] = &result;
  }
  std::vector<LogReport> reports;
  for (const LogQuery& query : queries) {
    const auto found = results.find(query.partition);
    if (found == results.end()) {
      reports.push_back({query, Outcome::not_ready});
    } else {
      reports.push_back({query, outcome_of(*found->second), {found->second->leader_epoch, found->second->end_offset}});
    }
  }
  return reports;
}

}  // namespace highwater::engine
