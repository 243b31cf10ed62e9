// The task of a mirror that keeps offsets. A Copier moves the batches on its own thread; poll() does everything else in
// short steps, and returns the mirror's state as offsets. See docs/dev/decisions/0013-mirrors-that-keep-offsets.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "mirror/connector/admission.h"
#include "mirror/connector/connector_copier.h"
#include "mirror/connector/group_copier.h"
#include "mirror/connector/inventory_store.h"
#include "mirror/connector/report.h"
#include "mirror/connector/schema_copier.h"
#include "mirror/inventory/cuts.h"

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
    bool was_missing = false;   // on the target, at the last discovery
    bool is_copy_gone = false;  // when its mirror ended
    Step step = Step::look;
    std::string error;
    std::map<std::string, std::string> skipped_settings;
    std::string different_defaults;
    bool has_settings = false;  // this task has read them
    bool has_acls = false;      // the target had all of them at the last comparison
    std::string acl_refusal;    // why it lacks one
  };
  struct Promotion {
    // Once the records are copied, all else is copied for the last time.
    enum class Stage : std::uint8_t { drain, schemas, schema_settings, read_connectors, read_groups, commit_groups };

    std::map<kafka::Partition, Offset> first_ends;  // of the source
    std::int64_t end_sum = -1;                      // of its latest ends
    Instant quiet_since;
    Stage stage = Stage::drain;
    CopiedRanges ranges;  // of the topics to promote
    mirroring::SourceConnectors connectors;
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
  void read_progress();
  // The partitions that were still copied when the source was asked just now.
  mirror::TopicProgress confirmed_progress();
  std::string_view state_name() const;
  void publish();
  std::vector<SourceOffset> take_changes();

  // task_inventory.cc
  mirroring::TopicScope topic_scope() const;
  void copy_objects();
  TaskResult<> list_source_topics();
  mirror::TopicProgress current_progress();
  kafka::Offsets known_source_ends();
  TaskResult<bool> read_groups();
  TaskResult<bool> read_connectors();
  // Of each partition that a cut waits for: the next offset to copy, or -1.
  kafka::Offsets copied_positions(const mirror::TopicProgress& progress) const;
  TaskResult<> measure_cuts();
  void advance_cuts();
  static CopiedRanges ranges_of(const mirror::TopicProgress& progress);
  TaskResult<> sync_group_settings();
  void end_earlier_import();
  TaskResult<bool> sync_schemas();
  // Why records wait for schemas; empty if they do not.
  std::string schema_trouble() const;
  TaskResult<bool> sync_acls();
  void hold_for_acls(const std::vector<mirroring::RefusedAcl>& refused);
  bool awaits_acls(const std::string& topic) const;
  // Of the first topic that waits for its ACLs because of an error; otherwise empty.
  std::string acl_trouble() const;
  mirroring::Evidence topic_evidence() const;
  void update_inventory();
  // Whether each kind of object was read from the source, or has an error, or will not be read.
  bool has_looked_at_all() const;

  // task_topics.cc
  TaskResult<> find_own_topics();
  TaskResult<> start_again();
  TaskResult<> discover();
  void add_candidates(const mirroring::FoundTopics& source, Candidates& candidates);
  TaskResult<> check_source_cluster(std::string& id);
  TaskResult<> check_first_start(const std::map<std::string, Result<Admitted>>& verdicts,
                                 const mirroring::FoundTopics& found);
  TaskResult<> follow_topics(const mirroring::FoundTopics& source, const mirroring::FoundTopics& target);
  void follow_topic(const std::string& name, const mirroring::FoundTopics& source,
                    const mirroring::FoundTopics& target);
  void forget_topic(const std::string& name);
  // Returns whether the tail is still there.
  Result<bool> advance_cut(const std::string& name, Admitted& admitted);
  TaskResult<> create_topics();
  kafka::Result<void> prepare_topic(const std::string& name, const Admitted& admitted);
  void hand_to_copier();
  TaskResult<bool> sync_settings();
  void note_skipped_settings(const std::string& name, const kafka::Settings& source);

  // task_endings.cc
  void note_recreated(const Names& topics);
  void begin_ending(const Names& topics, Phase phase);
  bool is_promotion_wanted() const;
  TaskResult<> advance_promotion();
  Names topics_to_promote() const;
  Result<bool> is_source_drained(const Names& topics);
  TaskResult<bool> is_ready_to_promote();
  TaskResult<bool> copy_last_objects();
  TaskResult<bool> read_last_groups();
  void refuse_promotion(const std::string& reason);
  // Returns whether any topic has moved on lately.
  bool advance_endings();
  Names topics_at(Step step) const;
  void look_at(const Names& topics);
  void change_owner(const Names& topics, const std::optional<std::string>& value, Step next);
  void record_ends(const Names& topics);
  void take_back_promotion(const std::string& name, const std::string& loss);
  void confirm_release(const Names& topics);
  void finish_without_copy(const std::string& name);
  void finish(const std::string& name);

  const Config& config_;
  KafkaSourceContext& context_;
  const Options options_;
  mirroring::Clusters clusters_;
  StateStore store_;
  InventoryStore inventory_;
  std::shared_ptr<mirror::CopierThread> copier_;
  std::shared_ptr<Report> report_;
  mirroring::SettingCopier settings_;
  std::optional<GroupCopier> groups_;
  std::optional<ConnectorCopier> connectors_;  // if there is groups_
  std::optional<SchemaCopier> schemas_;

  std::map<std::string, TopicNotes> notes_;     // of the topics in the state
  std::map<std::string, Admitted> admitted_;    // but not yet in the state
  Names prepared_;                              // of those, the ones that the target has, as far as we know
  std::map<std::string, std::string> refused_;  // with the reasons
  std::map<std::string, ComparedTopic> compared_;
  bool has_own_topics_ = false;                      // find_own_topics() is done
  bool has_ended_import_ = false;                    // of an earlier task
  bool is_new_ = !store_.state().source_cluster_id;  // until the first inventory
  bool has_discovered_ = false;
  bool is_source_up_ = false;   // and the same cluster, at the last discovery
  bool has_more_work_ = false;  // for the next poll()
  Job discovery_, setting_job_, group_job_, schema_job_, acl_job_;
  Job listing_job_, connector_job_, group_setting_job_, schema_setting_job_;
  std::string settings_done_;  // the last topic of the pass so far
  Instant groups_compared_at_, schemas_synced_at_;

  // From the last listing of the source.
  std::optional<Names> source_topics_;
  Names excluded_topics_;
  std::map<std::string, std::size_t> source_partitions_;  // of the topics that match
  std::optional<mirroring::Items> group_setting_items_, acl_items_;

  mirroring::Cuts cuts_;
  Instant measure_at_;
  std::string cut_obstacle_;  // the partition that the oldest cut waits for
  bool is_cut_stopped_ = false, is_cut_overdue_ = false;
  std::string connector_commit_error_;

  std::optional<Promotion> promotion_;
  std::string promotion_obstacle_;
  bool is_promotion_decided_ = false;
  Instant ending_advanced_at_;
  std::int64_t counted_records_ = 0;
};

}  // namespace highwater::connect::offset_mirror
