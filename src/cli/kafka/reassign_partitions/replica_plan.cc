#include "cli/kafka/reassign_partitions/replica_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "toolkit/framework/json_file.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::string_view any_directory = "any";
constexpr std::string_view failed_type = "org.apache.kafka.tools.AdminCommandFailedException";

std::unexpected<Refusal> refused(std::string text) { return thrown(std::string(failed_type), std::move(text)); }

// As in Apache's tool, a missing list is an empty one.
std::span<const JsonValue> entries_of(JsonFile& json, std::string_view name) {
  json.check_version();
  const JsonValue* list = json.root().find(name);
  return list == nullptr ? std::span<const JsonValue>() : json.list(*list);
}

template <class T>
std::vector<T> twice(const std::vector<T>& values) {
  std::set<T> seen, again;
  for (const T& value : values)
    if (!seen.insert(value).second) again.insert(value);
  return {again.begin(), again.end()};
}

Outcome<void> read_partition(JsonFile& json, const JsonValue& one, PlanFile& file) {
  json.check_members(one, {"topic", "partition", "replicas", "log_dirs", "current", "bytes_to_copy"});
  const PartitionName partition{json.text(json.field(one, "topic")), json.int32(json.field(one, "partition"))};
  Replicas brokers;
  for (const JsonValue& broker : json.list(json.field(one, "replicas"))) brokers.push_back(json.int32(broker));
  file.partitions.emplace_back(partition, brokers);
  const JsonValue* given = one.find("log_dirs");
  if (given == nullptr) return json.status();
  std::vector<std::string> directories;
  for (const JsonValue& directory : json.list(*given)) directories.push_back(json.text(directory));
  if (!json.status()) return json.status();
  if (directories.size() != brokers.size())
    return refused(
        fmt::format("Size of replicas list [{}] is different from size of log dirs list [{}] for partition {}",
                    fmt::join(brokers, ", "), fmt::join(directories, ", "), partition.text()));
  for (std::size_t at = 0; at < brokers.size(); ++at)
    if (directories[at] != any_directory) file.directories[{brokers[at], partition}] = directories[at];
  return {};
}

}  // namespace

Outcome<PlanFile> parse_plan(std::string_view text, std::string_view path) {
  Outcome<JsonFile> json = JsonFile::parse(text, path);
  if (!json) return std::unexpected(json.error());
  // `highwater balance --json` prints a plan with further members.
  json->check_members(json->root(),
                      {"version", "partitions", "moves", "elections", "bytes_to_copy", "notes", "brokers"});
  PlanFile file;
  for (const JsonValue& one : entries_of(*json, "partitions"))
    if (const Outcome<void> read = read_partition(*json, one, file); !read) return std::unexpected(read.error());
  if (!json->status()) return std::unexpected(json->status().error());
  return file;
}

Outcome<void> check_plan(const PlanFile& file) {
  if (file.partitions.empty()) return refused("Partition reassignment list cannot be empty");
  std::vector<std::string> names, lists;
  for (const auto& [partition, replicas] : file.partitions) {
    if (replicas.empty()) return refused("Partition replica list cannot be empty");
    names.push_back(partition.text());
    if (const Replicas again = twice(replicas); !again.empty())
      lists.push_back(fmt::format("{} contains multiple entries for {}", partition.text(), fmt::join(again, ",")));
  }
  if (const auto again = twice(names); !again.empty())
    return refused(
        fmt::format("Partition reassignment contains duplicate topic partitions: {}", fmt::join(again, ",")));
  if (lists.empty()) return {};
  return refused(fmt::format("Partition replica lists may not contain duplicate entries: {}", fmt::join(lists, ". ")));
}

std::string plan_json(const ReplicaPlan& plan, const Directories& directories) {
  Json partitions = Json::array();
  for (const auto& [partition, replicas] : plan) {
    Json places = Json::array();
    for (const NodeId broker : replicas) {
      const auto known = directories.find({broker, partition});
      places.push_back(known == directories.end() ? std::string(any_directory) : known->second);
    }
    partitions.push_back({{"topic", partition.topic},
                          {"partition", partition.index},
                          {"replicas", replicas},
                          {"log_dirs", std::move(places)}});
  }
  const Json json = {{"version", 1}, {"partitions", std::move(partitions)}};
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

Outcome<std::vector<std::string>> parse_topics(std::string_view text, std::string_view path) {
  Outcome<JsonFile> json = JsonFile::parse(text, path);
  if (!json) return std::unexpected(json.error());
  std::vector<std::string> topics;
  json->check_members(json->root(), {"version", "topics"});
  for (const JsonValue& one : entries_of(*json, "topics")) {
    json->check_members(one, {"topic"});
    topics.push_back(json->text(json->field(one, "topic")));
  }
  if (!json->status()) return std::unexpected(json->status().error());
  if (const auto again = twice(topics); !again.empty())
    return refused(fmt::format("List of topics to reassign contains duplicate entries: [{}]", fmt::join(again, ", ")));
  return topics;
}

Outcome<std::vector<Replicas>> spread_replicas(const Racks& racks, std::size_t partitions, std::size_t replicas,
                                               Random& random) {
  if (racks.empty())
    return std::unexpected(
        refused_by_broker(api::ErrorCode::invalid_replication_factor,
                          "All brokers are currently fenced, or have all their log directories cordoned."));
  if (replicas > racks.size())
    return std::unexpected(refused_by_broker(
        api::ErrorCode::invalid_replication_factor,
        fmt::format("The target replication factor of {} cannot be reached because only {} broker(s) are registered.",
                    replicas, racks.size())));
  const std::vector<std::pair<NodeId, std::optional<std::string>>> brokers(racks.begin(), racks.end());
  const std::size_t start = random.below(brokers.size());
  std::vector<Replicas> result(partitions);
  for (std::size_t index = 0; index < partitions; ++index) {
    Replicas& chosen = result[index];
    std::set<std::string> taken;
    for (const bool shares_racks : {false, true})
      for (std::size_t step = 0; step < brokers.size() && chosen.size() < replicas; ++step) {
        const auto& [broker, rack] = brokers[(start + index + step) % brokers.size()];
        if (holds(chosen, broker) || (!shares_racks && rack && taken.contains(*rack))) continue;
        if (rack) taken.insert(*rack);
        chosen.push_back(broker);
      }
  }
  return result;
}

}  // namespace highwater::tools
