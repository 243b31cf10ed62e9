// Finds a key that the copy of a compacted partition still has, although the source has no record of it: the copy has
// missed its tombstone. A pass looks at a range of the keys' hashes, which shrinks until it fits into memory.
//
// A pass is given the source's records, then the copy's, and then those that either side has got since. A copy with the
// same offsets needs no keys of the source: it is given the records that only it has, and the source's as later ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "mirror/machine/log_comparer.h"
#include "mirror/machine/source_topic.h"

namespace highwater::mirror {

class TombstoneAudit {
 public:
  struct Limits {
    std::size_t source_keys = std::size_t{4} << 20;
    std::size_t suspects = 500'000;
  };
  explicit TombstoneAudit(Limits limits) : limits_(limits) {}

  void begin_pass(Offset source_start);
  // Each in the order of offsets.
  void on_source_record(const RecordDigest& record, const Compaction& compaction);
  void end_source(const Compaction& compaction, std::int64_t now_ms);
  void on_copied_record(const RecordDigest& record);
  void on_later_record(const RecordDigest& record) { suspects_.erase(record.key); }
  bool has_suspects() const { return !suspects_.empty(); }
  // Returns whether the audit is done. Otherwise another pass follows.
  bool end_pass(Offset source_start);

  // In the copy: the last record of such a key.
  std::optional<Offset> stale_offset() const { return stale_offset_; }

 private:
  bool is_in_pass(std::uint64_t key) const { return key != 0 && key >= lowest_ && key <= highest_; }
  void sort_keys();
  void narrow();

  Limits limits_;
  std::uint64_t lowest_ = 0, highest_ = UINT64_MAX;
  Offset source_start_ = 0;
  bool has_source_record_ = false;
  std::vector<std::uint64_t> keys_;                     // of the source
  std::unordered_map<std::uint64_t, Offset> suspects_;  // with their last offsets in the copy
  std::int64_t expired_ms_ = INT64_MIN;                 // the source's retention may have removed these
  std::optional<Offset> stale_offset_;
};

}  // namespace highwater::mirror
