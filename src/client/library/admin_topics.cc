// The public admin API: topics and configuration.
#include <fmt/format.h>

#include "client/admin/configs.h"
#include "client/admin/topics.h"
#include "client/library/admin_body.h"

namespace highwater::kafka {

Result<std::vector<std::string>> Admin::list_topics() {
  const auto metadata = body_->run("Listing topics", admin::fetch_metadata(body_->handle(), std::nullopt));
  if (!metadata) return std::unexpected(metadata.error());
  std::vector<std::string> names;
  for (const auto& [name, topic] : metadata->topics)
    if (!topic || !topic->is_internal) names.push_back(name);
  return names;
}

Result<TopicFacts> Admin::describe_topic(const std::string& name) {
  const std::string what = fmt::format("Describing topic '{}'", name);
  const auto metadata = body_->run(what, admin::fetch_metadata(body_->handle(), admin::TopicNames{name}));
  if (!metadata) return std::unexpected(metadata.error());
  const auto& topic = metadata->topics.at(name);
  if (!topic) return admin_error(topic.error(), what);
  TopicFacts facts{.name = name, .id = topic->id.to_text(), .is_internal = topic->is_internal};
  for (const auto& one : topic->partitions)
    facts.partitions.push_back(
        {.leader = one.leader, .leader_epoch = one.leader_epoch, .replicas = one.replicas, .in_sync = one.isr});
  return facts;
}

Result<void> Admin::create_topic(const NewTopic& topic) {
  const admin::NewTopic wanted{.name = topic.name,
                               .partitions = topic.partitions.value_or(-1),
                               .replication_factor = topic.replicas.value_or(-1),
                               .configs = {topic.settings.begin(), topic.settings.end()}};
  const auto id =
      body_->run(fmt::format("Creating topic '{}'", topic.name), admin::create_topic(body_->handle(), wanted));
  if (!id) return std::unexpected(id.error());
  return {};
}

Result<void> Admin::delete_topic(const std::string& name) {
  return body_->run(fmt::format("Deleting topic '{}'", name), admin::delete_topic(body_->handle(), name));
}

Result<void> Admin::add_partitions(const std::string& topic, std::int32_t total) {
  return body_->run(fmt::format("Giving topic '{}' {} partitions", topic, total),
                    admin::create_partitions(body_->handle(), topic, total));
}

Result<Offsets> Admin::delete_records(const Offsets& below) {
  std::map<admin::Partition, std::int64_t> wanted;
  for (const auto& [partition, offset] : below) wanted[from_program(partition)] = offset;
  const auto results = body_->wait(admin::delete_records(body_->handle(), wanted, admin::Leaderless::wait));
  const Result<void> status = all_succeeded(results, "Deleting records of");
  if (!status) return std::unexpected(status.error());
  Offsets starts;
  for (const auto& [partition, start] : results) starts[to_program(partition)] = *start;
  return starts;
}

Result<Settings> Admin::describe_settings(Owner owner, const std::string& name) {
  const auto entries =
      body_->run(fmt::format("Describing the settings of '{}'", name),
                 admin::describe_config(body_->handle(), {static_cast<admin::ConfigKind>(owner), name}));
  if (!entries) return std::unexpected(entries.error());
  Settings settings;
  for (const admin::ConfigEntry& entry : *entries) {
    Setting& setting = settings[entry.name];
    if (entry.value) setting.value = *entry.value;
    setting.is_default = entry.source == api::ConfigSource::by_default;
    setting.is_read_only = entry.read_only;
    setting.is_sensitive = entry.sensitive;
  }
  return settings;
}

Result<void> Admin::change_settings(Owner owner, const std::string& name, const SettingChanges& changes) {
  std::vector<admin::ConfigChange> list;
  for (const auto& [key, value] : changes) list.push_back({key, value});
  return body_->run(fmt::format("Changing the settings of '{}'", name),
                    admin::alter_config(body_->handle(), {static_cast<admin::ConfigKind>(owner), name}, list));
}

}  // namespace highwater::kafka
