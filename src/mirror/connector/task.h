// The task of a mirror that keeps offsets. A Copier moves the batches on its own thread; poll() does everything else in
// short steps, and returns the mirror's state as offsets. See docs/decisions/0013-mirrors-that-keep-offsets.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "mirror/connector/admission.h"
#include "mirror/connector/group_copier.h"
#include "mirror/connector/report.h"
#include "mirror/connector/schema_copier.h"

namespace highwater::connect::offset_mirror {

class MirrorTask final : public SelfWritingSourceTask {
 public:
  static TaskResult<std::unique_ptr<SourceTask>> start(const Config& config, SourceContext& context);
  ~MirrorTask() override;

  TaskResult<> poll(SourceBatch& batch) override;
  TaskResult<> committed(std::span<const SourceOffset> offsets) override;
  void keep_alive() override;
  std::vector<SourceOffset> last_offsets() override;

 private:
  using Names = std::set<std::string>;

  // Periodic work.
  struct Job {
    Instant due_at;
    std::string error;  // of the last attempt
  };
  // The steps from the decision to end a topic's mirror up to the first write by a producer. Each may be repeated.
  enum class Step : std::uint8_t {
    look,     // at the target topic, to learn how far an earlier task came
    fence,    // change highwater.mirror, so that neither tasks nor producers can append
    record,   // read the final ends
    release,  // remove highwater.mirror, once the ends are stored
    confirm,  // wait until every leader has seen that
  };
  // What is not stored of a topic.
  struct TopicNotes {
    bool is_in_copier = false;
    bool was_missing = false;  // on the target, at the last discovery
    Step step = Step::look;
    std::string error;
    std::map<std::string, std::string> skipped_settings;
  };
  struct Promotion {
    std::map<kafka::Partition, Offset> first_ends;  // of the source
    std::int64_t end_sum = -1;                      // of its latest ends
    Instant quiet_since;
    bool is_syncing = false;  // for the last time
  };

  MirrorTask(const Config& config, KafkaSourceContext& context, Options options, mirroring::Clusters clusters,
             std::shared_ptr<mirror::CopierThread> copier, std::optional<SchemaCopier> schemas);
  MirrorState& state() { return store_.state(); }
  // The value of highwater.mirror, and what replaces it while a topic's mirror ends.
  std::string owner() const;
  std::string fenced_owner() const { return owner() + " (stopped)"; }
  Names topics_in(Phase phase) const;
  bool is_paused(const std::string& topic) const;

  // task.cc
  TaskResult<> follow_source();
  void run(Job& job, std::string_view interval_key, const std::function<TaskResult<bool>()>& work);
  void end_earlier_import();
  TaskResult<bool> sync_schemas();
  TaskResult<bool> sync_groups();
  void read_progress();
  // The partitions that were still copied when the source was asked just now.
  mirror::TopicProgress confirmed_progress();
  CopiedRanges confirmed_ranges();
  std::string_view state_name() const;
  void publish();

  // task_topics.cc
  TaskResult<> find_own_topics();
  TaskResult<> discover();
  TaskResult<> check_source_cluster(std::string& id);
  TaskResult<> check_first_start(const std::map<std::string, Result<Admitted>>& verdicts,
                                 const mirroring::FoundTopics& found);
  TaskResult<> follow_topics(const mirroring::FoundTopics& source, const mirroring::FoundTopics& target);
  void follow_topic(const std::string& name, const mirroring::FoundTopics& source,
                    const mirroring::FoundTopics& target);
  void forget_topic(const std::string& name);
  TaskResult<> create_topics();
  kafka::Result<void> prepare_topic(const std::string& name, const Admitted& admitted);
  void hand_to_copier();
  TaskResult<bool> sync_settings();
  void note_skipped_settings(const std::string& name, const kafka::Settings& source);

  // task_endings.cc
  void begin_ending(const Names& topics, Phase phase);
  bool is_promotion_wanted() const;
  TaskResult<> advance_promotion();
  Result<bool> is_source_drained(const Names& topics);
  void refuse_promotion(const std::string& reason);
  // Returns whether any topic has moved on lately.
  bool advance_endings();
  Names topics_at(Step step) const;
  void look_at(const Names& topics);
  void change_owner(const Names& topics, const std::optional<std::string>& value, Step next);
  void record_ends(const Names& topics);
  void take_back_promotion(const std::string& name, const std::string& loss);
  void confirm_release(const Names& topics);
  void finish(const std::string& name);

  const Config& config_;
  KafkaSourceContext& context_;
  const Options options_;
  mirroring::Clusters clusters_;
  StateStore store_;
  std::shared_ptr<mirror::CopierThread> copier_;
  std::shared_ptr<Report> report_;
  mirroring::SettingCopier settings_;
  std::optional<GroupCopier> groups_;
  std::optional<SchemaCopier> schemas_;

  std::map<std::string, TopicNotes> notes_;     // of the topics in the state
  std::map<std::string, Admitted> admitted_;    // but not yet in the state
  Names prepared_;                              // of those, the ones that the target has, as far as we know
  std::map<std::string, std::string> refused_;  // with the reasons
  bool has_own_topics_ = false;                 // find_own_topics() is done
  bool has_ended_import_ = false;               // of an earlier task
  bool has_discovered_ = false;
  bool is_source_up_ = false;   // and the same cluster, at the last discovery
  bool has_more_work_ = false;  // for the next poll()
  Job discovery_, setting_job_, group_job_, schema_job_, acl_job_;
  std::string settings_done_;  // the last topic of the pass so far
  Instant groups_compared_at_, schemas_synced_at_;
  std::optional<Promotion> promotion_;
  std::string promotion_obstacle_;
  bool is_promotion_decided_ = false;
  Instant ending_advanced_at_;
  std::int64_t counted_records_ = 0;
};

}  // namespace highwater::connect::offset_mirror
