// A batch that grows record by record in one piece of memory, as producers gather them. It is sealed when it is sent,
// and sealed anew when its producer's epoch or sequence has changed since. BatchBuilder is for batches that are built
// at once.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/foundation/base/slice.h"
#include "common/protocol/records/batch_builder.h"

namespace highwater::records {

class GrowingBatch {
 public:
  // What a record takes of a batch at most, with its length in front.
  static std::size_t size_max(const NewRecord& record);

  // `expected`: how large it will be, if that is known; the memory comes with the first record.
  explicit GrowingBatch(std::size_t expected = 0) : expected_(expected) {}

  // Not after sealing.
  void append(const NewRecord& record);
  std::int32_t count() const { return count_; }
  // With the header, uncompressed.
  std::size_t size() const { return size_; }
  // Of the first record.
  std::int64_t base_timestamp() const { return base_timestamp_; }

  // The batch as it is sent, with at least one record. Codec, levels and shelf count the first time only. Who still
  // holds what an earlier call gave keeps that as it was.
  Slice seal(const BatchOptions& options);

 private:
  void reserve(std::size_t more);
  void compress(const BatchOptions& options);

  std::size_t expected_;
  Slice bytes_;  // its first size_ bytes are the batch
  std::size_t size_ = batch_header_size;
  std::int32_t count_ = 0;
  std::int64_t base_timestamp_ = no_timestamp;
  std::int64_t max_timestamp_ = no_timestamp;
  Codec codec_ = Codec::none;
  bool sealed_ = false;
};

}  // namespace highwater::records
