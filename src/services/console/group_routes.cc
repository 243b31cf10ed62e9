// Consumer groups. The id is a query parameter, because it may be any text, including "..".
#include <fmt/core.h>

#include <algorithm>

#include "client/admin/groups.h"
#include "client/admin/offsets.h"
#include "client/admin/share_groups.h"
#include "services/console/api.h"

namespace highwater::console {
namespace {

constexpr std::size_t groups_with_lag_max = 500;

using OffsetMap = std::map<admin::Partition, Offset>;

Outcome<OffsetMap> committed_offsets(const Call& call, admin::Client client, const std::string& group) {
  const auto committed = call.run(fmt::format("Fetching the offsets of group '{}'", group),
                                  admin::list_group_offsets(client, group, client::Stability::any));
  if (!committed) return std::unexpected(committed.error());
  OffsetMap offsets;
  for (const auto& [partition, entry] : *committed) offsets[partition] = entry.offset;
  return offsets;
}

void add_keys(const OffsetMap& offsets, admin::Partitions& partitions) {
  for (const auto& [partition, offset] : offsets) partitions.insert(partition);
}

std::optional<std::int64_t> lag_of(const OffsetMap& committed, const OffsetMap& ends,
                                   const admin::Partition& partition) {
  if (!committed.contains(partition) || !ends.contains(partition)) return std::nullopt;
  return std::max<std::int64_t>(ends.at(partition) - committed.at(partition), 0);
}

Reply get_groups(Call& call) {
  const auto groups = call.run("Listing groups", admin::list_groups(call.client()));
  if (!groups) return std::unexpected(groups.error());
  Json list = Json::array();
  for (const auto& group : *groups)
    list.push(
        Json::object({{"id", group.id}, {"type", group.type}, {"protocol", group.protocol}, {"state", group.state}}));
  return list;
}

using PartitionLags = std::map<admin::Partition, std::optional<std::int64_t>>;

Json lag_summary(const std::string& group, const PartitionLags& partitions) {
  std::map<std::string, std::optional<std::int64_t>> lags;  // unknown if a partition's is
  for (const auto& [partition, lag] : partitions) {
    auto& sum = lags.try_emplace(partition.topic, 0).first->second;
    sum = sum && lag ? std::optional(*sum + *lag) : std::nullopt;
  }
  Json topics = Json::array();
  for (const auto& [topic, lag] : lags) topics.push(Json::object({{"name", topic}, {"lag", json_or_null(lag)}}));
  return Json::object({{"id", group}, {"topics", topics}});
}

// The broker computes these, because records above the start offset may be acknowledged already.
Outcome<PartitionLags> share_lags(const Call& call, const std::string& group) {
  const auto offsets = call.run(fmt::format("Fetching the offsets of group '{}'", group),
                                admin::list_share_group_offsets(call.client_without_retries(), group));
  if (!offsets) return std::unexpected(offsets.error());
  PartitionLags lags;
  for (const auto& [partition, offset] : *offsets)
    if (offset.start) lags[partition] = offset.lag;
  return lags;
}

// Each group costs a request, so this covers only the first groups that match the search.
Reply get_group_lags(Call& call) {
  const std::string search = http::to_lower(call.input.query("search"));
  const auto groups = call.run("Listing groups", admin::list_groups(call.client()));
  if (!groups) return std::unexpected(groups.error());
  std::map<std::string, OffsetMap> committed;
  admin::Partitions partitions;
  std::map<std::string, PartitionLags> lags;
  std::size_t matches = 0;
  for (const auto& group : *groups) {
    if (!http::to_lower(group.id).contains(search) || ++matches > groups_with_lag_max) continue;
    if (http::to_lower(group.type) == "share") {
      auto found = share_lags(call, group.id);
      if (!found && found.error().status == 504) return std::unexpected(found.error());
      if (found) lags[group.id] = std::move(*found);
      continue;
    }
    auto offsets = committed_offsets(call, call.client_without_retries(), group.id);
    if (!offsets && offsets.error().status == 504) return std::unexpected(offsets.error());
    if (!offsets) continue;
    add_keys(*offsets, partitions);
    committed[group.id] = std::move(*offsets);
  }
  const OffsetMap ends = call.offsets(partitions, kafka::latest);
  for (const auto& [group, offsets] : committed) {
    PartitionLags& group_lags = lags[group];
    for (const auto& [partition, offset] : offsets) group_lags[partition] = lag_of(offsets, ends, partition);
  }
  Json list = Json::array();
  for (const auto& [group, group_lags] : lags) list.push(lag_summary(group, group_lags));
  return Json::object({{"groups", list}, {"complete", matches <= groups_with_lag_max}});
}

Reply get_group(Call& call) {
  const std::string id = call.input.required_query("id");
  if (call.input.failed()) return call.input.error();
  const auto group = call.run(fmt::format("Describing group '{}'", id), admin::describe_group(call.client(), id));
  if (!group) return std::unexpected(group.error());
  if (group->state == "Dead") return refuse(404, fmt::format("Group '{}' does not exist.", id));
  const auto committed = committed_offsets(call, call.client(), id);
  if (!committed) return std::unexpected(committed.error());

  admin::Partitions partitions;
  add_keys(*committed, partitions);
  std::map<admin::Partition, std::string> owners;
  Json members = Json::array();
  for (const auto& member : group->members) {
    for (const auto& partition : member.assignment) owners[*partitions.insert(partition).first] = member.id;
    members.push(Json::object({{"id", member.id},
                               {"instance_id", json_or_null(member.instance_id)},
                               {"client_id", member.client_id},
                               {"host", member.host},
                               {"partitions", member.assignment.size()}}));
  }
  const OffsetMap ends = call.offsets(partitions, kafka::latest);
  Json offsets = Json::array();
  for (const auto& partition : partitions)
    offsets.push(Json::object({{"topic", partition.topic},
                               {"partition", partition.index},
                               {"committed", offset_json(*committed, partition)},
                               {"high_watermark", offset_json(ends, partition)},
                               {"lag", json_or_null(lag_of(*committed, ends, partition))},
                               {"member", owners.contains(partition) ? Json(owners.at(partition)) : Json()}}));
  return Json::object({{"id", id},
                       {"type", group->type == admin::GroupType::consumer ? "consumer" : "classic"},
                       {"state", group->state},
                       {"assignor", group->assignor},
                       {"coordinator", group->coordinator},
                       {"members", members},
                       {"offsets", offsets}});
}

// Without a topic: the partitions that have a committed offset.
Outcome<admin::Partitions> reset_scope(const Call& call, const OffsetMap& committed,
                                       const std::optional<std::string>& name, std::optional<std::int64_t> index) {
  admin::Partitions partitions;
  if (name) {
    const auto topic = call.topic(*name);
    if (!topic) return std::unexpected(topic.error());
    partitions = partitions_of(*topic);
  } else {
    add_keys(committed, partitions);
  }
  if (index) std::erase_if(partitions, [&](const auto& partition) { return partition.index != *index; });
  if (partitions.empty()) return refuse(400, "No partition matches.");
  return partitions;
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

  const auto committed = committed_offsets(call, call.client(), id);
  if (!committed) return std::unexpected(committed.error());
  const auto partitions = reset_scope(call, *committed, topic, index);
  if (!partitions) return std::unexpected(partitions.error());
  const OffsetMap starts = call.offsets(*partitions, kafka::earliest);
  const OffsetMap found = to == "time" ? call.offsets(*partitions, value) : starts;
  const OffsetMap ends = call.offsets(*partitions, kafka::latest);
  Json offsets = Json::array();
  for (const auto& partition : *partitions) {
    if (!starts.contains(partition) || !ends.contains(partition) || !found.contains(partition))
      return refuse(503, fmt::format("The leader of {} is not available.", partition.text()));
    if (to == "shift" && !committed->contains(partition))
      return refuse(400, fmt::format("{} has no committed offset to shift.", partition.text()));
    const Offset end = ends.at(partition);
    Offset target = to == "offset" ? value : found.at(partition);
    if (to == "latest" || target == no_offset) target = end;
    if (to == "shift") target = std::min(committed->at(partition), value_max) + value;
    offsets.push(Json::object({{"topic", partition.topic},
                               {"partition", partition.index},
                               {"committed", offset_json(*committed, partition)},
                               {"offset", std::min(std::max(target, starts.at(partition)), end)},
                               {"high_watermark", end}}));
  }
  return Json::object({{"offsets", offsets}});
}

Reply put_offsets(Call& call) {
  Input& input = call.input;
  const std::string id = input.required_query("id");
  OffsetMap offsets;
  for (const Json& entry : input.list(input.body(), "offsets"))
    offsets[{input.text(entry, "topic"), static_cast<std::int32_t>(input.integer(entry, "partition"))}] =
        input.integer(entry, "offset", non_negative);
  if (offsets.empty()) input.reject("\"offsets\" needs at least one entry.");
  if (input.failed()) return input.error();
  Reply reply = all_changed(call.wait(admin::alter_group_offsets(call.client(), id, offsets)), "Setting the offset of");
  if (!reply && reply.error().status == 409) return refuse(409, "The group has active members. Stop them first.");
  return reply;
}

Reply remove_offsets(Call& call) {
  const std::string id = call.input.required_query("id");
  const std::string name = call.input.required_query("topic");
  if (call.input.failed()) return call.input.error();
  const auto topic = call.topic(name);
  if (!topic) return std::unexpected(topic.error());
  const admin::Partitions partitions = partitions_of(*topic);
  const auto results = call.run("Deleting offsets", admin::delete_group_offsets(call.client(), id, partitions));
  if (!results) return std::unexpected(results.error());
  return all_changed(*results, "Deleting the offset of");
}

Reply remove_group(Call& call) {
  const std::string id = call.input.required_query("id");
  if (call.input.failed()) return call.input.error();
  return call.change(fmt::format("Deleting group '{}'", id), admin::delete_group(call.client(), id));
}

}  // namespace

void add_group_routes(Api& api) {
  api.add("GET", "/groups", get_groups);
  api.add("GET", "/group-lags", get_group_lags);
  api.add("GET", "/group", get_group);
  api.add("DELETE", "/group", remove_group);
  api.add("POST", "/group/reset-preview", preview_reset);
  api.add("PUT", "/group/offsets", put_offsets);
  api.add("DELETE", "/group/offsets", remove_offsets);
}

}  // namespace highwater::console
