// Incremental fetch sessions (KIP-227). A session remembers a client's partitions, so that requests and responses name
// only what has changed. Each core has a table, with its share of max.incremental.fetch.session.cache.slots. A session
// moves with its connection to another core, and is found only on that core. Eviction follows Kafka: stale sessions
// first, then smaller ones by larger ones, and never a replica's by a consumer's. While memory for fetches is short,
// consumers get no new session, and their unused ones go.
// Kafka: FetchSession, FetchSessionCacheShard, FetchManager.
//
// Partitions with nothing to read are idle: requests do not read them, and their cores report when they change
// (PartitionRouter::read_in_session).
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/engine/replication/partition/outcomes.h"
#include "broker/machines/replica/fetch_pipeline.h"
#include "broker/server/network/belongings.h"
#include "common/foundation/base/counted_hash_map.h"
#include "common/foundation/base/counted_value.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/memory_gauge.h"
#include "common/foundation/base/random.h"
#include "common/foundation/base/time.h"
#include "common/machines/metadata/acl_index.h"
#include "common/protocol/api/error_code.h"

namespace highwater::server {

// By id from version 13 on, by name before; never both.
struct FetchKey {
  std::string name;
  Uuid topic_id;
  std::int32_t partition = 0;

  bool operator==(const FetchKey&) const = default;
  template <class H>
  friend H AbslHashValue(H state, const FetchKey& key) {
    return H::combine(std::move(state), key.name, UuidHash{}(key.topic_id), key.partition);
  }
};

// Kafka: FetchRequest.PartitionData.
struct FetchParams {
  Offset offset = 0;
  Offset log_start_offset = no_offset;
  std::int32_t max_bytes = 0;
  Epoch current_leader_epoch = no_epoch;
  Epoch last_fetched_epoch = no_epoch;
  Offset committed_end = no_offset;  // as in engine::ReadPart
  replica::ReadMode mode = replica::ReadMode::restart;
};

struct RequestedPartition {
  FetchKey key;
  FetchParams params;
  std::uint64_t rank = 0;  // in its session
};

// What a session must remember or compare of one partition in a response.
struct PartitionResult {
  Offset high_watermark = no_offset;
  Offset log_start_offset = no_offset;
  bool must_respond = false;  // records or a preferred replica
  bool has_records = false;
  bool has_error = false;                      // or a diverging epoch; the client then ignores the offsets
  std::optional<TopicPartition> idle_as = {};  // set if the partition's core keeps it as idle
  // Only for a pipelined fetch: the size of the records, and the offset behind them.
  std::size_t sent_bytes = 0;
  Offset sent_end = no_offset;
};

// Besides the partition and its FetchParams, what the result of a read depends on.
struct FetchReader {
  NodeId replica = no_node;
  BrokerEpoch replica_epoch = -1;
  std::int16_t version = 0;
  std::int8_t isolation_level = 0;
  CountedString<StateKind::fetch_sessions> rack = {};
  Uuid groups = {};  // a digest

  bool operator==(const FetchReader&) const = default;
};

class FetchSession final : public Belongings, public CountedObject<StateKind::fetch_sessions> {
 public:
  enum class Naming : std::uint8_t { by_name, by_id };
  enum class Owner : std::uint8_t { consumer, replica };

  std::int32_t id() const { return id_; }
  std::size_t size() const { return by_key_.size(); }
  // Of the partitions that are not idle, in the order in which they are served: those that gave records last come last.
  std::vector<RequestedPartition> active_partitions() const;
  // Null unless that partition is idle.
  const RequestedPartition* find_idle(std::uint64_t rank) const;
  // Remembers the result. True if the response must include this partition.
  bool update(const FetchKey& key, const PartitionResult& result);
  // Of the records in pipelined responses, if the follower has taken `received` bytes of them.
  std::uint64_t bytes_in_flight(std::uint64_t received) const { return sent_bytes_ - std::min(received, sent_bytes_); }

  // Call at the start of each request. False if idle partitions can no longer be assumed to be unchanged.
  bool begin_request(FetchReader reader, const metadata::AclIndex& acls);
  // Call when update() got all outcomes of the request.
  void end_request() { is_reading_ = false; }
  engine::ReadSession& reads() { return reads_; }
  // The idle partitions that were forgotten or got other parameters since the last call.
  std::vector<TopicPartition> take_forgotten() { return std::exchange(forgotten_, {}); }
  // Makes no partition idle. The caller ends the returned session.
  engine::ReadSession restart_reads();

 private:
  friend class FetchSessions;

  struct CachedPartition {
    RequestedPartition requested;
    Offset high_watermark = no_offset;
    Offset log_start_offset = no_offset;
    std::optional<TopicPartition> idle_as = {};  // set in idle_, and only there
    Offset sent_end = no_offset;                 // of the records in pipelined responses, since the last restart
  };
  using ByRank = CountedMap<StateKind::fetch_sessions, std::uint64_t, CachedPartition>;

  CachedPartition& put(const RequestedPartition& requested);
  void put_pipelined(const RequestedPartition& requested);
  void forget(const FetchKey& key);
  void move(CachedPartition& cached, std::uint64_t rank, std::optional<TopicPartition> idle_as);

  std::int32_t id_ = 0;
  std::int32_t epoch_ = 0;  // that the next request must carry
  Naming naming_ = Naming::by_name;
  Owner owner_ = Owner::consumer;
  Instant created_;
  Instant last_used_;
  std::size_t counted_size_ = 0;
  std::uint64_t next_rank_ = 0;
  std::uint64_t sent_bytes_ = 0;
  ByRank active_;
  ByRank idle_;
  CountedHashMap<StateKind::fetch_sessions, FetchKey, CachedPartition*> by_key_;  // all of both
  CountedCharge<StateKind::fetch_sessions> names_charge_;  // for the two copies of each key's name

  engine::ReadSession reads_;
  FetchReader reader_;
  metadata::AclIndex acls_;
  bool is_reading_ = false;
  std::size_t removals_ = 0;  // of partitions, since reads_ began
  std::vector<TopicPartition> forgotten_;
};

struct FetchSessionOptions {
  std::uint32_t core = 0;
  std::uint32_t cores = 1;
  std::size_t slots = 1000;
  Duration stale_after = Duration::from_seconds(120);
  const MemoryGauge* memory = &MemoryGauge::unlimited();
};

// A fetch of fewer partitions holds little more than its connection does.
inline constexpr std::size_t wide_fetch_partitions = 16;

class FetchSessions final : public BelongingsKeeper {
 public:
  FetchSessions(FetchSessionOptions options, Random random) : options_(options), random_(random) {}

  struct Request {
    std::int32_t session_id = 0;
    std::int32_t epoch = -1;
    FetchSession::Naming naming = FetchSession::Naming::by_name;
    std::vector<RequestedPartition> partitions;
    std::vector<FetchKey> forgotten;
    bool is_pipelined = false;
  };
  // Updates and returns the session of an incremental request. Null if the request is full or has emptied its session.
  // An error applies to the whole request.
  std::expected<FetchSession*, api::ErrorCode> resume(const Request& request, Instant now);

  // A session for a full request, with its partitions and their results. 0 if none is requested or no slot is free.
  struct Entry {
    const RequestedPartition* requested;
    PartitionResult result;
  };
  std::int32_t create(const Request& request, FetchSession::Owner owner, const std::vector<Entry>& entries,
                      Instant now);

  // Null if the session was removed, or used by another request, while this one waited.
  FetchSession* find(std::int32_t id, std::int32_t next_epoch);
  static std::int32_t epoch_after(std::int32_t epoch);

  std::unique_ptr<Belongings> pack(const Peer& peer) override;
  void unpack(std::unique_ptr<Belongings> belongings, Instant now) override;

  // Whether sessions and waiting fetches have used up their share of the process, or must make room for other state.
  bool is_memory_short() const;
  // Evicts a few sessions of consumers if memory is short: the unused ones, and under more pressure any.
  void evict_for_memory(Instant now);

  // Those of the sessions that were removed since the last call. The caller ends them.
  std::vector<engine::ReadSession> take_ended_reads() { return std::exchange(ended_reads_, {}); }

  std::size_t size() const { return sessions_.size(); }
  std::uint64_t evictions() const { return evictions_; }

 private:
  // The lowest is evicted first.
  using EvictionKey = std::tuple<FetchSession::Owner, std::size_t, std::int32_t>;

  bool free_slot(FetchSession::Owner owner, std::size_t size, Instant now);
  void touch(FetchSession& session, Instant now);
  void remove(std::int32_t id);
  void drop(std::unique_ptr<FetchSession> session);
  std::unique_ptr<FetchSession> take_out(std::int32_t id);  // null: unknown
  std::int32_t new_id();

  FetchSessionOptions options_;
  Random random_;
  CountedMap<StateKind::fetch_sessions, std::int32_t, std::unique_ptr<FetchSession>> sessions_;
  template <class Key>
  using Index = CountedMap<StateKind::fetch_sessions, Key, FetchSession*, std::less<Key>>;
  Index<std::pair<Instant, std::int32_t>> by_last_use_;
  Index<EvictionKey> evictable_by_replicas_;
  Index<EvictionKey> evictable_by_all_;
  std::vector<engine::ReadSession> ended_reads_;
  std::uint64_t evictions_ = 0;
};

}  // namespace highwater::server
