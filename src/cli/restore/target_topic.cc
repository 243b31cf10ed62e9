#include "cli/restore/target_topic.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "cli/tiered/commands.h"
#include "client/admin/configs.h"
#include "client/admin/groups.h"
#include "client/admin/share_groups.h"
#include "client/admin/validation.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/mirror.h"
#include "common/protocol/api/restore_lock.h"

namespace highwater::tools::topic_restore {
namespace {

// Nothing while the broker that answers does not know the topic.
Result<std::optional<ExistingTopic>> describe_existing(Session& session, const std::string& name) {
  HW_ASSIGN(const admin::Metadata metadata,
            tiered::as_result(
                session.call("describeTopics", admin::fetch_metadata(session.admin(), admin::TopicNames{name}))));
  const auto& topic = metadata.topics.at(name);
  const admin::ConfigResource resource{admin::ConfigKind::topic, name};
  const auto entries =
      session.wait(admin::describe_config(session.admin(), resource, {{std::string(api::mirror_topic_key)}}));
  if (const admin::Error* error = !topic ? &topic.error() : !entries ? &entries.error() : nullptr) {
    if (error->is(api::ErrorCode::unknown_topic_or_partition)) return std::nullopt;
    return std::unexpected(tiered::failure_of(session.refusal(*error, "describeTopics", name)));
  }
  ExistingTopic existing{topic->id, static_cast<std::int32_t>(topic->partitions.size()), ""};
  for (const admin::ConfigEntry& entry : *entries)
    if (entry.name == api::mirror_topic_key) existing.mirror = entry.value.value_or("");
  return existing;
}

}  // namespace

std::string lock_text(const Uuid& original, std::uint32_t checksum) {
  return fmt::format("{}{} {}", api::restore_lock_prefix, original.to_text(), checksum);
}

std::optional<Uuid> original_in_lock(std::string_view value) {
  if (!value.starts_with(api::restore_lock_prefix)) return std::nullopt;
  value.remove_prefix(api::restore_lock_prefix.size());
  return Uuid::from_text(value.substr(0, value.find(' ')));
}

Result<std::optional<ExistingTopic>> find_existing(Session& session, const std::string& name) {
  const admin::NewTopic probe{name, 1, 1};
  for (Attempts attempts = session.attempts();;) {
    const auto valid = session.call("createTopics", admin::validate_new_topic(session.admin(), probe), name);
    // A policy may refuse the probe. The creation itself says what is wrong.
    if (valid || valid.error().code == api::ErrorCode::policy_violation) return std::nullopt;
    if (valid.error().code != api::ErrorCode::topic_already_exists)
      return std::unexpected(tiered::failure_of(valid.error()));
    HW_ASSIGN(auto existing, describe_existing(session, name));
    if (existing.has_value()) return existing;
    if (!attempts.again()) return failure(fmt::format("Topic '{}' exists, but is not in the brokers' metadata", name));
  }
}

Result<void> set_lock(Session& session, const std::string& name, std::optional<std::string> lock,
                      std::vector<admin::ConfigChange> changes) {
  const admin::ConfigResource resource{admin::ConfigKind::topic, name};
  changes.push_back({std::string(api::mirror_topic_key), std::move(lock)});
  return tiered::as_result(
      session.call("incrementalAlterConfigs", admin::alter_config(session.admin(), resource, changes), resource.name));
}

Result<std::set<std::string>> find_active_groups(Session& session, std::set<std::string> groups,
                                                 const std::set<std::string>& share_groups) {
  std::set<std::string> active;
  const auto add = [&](const std::string& group, const auto& description) -> Result<void> {
    if (description && !description->members.empty()) active.insert(group);
    if (description || description.error().is(api::ErrorCode::group_id_not_found)) return {};
    return failure(fmt::format("Group {} cannot be described: {}", group,
                               tiered::failure_of(session.refusal(description.error(), "describeGroups")).text));
  };
  for (const std::string& group : share_groups)
    HW_TRY(add(group, session.wait(admin::describe_share_group(session.admin(), group))));
  if (groups.empty()) return active;
  for (const auto& [group, description] : session.wait(admin::describe_groups(session.admin(), std::move(groups))))
    HW_TRY(add(group, description));
  return active;
}

}  // namespace highwater::tools::topic_restore
