// Consumer groups. The id is a query parameter, because it may be any text, including "..".
#include <fmt/core.h>

#include <algorithm>

#include "client/internal/admin.h"
#include "console/api.h"
#include "console/confirmation.h"
#include "console/group_lags.h"
#include "console/parts.h"

namespace highwater::console {
namespace {

constexpr std::size_t groups_with_lag_max = 500;

Reply get_groups(Call& call) {
  const auto groups = checked(call.admin().list_groups());
  if (!groups) return std::unexpected(groups.error());
  Json list = Json::array();
  for (const auto& group : *groups)
    list.push(
        Json::object({{"id", group.id}, {"type", group.type}, {"protocol", group.protocol}, {"state", group.state}}));
  return list;
}

// `lag` is Apache Kafka's figure. A topic has `unread` and `complete` only if that figure is not all there is to read.
Json lag_summary(const std::string& id, const lag::GroupLag& group) {
  Json topics = Json::array();
  for (const auto& [name, total] : lag::totals_by_topic(group)) {
    Json& topic = topics.push(Json::object({{"name", name}, {"lag", json_or_null(total.committed_lag)}}));
    if (total.is_complete && total.committed_lag == total.unread) continue;
    topic.add("unread", total.unread);
    topic.add("complete", total.is_complete);
  }
  return Json::object({{"id", id}, {"topics", topics}});
}

// Covers only the first groups that match the search.
Reply get_group_lags(Call& call) {
  const std::string search = http::to_lower(call.input.query("search"));
  HW_ASSIGN(auto groups, checked(call.admin().list_groups()));
  std::erase_if(groups, [&](const kafka::GroupName& group) { return !http::to_lower(group.id).contains(search); });
  const bool is_complete = groups.size() <= groups_with_lag_max;
  if (!is_complete) groups.resize(groups_with_lag_max);
  Json list = Json::array();
  std::size_t unanswered = 0;
  for (auto& [id, found] : read_group_lags(call.admin_without_retries(), groups, LagDepth::counts)) {
    const auto group = checked(std::move(found));
    if (!group && group.error().status == 504) return std::unexpected(group.error());
    if (!group && group.error().status >= 500) ++unanswered;
    if (group) list.push(lag_summary(id, *group));
  }
  return Json::object({{"groups", list}, {"complete", is_complete}, {"unanswered", unanswered}});
}

Reply get_group(Call& call) {
  const std::string id = call.input.required_query("id");
  if (call.input.failed()) return call.input.error();
  HW_ASSIGN(const auto group, checked(call.admin().describe_group(id)));
  HW_ASSIGN(const auto behind,
            checked(read_group_lag(call.admin(), {id, group.type, group.state, group.protocol}, LagDepth::ages)));
  Json members = Json::array(), offsets = Json::array();
  for (const auto& member : group.members)
    members.push(Json::object({{"id", member.id},
                               {"instance_id", text_or_null(member.instance_id)},
                               {"client_id", member.client_id},
                               {"host", member.host},
                               {"partitions", member.partitions.size()}}));
  for (const auto& [name, partition] : behind.partitions)
    if (partition.is_stored_or_assigned())
      offsets.push(position_json(name, partition, "committed"))
          .add("member", partition.owners.empty() ? Json() : Json(partition.owners.back().member_id));
  return Json::object({{"id", id},
                       {"type", http::to_lower(group.type)},
                       {"state", group.state},
                       {"assignor", group.assignor},
                       {"coordinator", group.coordinator},
                       {"members", members},
                       {"offsets", offsets},
                       {"lag", lag::to_json(behind)}});
}

// A topic that is named is covered in full, as far as a shift can.
Outcome<lag::ResetScope> reset_scope(const Call& call, lag::GroupLag group, lag::Reset reset,
                                     const std::optional<std::string>& name, std::optional<std::int64_t> index) {
  if (name) {
    HW_ASSIGN(const auto topic, call.topic(*name));
    group.kind = lag::GroupKind::subscribed;
    for (const auto& partition : topic.partitions) group.partitions[{*name, partition.index}].exists = true;
  }
  std::erase_if(group.partitions, [&](const auto& entry) {
    return (name && entry.first.topic != *name) || (index && entry.first.index != *index);
  });
  if (group.partitions.empty()) return refuse(400, "No partition matches.");
  lag::ResetScope scope = lag::scope_of_reset(group, reset);
  if (!scope.covered.empty()) return scope;
  return refuse(400, fmt::format("{} has no committed offset{}.", scope.left_out.front().text(),
                                 reset == lag::Reset::by_shift ? " to shift" : ": select its topic"));
}

// Changes nothing. The caller commits the offsets that it was shown.
Reply preview_reset(Call& call) {
  Input& input = call.input;
  const std::string id = input.required_query("id");
  const Json& body = input.body();
  const std::string to = input.text(body, "to");
  const bool has_value = to == "time" || to == "offset" || to == "shift";
  if (!has_value && to != "earliest" && to != "latest")
    input.reject("\"to\" must be earliest, latest, time, offset or shift.");
  constexpr std::int64_t value_max = INT64_MAX / 2;
  const std::int64_t value = has_value ? input.integer(body, "value", {to == "shift" ? -value_max : 0, value_max}) : 0;
  const auto topic = input.optional_text(body, "topic");
  const auto index = input.optional_integer(body, "partition");
  if (input.failed()) return input.error();

  HW_ASSIGN(const auto group, checked(read_group_lag(call.admin(), {.id = id}, LagDepth::positions)));
  kafka::Offsets committed;
  for (const auto& [name, partition] : group.partitions)
    if (partition.offset) committed[{name.topic, name.index}] = *partition.offset;
  const lag::Reset reset = to == "shift" ? lag::Reset::by_shift : lag::Reset::to_position;
  HW_ASSIGN(const auto scope, reset_scope(call, group, reset, topic, index));
  kafka::Partitions partitions;
  for (const lag::Partition& partition : scope.covered) partitions.insert({partition.topic, partition.index});
  const kafka::Offsets starts = call.offsets(partitions, kafka::earliest);
  const kafka::Offsets found = to == "time" ? call.offsets(partitions, value) : starts;
  const kafka::Offsets ends = call.offsets(partitions, kafka::latest);
  Json offsets = Json::array(), left_out = Json::array();
  for (const lag::Partition& partition : scope.left_out) left_out.push(partition.text());
  for (const auto& partition : partitions) {
    if (!starts.contains(partition) || !ends.contains(partition) || !found.contains(partition))
      return refuse(503, fmt::format("The leader of {} is not available.", name_of(partition)));
    const Offset end = ends.at(partition);
    Offset target = to == "offset" ? value : found.at(partition);
    if (to == "latest" || target == no_offset) target = end;
    if (to == "shift") target = std::min(committed.at(partition), value_max) + value;
    offsets.push(Json::object({{"topic", partition.topic},
                               {"partition", partition.index},
                               {"committed", offset_json(committed, partition)},
                               {"offset", std::min(std::max(target, starts.at(partition)), end)},
                               {"high_watermark", end}}));
  }
  return Json::object({{"offsets", offsets}, {"left_out", left_out}});
}

using NewOffsets = std::map<lag::Partition, Offset>;
using SeenOffsets = std::map<lag::Partition, std::optional<Offset>>;

// A first offset of a partition replaces nothing. `seen` has the committed offsets of the caller's preview.
Outcome<void> check_moved_offsets(const Call& call, const std::string& id, const NewOffsets& offsets,
                                  const SeenOffsets& seen) {
  if (is_confirmed(call.request) && seen.empty()) return {};
  const auto group = checked(read_group_lag(call.admin(), {.id = id}, LagDepth::positions));
  if (!group && group.error().status == 404) return {};
  HW_TRY(group);
  for (const auto& [name, partition] : group->partitions) {
    const auto wanted = offsets.find(name);
    if (wanted == offsets.end() || !partition.offset || *partition.offset == wanted->second) continue;
    if (seen.contains(name) && seen.at(name) != partition.offset)
      return refuse(409,
                    fmt::format("Since the preview, group '{}' has moved to offset {} in {}, so nothing was reset. "
                                "Stop its consumers, and preview again.",
                                id, *partition.offset, name.text()));
    HW_TRY(require_confirmation(
        call.request, fmt::format("Group '{}' would move from offset {} to {} in {}, and skip or repeat records.", id,
                                  *partition.offset, wanted->second, name.text())));
  }
  return {};
}

Reply put_offsets(Call& call) {
  Input& input = call.input;
  const std::string id = input.required_query("id");
  NewOffsets offsets;
  SeenOffsets seen;
  for (const Json& entry : input.list(input.body(), "offsets")) {
    const lag::Partition name{input.text(entry, "topic"), static_cast<std::int32_t>(input.integer(entry, "partition"))};
    offsets[name] = input.integer(entry, "offset", non_negative);
    if (entry.contains("committed")) seen[name] = input.optional_integer(entry, "committed", non_negative);
  }
  if (offsets.empty()) input.reject("\"offsets\" needs at least one entry.");
  if (input.failed()) return input.error();
  call.audit("SET GROUP OFFSETS", id);
  HW_TRY(check_moved_offsets(call, id, offsets, seen));
  const kafka::Admin admin = call.admin();
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  auto results = body.convert_each("Setting the offset of",
                                   body.wait(client::admin::alter_group_offsets(body.handle(), id, offsets)));
  for (auto& [partition, result] : results)
    result = body.denials().explain(std::move(result), {"READ", partition.topic, "READ", id});
  Reply reply = changed_in_parts(results, "were reset");
  if (!reply && reply.error().status == 409) return refuse(409, "The group has active members. Stop them first.");
  return reply;
}

Reply remove_offsets(Call& call) {
  const std::string id = call.input.required_query("id");
  const std::string name = call.input.required_query("topic");
  if (call.input.failed()) return call.input.error();
  call.audit("DELETE GROUP OFFSETS", fmt::format("{} for topic {}", id, name));
  HW_ASSIGN(const auto topic, call.topic(name));
  HW_TRY(
      require_confirmation(call.request, fmt::format("Group '{}' would lose its position in topic '{}'.", id, name)));
  return changed(call.admin("Deleting offsets").delete_group_offsets(id, partitions_of(topic)));
}

Reply remove_group(Call& call) {
  const std::string id = call.input.required_query("id");
  if (call.input.failed()) return call.input.error();
  call.audit("DELETE GROUP", id);
  HW_TRY(require_confirmation(call.request, fmt::format("Group '{}' would lose its position in all topics.", id)));
  return changed(call.admin().delete_group(id));
}

}  // namespace

void add_group_routes(Api& api) {
  api.add("GET", "/groups", get_groups);
  api.add("GET", "/group-lags", get_group_lags, {.parameters = "search"});
  api.add("GET", "/group", get_group, {.parameters = "id"});
  api.add("DELETE", "/group", remove_group, {.parameters = "id confirm:bool"});
  api.add_read("POST", "/group/reset-preview", preview_reset,
               {.parameters = "id", .members = "to value topic partition"});
  // It takes a preview as it was returned.
  api.add("PUT", "/group/offsets", put_offsets,
          {.parameters = "id confirm:bool",
           .members = "offsets{topic partition offset committed high_watermark} left_out"});
  api.add("DELETE", "/group/offsets", remove_offsets, {.parameters = "id topic confirm:bool"});
}

}  // namespace highwater::console
