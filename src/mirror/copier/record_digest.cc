#include "mirror/copier/record_digest.h"

#include <algorithm>
#include <functional>
#include <string_view>

#include "common/foundation/base/random.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::mirror {
namespace {

std::uint64_t hash_of(const records::Nullable& field) {
  return field.present ? std::hash<std::string_view>()(as_text(field.bytes)) : 0;
}

}  // namespace

std::optional<std::vector<RecordDigest>> digest_records(ByteView batches) {
  std::vector<RecordDigest> digests;
  records::BatchScanner scanner(batches);
  while (const auto batch = scanner.next()) {
    for (records::RecordReader reader(batch->view());;) {
      const auto next = reader.next();
      if (!next) return std::nullopt;
      if (!*next) break;
      const records::Record& record = **next;
      const std::uint64_t key = hash_of(record.key);
      auto content = static_cast<std::uint64_t>(record.timestamp);
      for (const std::uint64_t part : {key, hash_of(record.value), hash_of(records::Nullable::of(record.headers))})
        content = Random(content).next() ^ part;
      digests.push_back({record.offset, key, content, !record.value.present});
    }
  }
  return digests;
}

bool TombstoneAudit::on_only_in_copy(const RecordDigest& record) {
  // Compaction removes a record without a key, and no tombstone can follow it.
  if (record.key % shards_ != shard_ || record.key == 0) return true;
  if (record.is_tombstone) {
    removed_.erase(record.key);
  } else {
    removed_[record.key] = record.offset;
  }
  return removed_.size() <= keys_max;
}

std::optional<Offset> TombstoneAudit::first_stale() const {
  std::optional<Offset> first;
  for (const auto& entry : removed_) first = std::min(first.value_or(entry.second), entry.second);
  return first;
}

}  // namespace highwater::mirror
