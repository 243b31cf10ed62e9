// Compares a partition with its copy by hashes of their records. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/ids.h"

namespace highwater::mirror {

struct RecordDigest {
  Offset offset = 0;
  std::uint64_t key = 0;
  std::uint64_t content = 0;  // of timestamp, key, value and headers
  bool is_tombstone = false;
};

// Of the result of rewrite(). Nothing if a batch cannot be read.
std::optional<std::vector<RecordDigest>> digest_records(ByteView batches);

// Finds the keys that the copy still has, although the source has removed all their records: the copy has missed their
// tombstones. It looks at the keys whose hash is `shard` modulo `shards`, so that several passes bound its memory.
class TombstoneAudit {
 public:
  static constexpr std::size_t keys_max = 500'000;

  TombstoneAudit(std::uint64_t shard, std::uint64_t shards) : shard_(shard), shards_(shards) {}

  // In offset order. Returns false if there are too many keys for one pass.
  [[nodiscard]] bool on_only_in_copy(const RecordDigest& record);
  // A record that the source has, or that was copied later.
  void on_later_record(const RecordDigest& record) { removed_.erase(record.key); }
  // The lowest offset of such a key's last record.
  std::optional<Offset> first_stale() const;

 private:
  std::uint64_t shard_, shards_;
  std::unordered_map<std::uint64_t, Offset> removed_;
};

}  // namespace highwater::mirror
