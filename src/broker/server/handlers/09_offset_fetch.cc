// OffsetFetch: what groups committed.
// v2 all topics, an error of the whole · v6 flexible · v7 stable offsets (KIP-447) · v8 several groups (KIP-709) ·
// v9 consumer groups (KIP-848) · v10 topic ids
#include <optional>
#include <utility>
#include <vector>

#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/offset_fetch_request.h"
#include "common/protocol/messages/offset_fetch_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::OffsetFetchRequest;
using messages::OffsetFetchResponse;
using AskedGroup = OffsetFetchRequest::OffsetFetchRequestGroup;
using AskedTopic = OffsetFetchRequest::OffsetFetchRequestTopics;
using AnsweredGroup = OffsetFetchResponse::OffsetFetchResponseGroup;
using AnsweredTopic = OffsetFetchResponse::OffsetFetchResponseTopics;
using Wanted = group::Offsets::Wanted;

// A longer answer is encoded by the worker.
constexpr std::size_t partitions_on_loop_max = 1000;

// An older request is one about a single group.
std::vector<AskedGroup> groups_of(const OffsetFetchRequest& request, std::int16_t version) {
  if (api::offset_fetch_names_groups(version)) return request.groups;
  AskedGroup group;
  group.group_id = request.group_id;
  if (request.topics) {
    for (const auto& topic : *request.topics) {
      AskedTopic& asked = group.topics->emplace_back();
      asked.name = topic.name;
      asked.partition_indexes = topic.partition_indexes;
    }
  } else {
    group.topics.reset();
  }
  return {std::move(group)};
}

AnsweredTopic refused(const AskedTopic& asked, ErrorCode error) {
  AnsweredTopic topic;
  topic.name = asked.name;
  topic.topic_id = asked.topic_id;
  for (const std::int32_t index : asked.partition_indexes) {
    auto& partition = topic.partitions.emplace_back();
    partition.partition_index = index;
    partition.committed_offset = no_offset;
    partition.error_code = api::wire_code(error);
  }
  return topic;
}

AnsweredGroup refused(const AskedGroup& asked, ErrorCode error, std::int16_t version) {
  AnsweredGroup group;
  group.group_id = asked.group_id;
  if (api::offset_fetch_has_group_error(version)) {
    group.error_code = api::wire_code(error);
  } else if (asked.topics) {
    for (const AskedTopic& topic : *asked.topics) group.topics.push_back(refused(topic, error));
  }
  return group;
}

// Consumers before 3.9 take COORDINATOR_NOT_AVAILABLE here for the end; with NOT_COORDINATOR they look for it again.
ErrorCode told_to_consumers(ErrorCode error) {
  return error == ErrorCode::coordinator_not_available ? ErrorCode::not_coordinator : error;
}

// One group of the request on its way.
struct Asked {
  AskedGroup group;
  std::vector<AnsweredTopic> refused;  // topics that the caller may not see, or that nobody knows
  std::optional<io::Future<engine::Coordinated<AnsweredGroup>>> answer;
};

// Owns all it says: the machine may live on another core.
AskedGroup sift(Asked& asked, const RequestContext& context) {
  const bool by_id = api::offset_fetch_uses_topic_ids(context.version());
  AskedGroup known;
  known.group_id = asked.group.group_id.owned();
  if (asked.group.member_id) known.member_id = asked.group.member_id->owned();
  known.member_epoch = asked.group.member_epoch;
  if (!asked.group.topics) {
    known.topics.reset();
    return known;
  }
  for (AskedTopic& topic : *asked.group.topics) {
    if (by_id) {
      const metadata::TopicImage* image = context.image->find_topic(topic.topic_id);
      if (image == nullptr) {
        asked.refused.push_back(refused(topic, ErrorCode::unknown_topic_id));
        continue;
      }
      topic.name = wire::Text::borrow(image->name);
    }
    if (context.allows(Operation::describe, Resource::topic, topic.name.view())) {
      known.topics->push_back({topic.name.owned(), topic.topic_id, topic.partition_indexes});
    } else {
      asked.refused.push_back(refused(topic, ErrorCode::topic_authorization_failed));
    }
  }
  return known;
}

void ask_coordinator(Asked& asked, Wanted wanted, const RequestContext& context) {
  const std::string_view id = asked.group.group_id.view();
  if (!context.allows(Operation::describe, Resource::group, id)) return;
  auto question = [group = sift(asked, context), wanted](const group::GroupMachine& machine) {
    return machine.fetch_offsets(group, wanted);
  };
  asked.answer = context.doors.groups->query<AnsweredGroup>(id, context.within_listing_budget(std::move(question)));
}

// Of all topics of a group: those that the caller may see, and with topic ids, those that have one.
void complete_all(AnsweredGroup& group, const RequestContext& context) {
  const bool by_id = api::offset_fetch_uses_topic_ids(context.version());
  std::erase_if(group.topics, [&](AnsweredTopic& topic) {
    if (!context.allows(Operation::describe, Resource::topic, topic.name.view())) return true;
    if (!by_id) return false;
    const metadata::TopicImage* image = context.image->find_topic(topic.name.view());
    if (image != nullptr) topic.topic_id = image->id;
    return image == nullptr;
  });
}

// A group that is asked for all its offsets may have any number.
std::size_t expected_partitions(const std::vector<Asked>& all) {
  std::size_t named = 0;
  bool is_unknown = false;
  for (const Asked& asked : all) {
    is_unknown = is_unknown || !asked.group.topics;
    if (!asked.group.topics) continue;
    for (const AskedTopic& topic : *asked.group.topics) named += topic.partition_indexes.size();
  }
  return is_unknown ? std::max(named, listing_items_min) : named;
}

OffsetFetchResponse response_of(std::vector<AnsweredGroup> groups, std::int16_t version) {
  OffsetFetchResponse response;
  if (api::offset_fetch_names_groups(version)) {
    response.groups = std::move(groups);
    return response;
  }
  AnsweredGroup& group = groups.front();
  response.error_code = group.error_code;
  for (AnsweredTopic& topic : group.topics) {
    auto& old = response.topics.emplace_back();
    old.name = std::move(topic.name);
    for (auto& partition : topic.partitions)
      old.partitions.push_back({partition.partition_index, partition.committed_offset, partition.committed_leader_epoch,
                                std::move(partition.metadata), partition.error_code});
  }
  return response;
}

}  // namespace

io::Task<OffsetFetchResponse> offset_fetch(const OffsetFetchRequest& request, RequestContext& context) {
  const Wanted wanted = request.require_stable ? Wanted::stable : Wanted::newest;
  std::vector<Asked> all;
  for (AskedGroup& group : groups_of(request, context.version())) all.emplace_back().group = std::move(group);
  if (const std::size_t expected = expected_partitions(all); expected >= listing_items_min)
    co_await context.reserve_listing(expected);
  for (Asked& asked : all) ask_coordinator(asked, wanted, context);

  std::vector<AnsweredGroup> groups;
  std::size_t partitions = 0;
  for (Asked& asked : all) {
    if (!asked.answer) {
      groups.push_back(refused(asked.group, ErrorCode::group_authorization_failed, context.version()));
      continue;
    }
    engine::Coordinated<AnsweredGroup> answer = co_await std::move(*asked.answer);
    if (!answer) {
      groups.push_back(refused(asked.group, told_to_consumers(answer.error()), context.version()));
      continue;
    }
    if (answer->error_code == 0) {
      if (!asked.group.topics) complete_all(*answer, context);
      for (AnsweredTopic& topic : asked.refused) answer->topics.push_back(std::move(topic));
    }
    for (const AnsweredTopic& topic : answer->topics) partitions += topic.partitions.size();
    groups.push_back(std::move(*answer));
  }
  if (partitions > partitions_on_loop_max) context.answer_length = AnswerLength::long_list;
  co_return response_of(std::move(groups), context.version());
}

}  // namespace highwater::server
