// The committed offsets of one group in one topic, by partition. A node loads millions of them when it starts, and most
// come in the order of their partitions: they lie side by side, and the next one is put behind the last.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/counted_value.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/uuid.h"

namespace highwater::group {

struct CommittedOffset {
  // What most commits do not have.
  struct Extra : CountedObject<StateKind::offsets> {
    CountedString<StateKind::offsets> metadata;
    std::int64_t expires_at = -1;  // wall time, as clients before version 5 of OffsetCommit asked for it
    std::optional<Uuid> topic_id;  // another one than the table's
  };

  Offset offset = 0;
  std::int64_t committed_at = 0;  // wall time
  Offset written_at = 0;          // position in the log: of a transaction's offset and a plain one the later counts
  std::unique_ptr<Extra> extra;
  Epoch leader_epoch = no_epoch;
  std::int32_t partition = 0;

  std::string_view metadata() const { return extra ? std::string_view(extra->metadata) : std::string_view(); }
};

class OffsetTable {
 public:
  // True when the partition had none. A topic id of zero: an older record does not say it.
  bool put(CommittedOffset committed, const Uuid& topic_id);
  bool erase(std::int32_t partition);
  const CommittedOffset* find(std::int32_t partition) const;
  const Uuid& topic_id_of(const CommittedOffset& committed) const;

  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }
  // By partition.
  template <class Visit>
  void each(Visit visit) const {
    for (const Chunk& chunk : chunks_)
      for (const CommittedOffset& committed : chunk) visit(committed);
  }

 private:
  // Sorted, never empty, and short enough to be moved when a partition comes out of order.
  using Chunk = CountedVector<StateKind::offsets, CommittedOffset>;
  // Which chunk has the partition, or would have it; there is one.
  std::size_t chunk_of(std::int32_t partition) const;

  CountedVector<StateKind::offsets, Chunk> chunks_;
  std::size_t size_ = 0;
  Uuid topic_id_;
};

}  // namespace highwater::group
