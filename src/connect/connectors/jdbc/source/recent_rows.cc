#include "connect/connectors/jdbc/source/recent_rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <span>

#include "common/foundation/base/random.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"

namespace highwater::connect::jdbc_source {
namespace {

constexpr RowKey no_start{INT64_MIN, INT64_MIN};

std::uint64_t key_hash(const RowKey& key) {
  // This is part of the offset's format. The constant undoes the step that precedes SplitMix64's finalizer.
  const std::uint64_t of_time = Random(static_cast<std::uint64_t>(key.time)).next();
  return Random(of_time + static_cast<std::uint64_t>(key.id) - 0x9e3779b97f4a7c15).next();
}

// No row can appear between consecutive ids.
bool is_next_id(const std::optional<RowKey>& last, const RowKey& key) {
  return key.time == 0 && key.id > INT64_MIN && last.value_or(RowKey()) == RowKey{0, key.id - 1};
}

struct KeyRange {
  RowKey last;
  std::uint64_t sum = 0;
};

// Empty for any text that summary() does not give.
std::vector<KeyRange> parse_ranges(std::string_view summary) {
  std::vector<KeyRange> ranges;
  for (const std::string_view part : http::split_list(summary, ';')) {
    const auto numbers = http::split_list(part);
    if (numbers.size() != 3) return {};
    const auto time = whole_number<std::int64_t>(numbers[0]);
    const auto id = whole_number<std::int64_t>(numbers[1]);
    const auto sum = whole_number<std::uint64_t>(numbers[2]);
    if (!time || !id || !sum) return {};
    ranges.push_back({{*time, *id}, *sum});
  }
  return std::ranges::is_sorted(ranges, {}, &KeyRange::last) ? ranges : std::vector<KeyRange>();
}

// Reduces the keys that a range has now to those that are known to be delivered.
void keep_delivered(std::vector<RowKey>& keys, const KeyRange& range) {
  std::uint64_t surplus = 0 - range.sum;
  for (const RowKey& key : keys) surplus += key_hash(key);
  if (surplus == 0) return;
  if (const auto late = std::ranges::find(keys, surplus, key_hash); late != keys.end()) {
    keys.erase(late);
    return;
  }
  // A range with keys ends with one.
  keys.assign(range.sum != 0 ? 1 : 0, range.last);
}

}  // namespace

// The first entry is the start, and the last one the offset.
std::string RecentRows::summary(const RowKey& delivered) {
  if (start_ >= delivered) return "";
  const auto added = keys_.begin() + std::ssize(sums_);
  std::sort(added, keys_.end());
  if (added != keys_.begin() && added != keys_.end() && *added < *std::prev(added)) {
    std::ranges::sort(keys_);
    sums_.clear();
  }
  while (sums_.size() < keys_.size())
    sums_.push_back((sums_.empty() ? 0 : sums_.back()) + key_hash(keys_[sums_.size()]));
  const auto count_through = [&](const RowKey& key) {
    return static_cast<std::size_t>(std::ranges::upper_bound(keys_, key) - keys_.begin());
  };
  const std::size_t count = count_through(delivered);
  const RowKey start = start_.value_or(no_start);
  std::string text = fmt::format("{},{},0", start.time, start.id);
  for (std::size_t done = 0; done < count;) {
    const RowKey last = keys_[std::min(count, done + (count / max_ranges) + 1) - 1];
    const std::size_t end = count_through(last);
    text += fmt::format(";{},{},{}", last.time, last.id, sums_[end - 1] - (done == 0 ? 0 : sums_[done - 1]));
    done = end;
  }
  return text + fmt::format(";{},{},0", delivered.time, delivered.id);
}

TaskResult<> RecentRows::restore(std::string_view summary, const KeyStream& committed) {
  const std::vector<KeyRange> ranges = parse_ranges(summary);
  if (ranges.size() < 2 || ranges.back().last != start_) return {};
  start_ = ranges.front().last == no_start ? std::nullopt : std::optional(ranges.front().last);
  older_start_ = start_;
  HW_ASSIGN(std::optional<RowKey> next, committed({}));
  for (const KeyRange& range : std::span(ranges).subspan(1)) {
    std::vector<RowKey> keys;
    while (next && *next <= range.last) {
      if (keys.size() < max_keys) keys.push_back(*next);
      HW_ASSIGN(next, committed({}));
    }
    keep_delivered(keys, range);
    keys_.insert(keys_.end(), keys.begin(), keys.end());
  }
  return {};
}

void RecentRows::forget_keys() {
  older_start_ = start_;
  older_keys_.clear();
  keys_.clear();
  sums_.clear();
}

// They are recent again until a comparison finds nothing among them.
void RecentRows::include_older(std::int64_t now_ms) {
  if (now_ms < older_due_ms_ || older_start_ == start_) return;
  older_due_ms_ = now_ms + window_ms_;
  checkpoints_.push_front({now_ms - window_ms_, *start_});
  keys_.insert(keys_.begin(), older_keys_.begin(), older_keys_.end());
  older_keys_.clear();
  start_ = older_start_;
}

TaskResult<RecentRows::Findings> RecentRows::compare(const KeyStream& written, const KeyStream& committed,
                                                     std::optional<RowKey> delivered, std::int64_t now_ms) {
  // A pass that was abandoned may have gone beyond the offset.
  std::erase_if(keys_, [&](const RowKey& key) { return key > delivered; });
  std::erase_if(older_keys_, [&](const RowKey& key) { return key > delivered; });
  start_ = std::min(start_, delivered);
  older_start_ = std::min(older_start_, start_);
  std::ranges::sort(keys_);
  sums_.clear();
  if (delivered > (checkpoints_.empty() ? start_ : checkpoints_.back().delivered))
    checkpoints_.push_back({now_ms, *delivered});
  include_older(now_ms);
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
  for (const RowKey& key : keys_)
    if (is_next_id(last, key)) last = key;
  if (last > start_) forget_through(*last);
}

void RecentRows::on_delivered(const RowKey& key) {
  if (key <= start_) {
    if (key > older_start_) older_keys_.insert(std::ranges::upper_bound(older_keys_, key), key);
    return;
  }
  keys_.push_back(key);
  if (keys_.size() < max_keys) return;
  const auto middle = keys_.begin() + max_keys / 2;
  std::ranges::nth_element(keys_, middle);
  forget_through(*middle);
}

void RecentRows::forget_through(RowKey key) {
  start_ = key;
  sums_.clear();
  std::ranges::sort(keys_);
  const auto kept = std::ranges::upper_bound(keys_, key);
  older_keys_.insert(older_keys_.end(), keys_.begin(), kept);
  keys_.erase(keys_.begin(), kept);
  while (!older_keys_.empty() && (older_keys_.size() > max_older_keys || older_keys_.front() <= older_start_ ||
                                  is_next_id(older_start_, older_keys_.front()))) {
    older_start_ = older_keys_.front();
    older_keys_.pop_front();
  }
  while (!checkpoints_.empty() && checkpoints_.front().delivered <= key) checkpoints_.pop_front();
}

}  // namespace highwater::connect::jdbc_source
