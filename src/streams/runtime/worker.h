// One member of the group and its tasks, from joining until it stops or fails. After a failure, everything that was not
// committed is discarded with this object, and a new one continues from the checkpoints and changelogs.
//
// A rebalance commits and suspends all tasks. Those that return to this worker keep their caches. An idle worker runs
// again only when a consumer wakes it, or at the deadline of work that is pending.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/internal/read_turn.h"
#include "streams/runtime/cut_log.h"
#include "streams/runtime/group_link.h"
#include "streams/runtime/interval_timer.h"
#include "streams/runtime/job_runner.h"
#include "streams/runtime/key_placement.h"
#include "streams/runtime/restorer.h"
#include "streams/runtime/stage_cut.h"
#include "streams/runtime/subtopology_progress.h"
#include "streams/runtime/task_alignment.h"
#include "streams/runtime/task_output.h"

namespace highwater::streams {

class Worker final : public Job {
 public:
  Worker(Instance& instance, JobRunner& runner, std::int64_t index);
  ~Worker() override;

  Result<Milliseconds> step() override;
  Result<void> finish() override;

 private:
  using Role = TaskStatus::Role;
  struct Closing {
    std::int64_t limit;
    std::int64_t due;  // max.task.idle.ms after the writers had reached it
  };
  struct OwnedTask {
    std::unique_ptr<TaskOutput> output;
    std::shared_ptr<SharedTask> shared;
    TaskInputs inputs;
    std::optional<std::int64_t> idle_at;     // when to close its windows, unless a record comes
    std::optional<std::int64_t> blocked_at;  // since then it has records, and processes none
    std::int64_t stalled_at = 0;             // since then the cause has been at stalled_offset
    std::int64_t stalled_offset = -1;
    std::optional<Closing> closing;
    std::int64_t clock_followed_at = 0;  // wall clock
    Positions kept;    // stored with each commit: what it has read of deleted topics, in case they are restored
    std::string note;  // of its last statement
    kafka::Offsets shared_ends;  // of the inputs that were restored since its last commit; see InputStart
    Cut whole;                   // whose result it has, unless it is changing that
    Cut stated;                  // the same at its last commit
  };
  // What the tasks of a subtopology share.
  struct Part {
    TaskAlignment alignment;
    SinkSpread spread;
    std::optional<SubtopologyProgress> progress;  // set while a task is active
    bool has_writers = false;                     // one of its inputs has
    std::int64_t observed_at = 0;
    StageCut cut;
  };

  // Keeps the first error, which ends the worker.
  template <class T>
  bool ok(const Result<T>& result) {
    if (!result && result_) result_ = std::unexpected(result.error());
    return result_.has_value();
  }
  bool ok() const { return result_.has_value(); }
  // Then nothing is processed, and no timeout runs.
  bool is_held() const { return is_paused_ || marks_since_ || turn_state_ == client::ReadTurn::State::waiting; }
  bool follows_cuts() const { return instance_.plan.graph.cuts.gates_input(); }
  void run_again_in(std::int64_t ms) {
    delay_ = std::min(delay_, Milliseconds(std::clamp<std::int64_t>(ms, 0, INT32_MAX)));
  }

  // worker_tasks.cc: the life cycle of tasks
  void connect();
  void suspend();
  void apply_assignment();
  bool open_assigned_tasks(const GroupLink::Tasks& assigned);
  void restore();
  void activate_restored_tasks();
  void activate(OwnedTask& task);
  std::vector<SharedTask*> tasks_in(Role role) const;
  std::vector<OwnedTask*> active_tasks(std::int32_t subtopology);

  // worker_partitions.cc
  bool may_take(const kafka::Records& records);
  Result<std::string> find_moved_keys(const kafka::Records& records);
  Result<bool> has_grown_on_any_broker(const ClusterTopic& known);
  std::string find_grown_source();

  // worker_topics.cc: positions, and topics that change
  Result<TopicLayout> look_up_topics(const Config& admin_config);
  Result<void> adopt_topics();
  Result<void> look_up_lineages();
  Result<void> check_missing_sources() const;
  bool lacks_source() const;
  Result<void> check_topics();
  Result<void> on_slow_write(Milliseconds waited);
  Result<void> on_topic_event(const kafka::TopicEvent& event);
  std::vector<InputFacts> describe_inputs(OwnedTask& task) const;
  void warn_of_empty_stores(Task& task) const;
  Result<void> seek_to_starts(std::span<OwnedTask* const> tasks);

  // worker_position_log.cc: the positions of tasks without a store
  Result<void> look_up_position_log(kafka::Admin& admin, ClusterTopic& topic);
  bool may_be_restored(const std::string& topic) const;
  Result<void> read_position_log();
  void log_positions(const Positions& positions);

  // worker_progress.cc: stating progress, and waiting for it
  Result<void> read_statements();
  void resume_progress(OwnedTask& owned);
  void open_note(OwnedTask& owned, const Positions& saved);
  void close_note(TaskId id) const;
  void adopt_writers();
  kafka::CommittedOffsets state_progress();
  std::int64_t commit_interval() const;
  void commit_for_readers();
  bool open_observer();
  void observe_writers(std::int32_t subtopology);
  void follow_writers(OwnedTask& owned, std::int64_t now);
  void report_wait(const Part& part, OwnedTask& owned, std::int64_t now);
  std::optional<std::int64_t> next_observation(const Part& part, const OwnedTask& owned) const;
  void serve_waits();
  void serve_merges();

  // worker_cuts.cc: processing the input cut by cut
  void listen_to_cuts();
  void resume_cut(OwnedTask& owned);
  StageShape shape_of(std::int32_t subtopology) const;
  CutReport report_of(CutReport::Kind kind, std::int32_t subtopology);
  bool keep_joined(std::int32_t subtopology, StageCut& stage);
  void take_orders();
  void begin_cut(OwnedTask& owned, const CutOrder& order);
  void add_input(OwnedTask& owned, TaskInput& input, std::span<const kafka::Received> records, TimeSlice slice);
  void ask_for_cuts();
  bool declines_cut(std::int32_t subtopology, StageCut& stage);
  void check_lost_input(std::span<OwnedTask* const> tasks, StageCut& stage);
  void release_results(std::int32_t subtopology, StageCut& stage);
  Result<Ends> list_outputs(std::int32_t subtopology, const CutOrder& order);
  void report_cut(std::int32_t subtopology, StageCut& stage);
  void finish_cuts();
  bool must_pause();
  static void mark_result(const SharedTask& shared, CutNumber number);

  // worker_marks.cc: marking cuts in the result of tasks that keep the order of event time
  std::optional<std::int32_t> find_marking_stage() const;
  void ask_for_mark();
  bool mark_cut(std::int32_t subtopology, StageCut& stage);
  void mark_cuts();

  // worker_snapshots.cc: the earlier states of result stores
  NeededStops needed_stops() const;
  void trim_snapshots();
  void fill_indexes();
  void spill_snapshots();

  // worker_time.cc: aligned tasks, records from the future, and idle windows
  void start_time_order(OwnedTask& owned);
  void restart_timeouts();
  bool is_aligned(std::int32_t subtopology);
  void process_aligned(std::int32_t subtopology, std::span<OwnedTask* const> tasks, std::int64_t now);
  void limit_ordered_time(OwnedTask& owned);
  void expire_future(OwnedTask& owned, std::int64_t now);
  void note_activity(OwnedTask& owned, std::int64_t now) const;
  void follow_wall_clock();
  void close_idle_windows();
  void close_idle_windows_of(OwnedTask& owned, std::int64_t wall_clock, std::int64_t now);

  // worker_turns.cc: sharing a service's memory for input
  std::string turn_name() const;
  void follow_turn();
  bool waits_for_writers(std::int64_t now) const;
  void unload_inputs();
  bool borrows_cache();

  // worker.cc: the processing loop
  void poll();
  void process();
  void process_subtopology(std::int32_t subtopology, std::int64_t now);
  void resume_work(OwnedTask& owned);
  TimeSlice time_slice() const;
  std::size_t queue_limit() const;
  void update_pauses();
  void refresh_positions();
  void refresh_ends();
  void commit();
  void checkpoint();
  void limit_memory();
  void close_unused_storage();
  bool purge_repartition_topics();
  void run_timers();
  void update_health();
  void publish();

  Instance& instance_;
  JobRunner& runner_;
  const Settings& settings_;
  std::int64_t index_;
  Result<void> result_;
  GroupLink group_;
  Restorer restorer_;
  MemoryPool::Share memory_;
  client::ReadTurn turn_;
  TopicLayout topics_;          // as of the last assignment
  std::string replaced_topic_;  // a source that is gone: it gets no offsets, and the worker ends with this poll
  kafka::Results<std::string, api::Lineage> lineages_;  // of the sources in topics_
  kafka::Partitions owned_;
  std::optional<GroupLink::Tasks> assigned_;  // until all of them are open
  std::map<std::int32_t, Part> parts_;
  std::map<TaskId, OwnedTask> tasks_;
  std::map<kafka::Partition, std::pair<OwnedTask*, TaskInput*>> active_inputs_;
  kafka::Offsets committed_at_start_;
  Positions logged_at_start_;  // from the PositionLog, for sources that were restored
  std::map<kafka::Partition, Statement> stated_at_start_;
  std::shared_ptr<const Writers> writers_;  // for which routes_ and the parts' progress were made; null if outdated
  Routes routes_;
  std::int64_t ordered_depth_;
  std::optional<kafka::Admin> observer_;
  bool is_observing_ = false;  // another observation is scheduled
  std::vector<Wait> waits_;
  std::uint64_t waiting_ = 0;  // records behind them
  kafka::Offsets purged_;
  TaskCounters counters_;  // since publish()
  State state_ = State::rebalancing;
  bool is_paused_ = false;
  client::ReadTurn::State turn_state_ = client::ReadTurn::State::none;
  bool has_uncommitted_work_ = false;
  bool has_uncommitted_input_ = false;  // implies has_uncommitted_work_
  Milliseconds delay_{0};               // until the next round
  IntervalTimer commit_timer_;
  IntervalTimer checkpoint_timer_;  // also armed while a database is open
  IntervalTimer cleanup_timer_;
  std::int64_t active_at_ = 0;   // when input or changelog records last came
  std::int64_t current_at_ = 0;  // the wall clock when it last processed a record that was not from the future
  std::int64_t committed_at_ = 0;
  std::int64_t processed_at_ = 0;  // or when its turn began, if that is later
  std::int64_t reload_until_ = 0;  // it needs a turn until then, to read what it has unloaded
  std::int64_t topics_checked_at_ = 0;
  std::int64_t next_partition_check_ = 0;
  std::map<std::size_t, KeyPlacement> key_placements_;  // by topic
  int failed_partition_checks_ = 0;                     // in a row
  std::int64_t next_poll_ = 0;                          // after such a failure
  std::int64_t ends_listed_at_ = 0;
  std::uint64_t served_lag_requests_ = 0;
  std::uint64_t seen_note_edits_ = 0;
  CutLog* cuts_ = instance_.plan.graph.cuts.log;
  std::shared_ptr<std::atomic<bool>> has_cut_news_ = std::make_shared<std::atomic<bool>>();
  std::shared_ptr<void> cut_listener_;
  std::optional<std::int64_t> pause_requested_at_;
  std::optional<std::int32_t> marking_stage_ = find_marking_stage();
  std::optional<std::int64_t> marks_since_;  // while the tasks must write nothing, because a cut is being marked
  std::optional<Error> obstacle_;            // as the runner knows it
  std::unique_ptr<kafka::Consumer> consumer_;
  std::unique_ptr<Writer> writer_;
};

}  // namespace highwater::streams
