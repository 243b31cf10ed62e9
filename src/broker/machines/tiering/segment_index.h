// The remote segments of one partition. Segments may overlap, because replicas roll at different offsets, and may hold
// records that an unclean election has removed from the log. So every lookup takes the replica's epoch history, and
// finds only finished segments, as far as they agree with it. Kafka: RemoteLogMetadataCache.
//
// Lookups take logarithmic time unless stated otherwise. Pointers are valid until the next change: copy the segment
// before a suspension.
#pragma once

#include <absl/container/btree_set.h>
#include <absl/container/node_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "broker/machines/log/epochs.h"
#include "broker/machines/tiering/remote_segment.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/uuid.h"

namespace highwater::tiering {

// Which records a replica's log consists of, including those that are only in remote storage.
struct History {
  const log::EpochCache& epochs;
  Offset log_end = 0;
};

// A segment's records in [begin, end) are the log's. Those from `end` on belong to another history, as do their entries
// in the segment's indexes, and must not be served.
struct Located {
  const RemoteSegment* segment = nullptr;
  Offset begin = 0;
  Offset end = 0;

  // Only then are the segment's producer snapshot and epoch file those of the log at `end`.
  bool is_whole() const { return end == segment->last_offset + 1; }
  // The segment's size times its share of offsets in [from, end).
  std::uint64_t bytes_from(Offset from) const;
};

// Nothing if no record of the segment is in the log.
std::optional<Located> locate(const RemoteSegment& segment, const History& history);

// Kafka: RemoteLogSegmentMetadataUpdate.
struct SegmentUpdate {
  Uuid id;
  SegmentState state = SegmentState::copy_finished;
  NodeId broker = no_node;
  std::int64_t event_timestamp_ms = 0;
  std::optional<std::string> custom_metadata;

  bool operator==(const SegmentUpdate&) const = default;
};

class SegmentIndex {
 public:
  struct ByLastOffset {
    using is_transparent = void;
    bool operator()(const RemoteSegment* a, const RemoteSegment* b) const {
      return a->last_offset != b->last_offset ? a->last_offset < b->last_offset : a->id < b->id;
    }
    bool operator()(const RemoteSegment* a, Offset b) const { return a->last_offset < b; }
    bool operator()(Offset a, const RemoteSegment* b) const { return a < b->last_offset; }
  };
  using Segments = absl::btree_set<const RemoteSegment*, ByLastOffset>;

  SegmentIndex() = default;
  SegmentIndex(SegmentIndex&&) = default;
  SegmentIndex& operator=(SegmentIndex&&) = default;

  // Both return false, and change nothing, for a duplicate or a step that Kafka does not allow. The record of a
  // fence is applied and not kept.
  bool add(RemoteSegment segment);
  bool update(const SegmentUpdate& update);
  // False unless the segment's standing has changed.
  bool lower_standing(const Uuid& id, Standing standing);

  // The segment that holds `offset`, a sound and whole one if possible. The next segment is find(located.end). Nothing
  // for an offset between the log start and the local start means that metadata is lost: fail, never skip it.
  std::optional<Located> find(Offset offset, const History& history) const;
  // Kafka's lookup, for a follower that has no history yet: a finished segment that has `offset` in `epoch`, or null.
  const RemoteSegment* find_in_epoch(Epoch epoch, Offset offset) const;
  // Of the segments with records at or above `from`, the one that begins first. These three may pass over offsets that
  // no segment holds: see covered_end().
  std::optional<Located> first_from(Offset from, const History& history) const;
  // The same among those that may have a transaction index. Continue with located.end.
  std::optional<Located> first_with_txn_index(Offset from, const History& history) const;
  // The same among those whose largest timestamp is at least `timestamp_ms`. Linear in the segments passed over.
  std::optional<Located> first_by_time(std::int64_t timestamp_ms, Offset from, const History& history) const;
  // Of the segments with records in [from, end), including their other records; -1 if there is none. Linear.
  std::int64_t largest_timestamp(Offset from, Offset end, const History& history) const;

  // The first offset at or above `from` that no segment holds. Amortized logarithmic. Whole segments count only if
  // they are sound.
  enum class Cover : std::uint8_t { any_segment, whole_segments };
  Offset covered_end(Offset from, const History& history, Cover cover = Cover::any_segment) const;
  // The size of the log's remote records in [from, end), with overlapping segments counted pro rata. Linear.
  std::uint64_t bytes_between(Offset from, Offset end, const History& history) const;

  // In any state. A segment is forgotten when its deletion has finished.
  const RemoteSegment* find(const Uuid& id) const;
  bool empty() const { return by_id_.empty(); }
  // These ignore the history.
  const Segments& finished() const { return finished_; }
  const Segments& unfinished() const { return unfinished_; }  // being copied or deleted
  std::uint64_t finished_bytes() const { return finished_bytes_; }
  // The number of finished segments that have only epochs below `epoch`.
  std::size_t count_before(Epoch epoch) const;
  // One past the highest offset of any finished segment whose deletion has begun, unless another has replaced it.
  Offset deleted_end() const { return deleted_end_; }
  // Whether it is one of the last discarded_max segments whose deletion began without raising deleted_end().
  static constexpr std::size_t discarded_max = 4096;
  bool was_discarded(const Uuid& id) const { return discarded_.contains(id); }

 private:
  // Offsets [begin, end) are covered in every history that has `last_epoch` at end - 1.
  struct Covered {
    Offset begin = 0;
    Offset end = 0;
    Epoch last_epoch = no_epoch;
  };
  void insert_finished(const RemoteSegment& segment);
  void erase_finished(const RemoteSegment& segment);
  void note_deletion(const RemoteSegment& segment);
  void uncover(const RemoteSegment& segment);
  std::optional<Located> first_of(const Segments& segments, std::int64_t timestamp_ms, Offset from,
                                  const History& history) const;

  // Each segment is in exactly one of finished_ and unfinished_; with_txn_index_ is a subset of finished_.
  absl::node_hash_map<Uuid, RemoteSegment, UuidHash> by_id_;  // never iterated
  Segments finished_;
  Segments unfinished_;
  Segments with_txn_index_;
  std::map<Epoch, std::size_t> finished_by_last_epoch_;
  std::uint64_t finished_bytes_ = 0;
  Offset span_max_ = 0;  // no finished segment has a larger last_offset - base_offset
  Offset deleted_end_ = 0;
  std::set<Uuid> discarded_;
  std::list<Uuid> discarded_order_;
  mutable Covered covered_by_any_;
  mutable Covered covered_by_whole_;
};

// One core's indexes: those of its replicas of tiered topics, leaders and followers alike.
class IndexSource {
 public:
  virtual ~IndexSource() = default;
  // Null until the partition's metadata is loaded. Valid until the caller suspends.
  virtual const SegmentIndex* find_index(const TopicPartition& partition) const = 0;
};

}  // namespace highwater::tiering
