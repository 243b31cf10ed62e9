// Copies partitions from the source to the target at the same offsets. A partition is first checked against its copy,
// and again after any error or change of leader; only then are its batches fetched and appended. Its
// PartitionMachine decides what is a fault, which stops only that partition. Everything runs on one reactor, which also
// destroys the object.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/internal/admin.h"
#include "client/internal/fetch.h"
#include "common/foundation/base/reader_share.h"
#include "mirror/copier/log_comparison.h"
#include "mirror/copier/prefix_check.h"
#include "mirror/copier/progress.h"
#include "mirror/machine/partition_machine.h"

namespace highwater::mirror {

struct CopierOptions {
  client::ClusterOptions target;
  client::FetchOptions fetch;
  bool follows_deletions = false;
  bool waits_for_release = false;         // see Copier::mark()
  std::set<std::string> accepted_losses;  // see acceptance_of()
};

struct TopicPlan {
  std::string name;
  Uuid source_id;  // zero: the source has no topic ids
  Uuid target_id;
  std::int64_t start = client::earliest_timestamp;  // as in ListOffsets, for partitions that were never copied
  bool is_paused = false;
};

using TopicProgress = std::map<std::string, std::vector<Progress>>;  // by partition

struct CopierTotals {
  std::int64_t records = 0;
  std::int64_t bytes = 0;
};

class Copier {
 public:
  // The responses of all source brokers together, though each may send one batch of any size.
  static constexpr std::size_t fetched_bytes_max = 32 << 20;
  // No fetch starts while this much waits for the target. Both are at most half of the task's share of memory.
  static constexpr std::size_t queued_bytes_max = 24 << 20;

  Copier(client::Cluster& source, CopierOptions options);
  Copier(const Copier&) = delete;
  Copier& operator=(const Copier&) = delete;

  // The value of the target topics' highwater.mirror. Set it before the first topic.
  void set_owner(std::string owner) { owner_ = std::move(owner); }
  // Whether the mirror copies a group's offsets. A repartition topic keeps what its group still needs on the target.
  void set_group_filter(std::function<bool(const std::string&)> filter) { copies_group_ = std::move(filter); }
  // Adds a topic, or the partitions that it lacks so far.
  void add_topic(const TopicPlan& plan, const std::vector<Checkpoint>& partitions);
  // Appends that are under way may still succeed.
  void remove_topic(const std::string& topic);
  void pause();
  void resume();

  // With CopierOptions::waits_for_release, records are copied only if the source had them at a mark() that a release()
  // has followed.
  void mark();
  void release(const std::set<std::string>& except = {});
  bool awaits_release() const;

  // Asks the source for its topics and their ends now. Afterwards, a partition that is `copying` or `paused` and has a
  // new source_end_ms was still the one that was copied.
  io::Task<bool> confirm();
  io::Task<TopicPrefixes> find_prefixes(PrefixQueries queries) {
    return mirror::find_prefixes(*source_, target_, std::move(queries));
  }

  TopicProgress progress() const;
  CopierTotals totals() const { return totals_; }

 private:
  using Name = client::GroupPartition;
  using Appended = client::admin::Result<client::admin::MirrorAppended>;

  struct Partition {
    Name name;
    std::shared_ptr<TopicPlan> topic;
    PartitionMachine machine;
    Progress::State state = Progress::State::waiting;
    std::string obstacle;        // why it waits
    Offset log_start = 0;        // of the copy
    std::int64_t target_ms = 0;  // see Progress
    std::int64_t last_timestamp = records::no_timestamp;
    // Grows whenever the partition stops, so that work that was under way has no effect.
    std::uint64_t generation = 0;

    // While it is checked.
    bool needs_check = false;
    Instant check_at;
    std::int32_t failed_checks = 0;  // since it last made progress
    bool has_unknown_epoch = false;  // the source's leader keeps saying so

    // While it is copied. `fetched` follows the last entry of `queue`, whose first ones may be on their way.
    Epoch leader_epoch = no_epoch;  // of the source, when the check began
    CopyPoint fetched;
    std::deque<Rewritten> queue;
    bool is_sending = false;  // or in line for it
    Offset marked = 0, released = 0;
    bool is_held = false;  // it has reached `released`

    const Checkpoint& checkpoint() const { return machine.state(); }
    CopyPoint point() const { return checkpoint().point.value_or(CopyPoint()); }
    bool is_copying() const { return state == Progress::State::copying; }
    bool is_checked() const { return is_copying() || state == Progress::State::paused; }
  };
  using PartitionPtr = std::shared_ptr<Partition>;
  using Partitions = std::vector<PartitionPtr>;

  struct Sender {
    std::deque<std::pair<PartitionPtr, std::uint64_t>> ready;  // with their generations
    bool is_running = false;
  };
  // What a round of checks has learned of a partition.
  struct Check : CheckEvidence {
    PartitionPtr partition;
    std::uint64_t generation = 0;
    std::int64_t asked_ms = 0;  // for source_end

    bool is_void() const { return partition->generation != generation; }
  };

  Instant now() const { return source_->reactor().now(); }
  std::int64_t wall_ms() const { return source_->reactor().wall_now().ms; }
  client::admin::Client target_client();
  LogPair logs_of(const Partition& partition) { return {source_, &target_, partition.name}; }
  PartitionPtr find(const Name& name) const;
  // Whether the source's metadata still describes what the partition's check has seen.
  bool is_unchanged(const Partition& partition) const;
  void stop(Partition& partition);
  void check_again(Partition& partition, std::string obstacle);
  void fail(Partition& partition, Fault fault);
  // After the machine has found a fault.
  void halt(Partition& partition);

  // copier.cc
  io::Task<void> fetch_loop();
  void on_problem(const client::FetchProblem& problem);
  void on_fetched(const client::FetchedBatches& fetched);
  void enqueue(const PartitionPtr& partition);
  io::Task<void> send_loop(NodeId leader);
  void on_appended(const PartitionPtr& partition, std::size_t count, const Appended& result);

  // copier_checks.cc
  io::Task<void> check_loop();
  io::Task<void> check_round(std::vector<Check> checks);
  io::Task<void> probe_target(std::vector<Check>& checks);
  io::Task<void> look_up_source(std::vector<Check>& checks);
  io::Task<void> list_into(std::vector<Check*> checks, std::int64_t timestamp, client::Isolation isolation,
                           Offset Check::* field);
  io::Task<void> check_each(std::vector<Check>& checks, std::size_t& next);
  io::Task<Result<void>> check(Check& check);
  io::Task<Result<void>> gather(Check& check, CheckStep step);
  io::Task<Result<void>> move_log_start(Check& check, Offset start);
  void start_copying(Check& check, Content copy);
  void on_recreated(Check& check);
  // For causes that stale metadata can feign.
  void fail_if_persistent(Partition& partition, Fault::Kind kind, std::string obstacle);

  // copier_watch.cc
  io::Task<void> watch_loop();
  std::vector<std::string> topic_names() const;
  io::Task<bool> refresh_source();
  // Returns the errors by topic.
  io::Task<std::map<std::string, std::string>> read_compaction(std::vector<std::string> topics);
  io::Task<void> watch_leader(NodeId leader, Partitions partitions, Instant round_at);
  io::Task<void> read_source_ends(Partitions partitions);
  io::Task<void> follow_deletions(Partitions partitions);
  // Lowers the offsets of a repartition topic to those that may be purged in its copy.
  io::Task<void> limit_purge(std::string topic, std::map<Name, Offset>& below);
  io::Task<void> target_watch_loop();
  io::Task<void> audit_loop();
  io::Task<Result<std::optional<Offset>>> audit(PartitionPtr partition);

  client::Cluster* source_;
  client::Cluster target_;
  bool follows_deletions_, waits_for_release_;
  std::set<std::string> accepted_losses_;
  std::string owner_;
  std::function<bool(const std::string&)> copies_group_;
  client::Fetcher fetcher_;
  std::map<std::string, Partitions> topics_;
  std::map<NodeId, Sender> senders_;
  std::size_t queued_bytes_ = 0;  // of all queues
  ReaderShare share_;
  bool is_full_ = false;  // when fetch_loop() last looked
  bool is_paused_ = false;
  bool has_checks_ = false;  // some partition may have needs_check
  bool needs_metadata_ = false;
  Instant purged_at_;         // the last round that has looked at repartition topics
  std::set<NodeId> watched_;  // leaders that are being asked for their ends
  CopierTotals totals_;
  client::Notifier checks_wanted_;
  io::TaskGroup tasks_;  // last: their frames use all of the above
};

}  // namespace highwater::mirror
