// Walks the batches of a segment file from some position on, in windows: load() reads, next() takes batches out of what
// was read. For recovery, compaction, lookups by time and the rebuilding of indexes. Memory: one window, or the largest
// batch.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/engine/log/storage/batch_rules.h"
#include "broker/engine/log/storage/open_files.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

struct PartlyRead {
  Slice bytes;
  std::optional<std::uint64_t> first_unreadable = {};  // position in the file
};
// As File::read, but a block that gives IoError::media is returned as bytes that no check accepts.
io::Task<io::IoResult<PartlyRead>> read_around_errors(io::File& file, std::uint64_t position, std::size_t length);

class SegmentScanner {
 public:
  static constexpr std::size_t window_bytes = std::size_t{512} << 10;

  // Who looks at the batches. Windows for the worker are loaded with File::read_for_worker, those for a
  // checker with read_around_errors().
  enum class Reader : std::uint8_t { loop, worker, checker };

  // Both must outlive the scanner. `end` is how far the file is to be believed.
  SegmentScanner(io::Reactor& reactor, PooledFile& file, std::uint64_t position, std::uint64_t end,
                 std::size_t window = window_bytes, Reader reader = Reader::loop)
      : reactor_(reactor), file_(file), position_(position), end_(end), window_max_(window), reader_(reader) {}

  // True when next() may have something; false at the end or where no whole batch follows. Gives the loop a chance
  // between two windows (rule L1).
  io::Task<io::IoResult<bool>> load();
  // Batches of this window; their bytes live until the following load().
  std::optional<records::RawBatch> next();
  // Keeps them alive for longer.
  const Slice& window() const { return window_; }

  // Where the next unread batch begins in the file; after the last one, where the readable part ends.
  std::uint64_t position() const { return position_; }
  // Where the batch that next() gave last begins.
  std::uint64_t batch_position() const { return batch_position_; }
  // Why load() said false: clean, or what stands at position().
  records::ScanEnd end() const { return ended_; }

 private:
  std::uint64_t wanted_here() const;

  io::Reactor& reactor_;
  PooledFile& file_;
  std::uint64_t position_;
  std::uint64_t batch_position_ = 0;
  std::uint64_t end_;
  std::size_t window_max_;
  Reader reader_;
  Slice window_;
  records::BatchScanner scanner_{ByteView{}};
  std::uint64_t window_start_ = 0;
  records::ScanEnd ended_ = records::ScanEnd::clean;
};

}  // namespace highwater::engine
