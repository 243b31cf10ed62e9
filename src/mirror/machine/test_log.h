// A partition's log in memory, and the readers that the mirrors' drivers have for real ones.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/foundation/base/random.h"
#include "mirror/machine/log_comparer.h"

namespace highwater::mirror::test {

struct Entry {
  RecordDigest record;
  Epoch epoch = 0;
  bool is_marker = false;
  std::int64_t expires_ms = INT64_MAX;  // of a tombstone, from its first compaction on
};

struct Log {
  std::vector<Entry> entries;
  Offset start = 0, end = 0;
  Epoch epoch = 0;
  std::vector<Offset> epoch_starts{0};

  Entry& append(std::uint64_t key, std::uint64_t content) {
    return entries.emplace_back(Entry{{end++, Random(key).next(), content}, epoch});
  }
  void append_marker() { append(0, 0).is_marker = true; }
  void delete_below(Offset offset) {
    start = std::max(start, offset);
    std::erase_if(entries, [this](const Entry& entry) { return entry.record.offset < start; });
  }
  // As after an unclean election.
  void truncate(Offset offset) {
    end = offset;
    std::erase_if(entries, [this](const Entry& entry) { return entry.record.offset >= end; });
    for (Offset& first : epoch_starts) first = std::min(first, end);
    epoch_starts.push_back(end);
    ++epoch;
  }
  Offset end_of_epoch(Epoch asked) const {
    return asked < epoch ? epoch_starts[static_cast<std::size_t>(asked) + 1] : end;
  }
  std::vector<RecordDigest> records(Offset from = 0, Offset to = INT64_MAX) const {
    std::vector<RecordDigest> found;
    for (const Entry& entry : entries)
      if (!entry.is_marker && entry.record.offset >= from && entry.record.offset < to) found.push_back(entry.record);
    return found;
  }
  bool has_content(std::uint64_t content) const {
    return std::ranges::any_of(entries,
                               [&](const Entry& one) { return !one.is_marker && one.record.content == content; });
  }
};

inline Comparison compare(const Log& source, const Log& copy, ComparedRange range) {
  const std::vector<RecordDigest> originals = source.records(range.from, range.to);
  const std::vector<RecordDigest> copies = copy.records(range.from, range.to);
  LogComparer comparer(range);
  for (std::size_t i = 0, k = 0;;) {
    const RecordDigest* const original = i < originals.size() ? &originals[i] : nullptr;
    const RecordDigest* const copied = k < copies.size() ? &copies[k] : nullptr;
    const auto passed = comparer.take(original, copied);
    if (!passed) break;
    if (original != nullptr && original->offset == *passed) ++i;
    if (copied != nullptr && copied->offset == *passed) ++k;
  }
  Comparison result = comparer.result();
  for (const Entry& entry : source.entries)
    if (entry.record.offset == range.to - 1) result.last_epoch = entry.epoch;
  return result;
}

}  // namespace highwater::mirror::test
