// Finds the topics of which a task copies partitions, and keeps their copies on the target: topics, partitions,
// settings and ACLs. No record is written to a topic before it is listed as ready here.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "mirror/clusters/topics.h"
#include "mirror/machine/source_topic.h"
#include "mirror/mirror_maker/connectors/formats.h"
#include "mirror/mirror_maker/connectors/tasks.h"

namespace highwater::connect::mirror_maker {

struct ReadyTopic {
  std::string id, copy_id;
  std::int32_t partitions = 0;  // that both have
  std::optional<mirror::Compaction> compaction;
  bool keeps_all = false;  // the original's own settings say that it is not compacted

  bool operator==(const ReadyTopic&) const = default;
};

// An empty id is unknown.
inline bool ids_differ(const std::string& id, const std::string& other) {
  return !id.empty() && !other.empty() && id != other;
}

class Copies {
 public:
  // The arguments outlive the object.
  Copies(const Config& config, KafkaSourceContext& context, mirroring::Clusters& clusters);

  // Blocks for about step_ms, or for one request. Returns whether ready() has changed.
  TaskResult<bool> advance();
  Milliseconds time_left() const;
  // Compares the known topics with both clusters within that time.
  void check_within(std::int64_t delay_ms);
  // Tells from which original a copy has records.
  void note_position(const kafka::Partition& partition, const CopyPosition& position);

  // By the name of the original.
  const std::map<std::string, ReadyTopic>& ready() const { return ready_; }
  const std::map<std::string, std::string>& problems() const { return problems_; }
  // Why the last request to a cluster failed; empty if it did not.
  const std::string& outage() const { return outage_; }
  bool has_partition(const std::string& topic, std::int32_t index) const;

 private:
  using SettingsResult = kafka::Result<kafka::Settings>;

  // The ids of an original and of a copy that may have its records.
  struct Origin {
    std::string id, copy_id;
    std::int64_t partition = 0;

    auto operator<=>(const Origin&) const = default;
  };

  void note_offsets(const std::vector<SourceOffset>& offsets);
  bool is_copied(const std::string& topic) const;
  TaskResult<> work();
  TaskResult<> list_topics();
  // Those that were copied before, and that the source does not list now.
  std::set<std::string> unlisted_topics(const mirroring::FoundTopics& listed) const;
  TaskResult<> prepare_some();
  // Each returns whether the copy may receive records.
  TaskResult<bool> create(const std::string& topic, const SettingsResult& original);
  TaskResult<bool> adjust(const std::string& topic, const SettingsResult& original, const SettingsResult& current);
  bool judge_unsynced(const std::string& topic, const mirroring::LossySetting& loss);
  void warn_of_loss(const std::string& topic, const mirroring::LossySetting& loss);
  // Whether the copy has records of a deleted topic with the original's name.
  TaskResult<bool> holds_former_topic(const std::string& topic);
  TaskResult<> admit(const std::set<std::string>& topics, const kafka::Results<std::string, kafka::Settings>& originals,
                     const kafka::Results<std::string, kafka::Settings>& copies);
  TaskResult<> note_problem(const std::string& topic, Side side, const kafka::Error& error);
  void set_ready(const std::string& topic, std::optional<ReadyTopic> ready);
  void warn_once(const std::string& topic, const std::string& text);
  void report_acls(const TaskError& error);
  // Creates the denials of these topics. Returns the topics that lack one, and are no longer ready.
  TaskResult<std::set<std::string>> copy_denials(const std::set<std::string>& topics);
  TaskResult<> sync_acls();
  TaskResult<> copy_acls();
  std::vector<kafka::Acl> translate(std::vector<kafka::Acl> originals, const std::set<std::string>& topics) const;

  KafkaSourceContext& context_;
  mirroring::Clusters& clusters_;
  const ReplicationPolicy policy_;
  const mirroring::NameFilter filter_;
  const bool copies_heartbeats_, is_tolerant_;
  const std::int16_t replicas_;
  mirroring::SettingCopier settings_;
  Schedule refresh_, sync_settings_, sync_acls_;
  bool has_listed_ = false;
  bool has_changed_ = false;
  bool has_warned_of_defaults_ = false;
  std::int64_t announce_at_ms_ = 0;  // while more topics are pending
  std::int64_t check_at_ms_ = 0;
  std::int64_t resume_at_ms_ = 0;  // after an outage

  mirroring::FoundTopics originals_;
  mirroring::FoundTopics copies_;  // by their own names
  std::set<std::string> hidden_;   // originals that have a copy, and may no longer be described
  std::set<std::string> pending_;  // of originals_, to create or adjust
  std::map<std::string, ReadyTopic> ready_;
  std::map<std::string, std::string> problems_, warnings_;
  std::map<std::string, std::set<Origin>> origins_;  // also of originals that are deleted
  std::map<std::string, std::string> last_ids_;      // of the originals, when their settings were compared
  std::string outage_;
};

}  // namespace highwater::connect::mirror_maker
