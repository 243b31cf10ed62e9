// The share partitions whose state one partition of `__share_group_state` holds. The state of each is a snapshot record
// followed by update records. The topic is not compacted: the log is pruned below the oldest snapshot still in use, and
// idle share partitions get a new snapshot so that they do not prevent that. Kafka: ShareCoordinatorShard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/machines/coordination/machine.h"
#include "broker/machines/share_state/operations.h"
#include "broker/machines/share_state/settings.h"
#include "common/foundation/base/counted_value.h"

namespace highwater::messages {
struct ShareSnapshotValue;
struct ShareUpdateValue;
}  // namespace highwater::messages

namespace highwater::share_state {

// A snapshot of this many ranges, with the longest group id, fits into a batch of the default max.message.bytes.
inline constexpr std::size_t batches_max = 40'000;
inline constexpr std::size_t group_bytes_max = 32'767;

class StateMachine final : public coordination::Machine {
 public:
  explicit StateMachine(Settings settings) : settings_(settings) {}

  // The outcome may be sent when the records written so far are committed.
  Outcome apply(const Key& key, const Operation& operation, coordination::Now now);
  bool has(const Key& key) { return find(key) != nullptr; }
  // The number of records that wait for their dead letter.
  std::int64_t pending_dead_letters(const Key& key);
  // Records written from now on get offsets at or above `end`.
  void on_log_end(Offset end) { log_end_ = end; }
  // Returns, once per prune interval, an offset below which the log is redundant when the records written so far are
  // committed.
  std::optional<Offset> take_prune_offset() { return std::exchange(prune_offset_, std::nullopt); }

  void replay(const coordination::StoredRecord& record) override;
  void replay_marker(ProducerId /*producer*/, coordination::TransactionEnd /*end*/) override {}
  void on_loaded(const metadata::ImageHandle& image, coordination::Now now) override;
  void on_image(const metadata::ImageHandle& image, coordination::Now now) override;
  void tick(coordination::Now now) override;
  Instant next_deadline() const override;
  std::vector<coordination::StateRecord> take_records() override { return std::exchange(records_, {}); }

 private:
  struct State {
    std::int32_t snapshot_epoch = 0;
    std::int32_t state_epoch = 0;
    Epoch leader_epoch = 0;
    Offset start_offset = -1;
    std::int32_t delivery_complete_count = -1;
    std::int64_t created_ms = 0;
    CountedValue<StateKind::share_partitions, std::vector<Batch>> batches;
    // Lower epochs are fenced. These never decrease, although Initialize resets the two above.
    std::int32_t highest_state_epoch = -1;
    Epoch highest_leader_epoch = no_epoch;
    std::int32_t updates = 0;    // since the snapshot
    Offset snapshot_offset = 0;  // a lower bound
  };
  using Place = std::pair<std::int32_t, CountedString<StateKind::share_partitions>>;  // partition and group
  using Topic = CountedMap<StateKind::share_partitions, Place, State, std::less<Place>>;

  Outcome run(const Key& key, const Initialize& initialize, coordination::Now now);
  Outcome run(const Key& key, const Read& read, coordination::Now now);
  Outcome run(const Key& key, const Write& write, coordination::Now now);
  Outcome run(const Key& key, const Delete& request, coordination::Now now);
  Outcome run(const Key& key, const ReadSummary& read, coordination::Now now);

  bool exists(const TopicPartition& partition) const;
  State* find(const Key& key);
  State& find_or_add(const Key& key);
  void erase(const Key& key);
  Offset oldest_snapshot() const;
  void begin_cold_snapshots();
  void maintain(const Key& key, coordination::Now now);

  void write_change(const Key& key, const State& state, const Write& change, coordination::Now now);
  void write_snapshot(const Key& key, const State& state, coordination::Now now);
  void write_tombstone(const Key& key);
  void apply_snapshot(const Key& key, const messages::ShareSnapshotValue& value, Offset offset);
  void apply_update(const Key& key, const messages::ShareUpdateValue& value, Offset offset);

  Settings settings_;
  metadata::ImageHandle image_;
  CountedMap<StateKind::share_partitions, Uuid, Topic> topics_;
  std::vector<coordination::StateRecord> records_;
  Offset log_end_ = 0;
  std::vector<Key> pending_;  // need a snapshot, or a tombstone if their topic is deleted
  Offset cold_below_ = 0;     // the log end at the last round of cold snapshots
  bool changed_since_round_ = true;
  Instant next_cold_round_ = Instant::never();
  Instant next_prune_ = Instant::never();
  std::optional<Offset> prune_offset_;
};

}  // namespace highwater::share_state
