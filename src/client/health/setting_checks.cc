// Settings that are hidden, differ between brokers, or put acknowledged records at risk.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "client/health/checks.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::client::health {
namespace {

constexpr std::string_view min_isr_key = "min.insync.replicas";

void check_hidden(const Observation& seen, NodeId broker, const admin::ConfigEntry& entry, Health& health) {
  const bool is_own = entry.source == api::ConfigSource::this_broker;
  if ((!is_own && entry.source != api::ConfigSource::all_brokers) || entry.synonyms.empty()) return;
  const std::optional<std::string>& stored = entry.synonyms.front().value;
  // It may have another name and unit, as log.retention.hours has for log.retention.ms.
  const auto file = std::ranges::find(entry.synonyms, api::ConfigSource::file, &admin::ConfigEntry::Synonym::source);
  if (!stored || file == entry.synonyms.end() || !file->value || file->value == stored) return;
  const std::string subject =
      fmt::format("{} is {}, but {} in the properties file of broker {}", entry.name, *stored,
                  file->name == entry.name ? *file->value : file->name + '=' + *file->value, broker);
  // The cluster stores this key by itself at its first start. Any other value was stored by an operator.
  if (entry.name == min_isr_key && whole_number<int>(*file->value) > whole_number<int>(*stored)) {
    constexpr Rule rule{advice_only, "setting_hidden", "A dynamic broker setting overrides the properties file",
                        "Set the dynamic value to that of the file:"};
    add_command(report(health, rule, subject), seen, "configs",
                fmt::format("--alter --entity-type brokers {} --add-config {}={}",
                            is_own ? fmt::format("--entity-name {}", broker) : "--entity-default", min_isr_key,
                            shell_word(*file->value)));
  } else if (seen.options.depth == Depth::production) {
    constexpr Rule rule{
        advice_only, "setting_hidden", "A dynamic broker setting overrides the properties file",
        "Correct the file before the next restart, or change the dynamic value with highwater configs."};
    report(health, rule, subject);
  }
}

// Identities, addresses, paths, and sizes that follow the machine.
bool may_differ(std::string_view key) {
  constexpr std::array parts{"node.id",
                             "broker.id",
                             "broker.rack",
                             "process.roles",
                             "listener",
                             ".dir",
                             ".location",
                             ".path",
                             "ssl.",
                             "sasl.",
                             ".threads",
                             "highwater.cores",
                             "highwater.http.",
                             "memory",
                             "highwater.tail.bytes",
                             "highwater.index.bytes",
                             ".cache.",
                             "queued.",
                             "dedupe.buffer",
                             "controller.quorum.",
                             "throttled",
                             "config.providers"};
  return std::ranges::any_of(parts, [key](const char* part) { return key.contains(part); }) && !key.contains(".dirty");
}

void check_differences(const Observation& seen, Health& health) {
  constexpr Rule rule{
      advice_only, "settings_differ", "Settings that differ between brokers",
      "Give all brokers the same value. Otherwise the behaviour changes when a leader or coordinator moves."};
  std::set<std::string> keys;
  for (const auto& [broker, entries] : seen.settings)
    for (const admin::ConfigEntry& entry : entries)
      if (entry.source != api::ConfigSource::by_default && !may_differ(entry.name)) keys.insert(entry.name);
  for (const std::string& key : keys) {
    std::map<std::string, std::vector<NodeId>> by_value;
    for (const auto& [broker, entries] : seen.settings)
      if (const auto entry = std::ranges::find(entries, key, &admin::ConfigEntry::name);
          entry != entries.end() && !entry->sensitive)
        by_value[entry->value.value_or("unset")].push_back(broker);
    if (by_value.size() < 2) continue;
    std::vector<std::string> values;
    for (const auto& [value, brokers] : by_value)
      values.push_back(fmt::format("{} on {}", value, fmt::join(brokers, ", ")));
    report(health, rule, fmt::format("{} ({})", key, fmt::join(values, "; ")));
  }
}

void check_new_topics(const Observation& seen, Health& health) {
  constexpr Rule rule{advice_only, "new_topics_unreplicated", "Settings that give new topics one replica",
                      "Set them to 3 in each node's properties file, and restart one node at a time."};
  constexpr std::array keys{"default.replication.factor", "offsets.topic.replication.factor",
                            "transaction.state.log.replication.factor",
                            "share.coordinator.state.topic.replication.factor"};
  if (seen.cluster.nodes.size() < 3) return;
  for (const char* key : keys)
    if (std::ranges::any_of(seen.settings, [key](const auto& broker) { return number_of(broker.second, key) == 1U; }))
      report(health, rule, key);
}

void check_topic(const Observation& seen, const admin::TopicDescription& topic, const admin::ConfigEntries& entries,
                 Health& health) {
  const auto advise = [&](const Rule& rule, const admin::ConfigEntry& entry, std::string_view value) {
    const std::string entity = entry.source == api::ConfigSource::topic
                                   ? "topics --entity-name=" + shell_word(topic.name)
                                   : "brokers --entity-default";
    add_command(report(health, rule, topic.name), seen, "configs",
                fmt::format("--alter --entity-type {} --add-config {}={}", entity, entry.name, value));
  };
  if (number_of(entries, min_isr_key) == 1U && !topic.partitions.empty() &&
      topic.partitions.front().replicas.size() >= 3)
    advise({advice_only, "min_isr_one", "Topics on which acks=all writes may be acknowledged by only one replica",
            "Require two in-sync replicas:"},
           *find_setting(entries, min_isr_key), "2");
  if (const auto* unclean = find_setting(entries, "unclean.leader.election.enable");
      unclean != nullptr && unclean->value == "true")
    advise({advice_only, "unclean_election", "Topics that may elect a leader which lacks acknowledged records",
            "Unless availability matters more, disable unclean leader election:"},
           *unclean, "false");
}

}  // namespace

void check_settings(const Observation& seen, Health& health) {
  for (const auto& [broker, entries] : seen.settings)
    for (const admin::ConfigEntry& entry : entries) check_hidden(seen, broker, entry, health);
  if (seen.options.depth != Depth::production) return;
  if (seen.settings.size() < seen.directories.size()) health.skipped.insert("settings of brokers");
  check_differences(seen, health);
  check_new_topics(seen, health);
  for (const auto& [name, topic] : seen.topics)
    if (const auto entries = seen.topic_settings.find(name); topic && entries != seen.topic_settings.end())
      check_topic(seen, *topic, entries->second, health);
}

}  // namespace highwater::client::health
