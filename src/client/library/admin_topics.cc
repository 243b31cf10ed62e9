// The public admin API: topics and configuration.
#include <fmt/format.h>

#include "client/admin/configs.h"
#include "client/admin/offsets.h"
#include "client/admin/topics.h"
#include "client/admin/validation.h"
#include "client/library/admin_batches.h"
#include "client/library/admin_body.h"

namespace highwater::kafka {
namespace {

static_assert(std::to_underlying(SettingSource::group) == std::to_underlying(api::ConfigSource::group));

std::string describing_topic(const std::string& name) { return fmt::format("Describing topic '{}'", name); }

TopicFacts topic_facts(admin::TopicDescription topic) {
  TopicFacts facts{.name = std::move(topic.name), .id = topic.id.to_text(), .is_internal = topic.is_internal};
  for (admin::PartitionDescription& one : topic.partitions)
    facts.partitions.push_back({.leader = one.leader,
                                .leader_epoch = one.leader_epoch,
                                .replicas = std::move(one.replicas),
                                .in_sync = std::move(one.isr),
                                .offline = std::move(one.offline),
                                .index = one.index});
  return facts;
}

Result<Metadata> read_metadata(const AdminBody& body, std::string_view what, std::optional<admin::TopicNames> names) {
  HW_ASSIGN(auto found, body.run(what, admin::fetch_metadata(body.handle(), std::move(names))));
  Metadata metadata;
  for (const admin::Node& node : found.brokers) metadata.brokers.push_back(to_program(node));
  for (auto& [name, topic] : found.topics) {
    Result<TopicFacts>& entry = metadata.topics[name];
    if (topic) {
      entry = topic_facts(std::move(*topic));
    } else {
      entry = admin_error(topic.error(), body.label(describing_topic(name)));
      entry = body.denials().explain(std::move(entry), {"DESCRIBE", name});
    }
  }
  return metadata;
}

admin::NewTopic topic_to_create(const NewTopic& topic) {
  return {.name = topic.name,
          .partitions = topic.partitions.value_or(-1),
          .replication_factor = topic.replicas.value_or(-1),
          .configs = {topic.settings.begin(), topic.settings.end()},
          .assignments = topic.assignments};
}

Settings settings_of(const admin::ConfigEntries& entries) {
  Settings settings;
  for (const admin::ConfigEntry& entry : entries) {
    Setting& setting = settings[entry.name];
    setting = {.value = entry.value,
               .is_default = entry.source == api::ConfigSource::by_default,
               .is_read_only = entry.read_only,
               .is_sensitive = entry.sensitive,
               .source = static_cast<SettingSource>(entry.source)};
    for (const auto& [name, value, source] : entry.synonyms)
      setting.synonyms.push_back({name, value, static_cast<SettingSource>(source)});
  }
  return settings;
}

Result<void> send_settings(const AdminBody& body, decltype(&admin::alter_config) send, Owner owner,
                           const std::string& name, const SettingChanges& changes) {
  std::vector<admin::ConfigChange> list;
  for (const auto& [key, value] : changes) list.push_back({key, value});
  return body.denials().explain(body.run(fmt::format("Changing the settings of '{}'", name),
                                         send(body.handle(), {static_cast<admin::ConfigKind>(owner), name}, list)),
                                {"ALTER_CONFIGS", name, "ALTER_CONFIGS", name});
}

Results<std::string, void> outcomes_of(const AdminBody& body, std::string_view verb, std::string_view operation,
                                       const auto& results) {
  Results<std::string, void> outcomes;
  for (const auto& [name, result] : results) {
    Result<void>& outcome = outcomes[name];
    if (!result) outcome = admin_error(result.error(), body.label(fmt::format("{} topic '{}'", verb, name)));
    outcome = body.denials().explain(std::move(outcome), {operation, name});
  }
  return outcomes;
}

}  // namespace

Results<std::string, void> create_topic_batch(const Admin& client, std::span<const NewTopic> topics) {
  const AdminBody& body = AdminBody::of(client);
  std::vector<admin::NewTopic> created;
  for (const NewTopic& topic : topics) created.push_back(topic_to_create(topic));
  return outcomes_of(body, "Creating", "CREATE", body.wait(admin::create_topics(body.handle(), created)));
}

Results<std::string, void> delete_topic_batch(const Admin& client, std::span<const std::string> names) {
  const AdminBody& body = AdminBody::of(client);
  return outcomes_of(body, "Deleting", "DELETE",
                     body.wait(admin::delete_topics(body.handle(), {names.begin(), names.end()})));
}

Result<std::vector<std::string>> Admin::list_topics() {
  const auto metadata = body_->run("Listing topics", admin::fetch_metadata(body_->handle(), std::nullopt));
  if (!metadata) return std::unexpected(metadata.error());
  std::vector<std::string> names;
  for (const auto& [name, topic] : metadata->topics)
    if (!topic || !topic->is_internal) names.push_back(name);
  return names;
}

Result<TopicFacts> Admin::describe_topic(const std::string& name) {
  HW_ASSIGN(Metadata metadata, read_metadata(*body_, describing_topic(name), admin::TopicNames{name}));
  return std::move(metadata.topics.at(name));
}

Result<Metadata> Admin::describe_topics(const std::set<std::string>& names) {
  return read_metadata(*body_, "Describing topics", names);
}

Result<Metadata> Admin::describe_all_topics() { return read_metadata(*body_, "Listing topics", std::nullopt); }

Result<void> Admin::create_topic(const NewTopic& topic) {
  const auto created = body_->run(fmt::format("Creating topic '{}'", topic.name),
                                  admin::create_topic(body_->handle(), topic_to_create(topic)));
  if (!created) return std::unexpected(body_->denials().explain(created.error(), {"CREATE", topic.name}));
  return {};
}

Result<void> Admin::validate_topic(const NewTopic& topic) {
  HW_TRY(body_->run(fmt::format("Creating topic '{}'", topic.name),
                    admin::validate_new_topic(body_->handle(), topic_to_create(topic))));
  return {};
}

Result<void> Admin::delete_topic(const std::string& name) {
  return body_->denials().explain(
      body_->run(fmt::format("Deleting topic '{}'", name), admin::delete_topic(body_->handle(), name)),
      {"DELETE", name});
}

Result<void> Admin::add_partitions(const std::string& topic, std::int32_t total) {
  return body_->denials().explain(body_->run(fmt::format("Increasing topic '{}' to {} partitions", topic, total),
                                             admin::create_partitions(body_->handle(), topic, total)),
                                  {"ALTER", topic});
}

Result<Offsets> Admin::delete_records(const Offsets& below) {
  std::map<admin::Partition, std::int64_t> wanted;
  for (const auto& [partition, offset] : below) wanted[from_program(partition)] = offset;
  const auto results = body_->convert_each(
      "Deleting records of", body_->wait(admin::delete_records(body_->handle(), wanted, body_->leaderless())));
  HW_TRY(body_->denials().explain(first_error(results), {"DELETE"}));
  Offsets starts;
  for (const auto& [partition, start] : results) starts[partition] = *start;
  return starts;
}

Results<Partition, std::int64_t> Admin::list_offsets(const Partitions& partitions, std::int64_t timestamp) {
  auto results = body_->convert_each(
      "Listing the offsets of",
      body_->wait(admin::list_offsets(body_->handle(), from_program(partitions), timestamp, body_->leaderless())));
  for (auto& [partition, result] : results)
    result = body_->denials().explain(std::move(result), {"DESCRIBE", partition.topic});
  return results;
}

Result<Settings> Admin::describe_settings(Owner owner, const std::string& name, const SettingQuery& query) {
  return std::move(describe_settings_of(owner, {name}, query).at(name));
}

Results<std::string, Settings> Admin::describe_settings_of(Owner owner, const std::set<std::string>& names,
                                                           const SettingQuery& query) {
  std::set<admin::ConfigResource> resources;
  for (const std::string& name : names) resources.insert({static_cast<admin::ConfigKind>(owner), name});
  Results<std::string, Settings> results;
  for (const auto& [resource, entries] :
       body_->wait(admin::describe_configs(body_->handle(), std::move(resources), {query.keys, query.with_synonyms}))) {
    if (entries) {
      results[resource.name] = settings_of(*entries);
    } else {
      const std::string& name = resource.name;
      Error error =
          admin_error(entries.error(), body_->label(fmt::format("Describing the settings of '{}'", name))).error();
      results[name] = std::unexpected(
          body_->denials().explain(std::move(error), {"DESCRIBE_CONFIGS", name, "DESCRIBE_CONFIGS", name}));
    }
  }
  return results;
}

Result<std::vector<std::string>> Admin::list_setting_owners(Owner owner) {
  return body_->run("Listing configuration resources",
                    admin::list_config_resources(body_->handle(), static_cast<admin::ConfigKind>(owner)));
}

Result<void> Admin::change_settings(Owner owner, const std::string& name, const SettingChanges& changes) {
  return send_settings(*body_, admin::alter_config, owner, name, changes);
}

Result<void> Admin::validate_settings(Owner owner, const std::string& name, const SettingChanges& changes) {
  return send_settings(*body_, admin::validate_config_changes, owner, name, changes);
}

}  // namespace highwater::kafka
