#include "mirror/mirror_maker/connectors/policy.h"

#include <fmt/core.h>

namespace highwater::connect::mirror_maker {
namespace {

constexpr char default_policy[] = "org.apache.kafka.connect.mirror.DefaultReplicationPolicy";
constexpr std::string_view identity_policy = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy";
constexpr std::string_view class_key = "replication.policy.class";
constexpr std::string_view separator_key = "replication.policy.separator";
constexpr std::string_view internal_separator_key = "replication.policy.internal.topic.separator.enabled";

}  // namespace

void ReplicationPolicy::add_keys(std::vector<ConfigKey>& keys) {
  keys.insert(keys.end(), {{"source.cluster.alias", KeyType::string, unset,
                            "The alias of the source cluster. It is required, but may be empty."},
                           {"target.cluster.alias", KeyType::string, "target", "The alias of the target cluster."},
                           {class_key, KeyType::string, default_policy,
                            "How target topics are named: DefaultReplicationPolicy or IdentityReplicationPolicy."},
                           {separator_key, KeyType::string, ".",
                            "The separator between the source alias and the topic name in target topics."},
                           {internal_separator_key, KeyType::boolean, "true",
                            "Uses replication.policy.separator in the names of internal topics too."}});
}

void ReplicationPolicy::check(Config& config) {
  const std::string& name = config.text(class_key);
  if (!names_class(name, default_policy) && !names_class(name, identity_policy))
    config.reject(class_key,
                  fmt::format("Java classes cannot be loaded; use {} or {}", default_policy, identity_policy));
  constexpr std::string_view legal = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  const std::string& separator = config.text(separator_key);
  if (separator.find_first_not_of(legal) != std::string::npos)
    config.reject(separator_key, "it may contain only ASCII letters, digits, dots, underscores or hyphens");
  if (!config.has("source.cluster.alias")) config.reject("source.cluster.alias", "it is required, but may be empty");
  if (const ReplicationPolicy policy(config); separator.empty() && !policy.keeps_names() && !policy.target().empty())
    config.warn(separator_key, fmt::format("is empty, so source topics whose names begin with the target's alias {} "
                                           "are treated as replicated from the target, and are not copied",
                                           policy.target()));
  for (const char* key : {"source.cluster.alias", "target.cluster.alias"})
    if (config.text(key).size() > 200) config.reject(key, "it is longer than 200 bytes");
}

ReplicationPolicy::ReplicationPolicy(const Config& config)
    : source_(config.text("source.cluster.alias")),
      target_(config.text("target.cluster.alias")),
      separator_(config.text(separator_key)),
      internal_separator_(config.flag(internal_separator_key) ? separator_ : "."),
      keeps_names_(names_class(config.text(class_key), identity_policy) || (source_.empty() && separator_.empty())) {}

std::string ReplicationPolicy::copy_of(std::string_view topic) const {
  return has_prefixes(topic) ? fmt::format("{}{}{}", source_, separator_, topic) : std::string(topic);
}

std::optional<std::string_view> ReplicationPolicy::take_alias(std::string_view& topic) const {
  const std::size_t end = topic.find(separator_);
  if (!has_prefixes(topic) || separator_.empty() || end == std::string_view::npos ||
      end + separator_.size() == topic.size())
    return std::nullopt;
  const std::string_view alias = topic.substr(0, end);
  topic.remove_prefix(end + separator_.size());
  return alias;
}

bool ReplicationPolicy::is_heartbeats(std::string_view topic) const {
  while (take_alias(topic)) {
  }
  // Without a separator, Apache's does not recognize them either. A copy that keeps its name would return forever.
  return topic == heartbeats_topic && !separator_.empty();
}

bool ReplicationPolicy::may_copy(std::string_view topic) const {
  const std::string suffix = internal_separator_ + "internal";
  if (topic.starts_with("__") || topic.starts_with('.') || (topic.starts_with("mm2") && topic.ends_with(suffix)) ||
      topic.ends_with(internal_separator_ + "checkpoints" + suffix))
    return false;
  if (separator_.empty() && (keeps_names_ || target_.empty())) return true;
  // Unlike Apache's, this also finds an alias that contains the separator.
  const std::string from_target = target_ + separator_;
  do {
    if (has_prefixes(topic) && topic.starts_with(from_target) && topic != from_target) return false;
  } while (take_alias(topic));
  return true;
}

std::string ReplicationPolicy::checkpoints_topic() const {
  return fmt::format("{0}{1}checkpoints{1}internal", source_, internal_separator_);
}

std::string ReplicationPolicy::offset_syncs_topic(std::string_view alias) const {
  return fmt::format("mm2-offset-syncs{1}{0}{1}internal", alias, internal_separator_);
}

}  // namespace highwater::connect::mirror_maker
