// Builds one uncompressed batch of dead letters (docs/dev/formats/share-state.md#dead-letters). Owns its input, so it
// may run on a worker. Kafka: ShareGroupDLQStateManager.topicProduceData, ShareGroupDLQRecordFetcher.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/machines/share/dead_letters.h"
#include "common/foundation/base/slice.h"

namespace highwater::share {

// Only a batch of one dead letter is larger.
inline constexpr std::size_t dead_letter_batch_bytes = std::size_t{1} << 20;
// A larger record is not copied, nor is one that lies deeper in a compressed batch.
inline constexpr std::size_t copied_record_bytes_max = std::size_t{64} << 20;
inline constexpr std::uint64_t decompressed_source_bytes_max = std::uint64_t{128} << 20;

struct DeadLetterInput {
  std::string group;
  std::string topic;  // the source
  std::int32_t partition = 0;
  std::vector<DeadLetters> due;  // ascending
  std::int64_t timestamp_ms = 0;
  std::size_t batch_bytes_max = 0;  // the dead-letter topic's max.message.bytes
  // Offsets below this one get no copy. The others get their dead letter only as far as `source` reaches.
  Offset copies_from = INT64_MAX;
  std::vector<Slice> source = {};                  // a read from the first due offset; each begins with a batch
  std::size_t decompressed_record_max = SIZE_MAX;  // the source's max.decompressed.message.bytes
  // A compacted topic refuses a record without a key, and removes one without a value.
  bool needs_key_and_value = false;
};

struct DeadLetterBatch {
  Slice bytes;
  std::vector<DeadLetters> letters;  // a prefix of the due ones; empty if the source is missing or damaged
  std::int64_t count = 0;
  std::int64_t copies = 0;  // dead letters with their record's key and value
};

// Exceeds `batch_bytes_max` only if the headers of the first dead letter do.
DeadLetterBatch build_dead_letters(const DeadLetterInput& input);

// Narrows a batch that the topic's leader refuses for its size or content down to one dead letter, which then goes
// without its copy. That leader may have a lower message.max.bytes than this broker, or validate schemas.
class DeadLetterSizing {
 public:
  std::int64_t records_max() const { return records_max_; }
  bool may_copy() const { return may_copy_; }

  void on_refused(const DeadLetterBatch& batch);
  void on_written();

 private:
  static constexpr std::int64_t records_per_batch = 1000;

  std::int64_t records_max_ = records_per_batch;
  bool may_copy_ = true;
};

}  // namespace highwater::share
