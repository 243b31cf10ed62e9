// Reads the batches of a segment in order, from a file or from the bucket. Memory is one read and the largest batch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/engine/log/storage/batch_rules.h"
#include "common/foundation/base/result.h"
#include "common/io/host.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::node::backup {

class BatchReader {
 public:
  // The source must outlive the reader.
  BatchReader(const io::ByteSource& source, std::uint64_t position, std::uint64_t end,
              std::size_t read_bytes = std::size_t{1} << 20)
      : source_(source), position_(position), end_(end), read_bytes_(read_bytes) {}

  // Valid until the next call, with its position in the source. Nothing at the end, and where no whole batch begins.
  // One of format 2 needs `header_bytes`.
  Result<std::optional<records::RawBatch>> next(std::size_t header_bytes = records::batch_header_size);
  // Behind the last batch that was returned.
  std::uint64_t position() const { return position_; }

 private:
  Result<void> load(std::uint64_t bytes);

  const io::ByteSource& source_;
  std::uint64_t position_;
  std::uint64_t end_;
  std::size_t read_bytes_;
  std::vector<std::uint8_t> buffer_;
  ByteView rest_;  // of buffer_, from position_ on
};

}  // namespace highwater::node::backup
