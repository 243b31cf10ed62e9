#include "mirror/clusters/topics.h"

#include <fmt/core.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/uuid.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/error_code.h"

namespace highwater::connect::mirroring {
namespace {

using api::ErrorCode;

constexpr std::string_view policy_key = "cleanup.policy";
constexpr std::string_view retention_keys[] = {"retention.ms", "retention.bytes"};

bool has_code(const kafka::Error& error, ErrorCode code) { return error.code == api::wire_code(code); }

bool blames_setting(const kafka::Error& error) {
  return has_code(error, ErrorCode::invalid_config) || has_code(error, ErrorCode::policy_violation) ||
         has_code(error, ErrorCode::invalid_request);
}

bool decides_what_is_kept(std::string_view key) {
  return key == policy_key || std::ranges::count(retention_keys, key) > 0;
}

std::string value_of(const kafka::Settings& settings, std::string_view key) {
  const auto found = settings.find(std::string(key));
  return found == settings.end() ? "" : found->second.value.value_or("");
}

std::int64_t retention_limit(const kafka::Settings& settings, std::string_view key) {
  const std::int64_t limit = whole_number<std::int64_t>(value_of(settings, key)).value_or(-1);
  return limit < 0 ? INT64_MAX : limit;
}

kafka::Config values_of(const kafka::SettingChanges& changes) {
  kafka::Config values;
  for (const auto& [key, value] : changes)
    if (value) values.emplace(key, *value);
  return values;
}

std::optional<LossySetting> first_loss(const kafka::Settings& source, const kafka::Settings& copy,
                                       const std::function<bool(const LossySetting&)>& counts) {
  const std::string policy = value_of(copy, policy_key);
  std::vector<std::string> keys;
  for (const std::string_view cleanup : {"delete", "compact"})
    if (policy.contains(cleanup) && !value_of(source, policy_key).contains(cleanup)) keys.emplace_back(policy_key);
  for (const std::string_view key : retention_keys)
    if (policy.contains("delete") && retention_limit(copy, key) < retention_limit(source, key)) keys.emplace_back(key);
  for (const std::string& key : keys) {
    LossySetting loss{
        key, copy.at(key).source != kafka::SettingSource::topic,
        fmt::format("it has {0}={1}, but the original has {0}={2}", key, value_of(copy, key), value_of(source, key))};
    if (counts(loss)) return loss;
  }
  return std::nullopt;
}

auto acl_order(const kafka::Acl& acl) {
  return std::tie(acl.resource, acl.name, acl.pattern, acl.principal, acl.host, acl.operation, acl.permission);
}

// A request reports only its first refusal, so then each ACL is sent alone.
TaskResult<std::vector<RefusedAcl>> create_each(kafka::Admin& target, const std::vector<kafka::Acl>& acls) {
  std::vector<RefusedAcl> refused;
  const auto together = acls.empty() ? kafka::Result<void>() : target.create_acls(acls);
  if (together) return refused;
  const bool refuses_all = is_denied(together.error()) || has_code(together.error(), ErrorCode::security_disabled);
  for (const kafka::Acl& acl : acls) {
    const auto created = refuses_all || may_pass(together.error()) ? together : target.create_acls({acl});
    if (created) continue;
    if (may_pass(created.error())) return cluster_error(Side::target, created.error());
    refused.push_back({acl, cluster_error(Side::target, created.error()).error()});
  }
  return refused;
}

}  // namespace

FoundTopic FoundTopic::of(const kafka::TopicFacts& facts) {
  return {facts.id == Uuid().to_text() ? "" : facts.id, static_cast<std::int32_t>(facts.partitions.size())};
}

kafka::Result<FoundTopics> find_topics(kafka::Admin& admin, const std::function<bool(const std::string&)>& is_wanted) {
  HW_ASSIGN(const kafka::Metadata metadata, admin.describe_all_topics());
  FoundTopics found;
  for (const auto& [name, topic] : metadata.topics) {
    if (!is_wanted(name) || (!topic && is_missing_topic(topic.error()))) continue;
    if (!topic) return std::unexpected(topic.error());
    if (!topic->is_internal) found[name] = FoundTopic::of(*topic);
  }
  return found;
}

kafka::Result<std::set<std::string>> find_hidden_topics(kafka::Admin& admin, const std::set<std::string>& unlisted) {
  std::set<std::string> hidden;
  if (unlisted.empty()) return hidden;
  HW_ASSIGN(const kafka::Metadata metadata, admin.describe_topics(unlisted));
  for (const auto& [name, topic] : metadata.topics)
    if (!topic && is_denied(topic.error())) hidden.insert(name);
  return hidden;
}

kafka::Result<void> ensure_compacted_topic(kafka::Admin& admin, const std::string& name, std::int64_t replicas) {
  if (admin.describe_topic(name)) return {};
  auto created = admin.create_topic({name, 1, static_cast<std::int16_t>(replicas), {{"cleanup.policy", "compact"}}});
  if (!created && has_code(created.error(), ErrorCode::topic_already_exists)) return {};
  return created;
}

void add_setting_keys(std::vector<ConfigKey>& keys) {
  keys.insert(
      keys.end(),
      {{"config.properties.exclude", KeyType::list,
        "follower.replication.throttled.replicas, leader.replication.throttled.replicas, "
        "message.timestamp.difference.max.ms, log.message.timestamp.before.max.ms, log.message.timestamp.after.max.ms, "
        "message.timestamp.type, unclean.leader.election.enable, min.insync.replicas",
        "Regular expressions for the topic settings that are not copied."},
       older_key("config.properties.blacklist", "config.properties.exclude"),
       {"use.defaults.from", KeyType::string, "target",
        "The cluster whose default topic settings apply to the target topics.", "target,source"},
       refused_key("config.property.filter.class", "Java classes cannot be loaded; use config.properties.exclude.",
                   "org.apache.kafka.connect.mirror.DefaultConfigPropertyFilter")});
}

bool is_local_setting(const std::string& key) {
  return key.starts_with("remote.") || key.starts_with("local.retention.") || key.ends_with(".throttled.replicas") ||
         key == "min.insync.replicas" || key == "unclean.leader.election.enable";
}

SettingCopier::SettingCopier(const Config& config, kafka::Admin& target,
                             std::function<bool(const std::string&)> also_excluded)
    : target_(&target),
      filter_(NameFilter::all_but(config, "config.properties.exclude")),
      also_excluded_(std::move(also_excluded)),
      uses_source_defaults_(config.text("use.defaults.from") == "source") {}

bool SettingCopier::is_copied(const std::string& key) const {
  return !key.starts_with("highwater.mirror") && filter_.matches(key) && !(also_excluded_ && also_excluded_(key));
}

// A key without a value takes the target's default.
kafka::SettingChanges SettingCopier::wanted(const kafka::Settings& source) const {
  kafka::SettingChanges changes;
  for (const auto& [key, setting] : source) {
    if (setting.is_sensitive || !is_copied(key)) continue;
    // Managed services mark settings as read-only that still decide what the topic keeps.
    if (setting.is_read_only && !decides_what_is_kept(key)) continue;
    const bool is_default = setting.is_default || setting.source == kafka::SettingSource::file;
    // Whether a topic is compacted is never left to the target's default.
    if (!is_default || uses_source_defaults_ || key == policy_key) {
      changes[key] = setting.value;
    } else if (setting.is_default) {
      changes[key] = std::nullopt;
    }
  }
  std::erase_if(changes, [&](const auto& entry) { return unknown_keys_.contains(entry.first); });
  return changes;
}

// Adds one setting at a time, because some are valid only beside others.
kafka::Result<kafka::SettingChanges> SettingCopier::accepted_part(const kafka::SettingChanges& changes,
                                                                  const Validate& validate) {
  kafka::SettingChanges accepted = changes;
  std::erase_if(accepted, [](const auto& entry) { return !decides_what_is_kept(entry.first); });
  HW_TRY(validate(accepted));
  for (const auto& [key, value] : changes) {
    if (!accepted.emplace(key, value).second) continue;
    const auto valid = validate(accepted);
    if (valid) continue;
    if (!blames_setting(valid.error())) return std::unexpected(valid.error());
    accepted.erase(key);
    // Foreign text: Kafka's brokers answer INVALID_CONFIG to an unknown key and to a bad value.
    if (valid.error().text.contains("Unknown topic config")) unknown_keys_.insert(key);
    const std::string text = key + "=" + value.value_or("");
    if (refused_.insert(text).second) newly_refused_.push_back(text);
  }
  return accepted;
}

kafka::Result<void> SettingCopier::create(kafka::NewTopic topic, const kafka::Settings& source) {
  const kafka::Config own = topic.settings;
  const auto with = [&](const kafka::SettingChanges& changes) -> const kafka::NewTopic& {
    topic.settings = own;
    topic.settings.merge(values_of(changes));
    return topic;
  };
  kafka::SettingChanges changes = wanted(source);
  std::erase_if(changes, [](const auto& entry) { return !entry.second; });
  auto created = target_->create_topic(with(changes));
  if (created || !blames_setting(created.error())) return created;
  HW_ASSIGN(changes, accepted_part(changes, [&](const auto& part) { return target_->validate_topic(with(part)); }));
  return target_->create_topic(with(changes));
}

kafka::Result<bool> SettingCopier::update(const std::string& topic, const kafka::Settings& source,
                                          const kafka::Settings& current) {
  kafka::SettingChanges changes = wanted(source);
  std::erase_if(changes, [&](const auto& entry) {
    const auto found = current.find(entry.first);
    if (entry.second) return found != current.end() && found->second.value == entry.second;
    return found == current.end() || found->second.source != kafka::SettingSource::topic;
  });
  if (changes.empty()) return false;
  const auto changed = target_->change_settings(kafka::Owner::topic, topic, changes);
  if (changed) return true;
  if (!blames_setting(changed.error())) return std::unexpected(changed.error());
  HW_ASSIGN(changes, accepted_part(changes, [&](const kafka::SettingChanges& part) {
              return part.empty() ? kafka::Result<void>()
                                  : target_->validate_settings(kafka::Owner::topic, topic, part);
            }));
  if (changes.empty()) return false;
  HW_TRY(target_->change_settings(kafka::Owner::topic, topic, changes));
  return true;
}

std::optional<LossySetting> SettingCopier::find_lossy_setting(const kafka::Settings& source,
                                                              const kafka::Settings& current) const {
  const kafka::Config values = values_of(wanted(source));
  return first_loss(source, current, [&](const LossySetting& loss) { return values.contains(loss.key); });
}

std::optional<LossySetting> SettingCopier::find_lossy_default(const kafka::Settings& source,
                                                              const kafka::Settings& current) const {
  const kafka::SettingChanges changes = wanted(source);
  return first_loss(source, current, [&](const LossySetting& loss) {
    const auto change = changes.find(loss.key);
    const bool stays = change == changes.end() || (!change->second && loss.is_default);
    return stays && source.contains(loss.key) && is_copied(loss.key);
  });
}

std::string SettingCopier::describe_different_defaults(const kafka::Settings& source,
                                                       const kafka::Settings& current) const {
  const auto is_inherited = [](const kafka::Setting& one) {
    return one.value && one.source != kafka::SettingSource::topic;
  };
  const kafka::Config copied = values_of(wanted(source));
  std::string text;
  for (const auto& [key, original] : source) {
    const auto copy = current.find(key);
    if (copy == current.end() || copied.contains(key) || !is_inherited(original) || !is_inherited(copy->second) ||
        original.value == copy->second.value)
      continue;
    text +=
        fmt::format("{}{} is {} on the source, and {} on the target",
                    text.empty() ? "The brokers' defaults differ: " : "; ", key, *original.value, *copy->second.value);
  }
  return text;
}

std::vector<std::string> SettingCopier::take_newly_refused() { return std::exchange(newly_refused_, {}); }

TaskResult<std::vector<kafka::Acl>> list_source_acls(kafka::Admin& source) {
  auto acls = source.list_acls();
  if (!acls && has_code(acls.error(), ErrorCode::security_disabled)) return std::vector<kafka::Acl>();
  if (!acls) return cluster_error(Side::source, acls.error());
  return std::move(*acls);
}

TaskResult<std::vector<kafka::Acl>> find_missing_acls(kafka::Admin& target, std::vector<kafka::Acl> wanted) {
  if (wanted.empty()) return wanted;
  auto present = target.list_acls();
  if (!present) return cluster_error(Side::target, present.error());
  const auto less = [](const kafka::Acl& a, const kafka::Acl& b) { return acl_order(a) < acl_order(b); };
  std::ranges::sort(*present, less);
  std::ranges::sort(wanted, less);
  wanted.erase(std::ranges::unique(wanted).begin(), wanted.end());
  std::erase_if(wanted, [&](const kafka::Acl& acl) { return std::ranges::binary_search(*present, acl, less); });
  return wanted;
}

bool acl_covers(const kafka::Acl& acl, std::string_view name) {
  return acl.pattern == kafka::Acl::Pattern::prefixed ? name.starts_with(acl.name)
                                                      : acl.name == "*" || acl.name == name;
}

TaskResult<std::vector<RefusedAcl>> create_acls(kafka::Admin& target, const std::vector<kafka::Acl>& acls) {
  std::vector<kafka::Acl> denials, permissions;
  for (const kafka::Acl& acl : acls)
    if (acl.permission == kafka::Acl::Permission::deny) denials.push_back(acl);
  HW_ASSIGN(std::vector<RefusedAcl> refused, create_each(target, denials));
  std::vector<RefusedAcl> withheld;
  for (const kafka::Acl& acl : acls) {
    if (acl.permission == kafka::Acl::Permission::deny) continue;
    // No permission may be in force without the denials that limit it.
    const auto limit = std::ranges::find_if(refused, [&acl](const RefusedAcl& denial) {
      return denial.acl.resource == acl.resource &&
             (acl_covers(denial.acl, acl.name) || acl_covers(acl, denial.acl.name));
    });
    if (limit == refused.end()) permissions.push_back(acl);
    if (limit != refused.end()) withheld.push_back({acl, limit->error});
  }
  HW_ASSIGN(const std::vector<RefusedAcl> others, create_each(target, permissions));
  refused.insert(refused.end(), withheld.begin(), withheld.end());
  refused.insert(refused.end(), others.begin(), others.end());
  return refused;
}

}  // namespace highwater::connect::mirroring
