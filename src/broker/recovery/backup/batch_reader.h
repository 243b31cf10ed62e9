// Reads the batches of a segment's file in order. Memory is 1 MiB, or the largest batch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/recovery/backup/blocking_files.h"
#include "common/foundation/base/result.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::node::backup {

class BatchReader {
 public:
  // The file must outlive the reader.
  BatchReader(const BlockingFile& file, std::uint64_t position, std::uint64_t end)
      : file_(file), position_(position), end_(end) {}

  // Valid until the next call. Nothing at the end, and where no whole batch begins.
  Result<std::optional<records::RawBatch>> next();
  // Behind the last batch that was returned.
  std::uint64_t position() const { return position_; }

 private:
  Result<void> load(std::uint64_t bytes);

  const BlockingFile& file_;
  std::uint64_t position_;
  std::uint64_t end_;
  std::vector<std::uint8_t> buffer_;
  ByteView rest_;  // of buffer_, from position_ on
};

}  // namespace highwater::node::backup
