// Share groups and streams groups. group_routes.cc lists and deletes them.
#include <fmt/core.h>

#include "client/internal/admin.h"
#include "client/internal/dead_letters.h"
#include "console/api.h"
#include "console/group_lags.h"

namespace highwater::console {
namespace {

Json share_member_json(const kafka::MemberFacts& member) {
  Json assignment = Json::array();
  for (const kafka::Partition& partition : member.partitions) assignment.push(name_of(partition));
  return Json::object(
      {{"id", member.id}, {"client_id", member.client_id}, {"host", member.host}, {"assignment", assignment}});
}

// Null without a dead-letter topic, and for a caller who may not read the group's settings.
Json dead_letters_json(const Call& call, const std::string& group) {
  const kafka::Admin admin = call.admin_without_retries();
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  const auto setup = body.wait(client::admin::describe_dead_letters(body.handle(), group));
  if (!setup || setup->topic.empty()) return {};
  return Json::object({{"topic", setup->topic}, {"problem", text_or_null(setup->problem())}});
}

// Whether a topic accepts dead letters, and the groups that name it, as far as the caller may see them.
Reply get_dead_letter_groups(Call& call) {
  const std::string& topic = call.request.parameter("name");
  const std::string enable_key(client::admin::dead_letter_enable_key), topic_key(client::admin::dead_letter_topic_key);
  kafka::Admin admin = call.admin();
  HW_ASSIGN(auto settings, checked(admin.describe_settings(kafka::Owner::topic, topic, {{enable_key}})));
  const bool is_enabled = settings[enable_key].value == "true";
  Json groups = Json::array();
  if (is_enabled) {
    const auto names = admin.list_setting_owners(kafka::Owner::group).value_or(std::vector<std::string>());
    for (auto& [group, found] :
         admin.describe_settings_of(kafka::Owner::group, {names.begin(), names.end()}, {{topic_key}}))
      if (found && (*found)[topic_key].value == topic) groups.push(group);
  }
  return Json::object({{"enabled", is_enabled}, {"groups", groups}});
}

Reply get_share_group(Call& call) {
  const std::string id = call.input.required_query("id");
  if (call.input.failed()) return call.input.error();
  const auto group = checked(call.admin().describe_share_group(id));
  if (!group) return std::unexpected(group.error());
  HW_ASSIGN(const auto behind, checked(read_group_lag(call.admin(), {.id = id, .type = "Share"}, LagDepth::ages)));

  Json members = Json::array(), offsets = Json::array();
  for (const auto& member : group->members) members.push(share_member_json(member));
  for (const auto& [name, partition] : behind.partitions)
    if (partition.is_stored)
      offsets.push(position_json(name, partition, "offset")).add("members", partition.owners.size());
  return Json::object({{"id", id},
                       {"state", group->state},
                       {"assignor", group->assignor},
                       {"coordinator", group->coordinator},
                       {"members", members},
                       {"offsets", offsets},
                       {"lag", lag::to_json(behind)},
                       {"dead_letters", dead_letters_json(call, id)}});
}

// Named as Kafka Streams does: subtopology, underscore, partition.
Json task_names(const kafka::StreamsGroupFacts::Tasks& tasks) {
  Json names = Json::array();
  for (const auto& [subtopology, partitions] : tasks)
    for (const std::int32_t partition : partitions) names.push(fmt::format("{}_{}", subtopology, partition));
  return names;
}

Json streams_member_json(const kafka::StreamsGroupFacts::Member& member) {
  Json tags = Json::object();
  for (const auto& [key, value] : member.tags) tags.add(key, value);
  return Json::object({{"id", member.id},
                       {"client_id", member.client_id},
                       {"host", member.host},
                       {"process_id", member.process_id},
                       {"active", task_names(member.active)},
                       {"standby", task_names(member.standby)},
                       {"warmup", task_names(member.warmup)},
                       {"instance_id", text_or_null(member.instance_id)},
                       {"tags", tags}});
}

Json subtopology_json(const kafka::StreamsGroupFacts::Subtopology& subtopology) {
  return Json::object({{"id", subtopology.id},
                       {"sources", json_array(subtopology.sources)},
                       {"repartition_sources", json_array(subtopology.repartition_sources)},
                       {"repartition_sinks", json_array(subtopology.repartition_sinks)},
                       {"changelogs", json_array(subtopology.changelogs)}});
}

Reply get_streams_group(Call& call) {
  const std::string id = call.input.required_query("id");
  if (call.input.failed()) return call.input.error();
  const auto group = checked(call.admin().describe_streams_group(id));
  if (!group) return std::unexpected(group.error());
  HW_ASSIGN(const auto behind, checked(read_group_lag(call.admin(), {.id = id, .type = "Streams"}, LagDepth::ages)));

  Json members = Json::array(), subtopologies = Json::array(), offsets = Json::array();
  for (const auto& [name, partition] : behind.partitions)
    if (partition.is_stored_or_assigned()) offsets.push(position_json(name, partition, "offset"));
  for (const auto& member : group->members) members.push(streams_member_json(member));
  for (const auto& subtopology : group->subtopologies) subtopologies.push(subtopology_json(subtopology));
  return Json::object({{"id", id},
                       {"state", group->state},
                       {"coordinator", group->coordinator},
                       {"assignor", group->assignor},
                       {"topology_epoch", group->topology_epoch},
                       {"subtopologies", subtopologies},
                       {"members", members},
                       {"offsets", offsets},
                       {"lag", lag::to_json(behind)}});
}

}  // namespace

void add_share_and_streams_routes(Api& api) {
  api.add("GET", "/share-group", get_share_group, {.parameters = "id"});
  api.add("GET", "/topics/{name}/dead-letter-groups", get_dead_letter_groups);
  api.add("GET", "/streams-group", get_streams_group, {.parameters = "id"});
}

}  // namespace highwater::console
