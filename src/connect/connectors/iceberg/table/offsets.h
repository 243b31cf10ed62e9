// How far a connector has written its topics to a branch of a table. Each of its snapshots has the offsets of all
// partitions. A table property repeats the latest ones, because snapshots expire; see docs/dev/formats/connectors.md.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "connect/connectors/iceberg/table/metadata.h"

namespace highwater::connect::iceberg {

struct TopicKey {
  std::string name;
  std::string id;

  auto operator<=>(const TopicKey&) const = default;
};

struct PartitionOffsets {
  std::int64_t first = 0;       // of the first record that was ever committed
  std::int64_t next = 0;        // follows the last record in the branch
  std::int64_t highest = 0;     // of all values of `next`; it is greater only after a rollback
  std::int64_t timestamp = -1;  // of the record before `next`; -1 if unknown
};

struct TopicOffsets {
  std::int64_t sequence_number = 0;  // of the last snapshot with its records
  std::map<std::int32_t, PartitionOffsets> partitions;
};

// What a commit left in the branch. It can show later damage when the snapshots since then have expired.
struct CommitContent {
  std::int64_t rows = 0;              // at least, after all deletes
  std::int64_t added_rows = 0;        // by that commit
  std::int64_t deletes_sequence = 0;  // of a live file with the connector's deletes for all partitions; 0 without one
  std::int64_t data_files = 0;
};

struct StoredOffsets {
  // Of topics with one name. The earlier ones only serve to refuse the commits of stale tasks.
  static constexpr std::size_t max_topic_ids = 3;

  std::map<TopicKey, TopicOffsets> topics;
  std::optional<std::int64_t> snapshot_id;  // of the last commit
  CommitContent content;                    // of that snapshot
  // That snapshot has expired, and no ancestor of the branch's head proves that it descends from it.
  bool is_assumed = false;

  static std::string summary_key(std::string_view connector);
  static std::string property_key(std::string_view connector, std::string_view branch);
  // Unless the branch's head has the summary_key(), `table` must have all snapshots. It fails if the table was rolled
  // back to a state whose offsets are unknown.
  static Result<StoredOffsets> read(const TableMetadata& table, std::string_view connector, std::string_view branch);

  std::int64_t last_sequence_number() const;
  const PartitionOffsets* find(const TopicKey& topic, std::int32_t partition) const;
  // Whether a commit up to `next` has left no trace, which neither a rollback nor expiry can cause.
  bool has_lost(const TopicKey& topic, std::int32_t partition, std::int64_t next) const;
  // The snapshot with this sequence number adds the records from `added.first` to before `added.next`.
  void advance(const TopicKey& topic, std::int32_t partition, PartitionOffsets added, std::int64_t sequence_number);

  std::string summary_text() const;
  std::string property_text() const;
};

}  // namespace highwater::connect::iceberg
