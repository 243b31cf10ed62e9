// Finds topics, and copies their settings and ACLs. All calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "mirror/clusters/clusters.h"
#include "mirror/clusters/filters.h"

namespace highwater::connect::mirroring {

struct FoundTopic {
  std::string id;  // empty before Kafka 2.8
  std::int32_t partitions = 0;

  static FoundTopic of(const kafka::TopicFacts& facts);
  bool operator==(const FoundTopic&) const = default;
};
using FoundTopics = std::map<std::string, FoundTopic>;

// The topics that the client may describe, without Kafka's own. Fails unless every wanted one was described.
kafka::Result<FoundTopics> find_topics(kafka::Admin& admin, const std::function<bool(const std::string&)>& is_wanted);
// Of the topics that find_topics() has left out, those that the user may not describe. They may exist or not.
kafka::Result<std::set<std::string>> find_hidden_topics(kafka::Admin& admin, const std::set<std::string>& unlisted);

// Creates a compacted topic with one partition. If it exists, that needs no right to create topics.
kafka::Result<void> ensure_compacted_topic(kafka::Admin& admin, const std::string& name, std::int64_t replicas);

// Adds config.properties.exclude, its older spelling, use.defaults.from and the filter's class.
void add_setting_keys(std::vector<ConfigKey>& keys);

// Settings that describe one cluster's brokers or storage. A mirror that keeps offsets never copies them.
bool is_local_setting(const std::string& key);
// They decide which records are kept or accepted, so it copies them even if they are the source's defaults.
inline constexpr const char* pinned_settings[] = {"cleanup.policy",        "retention.ms",          "retention.bytes",
                                                  "delete.retention.ms",   "min.compaction.lag.ms", "max.message.bytes",
                                                  "message.timestamp.type"};

// By which a copy removes records that its original keeps.
struct LossySetting {
  std::string key;
  bool is_default = false;  // the copy does not set it
  std::string text;         // with both values
};

// Gives topics the settings of their originals. A setting that the target refuses is left out, unless it decides which
// records are kept: then the call fails. highwater.mirror* is never copied or removed.
class SettingCopier {
 public:
  // `target` outlives the object. `also_excluded` may be empty.
  SettingCopier(const Config& config, kafka::Admin& target, std::function<bool(const std::string&)> also_excluded = {});

  // topic.settings override those of the source. A count of replicas of -1 is the broker's default. An existing topic
  // fails with TOPIC_ALREADY_EXISTS.
  kafka::Result<void> create(kafka::NewTopic topic, const kafka::Settings& source);
  // Changes only what differs. `current` are the copy's settings. Returns whether anything changed.
  kafka::Result<bool> update(const std::string& topic, const kafka::Settings& source, const kafka::Settings& current);
  // Among the settings that update() would give the copy.
  std::optional<LossySetting> find_lossy_setting(const kafka::Settings& source, const kafka::Settings& current) const;
  // Among those that update() leaves alone because they are defaults of the source, and that are not excluded.
  std::optional<LossySetting> find_lossy_default(const kafka::Settings& source, const kafka::Settings& current) const;
  // A sentence with the settings that neither topic has set, that are not copied, and whose values differ; or empty.
  std::string describe_different_defaults(const kafka::Settings& source, const kafka::Settings& current) const;

  // KEY=VALUE, of all topics so far.
  const std::set<std::string>& refused() const { return refused_; }
  // Those that the last call of this function has not returned.
  std::vector<std::string> take_newly_refused();

 private:
  using Validate = std::function<kafka::Result<void>(const kafka::SettingChanges&)>;

  bool is_copied(const std::string& key) const;
  kafka::SettingChanges wanted(const kafka::Settings& source) const;
  kafka::Result<kafka::SettingChanges> accepted_part(const kafka::SettingChanges& changes, const Validate& validate);

  kafka::Admin* target_;
  NameFilter filter_;
  std::function<bool(const std::string&)> also_excluded_;
  bool uses_source_defaults_ = false;
  std::set<std::string> refused_;
  std::set<std::string> unknown_keys_;  // to the target, so they are not tried again
  std::vector<std::string> newly_refused_;
};

// Whether the ACL's pattern matches the resource of that name.
bool acl_covers(const kafka::Acl& acl, std::string_view name);
// A source without an authorizer has none.
TaskResult<std::vector<kafka::Acl>> list_source_acls(kafka::Admin& source);
// Those of `wanted` that the target lacks, each once.
TaskResult<std::vector<kafka::Acl>> find_missing_acls(kafka::Admin& target, std::vector<kafka::Acl> wanted);

struct RefusedAcl {
  kafka::Acl acl;
  TaskError error;
};
// Returns those that the target refuses, and the permissions that a refused denial would have limited. After an error,
// some of the ACLs may exist.
TaskResult<std::vector<RefusedAcl>> create_acls(kafka::Admin& target, const std::vector<kafka::Acl>& acls);

}  // namespace highwater::connect::mirroring
