// Fetches from one leader for those partitions of one core that follow it, all in one request after the other:
//
//   wait for the disk (replica::FetchPacer) -> what changed -> Fetch -> copy, cut or rest -> again
//
// A partition that fails rests alone, outside of the session; pauses begin short, for after an election the metadata of
// leader and follower are only moments apart. If the leader reads ahead, a fetch names both the log end and the
// committed end (docs/dev/decisions/0026). Otherwise the offset that is asked for is committed here, except far behind
// the leader's watermark (log::may_ask_behind). On a long link, several fetches are in flight (pipelined.cc). Owned by
// the Fetcher. Kafka: AbstractFetcherThread, ReplicaFetcherThread, RemoteLeaderEndPoint.
#pragma once

#include <absl/container/node_hash_map.h>

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/replication/fetcher/catch_up.h"
#include "broker/engine/replication/fetcher/fetch_session.h"
#include "broker/engine/replication/fetcher/in_sync_points.h"
#include "broker/engine/replication/fetcher/options.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/routing/cores.h"
#include "broker/machines/replica/fetch_pacer.h"
#include "common/foundation/base/log.h"
#include "common/io/task.h"
#include "common/link/call.h"
#include "common/link/peers.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/messages/fetch_response.h"

namespace highwater::engine {

class CompactionChanges;

struct FetcherCounters {
  std::uint64_t fetches = 0;
  std::uint64_t fetches_ahead = 0;  // sent while records were not synced, to a leader that reads ahead
  std::uint64_t copied_bytes = 0;
  std::uint64_t cuts = 0;
  std::uint64_t restarts = 0;         // of logs that have nothing in common with the leader's
  std::uint64_t remote_rebuilds = 0;  // attempts to restart a log from remote storage
  std::uint64_t remote_rebuild_errors = 0;
  std::uint64_t interruptions = 0;  // long polls that were given up for partitions that came meanwhile
};

// What the loops of one core share.
struct FetcherShared {
  Cores& cores;
  CoreIndex self;
  ReplicaManager& host;
  const metadata::ImageHandle& image;
  Logger logger;
  FetcherOptions options;
  link::Peers peers;
  CompactionChanges* compaction_changes;
  InSyncPoints in_sync_points;
  MetadataAge metadata_age = {};
  BrokerEpoch broker_epoch = -1;  // before this broker is registered
  FetcherCounters counters;

  io::Reactor& reactor() { return cores.reactor(self); }
};

class LeaderLoop {
 public:
  LeaderLoop(FetcherShared& shared, NodeId leader);
  ~LeaderLoop();

  // From now on it fetches, or names another epoch of this broker.
  void begin();
  // The partition follows this leader, perhaps in a new epoch.
  void follow(const Partition& partition);
  void leave(const TopicPartition& partition);

 private:
  using PartitionData = messages::FetchResponse::PartitionData;

  struct Followed {
    Epoch epoch = no_epoch;
    std::uint32_t failures = 0;               // in a row
    CatchUp catch_up = {};                    // of a compacted log
    bool is_rebuilding = false;               // from remote storage; it is not fetched meanwhile
    Instant rebuild_logged = {};              // when a failure of that was last logged
    bool copies_local_log = false;            // the store lacks records that the leader has locally, so none is skipped
    bool needed_evidence = false;             // for its last records, which took a round trip
    bool is_due = false;                      // then due_ names it
    std::optional<Instant> rests_until = {};  // its entry in resting_
    replica::FetchPacer::Writes unsynced = {};
  };

  // A fetch and its response.
  struct Exchange {
    std::uint64_t number = 0;
    WallTime asked_at;
    Offset asked_metadata = no_offset;  // the offset of the image then
    Duration took;
    std::size_t bytes = 0;      // of its records
    std::size_t delivered = 0;  // of all records that arrived during `took`
    std::optional<link::LinkResult<link::Answered<messages::FetchResponse>>> answer;
  };

  io::Task<void> run();
  io::Task<bool> connect();
  // The leader has registered anew since it was dialled, or since the last call.
  bool has_leader_a_new_life();
  io::Task<void> settle();
  io::Task<void> pace();
  void take_commits();
  void take_moved_starts();
  bool is_throttled(const Partition& partition) const;
  void track_unsynced(Followed& followed, Partition* partition);
  void ask_for(const TopicPartition& id, Partition& partition);
  std::int32_t bytes_to_ask(const TopicPartition& id) const;
  void ask_all_again();
  io::Task<void> fetch();
  Duration next_wait();
  io::Task<void> call(Exchange& exchange);
  io::Task<void> receive(const Exchange& exchange);
  io::Task<void> interrupt(std::uint64_t request);
  io::Task<void> fail(std::string_view what);

  // pipelined.cc
  bool may_pipeline() const;
  void limit_window(messages::FetchRequest& request) const;
  io::Task<void> fetch_pipelined();
  io::Task<void> call_and_wake(Exchange& exchange);

  // answers.cc
  io::Task<void> take(const messages::FetchResponse& response, std::uint64_t request);
  io::Task<void> take_partition(TopicPartition id, const PartitionData& data, std::uint64_t request);
  io::Task<void> copy(TopicPartition id, FetchWish asked, const PartitionData& data);
  void count_copied(const TopicPartition& id, std::size_t bytes);
  void take_error(const TopicPartition& id, std::int16_t code);
  io::Task<void> cut_differing();

  // compacted.cc
  enum class Evidence : std::uint8_t { none, recently_complete, not_yet };
  static bool needs_evidence(const Partition& partition, ByteView records, const LeaderResponse& answer);
  io::Task<Evidence> find_evidence(TopicPartition id);
  CatchUp::Decision judge_gaps(const Partition& partition, ByteView records, const LeaderResponse& answer,
                               Evidence evidence);
  void note_appended(const Partition& partition);
  io::Task<void> copy_again(TopicPartition id, Offset start);

  // range.cc
  io::Task<void> come_back_into_range();
  struct LeadersRange {
    Offset start = no_offset;
    Offset end = no_offset;
    // For tiered logs.
    Offset local_start = no_offset;
    Offset resume_at = no_offset;  // the local start, or the first offset that is not uploaded
    Epoch epoch = no_epoch;        // of the offset that was asked for last
  };
  using Ranges = std::map<TopicPartition, LeadersRange>;
  io::Task<bool> ask_offsets(std::int64_t timestamp, Offset LeadersRange::* which, Ranges& ranges);

  // remote_rebuild.cc
  enum class Rebuild : std::uint8_t { behind, diverged };
  // Schedules a rebuild if a cut at `end` would leave only remote records.
  bool needs_rebuild_for_cut(const Partition& partition, Offset end);
  io::Task<void> begin_rebuilds();
  io::Task<void> ask_resume_offsets(Ranges& ranges);
  io::Task<void> ask_epochs_before(Ranges& ranges);
  io::Task<void> rebuild(TopicPartition id, LeadersRange leaders, Rebuild why);
  io::Task<Result<void>> check_reliance(TopicPartition id, LeadersRange leaders, const RemoteHistory& history);
  void fail_rebuild(const TopicPartition& id, std::string_view problem);

  io::Future<ErrorCode> truncate(const TopicPartition& id, Offset end);
  io::Future<ErrorCode> restart(const TopicPartition& id, Offset start);
  // What came of one of them.
  void settle_cut(const TopicPartition& id, ErrorCode error);

  // The partition as long as it follows this leader in the epoch that is known here.
  Partition* find(const TopicPartition& id);
  // After a failure; each one in a row makes it longer.
  void rest(const TopicPartition& id);
  void rest_for(const TopicPartition& id, Duration pause);
  void end_rest(const TopicPartition& id, Followed& followed);
  void make_due(const TopicPartition& id);
  void make_due(const TopicPartition& id, Followed& followed);
  void leave_others();
  void end_rests();
  Instant first_rest_end() const { return resting_.empty() ? Instant::never() : resting_.begin()->first; }
  Duration pause_after(std::uint32_t failures) const;
  io::Task<void> sleep_until(Instant time);
  io::Task<void> ring(Instant time);
  void wake();

  FetcherShared& shared_;
  io::Reactor& reactor_;
  NodeId leader_;
  Logger logger_;
  bool running_ = false;

  absl::node_hash_map<TopicPartition, Followed, TopicPartitionHash> followed_;
  std::deque<TopicPartition> due_;  // what is asked of them may have changed; skipped unless Followed::is_due
  std::set<std::pair<Instant, TopicPartition>> resting_;
  std::vector<std::pair<TopicPartition, log::EpochEnd>> differing_;
  std::set<TopicPartition> out_of_range_;
  std::map<TopicPartition, Rebuild> to_rebuild_;
  std::size_t rebuilds_ = 0;                // under way
  std::set<TopicPartition> moving_starts_;  // their new log start is being checkpointed
  Instant start_moved_at_;                  // when the last was added
  replica::FetchPacer pacer_;
  replica::FetchPipeline pipeline_;
  std::uint64_t arrived_bytes_ = 0;                                         // of records, in all responses
  std::shared_ptr<CommitWatch> commits_ = std::make_shared<CommitWatch>();  // its waker is also that of wake()

  std::shared_ptr<link::Channel> channel_;
  std::optional<BrokerEpoch> leaders_life_;  // when it was dialled
  FetchSession session_;
  std::uint32_t failures_ = 0;            // of the connection, in a row
  WallTime asked_at_;                     // of the request whose response is being taken
  Offset asked_metadata_ = no_offset;     // and the offset of the image then
  std::optional<Instant> consumer_seen_;  // when records last arrived that a consumer of this replica waited for
  bool leader_reads_ahead_ = false;       // as its last response said
  bool leader_pipelines_ = false;         // likewise
  bool is_asking_ = false;                // with a fetch that is not pipelined
  bool has_newcomers_ = false;
  bool is_idle_ = false;  // the answer before brought little: this request probably waits for news
  bool is_interrupted_ = false;
  io::TaskGroup tasks_;  // last: its frames use all of the above
};

}  // namespace highwater::engine
