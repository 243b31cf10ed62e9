// OffsetCommit: how far a group has read.
// v2-4 retention time · v6 leader epochs (KIP-320) · v7 static members · v8 flexible · v9 consumer groups (KIP-848) ·
// v10 topic ids
#include <map>
#include <utility>

#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/offset_commit_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::OffsetCommitRequest;
using messages::OffsetCommitResponse;
using AskedTopic = OffsetCommitRequest::OffsetCommitRequestTopic;
using AnsweredTopic = OffsetCommitResponse::OffsetCommitResponseTopic;

// Topics of the answer, each told once: those by name have no id yet, those by id may have no name. Names must outlive
// this.
class Answers {
 public:
  AnsweredTopic& of(const wire::Text& name, const Uuid& id, bool by_id) {
    const Key key{by_id ? std::string_view() : name.view(), by_id ? id : Uuid()};
    const auto [place, is_new] = places_.try_emplace(key, response.topics.size());
    if (is_new) {
      AnsweredTopic& topic = response.topics.emplace_back();
      topic.name = name;
      topic.topic_id = id;
    }
    return response.topics[place->second];
  }

  OffsetCommitResponse response;

 private:
  using Key = std::pair<std::string_view, Uuid>;
  std::map<Key, std::size_t> places_;
};

const metadata::TopicImage* find_topic(const AskedTopic& asked, bool by_id, const metadata::MetadataImage& image) {
  return by_id ? image.find_topic(asked.topic_id) : image.find_topic(asked.name.view());
}

ErrorCode check_topic(const AskedTopic& asked, const metadata::TopicImage* topic, bool by_id,
                      const RequestContext& context) {
  if (by_id && topic == nullptr) return ErrorCode::unknown_topic_id;
  const std::string_view name = topic == nullptr ? asked.name.view() : std::string_view(topic->name);
  if (!context.allows(Operation::read, Resource::topic, name)) return ErrorCode::topic_authorization_failed;
  return topic == nullptr ? ErrorCode::unknown_topic_or_partition : ErrorCode::none;
}

void set_error(const AskedTopic& asked, ErrorCode error, AnsweredTopic& answer) {
  for (const auto& partition : asked.partitions)
    answer.partitions.push_back({partition.partition_index, api::wire_code(error)});
}

// What goes to the group: topics and partitions that exist, with name and id. All others are answered here.
OffsetCommitRequest sift(const OffsetCommitRequest& request, bool by_id, const RequestContext& context,
                         Answers& answers) {
  OffsetCommitRequest known = request;
  known.topics.clear();
  for (const AskedTopic& asked : request.topics) {
    const metadata::TopicImage* topic = find_topic(asked, by_id, *context.image);
    if (const ErrorCode error = check_topic(asked, topic, by_id, context); error != ErrorCode::none) {
      set_error(asked, error, answers.of(asked.name, asked.topic_id, by_id));
      continue;
    }
    AskedTopic named;
    named.name = wire::Text::borrow(topic->name);  // of the image, which the context holds
    named.topic_id = topic->id;
    for (const auto& partition : asked.partitions) {
      if (topic->find_partition(partition.partition_index) != nullptr) {
        named.partitions.push_back(partition);
      } else {
        answers.of(named.name, named.topic_id, by_id)
            .partitions.push_back({partition.partition_index, api::wire_code(ErrorCode::unknown_topic_or_partition)});
      }
    }
    if (!named.partitions.empty()) known.topics.push_back(std::move(named));
  }
  return known;
}

}  // namespace

io::Task<OffsetCommitResponse> offset_commit(const OffsetCommitRequest& request, RequestContext& context) {
  const bool by_id = api::offset_commit_uses_topic_ids(context.version());
  Answers answers;
  if (!context.allows(Operation::read, Resource::group, request.group_id.view())) {
    for (const AskedTopic& asked : request.topics)
      set_error(asked, ErrorCode::group_authorization_failed, answers.of(asked.name, asked.topic_id, by_id));
    co_return std::move(answers.response);
  }
  const OffsetCommitRequest known = sift(request, by_id, context, answers);
  if (known.topics.empty()) co_return std::move(answers.response);

  auto answer = co_await ask_group<OffsetCommitResponse>(request.group_id.view(), known, context);
  if (!answer) {
    for (const AskedTopic& topic : known.topics)
      set_error(topic, answer.error(), answers.of(topic.name, topic.topic_id, by_id));
    co_return std::move(answers.response);
  }
  if (answers.response.topics.empty()) co_return std::move(*answer);
  for (AnsweredTopic& topic : answer->topics) {
    AnsweredTopic& place = answers.of(topic.name, topic.topic_id, by_id);
    for (const auto& partition : topic.partitions) place.partitions.push_back(partition);
  }
  co_return std::move(answers.response);
}

}  // namespace highwater::server
