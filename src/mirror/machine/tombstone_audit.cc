#include "mirror/machine/tombstone_audit.h"

#include <algorithm>
#include <utility>

namespace highwater::mirror {

void TombstoneAudit::begin_pass(Offset source_start) {
  source_start_ = source_start;
  has_source_record_ = false;
  keys_.clear();
  suspects_.clear();
}

void TombstoneAudit::on_source_record(const RecordDigest& record, const Compaction& compaction) {
  // Unless compaction explains why no earlier record is left, they were deleted.
  if (!std::exchange(has_source_record_, true) && source_start_ > 0 && compaction.has_retention &&
      (record.offset == source_start_ || compaction.has_size_limit))
    expired_ms_ = std::max(expired_ms_, record.timestamp);
  if (!is_in_pass(record.key)) return;
  keys_.push_back(record.key);
  if (keys_.size() < limits_.source_keys) return;
  sort_keys();
  while (keys_.size() > limits_.source_keys * 3 / 4) narrow();
}

void TombstoneAudit::end_source(const Compaction& compaction, std::int64_t now_ms) {
  sort_keys();
  if (source_start_ > 0 && compaction.has_retention && compaction.retention_ms >= 0)
    expired_ms_ = std::max(expired_ms_, now_ms - compaction.retention_ms);
}

void TombstoneAudit::on_copied_record(const RecordDigest& record) {
  if (!is_in_pass(record.key)) return;
  if (record.is_tombstone || record.timestamp <= expired_ms_) {
    suspects_.erase(record.key);
  } else if (!std::ranges::binary_search(keys_, record.key)) {
    suspects_[record.key] = record.offset;
    while (suspects_.size() > limits_.suspects) narrow();
  }
}

bool TombstoneAudit::end_pass(Offset source_start) {
  if (has_suspects()) {
    // Retention may have removed them during the pass, which is therefore repeated.
    if (source_start != source_start_) return false;
    for (const auto& entry : suspects_) stale_offset_ = std::min(stale_offset_.value_or(entry.second), entry.second);
    return true;
  }
  if (highest_ == UINT64_MAX) return true;
  const std::uint64_t width = highest_ - lowest_;
  lowest_ = highest_ + 1;
  highest_ = lowest_ + std::min(width, UINT64_MAX - lowest_);
  return false;
}

void TombstoneAudit::sort_keys() {
  std::ranges::sort(keys_);
  keys_.erase(std::ranges::unique(keys_).begin(), keys_.end());
}

// Leaves half of the keys to a later pass. keys_ is sorted.
void TombstoneAudit::narrow() {
  highest_ = lowest_ + ((highest_ - lowest_) / 2);
  keys_.erase(std::ranges::upper_bound(keys_, highest_), keys_.end());
  std::erase_if(suspects_, [this](const auto& entry) { return entry.first > highest_; });
}

}  // namespace highwater::mirror
