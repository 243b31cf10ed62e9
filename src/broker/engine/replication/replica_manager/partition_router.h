// The entry point to all partitions of this node; one per core. Splits a request among the cores that own its
// partitions and merges the results: outcome i belongs to part i. Dropping a future abandons the call; records that
// were already appended stay in the log.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/engine/replication/partition/outcomes.h"
#include "broker/engine/replication/partition/queries.h"
#include "broker/engine/replication/replica_manager/append_calls.h"
#include "broker/engine/routing/cores.h"
#include "broker/machines/replica/disk_health.h"
#include "common/io/future.h"
#include "common/io/task.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

class ReplicaManager;
struct AppendWait;
struct Faults;

class PartitionRouter {
 public:
  // `managers[i]` belongs to core i and must outlive the router. `image` is the latest image applied on core `self`.
  PartitionRouter(Cores& cores, CoreIndex self, std::vector<ReplicaManager*> managers,
                  const metadata::ImageHandle& image);

  CoreIndex self() const { return self_; }
  // Returns the core that owns all of these partitions, or nothing if they span cores.
  std::optional<CoreIndex> owner_of_all(const std::vector<AppendPart>& parts) const;
  std::optional<CoreIndex> owner_of_all(const std::vector<ReadPart>& parts) const;

  // Completes when every part is rejected, acknowledged as `acks` requires, or timed out. acks=none completes on
  // admission, or like acks=1 if the disk is far behind. Calls from one core to one partition keep their order.
  io::Future<std::vector<AppendOutcome>> append(std::vector<AppendPart> parts, AppendOptions options);

  // Fast path without a mailbox, future or copy. Returns false, with no effect, unless all partitions are open on this
  // core.
  bool append_here(AppendCall& call);
  // What a completed, slow append has waited for, on the core where it waited longest.
  AppendWait longest_wait(const AppendCall& call) const;

  // Fetch: waits for min_bytes, an outcome that must be sent, or the deadline. The first part with data gets at least
  // one whole batch; after that the size limits apply in part order.
  io::Future<std::vector<ReadOutcome>> read(std::vector<ReadPart> parts, ReadOptions options);

  // A read of `parts`, ordered by rank, and of the partitions that are idle in the session: those whose last outcome
  // had is_idle, and that were not forgotten since. The outcomes are ordered by rank, name their parts, and leave out
  // idle partitions that have not changed. A session begins with its first read and has one read at a time, always with
  // the same reader. A caller that drops outcomes must end the session. It may move to another core's router.
  // Cores that have only unchanged idle partitions get no message (session_watch.h).
  io::Future<std::vector<ReadOutcome>> read_in_session(ReadSession& session, std::vector<ReadPart> parts,
                                                       ReadOptions options);
  // The session's latest read completes with what there is now.
  void recall(const ReadSession& session);
  void forget(const ReadSession& session, const std::vector<TopicPartition>& idle);
  void end(const ReadSession& session);

  // For ReadOptions::remote_deadline. Zero without tiered storage.
  Duration remote_fetch_wait() const;

  io::Future<std::vector<OffsetResult>> find_offsets(std::vector<OffsetQuery> queries, Isolation isolation);

  // Call before a transaction's first write to each of these partitions.
  io::Task<std::vector<TransactionResult>> begin_transactions(std::vector<TransactionQuery> queries);
  // Whether the transaction of that producer is open in all partitions of the call, and they are on this core.
  bool is_open_here(const AppendCall& call, ProducerId producer, std::int16_t epoch) const;

  // Completes when the new log start offsets are durable.
  io::Task<std::vector<DeleteResult>> delete_records(std::vector<DeleteQuery> queries);
  io::Task<std::vector<EpochResult>> find_epoch_ends(std::vector<EpochQuery> queries);
  io::Task<std::vector<ProducersResult>> describe_producers(std::vector<ProducersQuery> queries);
  // Every log directory of this node, in the order of its configuration, with all its logs.
  io::Task<std::vector<DirectoryDescription>> describe_directories();
  io::Task<Faults> find_faults();
  // Returns the index of the log directory configured with exactly this path.
  std::optional<std::size_t> find_directory(std::string_view path) const;
  bool directory_failed(std::size_t number) const;
  // Sets or clears the directory in which a replica that this node does not have yet will be created.
  void prefer_directory(std::string_view topic, std::int32_t index, std::size_t directory);
  void clear_preferred_directory(std::string_view topic, std::int32_t index);
  replica::DiskState disk_state() const;
  // Starts the moves, which continue in the background.
  io::Task<std::vector<ErrorCode>> move_logs(std::vector<MoveQuery> queries);

  // Completes when every partition assigned so far is open or has failed to open. Until then its requests get
  // NOT_LEADER_OR_FOLLOWER.
  io::Task<void> settled();

 private:
  // Which parts of a request go to one core.
  struct SubRequest {
    CoreIndex core = 0;
    std::vector<std::size_t> parts;
  };
  template <class Part>
  std::vector<SubRequest> split(const std::vector<Part>& parts) const;

  template <class Work>
  void with_sessions(CoreIndex core, Work work, Wake wake = Wake::now);

  io::Future<std::vector<AppendOutcome>> append_on(CoreIndex core, std::vector<AppendPart> parts,
                                                   AppendOptions options);
  io::Future<std::vector<OffsetResult>> find_on(CoreIndex core, std::vector<OffsetQuery> queries, Isolation isolation);

  // Calls `serve(manager, parts, reply)` on each core with its share of the parts.
  template <class Outcome, class Part, class Serve>
  io::Task<std::vector<Outcome>> gather(std::vector<SubRequest> sub_requests, std::vector<Part> parts, Serve serve);
  template <class Query, class Outcome>
  using QueryMethod = void (ReplicaManager::*)(std::vector<Query>, Reply<std::vector<Outcome>>);
  template <class Query, class Outcome>
  io::Task<std::vector<Outcome>> scatter(std::vector<Query> queries, QueryMethod<Query, Outcome> method);

  io::Task<void> gather_appends(std::vector<SubRequest> sub_requests, std::vector<AppendPart> parts,
                                AppendOptions options, io::Promise<std::vector<AppendOutcome>> promise);
  io::Task<void> gather_offsets(std::vector<SubRequest> sub_requests, std::vector<OffsetQuery> queries,
                                Isolation isolation, io::Promise<std::vector<OffsetResult>> promise);

  Cores& cores_;
  CoreIndex self_;
  std::vector<ReplicaManager*> managers_;
  const metadata::ImageHandle& image_;
  std::uint64_t last_session_ = 0;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
