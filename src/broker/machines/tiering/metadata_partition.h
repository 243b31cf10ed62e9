// What one core has read of one partition of `__remote_log_metadata`: the indexes of the partitions that it tracks.
//
// The tail reads each record once. A partition that is tracked after the tail has passed some of its records gets them
// from a replay, which runs beside the tail and ends when it has reached it. Kafka: ConsumerTask.
//
// If records are lost, everything is read again. The segments that were known stay readable meanwhile, and those that
// the topic no longer has are kept and offered for writing again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/machines/tiering/claims.h"
#include "broker/machines/tiering/metadata_records.h"
#include "broker/machines/tiering/segment_index.h"
#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/uuid.h"

namespace highwater::tiering {

// The records that give an index this segment in its state, whether it lacks it or has an earlier one.
std::vector<SegmentChange> records_of(const RemoteSegment& segment);
// For claims_partition, in any partition of the topic: later records say all that is needed of those below `end`.
std::vector<SegmentChange> superseding_records(Offset end);

class RecordObserver {
 public:
  // Before the record is applied.
  virtual void on_record(Offset batch_offset, const MetadataRecord& record) = 0;

 protected:
  ~RecordObserver() = default;
};

class MetadataPartition {
 public:
  enum class Cursor : std::uint8_t { tail, replay };

  void track(const TopicPartition& partition);
  void untrack(const TopicPartition& partition) { tracked_.erase(partition); }
  bool tracks_any() const { return !tracked_.empty(); }

  Offset position(Cursor cursor) const { return cursor == Cursor::tail ? tail_ : replay_.value_or(tail_); }
  // Of the last batch that the tail has read.
  Epoch tail_epoch() const { return tail_epoch_; }
  // Begins a replay if none runs and a partition waits for one. True if one runs.
  bool continue_replay();

  struct Applied {
    bool is_damaged = false;               // a batch fails its checksum; the cursor stays before it
    std::size_t unreadable_records = 0;    // skipped
    std::string problem;                   // the first of either
    std::set<TopicPartition> shrunk = {};  // tracked partitions that have lost a finished segment, or have a new fence
  };
  // `batches` were fetched at the cursor's position; the last one may be incomplete.
  Applied apply(Cursor cursor, ByteView batches, RecordObserver* observer = nullptr);
  // For records that were deleted before they were read.
  void skip_to(Cursor cursor, Offset offset);
  // The same for a replay, which drops what it has read: the records that would correct it are gone.
  void replay_from(Offset offset);
  // The records below it were removed on purpose, or soon are (metadata_compaction.h).
  Offset superseded_end() const { return superseded_end_; }
  // The log was truncated or recreated. Both cursors begin again, and every partition must be loaded again.
  void restart();
  std::uint64_t restarts() const { return restarts_; }

  // Whether the partition has all of its records below the tail. The following methods need a tracked partition.
  bool is_at_tail(const TopicPartition& partition) const;
  // Call when it is, and the tail has reached an end offset that was asked for since track() or restart().
  void finish_load(const TopicPartition& partition);
  bool is_loaded(const TopicPartition& partition) const { return tracked_.at(partition).is_loaded; }
  // Null until the first load has finished, or if the partition is not tracked.
  const SegmentIndex* find_index(const TopicPartition& partition) const;

  // The records that restore at most `max` lost segments. Pass them to on_restored() once they are written; it
  // returns the number of segments.
  std::vector<SegmentChange> lost_records(const TopicPartition& partition, std::size_t max);
  std::size_t on_restored(const TopicPartition& partition, const std::vector<SegmentChange>& written);
  bool has_lost_records(const TopicPartition& partition) const { return !tracked_.at(partition).lost.empty(); }

  // Every partition that the tail has seen a segment of, tracked or not.
  struct Seen {
    std::string topic;
    Offset first_offset = 0;
    bool is_collected = false;  // it had no segment left, and no record has followed
    bool is_disabling = false;  // segments that were fenced as Standing::disabled may be left
  };
  static constexpr std::size_t seen_max = 1'000'000;  // beyond that, others are replayed from 0 and not collected
  const std::map<TopicPartition, Seen>& seen() const { return seen_; }
  void note_collected(const TopicPartition& partition);
  void note_disabled(const TopicPartition& partition);
  // Rises when a partition in seen() is new, no longer collected, or begins to be disabled.
  std::uint64_t seen_changes() const { return seen_changes_; }

  // Those below the tail. Only the one that has claims_partition has any.
  const Claims& claims() const { return claims_; }

 private:
  // In the order in which they are written again. Apache Kafka's lookup misses offsets of a segment if one that it
  // contains or replaces is recorded after it.
  struct Lost {
    Offset last_offset = 0;
    bool was_sound = false;
    Uuid id;

    auto operator<=>(const Lost&) const = default;
  };
  struct Tracked {
    std::optional<Cursor> fed_by;  // nothing: it waits for the next replay
    bool is_loaded = false;
    bool was_loaded = false;  // at any time
    SegmentIndex index;
    std::unique_ptr<SegmentIndex> before_restart;  // only while it is not loaded
    std::set<Lost> lost;                           // the topic lacks them, or their latest state
  };
  void apply_record(Cursor cursor, Offset batch_offset, MetadataRecord record, Applied& applied);
  void note_seen(const MetadataRecord& record, Offset batch_offset);
  void end_replay_at_tail();

  std::map<TopicPartition, Tracked> tracked_;
  std::map<TopicPartition, Seen> seen_;
  Claims claims_;
  Offset tail_ = 0;
  Offset superseded_end_ = 0;
  Epoch tail_epoch_ = no_epoch;
  std::optional<Offset> replay_;  // below tail_
  bool is_replay_wanted_ = false;
  std::uint64_t restarts_ = 0;
  std::uint64_t seen_changes_ = 0;
};

}  // namespace highwater::tiering
