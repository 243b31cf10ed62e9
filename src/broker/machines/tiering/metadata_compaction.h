// Finds the records that must be appended to a partition of `__remote_log_metadata` before those below an offset, the
// cut, can be removed (docs/dev/formats/tiered-storage.md). Pure.
//
// It keeps what a reader of the whole log knows, and what one knows who begins at the cut. A pass returns the records
// by which the two differ. Others write meanwhile, so passes are repeated. After one that returns nothing, both readers
// know the same, and they do after any later record too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/machines/tiering/metadata_partition.h"

namespace highwater::tiering {

class KnownTopics {
 public:
  virtual bool exists(const Uuid& topic_id) const = 0;

 protected:
  ~KnownTopics() = default;
};

class MetadataCompaction final : private RecordObserver {
 public:
  static constexpr std::size_t segments_max = 1'000'000;
  static constexpr std::size_t claims_kept = Claims::known_max / 2;  // the newest

  // A batch begins at `cut`. `topics` outlives this.
  MetadataCompaction(Offset log_start, Offset cut, const KnownTopics& topics);

  Offset position() const { return reader_.position(MetadataPartition::Cursor::tail); }
  // `batches` were fetched at position(). Fails at a record that it cannot read, and beyond segments_max.
  Result<void> apply(ByteView batches);
  // About how many records say all that is needed of those that were read.
  std::int64_t needed_records() const;

  // Once position() has reached the cut.
  void begin_pass();
  bool has_passed() const { return !next_partition_.has_value() && pending_.empty() && pending_claims_.empty(); }
  // For the next `max` segments or claims, which may need none. Append them as one batch, and apply that.
  std::vector<MetadataRecord> next_records(std::size_t max);
  // Otherwise the log must not be cut here: it has a claim of a store that lost the race at the cluster's start.
  bool has_same_marker() const { return reader_.claims().marker() == later_claims_.marker(); }

 private:
  struct Views {
    std::string topic;
    SegmentIndex whole;
    SegmentIndex later;                       // from the cut on
    std::map<Uuid, RemoteSegment> discarded;  // their objects may still appear
    std::set<Uuid> copied;
    std::set<Uuid> deleted;  // those of `copied` whose deletion has finished, perhaps before their copy arrived
  };

  void on_record(Offset batch_offset, const MetadataRecord& record) override;
  void begin_partition(std::vector<MetadataRecord>& records);
  std::vector<SegmentChange> difference(Views& views, const Uuid& id) const;

  const Offset cut_;
  const KnownTopics& topics_;
  MetadataPartition reader_;  // tracks nothing
  std::map<TopicPartition, Views> partitions_;
  std::size_t segments_ = 0;  // in all of `whole` and `discarded`
  Claims later_claims_;
  std::set<std::pair<std::int64_t, Uuid>> claims_;  // by their time

  std::optional<TopicPartition> next_partition_;
  TopicPartition current_;
  std::deque<Uuid> pending_;  // of current_
  std::deque<std::pair<std::int64_t, Uuid>> pending_claims_;
};

}  // namespace highwater::tiering
