#include "mirror/copier/record_digest.h"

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
      digests.push_back({record.offset, key, content, !record.value.present, record.timestamp});
    }
  }
  return digests;
}

}  // namespace highwater::mirror
