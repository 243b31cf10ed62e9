#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "cli/commands/blocked_readers.h"
#include "cli/commands/captured_topic.h"
#include "cli/commands/cli.h"
#include "cli/commands/topic_use.h"
#include "cli/kafka/topics/describe_topics.h"
#include "client/admin/log_dirs.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/machines/configs/config_table.h"
#include "common/protocol/api/listed_topics.h"
#include "common/protocol/api/service_topics.h"
#include "toolkit/command/remedy.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/question.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/offsets.h"
#include "toolkit/queries/resource_configs.h"
#include "toolkit/queries/setting_risks.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

constexpr ArgumentRule name_rule{"topic", "", Takes::text, Need::required, "The topic name."};
constexpr std::array list_rules = {
    ArgumentRule{"--all", "-a", Takes::nothing, Need::none, "Include internal topics."},
    server_rule,
    config_rule,
    output_rule,
};
constexpr std::array one_rules = {name_rule,   usage::connect_rule, usage::sql_rule, usage::registry_rule,
                                  server_rule, config_rule,         output_rule};
constexpr std::array delete_rules = {
    name_rule,
    ArgumentRule{"--yes", "-y", Takes::nothing, Need::none,
                 "Delete an internal topic or a topic in use without asking for confirmation."},
    ArgumentRule{"--if-unused", "", Takes::nothing, Need::none,
                 "Fail instead of asking if the topic is in use or its use cannot be determined."},
    usage::connect_rule,
    usage::sql_rule,
    usage::registry_rule,
    server_rule,
    config_rule,
    output_rule,
};
constexpr std::array create_rules = {
    name_rule,
    ArgumentRule{"--partitions", "-p", Takes::integer, Need::none,
                 "Number of partitions (default: the brokers' setting)."},
    ArgumentRule{"--replicas", "-r", Takes::short_integer, Need::none,
                 "Replication factor (default: the brokers' setting, or else up to 3)."},
    ArgumentRule{"--config", "-c", Takes::several, Need::none,
                 "Topic settings, such as retention.ms=60000 cleanup.policy=compact."},
    ArgumentRule{"--if-not-exists", "", Takes::nothing, Need::none, "Succeed without a change if the topic exists."},
    server_rule,
    config_rule,
    output_rule,
};
constexpr std::array alter_rules = {
    name_rule,
    ArgumentRule{"--partitions", "-p", Takes::integer, Need::none, "The new, larger number of partitions."},
    ArgumentRule{"--config", "-c", Takes::several, Need::none,
                 "Topic settings, such as retention.ms=60000 cleanup.policy=compact."},
    ArgumentRule{"--unset", "", Takes::several, Need::none, "Settings to reset to the brokers' default."},
    no_question_rule,
    server_rule,
    config_rule,
    output_rule,
};
constexpr std::array subcommands = {
    CommandRule{"list",
                "List all topics with their record counts.\n"
                "highwater topic list",
                list_rules},
    CommandRule{"show",
                "Show a topic's partitions, leaders, offsets and configuration, and what uses it.\n"
                "highwater topic show orders",
                one_rules},
    CommandRule{"describe",
                "The same as show.\n"
                "highwater topic describe orders",
                one_rules},
    CommandRule{"create",
                "Create a topic.\n"
                "highwater topic create orders -p 3 -c retention.ms=86400000",
                create_rules},
    CommandRule{"alter",
                "Change a topic's settings, or add partitions.\n"
                "highwater topic alter orders -p 6 -c retention.ms=604800000 --yes",
                alter_rules},
    CommandRule{"delete",
                "Delete a topic and its records.\n"
                "highwater topic delete orders --if-unused",
                delete_rules},
    CommandRule{"restore", "Copy a topic from backups or the remote store.", {}},  // cli/dispatch runs it
};
constexpr ProgramRule program_rule{
    "highwater topic", "Lists, shows, creates, alters, deletes and restores topics.", {}, subcommands};

Outcome<std::set<std::string>> known_topics(Session& session) {
  const Outcome<Catalog> catalog = ask_catalog(session);
  if (!catalog) return std::unexpected(catalog.error());
  return names_of(*catalog);
}

struct Ends {
  Offsets first, next;
};

Outcome<Ends> ask_ends(Session& session, const std::vector<TopicDescription>& plans) {
  PartitionNames partitions;
  for (const TopicDescription& plan : plans)
    for (const PartitionDescription& partition : plan.partitions) partitions.insert({plan.name, partition.index});
  const Outcome<Offsets> first = available_offsets(session, partitions, OffsetTime::earliest);
  if (!first) return std::unexpected(first.error());
  std::erase_if(partitions, [&first](const PartitionName& partition) { return !first->contains(partition); });
  const Outcome<Offsets> next = available_offsets(session, partitions, OffsetTime::latest);
  if (!next) return std::unexpected(next.error());
  return Ends{*first, *next};
}

// Null if a partition is unavailable.
Json record_count(const TopicDescription& topic, const Ends& ends) {
  std::int64_t records = 0;
  for (const PartitionDescription& partition : topic.partitions) {
    const auto next = ends.next.find({topic.name, partition.index});
    if (next == ends.next.end()) return nullptr;
    records += next->second - ends.first.at(next->first);
  }
  return records;
}

Outcome<void> list_topics(const Target& target, const Arguments& arguments) {
  const Outcome<std::set<std::string>> names = known_topics(*target.session);
  if (!names) return std::unexpected(names.error());
  const bool is_for_person = target.output == Output::table && isatty(STDOUT_FILENO) == 1;
  std::vector<std::string> wanted;
  for (const std::string& name : *names)
    if (arguments.has("--all") || !api::is_hidden_in_listings(name)) wanted.push_back(name);
  if (wanted.empty()) {
    const char* const sentence = is_secured(*target.session) ? "There are no topics that you may describe.\n"
                                                             : "There are no topics yet: highwater topic create NAME\n";
    write_out(target.output == Output::json ? "[]\n" : sentence);
    return {};
  }
  const auto plans = describe_topics(*target.session, wanted, std::nullopt);
  if (!plans) return std::unexpected(plans.error());
  const Outcome<Ends> ends = ask_ends(*target.session, *plans);
  if (!ends) return std::unexpected(ends.error());
  std::vector<Json> rows;
  for (const TopicDescription& plan : *plans) {
    const std::size_t replicas = plan.partitions.empty() ? 0 : plan.partitions.front().replicas.size();
    rows.push_back(Json{{"topic", plan.name},
                        {"partitions", plan.partitions.size()},
                        {"replicas", replicas},
                        {"records", record_count(plan, *ends)}});
  }
  write_out(rows_text(rows, target.output));
  if (is_for_person && wanted.size() < names->size()) say("--all also lists the internal topics.\n");
  return {};
}

// Refuses a name that nobody knows, with the nearest one.
Outcome<void> find_topic(const Target& target, const std::string& name) {
  const Outcome<std::set<std::string>> names = known_topics(*target.session);
  if (!names) return std::unexpected(names.error());
  if (!names->contains(name)) return unlisted_topic(*target.session, name, *names);
  return {};
}

// Adds what each leader holds on its disk and in the remote store. The sizes need DESCRIBE on the cluster.
void add_tiers(Session& session, const TopicDescription& topic, std::vector<Json>& rows) {
  std::map<NodeId, PartitionNames> by_leader;
  PartitionNames led;
  for (const PartitionDescription& partition : topic.partitions) {
    if (partition.leader == no_node) continue;
    by_leader[partition.leader].insert({topic.name, partition.index});
    led.insert({topic.name, partition.index});
  }
  const Offsets starts = available_offsets(session, led, OffsetTime::earliest_local).value_or(Offsets());
  std::map<std::int32_t, admin::DescribedLog> logs;
  for (const auto& [leader, partitions] : by_leader) {
    const auto described =
        session.call("describeLogDirs", admin::describe_log_dirs(session.admin(), leader, partitions));
    if (!described) continue;
    for (const admin::DescribedDirectory& directory : *described)
      for (const admin::DescribedLog& log : directory.logs)
        if (log.place == admin::LogPlace::current) logs[log.partition] = log;
  }
  for (Json& row : rows) {
    const auto index = row["partition"].get<std::int32_t>();
    const auto start = starts.find({topic.name, index});
    const auto log = logs.find(index);
    row["first_local_offset"] = start != starts.end() ? Json(start->second) : Json();
    row["local_bytes"] = log != logs.end() ? Json(log->second.size_bytes) : Json();
    row["remote_bytes"] = log != logs.end() && log->second.remote_bytes ? Json(*log->second.remote_bytes) : Json();
  }
}

Outcome<void> show(const Target& target, const Arguments& arguments, const std::string& name) {
  if (auto found = find_topic(target, name); !found) return found;
  const auto plans = describe_topics(*target.session, {name}, std::nullopt);
  if (!plans) return std::unexpected(plans.error());
  const Outcome<Ends> ends = ask_ends(*target.session, *plans);
  if (!ends) return std::unexpected(ends.error());
  auto configs = describe_resource(*target.session, {ConfigKind::topic, name});
  const bool hides_settings = !configs && configs.error().code == api::ErrorCode::topic_authorization_failed;
  if (hides_settings) {
    complain("The settings are left out: they need DESCRIBE_CONFIGS on the topic.\n");
    configs.emplace();
  }
  if (!configs) return std::unexpected(configs.error());
  std::vector<Json> rows;
  for (const TopicDescription& plan : *plans)
    for (const PartitionDescription& partition : plan.partitions) {
      const auto next = ends->next.find({name, partition.index});
      const bool known = next != ends->next.end();
      rows.push_back(Json{{"partition", partition.index},
                          {"leader", partition.leader == no_node ? Json() : Json(partition.leader)},
                          {"replicas", partition.replicas},
                          {"in_sync", partition.isr},
                          {"first_offset", known ? Json(ends->first.at(next->first)) : Json()},
                          {"next_offset", known ? Json(next->second) : Json()}});
    }
  const bool is_tiered = std::ranges::any_of(*configs, [](const ConfigEntry& config) {
    return config.name == "remote.storage.enable" && lower_case(config.value.value_or("")) == "true";
  });
  if (is_tiered && !plans->empty()) add_tiers(*target.session, plans->front(), rows);
  Json settings = hides_settings ? Json() : Json::object();
  for (const ConfigEntry& config : *configs)
    if (config.source == api::ConfigSource::topic) settings[config.name] = config.value.value_or("null");
  HW_ASSIGN(const usage::UseMap uses, survey_topic(target, arguments, name));
  PartitionNames reachable;
  for (const auto& [partition, offset] : ends->next) reachable.insert(partition);
  if (target.output == Output::json) {
    const Json use = Json::parse(uses.to_json(name).dump(), nullptr, false);
    Json json{{"topic", name}, {"settings", settings}, {"partitions", rows}, {"use", use}};
    add_open_transactions(*target.session, reachable, json);
    write_out(json_line(json) + '\n');
    return {};
  }
  write_out(rows_text(rows, target.output));
  for (const auto& [key, value] : settings.items()) say("{}={}\n", key, shown(value.get_ref<const std::string&>()));
  print_uses(uses, name);
  warn_of_open_transactions(*target.session, reachable);
  return {};
}

using admin::NewTopic;

// Suggests the nearest name for the first setting that does not exist.
std::string nearest_setting(const NewTopic& topic) {
  for (const auto& [name, value] : topic.configs) {
    if (configs::find_config(configs::Scope::topic, name) != nullptr) continue;
    const std::string_view near = configs::nearest_config(configs::Scope::topic, name);
    if (!near.empty()) return fmt::format(". Did you mean '{}'?", near);
  }
  return {};
}

// Why a topic was not made: what the broker said, or that there are fewer brokers than replicas.
Refusal not_made(Session& session, const NewTopic& topic, Refusal said) {
  if (said.code == api::ErrorCode::invalid_config) said.text += nearest_setting(topic);
  const std::int32_t replicas = topic.replication_factor;
  if (said.code != api::ErrorCode::invalid_replication_factor || replicas < 1) return said;
  const Outcome<Catalog> catalog = ask_brokers(session);
  const std::size_t brokers = catalog ? catalog->brokers.size() : 0;
  if (brokers == 0 || static_cast<std::size_t>(replicas) <= brokers) return said;
  return terse(fmt::format("{} replicas need {} brokers, but this cluster has {}: use --replicas {}", replicas,
                           replicas, brokers, brokers))
      .error();
}

Outcome<void> create(const Target& target, const Arguments& arguments, const std::string& name) {
  NewTopic topic{.name = name};
  topic.partitions = arguments.integer("--partitions").value_or(-1);
  topic.replication_factor = static_cast<std::int16_t>(arguments.integer("--replicas").value_or(-1));
  for (const std::string& setting : arguments.values("--config")) {
    HW_ASSIGN(topic.configs.emplace_back(), split_setting(setting));
  }
  Session& session = *target.session;
  const Outcome<Uuid> id = session.call("createTopics", admin::create_topic(session.admin(), topic));
  if (!id && id.error().code == api::ErrorCode::topic_already_exists && arguments.has("--if-not-exists")) {
    write_out(target.output == Output::json
                  ? json_line(Json{{"topic", name}, {"created", false}}) + '\n'
                  : fmt::format("Topic '{}' already exists, and is unchanged.\n", shown(name)));
    return {};
  }
  if (!id) return std::unexpected(not_made(session, topic, id.error()));
  tell_done(target, "Created", "topic", name);
  return {};
}

Outcome<std::vector<ConfigChange>> read_changes(const Arguments& arguments) {
  std::vector<ConfigChange> changes;
  for (const std::string& setting : arguments.values("--config")) {
    HW_ASSIGN(const auto pair, split_setting(setting));
    changes.push_back({pair.first, pair.second});
  }
  for (const std::string& key : arguments.values("--unset")) changes.push_back({key, std::nullopt});
  return changes;
}

// What applies without the topic's own value: the brokers' value if they state it, or else Kafka's default.
std::string inherited_value(const ConfigEntry& entry) {
  for (const ConfigEntry::Synonym& synonym : entry.synonyms) {
    if (synonym.source == api::ConfigSource::topic || !synonym.value) continue;
    const std::int32_t count = whole_number<std::int32_t>(*synonym.value).value_or(-1);
    for (const configs::Synonym& unit : configs::broker_synonyms(entry.name))
      if (unit.broker_key == synonym.name && count >= 0) return std::to_string(count * unit.factor);
    return *synonym.value;
  }
  if (entry.source != api::ConfigSource::topic) return entry.value.value_or("");
  const configs::ConfigKey* const key = configs::find_config(configs::Scope::topic, entry.name);
  return key != nullptr && key->default_text != nullptr ? key->default_text : "";
}

// Sentences about the changes that expire records or lower durability.
Outcome<std::vector<std::string>> risks_of(Session& session, const ConfigResource& topic,
                                           const std::vector<ConfigChange>& changes) {
  std::vector<std::string> risks;
  if (changes.empty()) return risks;
  HW_ASSIGN(const auto entries,
            session.call("describeConfigs", admin::describe_config(session.admin(), topic, {.with_synonyms = true})));
  Properties effective;
  for (const ConfigEntry& entry : entries) effective[entry.name] = entry.value.value_or("");
  for (const ConfigChange& change : changes) {
    const auto entry = std::ranges::find(entries, change.key, &ConfigEntry::name);
    const bool is_listed = entry != entries.end();
    // Brokers accept the removal of a key that does not exist, and do not list every key that does.
    if (!is_listed && configs::find_config(configs::Scope::topic, change.key) == nullptr) {
      std::set<std::string> keys;
      for (const ConfigEntry& each : entries) keys.insert(each.name);
      return unknown_name("topic setting", change.key, keys);
    }
    const std::string value = change.value.value_or(is_listed ? inherited_value(*entry) : "");
    const auto compacts = [](std::string_view policy) { return policy.contains("compact"); };
    if (change.key == "cleanup.policy" && compacts(value) && !compacts(effective[change.key]) &&
        holds_change_events(session, topic.name))
      return terse(fmt::format(
          "Topic '{}' has the events of a captured table, and compaction would remove truncates and large values that "
          "its readers need. To bound its history, capture the table with a new connector and another topic.prefix.",
          shown(topic.name)));
    if (const std::string risk = risk_of(change.key, value, effective); !risk.empty())
      risks.push_back(fmt::format("With {}={}, {}.", change.key, value, risk));
  }
  return risks;
}

Outcome<void> alter(const Target& target, const Arguments& arguments, const std::string& name) {
  HW_ASSIGN(const std::vector<ConfigChange> changes, read_changes(arguments));
  if (changes.empty() && !arguments.has("--partitions"))
    return terse("Name a change with --config, --unset or --partitions.");
  Session& session = *target.session;
  HW_ASSIGN(const Catalog catalog, ask_catalog(session));
  if (!catalog.topics.contains(name)) return unlisted_topic(session, name, names_of(catalog));
  const auto present = static_cast<std::int32_t>(catalog.topics.at(name).leaders.size());
  const std::int32_t wanted = arguments.integer("--partitions").value_or(present);
  if (wanted < present)
    return terse(fmt::format("Topic '{}' has {} partitions, and none can be removed.", name, present));
  if (api::holds_platform_state(name) && wanted > present)
    return terse(fmt::format("'{}' is an internal topic, whose number of partitions must not change.", name));
  const ConfigResource topic{ConfigKind::topic, name};
  HW_ASSIGN(std::vector<std::string> risks, risks_of(session, topic, changes));
  if (wanted > present)
    risks.emplace_back("Keys will map to other partitions, and partitions cannot be removed again.");
  if (!risks.empty()) HW_TRY(require_consent(arguments, fmt::format("{}", fmt::join(risks, " "))));
  if (!changes.empty()) HW_TRY(change_resource(session, topic, changes));
  if (wanted > present) {
    const Outcome<void> added =
        session.call("createPartitions", admin::create_partitions(session.admin(), name, wanted));
    if (!added && !changes.empty()) complain("The settings were changed, but no partition was added.\n");
    HW_TRY(added);
  }
  tell_done(target, "Altered", "topic", name);
  return {};
}

// Empty if nothing speaks against deleting the topic.
std::string objection_to_deletion(const std::string& name, const usage::Verdict& verdict) {
  if (const auto loss = api::loss_if_deleted(name))
    return fmt::format("'{}' is an internal topic. {}", shown(name), *loss);
  if (verdict.is_unused()) return {};
  return shown(fmt::format("'{}' {} in use: {}.", name,
                           verdict.state == usage::Verdict::State::in_use ? "is" : "may be", verdict.reason));
}

Outcome<void> remove(const Target& target, const Arguments& arguments, const std::string& name) {
  if (auto found = find_topic(target, name); !found) return found;
  HW_ASSIGN(const usage::UseMap uses, survey_topic(target, arguments, name));
  const usage::Verdict verdict = uses.verdict_on(name);
  const std::string objection = objection_to_deletion(name, verdict);
  if (!objection.empty() && arguments.has("--if-unused"))
    return terse(objection + " Nothing was deleted." +
                 (verdict.remedy.empty() ? "" : " " + with_cluster_named(shown(verdict.remedy), arguments)));
  if (!objection.empty()) HW_TRY(require_consent(arguments, objection));
  Session& session = *target.session;
  HW_TRY(session.call("deleteTopics", admin::delete_topic(session.admin(), name)));
  if (!objection.empty() && arguments.has("--yes")) complain("Warning: {}\n", objection);
  tell_done(target, "Deleted", "topic", name);
  return {};
}

Outcome<void> work(const Arguments& arguments) {
  const Outcome<Target> target = open_target(arguments);
  if (!target) return std::unexpected(target.error());
  const std::string name = arguments.text("topic").value_or("");
  if (arguments.command() == "list") return list_topics(*target, arguments);
  if (arguments.command() == "show" || arguments.command() == "describe") return show(*target, arguments, name);
  if (arguments.command() == "alter") return alter(*target, arguments, name);
  return arguments.command() == "create" ? create(*target, arguments, name) : remove(*target, arguments, name);
}

}  // namespace

int run_topic(std::span<const std::string> words) {
  const auto arguments = Arguments::read(program_rule, with_command(words));
  if (!arguments) return tell_person(program_rule, arguments.error());
  const Outcome<void> done = work(*arguments);
  return done ? end_well() : tell_person(done.error());
}

}  // namespace highwater::tools
