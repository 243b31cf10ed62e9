#include "services/connectors/jdbc_source/recent_rows.h"

#include <algorithm>

#include "foundation/base/try.h"

namespace highwater::connect::jdbc_source {

TaskResult<RecentRows::Findings> RecentRows::compare(const KeyStream& written, const KeyStream& committed,
                                                     std::optional<RowKey> delivered, std::int64_t now_ms) {
  // A pass that was abandoned may have gone beyond the offset.
  std::erase_if(keys_, [&](const RowKey& key) { return key > delivered; });
  start_ = std::min(start_, delivered);
  std::ranges::sort(keys_);
  if (delivered > (checkpoints_.empty() ? start_ : checkpoints_.back().delivered))
    checkpoints_.push_back({now_ms, *delivered});
  Findings found;
  for (auto known = keys_.begin();;) {
    HW_ASSIGN(const std::optional<RowKey> key, written({}));
    if (!key) break;
    while (known != keys_.end() && *known < *key) ++known;
    if (known != keys_.end() && *known == *key) {
      ++known;
      continue;
    }
    std::optional<RowKey> visible;
    do {
      HW_ASSIGN(visible, committed(*key));
    } while (visible && visible < key);
    if (visible != key) {
      found.uncommitted = key;
      break;
    }
    if (key > delivered) {
      found.has_new = true;
    } else if (found.missed.size() < max_missed) {
      found.missed.push_back(*key);
    }
  }
  if (found.missed.empty() && (!found.uncommitted || found.uncommitted > delivered)) expire(now_ms);
  return found;
}

void RecentRows::expire(std::int64_t now_ms) {
  std::optional<RowKey> last = start_;
  for (const Checkpoint& checkpoint : checkpoints_)
    if (now_ms - checkpoint.time_ms >= window_ms_) last = checkpoint.delivered;
  // No row can appear between consecutive ids.
  for (const RowKey& key : keys_)
    if (key.time == 0 && key.id > INT64_MIN && last.value_or(RowKey()) == RowKey{0, key.id - 1}) last = key;
  if (last > start_) forget_through(*last);
}

void RecentRows::on_delivered(const RowKey& key) {
  if (key <= start_) return;
  keys_.push_back(key);
  if (keys_.size() < max_keys) return;
  const auto middle = keys_.begin() + max_keys / 2;
  std::ranges::nth_element(keys_, middle);
  forget_through(*middle);
}

void RecentRows::forget_through(RowKey key) {
  start_ = key;
  std::erase_if(keys_, [&](const RowKey& known) { return known <= key; });
  while (!checkpoints_.empty() && checkpoints_.front().delivered <= key) checkpoints_.pop_front();
}

}  // namespace highwater::connect::jdbc_source
