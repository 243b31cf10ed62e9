// OffsetDelete (KIP-496): offsets of topics that a group no longer reads.
#include <map>
#include <utility>

#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "common/protocol/messages/offset_delete_request.h"
#include "common/protocol/messages/offset_delete_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::OffsetDeleteRequest;
using messages::OffsetDeleteResponse;
using AskedTopic = OffsetDeleteRequest::OffsetDeleteRequestTopic;
using AnsweredTopic = OffsetDeleteResponse::OffsetDeleteResponseTopic;

// Topics of the answer, each told once.
class Answers {
 public:
  AnsweredTopic& of(const wire::Text& name) {
    const auto [place, is_new] = places_.try_emplace(name.str(), response.topics.size());
    if (is_new) response.topics.emplace_back().name = name;
    return response.topics[place->second];
  }

  OffsetDeleteResponse response;

 private:
  std::map<std::string, std::size_t> places_;
};

// What goes to the group: topics and partitions that exist. All others are answered here.
OffsetDeleteRequest sift(const OffsetDeleteRequest& request, const RequestContext& context, Answers& answers) {
  OffsetDeleteRequest known;
  known.group_id = request.group_id;
  for (const AskedTopic& asked : request.topics) {
    const metadata::TopicImage* topic = context.image->find_topic(asked.name.view());
    const bool is_allowed = context.allows(Operation::read, Resource::topic, asked.name.view());
    const ErrorCode missing =
        is_allowed ? ErrorCode::unknown_topic_or_partition : ErrorCode::topic_authorization_failed;
    // Told even when no partition of it was asked for, as Apache Kafka does.
    if (!is_allowed || topic == nullptr) answers.of(asked.name);
    AskedTopic existing;
    existing.name = asked.name;
    for (const auto& partition : asked.partitions) {
      const bool exists = topic != nullptr && topic->find_partition(partition.partition_index) != nullptr;
      if (is_allowed && exists) {
        existing.partitions.push_back(partition);
      } else {
        answers.of(asked.name).partitions.push_back({partition.partition_index, api::wire_code(missing)});
      }
    }
    if (!existing.partitions.empty()) known.topics.push_back(std::move(existing));
  }
  return known;
}

}  // namespace

io::Task<OffsetDeleteResponse> offset_delete(const OffsetDeleteRequest& request, RequestContext& context) {
  const std::string_view group = request.group_id.view();
  if (!context.allows(Operation::remove, Resource::group, group))
    co_return failed<OffsetDeleteResponse>(ErrorCode::group_authorization_failed);
  if (group.empty()) co_return failed<OffsetDeleteResponse>(ErrorCode::invalid_group_id);
  Answers answers;
  const OffsetDeleteRequest known = sift(request, context, answers);
  auto answer = co_await ask_group<OffsetDeleteResponse>(group, known, context);
  // With nothing to add it goes as it came, a topic that was named twice too.
  const bool is_whole = answers.response.topics.empty();
  if (!answer || answer->error_code != 0 || is_whole) co_return answer_or_error(std::move(answer));
  for (const AnsweredTopic& topic : answer->topics) {
    AnsweredTopic& place = answers.of(topic.name.owned());
    for (const auto& partition : topic.partitions) place.partitions.push_back(partition);
  }
  co_return std::move(answers.response);
}

}  // namespace highwater::server
