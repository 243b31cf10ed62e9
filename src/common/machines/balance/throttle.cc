#include "common/machines/balance/throttle.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "common/protocol/messages/incremental_alter_configs_request.h"

namespace highwater::balance {

namespace {

constexpr std::string_view replicas_mark = "highwater.throttled.replicas:";  // TOPIC:INDEX+INDEX...
constexpr std::size_t indexes_per_mark = 500;
constexpr std::string_view entries_mark = "highwater.throttled.entries:";  // TOPIC:SIDE:INDEX.BROKER.BROKER+INDEX...
constexpr std::size_t entries_bytes_per_mark = 4000;
// With two edits for each, far below the controller's 10,000 records per request.
constexpr std::size_t topics_per_request = 1000;

std::string owner_text(Owner owner) { return owner == Owner::automatic ? "automatic" : "manual"; }
std::string rate_mark(std::string_view key) { return fmt::format("{}rate:{}", mark_prefix, key); }

// "leader" or "follower"
std::string_view side_of(std::string_view key) { return key.substr(0, key.find('.')); }

std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const std::string_view part = text.substr(0, text.find(separator));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    const std::size_t first = part.find_first_not_of(' ');
    if (first != std::string_view::npos) parts.emplace_back(part.substr(first, part.find_last_not_of(' ') + 1 - first));
  }
  return parts;
}

std::vector<std::string> listed_replicas(const ThrottleConfigs& configs, const std::string& topic,
                                         std::string_view key) {
  const auto values = configs.topics.find(topic);
  if (values == configs.topics.end()) return {};
  const auto list = values->second.find(key);
  return list == values->second.end() ? std::vector<std::string>() : split(list->second, ',');
}

void apply_edits(Configs& configs, const ConfigEdits::Edits& edits) {
  for (const auto& [key, value] : edits) {
    if (value) {
      configs[key] = *value;
    } else {
      configs.erase(key);
    }
  }
}

// Adds the missing entries to one list. The marks name each partition with the brokers that were added for it.
void throttle_side(const ThrottleConfigs& configs, const std::vector<const Move*>& moves, std::string_view key,
                   Owner owner, ConfigEdits& edits) {
  const std::string& topic = moves[0]->partition.topic;
  std::vector<std::string> listed = listed_replicas(configs, topic, key);
  const std::set<std::string> before(listed.begin(), listed.end());
  std::vector<std::string> marks(1);
  for (const Move* move : moves) {
    if (marks.back().size() > entries_bytes_per_mark) marks.emplace_back();
    marks.back() += fmt::format("{}{}", marks.back().empty() ? "" : "+", move->partition.index);
    for (const NodeId id : key == leader_replicas_key ? move->from : move->added()) {
      std::string entry = fmt::format("{}:{}", move->partition.index, id);
      if (before.contains("*") || before.contains(entry)) continue;
      listed.push_back(std::move(entry));
      marks.back() += fmt::format(".{}", id);
    }
  }
  if (!before.contains("*")) edits.topics[topic][std::string(key)] = fmt::format("{}", fmt::join(listed, ","));
  for (const std::string& mark : marks)
    edits.cluster[fmt::format("{}{}:{}:{}", entries_mark, topic, side_of(key), mark)] = owner_text(owner);
}

// By partition index, the brokers whose entries were added to one list.
std::map<std::string, std::set<std::string>> added_entries(const Configs& cluster, const std::string& topic,
                                                           std::string_view key) {
  const std::string prefix = fmt::format("{}{}:{}:", entries_mark, topic, side_of(key));
  std::map<std::string, std::set<std::string>> added;
  for (auto at = cluster.lower_bound(prefix); at != cluster.end() && at->first.starts_with(prefix); ++at)
    for (const std::string& partition : split(std::string_view(at->first).substr(prefix.size()), '+'))
      if (const std::vector<std::string> numbers = split(partition, '.'); !numbers.empty())
        added[numbers[0]].insert(numbers.begin() + 1, numbers.end());
  return added;
}

void throttle_topic(const ThrottleConfigs& configs, const std::vector<const Move*>& moves, Owner owner,
                    ConfigEdits& edits) {
  const std::string& topic = moves[0]->partition.topic;
  for (const std::string_view key : {leader_replicas_key, follower_replicas_key})
    throttle_side(configs, moves, key, owner, edits);
  for (std::size_t first = 0; first < moves.size(); first += indexes_per_mark) {
    std::vector<std::int32_t> indexes;
    for (std::size_t i = first; i < std::min(first + indexes_per_mark, moves.size()); ++i)
      indexes.push_back(moves[i]->partition.index);
    edits.cluster[fmt::format("{}{}:{}", replicas_mark, topic, fmt::join(indexes, "+"))] = owner_text(owner);
  }
}

void add_resource(messages::IncrementalAlterConfigsRequest& request, std::int8_t type, const std::string& name,
                  const ConfigEdits::Edits& edits) {
  constexpr std::int8_t set = 0, remove = 1;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = type;
  resource.resource_name = name;
  for (const auto& [key, value] : edits)
    resource.configs.push_back(
        {.name = key, .config_operation = value ? set : remove, .value = wire::Text(value.value_or(""))});
}

}  // namespace

void ThrottleConfigs::apply(const ConfigEdits& edits) {
  apply_edits(cluster, edits.cluster);
  for (const auto& [topic, changes] : edits.topics) apply_edits(topics[topic], changes);
}

std::int64_t rate_with_writes(std::int64_t bytes_per_second, std::span<const Move> moves) {
  std::map<NodeId, double> traffic;
  double most = 0;
  for (const Move& move : moves) {
    const Replicas added = move.added();
    if (added.empty() || move.from.empty()) continue;
    for (const NodeId id : added) most = std::max(most, traffic[id] += move.traffic);
    const double served = move.traffic * static_cast<double>(move.from.size() + added.size() - 1);
    most = std::max(most, traffic[move.from[0]] += served);
  }
  return std::min(bytes_per_second, INT64_MAX / 2) + static_cast<std::int64_t>(std::min(most, 1e15));
}

ConfigEdits rate_edits(const ThrottleConfigs& configs, std::int64_t bytes_per_second, Owner owner) {
  ConfigEdits edits;
  for (const std::string_view key : {leader_rate_key, follower_rate_key}) {
    if (configs.cluster.contains(key) && !configs.cluster.contains(rate_mark(key))) continue;
    edits.cluster[std::string(key)] = std::to_string(bytes_per_second);
    edits.cluster[rate_mark(key)] = owner_text(owner);
  }
  return edits;
}

ConfigEdits throttle_edits(const ThrottleConfigs& configs, std::span<const Move> moves, std::int64_t bytes_per_second,
                           Owner owner) {
  std::map<std::string, std::vector<const Move*>> by_topic;
  for (const Move& move : moves)
    if (!move.added().empty()) by_topic[move.partition.topic].push_back(&move);
  if (by_topic.empty()) return {};
  ConfigEdits edits = rate_edits(configs, bytes_per_second, owner);
  for (const auto& [topic, its_moves] : by_topic) throttle_topic(configs, its_moves, owner, edits);
  return edits;
}

ConfigEdits release_edits(const ThrottleConfigs& configs) {
  ConfigEdits edits;
  for (const auto& [mark, owner] : marks_in(configs.cluster)) edits.cluster[mark] = std::nullopt;
  for (const std::string_view key : {leader_rate_key, follower_rate_key})
    if (configs.cluster.contains(rate_mark(key))) edits.cluster[std::string(key)] = std::nullopt;
  std::map<std::string, std::set<std::string>> marked;
  for (const auto& [topic, index] : marked_partitions(configs.cluster)) marked[topic].insert(std::to_string(index));
  for (const auto& [topic, indexes] : marked) {
    for (const std::string_view key : {leader_replicas_key, follower_replicas_key}) {
      std::vector<std::string> entries = listed_replicas(configs, topic, key);
      const auto added = added_entries(configs.cluster, topic, key);
      const auto is_marked = [&](const std::string& entry) {
        const std::vector<std::string> parts = split(entry, ':');
        if (parts.size() != 2 || !indexes.contains(parts[0])) return false;
        // Earlier releases do not record their entries.
        const auto brokers = added.find(parts[0]);
        return brokers == added.end() || brokers->second.contains(parts[1]);
      };
      if (std::erase_if(entries, is_marked) == 0) continue;
      auto& value = edits.topics[topic][std::string(key)];
      if (!entries.empty()) value = fmt::format("{}", fmt::join(entries, ","));
    }
  }
  return edits;
}

ConfigEdits claim_edits() {
  ConfigEdits edits;
  edits.cluster[fmt::format("{}next", mark_prefix)] = owner_text(Owner::manual);
  return edits;
}

Configs marks_in(const Configs& cluster, std::optional<Owner> owner) {
  Configs marks;
  for (auto at = cluster.lower_bound(mark_prefix); at != cluster.end() && at->first.starts_with(mark_prefix); ++at)
    if (!owner || at->second == owner_text(*owner)) marks.insert(*at);
  return marks;
}

std::set<PartitionName> marked_partitions(const Configs& cluster, std::optional<Owner> owner) {
  std::set<PartitionName> partitions;
  for (const auto& [mark, value] : marks_in(cluster, owner)) {
    const std::vector<std::string> parts = split(mark, ':');
    if (!mark.starts_with(replicas_mark) || parts.size() != 3) continue;
    for (const std::string& text : split(parts[2], '+'))
      if (const auto index = whole_number<std::int32_t>(text)) partitions.insert({parts[1], *index});
  }
  return partitions;
}

std::vector<messages::IncrementalAlterConfigsRequest> config_requests(const ConfigEdits& edits) {
  constexpr std::int8_t topic_type = 2, broker_type = 4;
  std::vector<messages::IncrementalAlterConfigsRequest> requests;
  for (const auto& [topic, changes] : edits.topics) {
    if (requests.empty() || requests.back().resources.size() == topics_per_request) requests.emplace_back();
    add_resource(requests.back(), topic_type, topic, changes);
  }
  if (edits.cluster.empty()) return requests;
  const bool sets = edits.cluster.begin()->second.has_value();
  add_resource(*requests.emplace(sets ? requests.begin() : requests.end()), broker_type, "", edits.cluster);
  return requests;
}

}  // namespace highwater::balance
