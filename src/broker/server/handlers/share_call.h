// What ShareFetch and ShareAcknowledge have in common: who may ask, and the acknowledgements that both carry.
#pragma once

#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/engine/share/requests.h"
#include "broker/server/network/request_context.h"
#include "common/foundation/wire/values.h"
#include "common/io/task.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::server {

io::Task<messages::ShareFetchResponse> share_fetch(const messages::ShareFetchRequest& request, RequestContext& context);
io::Task<messages::ShareAcknowledgeResponse> share_acknowledge(const messages::ShareAcknowledgeRequest& request,
                                                               RequestContext& context);

// The error of the whole request, if there is one.
engine::ShareError check_share_member(const std::optional<wire::Text>& group, const std::optional<wire::Text>& member,
                                      const RequestContext& context);
api::ErrorCode check_share_partition(const TopicPartition& partition, const RequestContext& context);
engine::ShareCaller share_caller(share::MemberHandle member, const RequestContext& context);

inline bool names_new_leader(api::ErrorCode error) {
  return error == api::ErrorCode::not_leader_or_follower || error == api::ErrorCode::fenced_leader_epoch;
}

// Null without an error.
std::optional<wire::Text> message_of(const engine::ShareError& error);

template <class Response>
Response share_refusal(const engine::ShareError& error) {
  Response response;
  response.error_code = api::wire_code(error.code);
  response.error_message = message_of(error);
  return response;
}

// The entry of the partition's topic: the last one, or a new one behind it.
template <class Topic>
Topic& last_topic(std::vector<Topic>& topics, const Uuid& id) {
  if (topics.empty() || topics.back().topic_id != id) topics.emplace_back().topic_id = id;
  return topics.back();
}

// The acknowledgements of one request.
class ShareAcknowledging {
 public:
  using Results = std::map<TopicPartition, engine::ShareError>;

  // Of a partition that is named twice the last entry counts, as in Kafka.
  template <class Request>
  explicit ShareAcknowledging(const Request& request)
      : highest_(request.is_renew_ack ? share::AckType::renew : share::AckType::reject) {
    for (const auto& topic : request.topics) {
      for (const auto& partition : topic.partitions) {
        std::vector<share::AckBatch>& batches = asked_[{topic.topic_id, partition.partition_index}];
        batches.clear();
        for (const auto& batch : partition.acknowledgement_batches)
          batches.push_back({batch.first_offset, batch.last_offset, batch.acknowledge_types});
        has_batches_ = has_batches_ || !batches.empty();
      }
    }
  }

  bool has_batches() const { return has_batches_; }
  void start(const engine::ShareCaller& caller, RequestContext& context);
  // One result for each partition of the request; none without start().
  io::Task<Results> finish(RequestContext& context);

 private:
  share::AckType highest_;
  bool has_batches_ = false;
  std::map<TopicPartition, std::vector<share::AckBatch>> asked_;
  std::vector<TopicPartition> sent_;
  std::optional<io::Future<std::vector<engine::ShareError>>> writes_;
  Results results_;
};

}  // namespace highwater::server
