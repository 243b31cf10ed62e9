#include "cli/tiered/newer_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "broker/recovery/bucket/outdated_topic.h"
#include "client/admin/topics.h"
#include "common/foundation/base/try.h"

namespace highwater::tools::tiered {
namespace {

// The saved state alone does not tell, since it outlasts a disabling for a while.
Result<bool> has_later_uploads(const Command& command, const SavedTopic& saved, const LiveTopic& live) {
  if (saved.partitions > live.partitions) return true;
  PartitionNames names;
  for (std::int32_t index = 0; index < live.partitions; ++index) names.insert({saved.name, index});
  for (const auto& [name, log] : find_live_logs(command.session, names, admin::Leaderless::wait)) {
    const auto state =
        command.session.wait(read_saved_partition(command.bucket, command.bucket.prefix(), {live.id, name.index}));
    if (!state && !engine::is_lost(state.error())) return failure(state.error().text);
    if (log && state && state->has_value() && (*state)->uploaded_end > log->end) return true;
  }
  return false;
}

Result<void> alter_topic(const Command& command, const std::string& topic,
                         const std::vector<admin::ConfigChange>& changes) {
  if (changes.empty()) return {};
  const admin::ConfigResource resource{admin::ConfigKind::topic, topic};
  return as_result(command.session.call("incrementalAlterConfigs",
                                        admin::alter_config(command.session.admin(), resource, changes), topic));
}

}  // namespace

std::string NewerSettings::text() const {
  std::vector<std::string> parts;
  if (partitions.has_value()) parts.push_back(fmt::format("{} partitions", *partitions));
  for (const auto* changes : {&needed, &others})
    for (const admin::ConfigChange& change : *changes)
      parts.push_back(change.value.has_value() ? fmt::format("{}={}", change.key, *change.value) : "no " + change.key);
  return fmt::format("{}", fmt::join(parts, ", "));
}

Result<NewerSettings> find_newer_settings(const Command& command, const SavedTopic& saved, const LiveTopic& live,
                                          ForeignClaims foreign_claims) {
  NewerSettings newer{saved.name};
  if (!live.is_tiered) {
    HW_ASSIGN(const bool became_tiered, has_later_uploads(command, saved, live));
    if (!became_tiered) return newer;
    newer.needed.push_back({"remote.storage.enable", "true"});
  }
  if (saved.partitions > live.partitions) newer.partitions = saved.partitions;
  if (!saved.description.has_value()) return newer;
  const configs::ConfigMap& settings = saved.description->settings;
  const admin::ConfigResource resource{admin::ConfigKind::topic, saved.name};
  HW_ASSIGN(const admin::ConfigEntries entries,
            as_result(command.session.call("describeConfigs", admin::describe_config(command.session.admin(), resource),
                                           resource.name)));
  const auto policy = std::ranges::find(entries, "cleanup.policy", &admin::ConfigEntry::name);
  const bool deletes = policy == entries.end() || policy->value.value_or("").contains("delete");
  for (const admin::ConfigEntry& entry : entries) {
    const auto wanted = settings.find(entry.name);
    if (std::ranges::count(engine::retention_keys, entry.name) > 0) {
      const std::int64_t present = configs::parse_integer(entry.value.value_or("")).value_or(-1);
      if (deletes && engine::retains_more(*saved.description, entry.name, present))
        newer.needed.push_back({entry.name, wanted->second});
    } else if (entry.name == "remote.storage.enable" || entry.name.ends_with(".throttled.replicas")) {
      continue;
    } else if (wanted != settings.end()) {
      if (entry.value != wanted->second) newer.others.push_back({entry.name, wanted->second});
    } else if (entry.source == api::ConfigSource::topic) {
      newer.others.push_back({entry.name, std::nullopt});
    }
  }
  if (!newer.costs_records() && foreign_claims == ForeignClaims::none) newer.others.clear();
  return newer;
}

Result<std::string> describe_replaced_settings(const Command& command, SavedTopic saved, const LiveTopic& live) {
  const std::string key =
      fmt::format("{}{}{}/replaced", command.bucket.prefix(), engine::saved_topics_folder, live.id.to_text());
  const auto text = command.session.wait(engine::read_whole_object(command.bucket.store(), key));
  if (!text && !engine::is_lost(text.error())) return failure(text.error().text);
  auto replaced = engine::parse_saved_partition(text.value_or(std::nullopt).value_or(""));
  if (!replaced || !live.is_tiered) return std::string();
  saved.partitions = replaced->partitions;
  saved.description = std::move(*replaced);
  HW_ASSIGN(const NewerSettings other, find_newer_settings(command, saved, live, ForeignClaims::some));
  return other.text();
}

// The leaders go on once the last of the needed changes is made, and then save the topic's state again.
Result<void> apply_newer_settings(const Command& command, const NewerSettings& newer) {
  std::vector<admin::ConfigChange> all = newer.needed;
  all.insert(all.end(), newer.others.begin(), newer.others.end());
  Result<void> with_others = alter_topic(command, newer.topic, all);
  if (!with_others && !newer.others.empty()) {
    HW_TRY(alter_topic(command, newer.topic, newer.needed));
  } else {
    HW_TRY(with_others);
  }
  if (newer.partitions.has_value())
    HW_TRY(as_result(command.session.call(
        "createPartitions", admin::create_partitions(command.session.admin(), newer.topic, *newer.partitions),
        newer.topic)));
  for (Attempts attempts = command.session.attempts(); newer.costs_records();) {
    HW_ASSIGN(const LiveTopics live, find_live_topics(command.session));
    const auto topic = live.find(newer.topic);
    if (topic != live.end() && topic->second.is_tiered && topic->second.partitions >= newer.partitions.value_or(0))
      break;
    if (!attempts.again()) return failure("the brokers do not show the changes yet; run the command again");
  }
  return with_others;
}

}  // namespace highwater::tools::tiered
