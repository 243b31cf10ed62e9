// Splits any copy of a segment into batches, from some position on. Memory: one window, or the largest batch.
// check() and for_each() wait for it in the core's ScanMemory.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "broker/engine/log/storage/segments/batch_rules.h"
#include "broker/engine/log/storage/segments/segment_source.h"

namespace highwater::engine {

// The batches before the first one that breaks the rules, or that the visitor declines.
struct ValidPrefix {
  Offset end = 0;
  std::uint64_t bytes = 0;  // the position behind them
  std::optional<Fault> fault = {};
  records::BatchFault cause = records::BatchFault::none;  // if check_batch() refuses the batch there
};

class SegmentScanner {
 public:
  static constexpr std::size_t window_bytes = std::size_t{512} << 10;

  using Reader = FileSource::Reader;
  using Visitor = std::function<bool(const records::RawBatch&, const log::BatchFacts&)>;

  // The references must outlive the scanner. `end` is how far the segment is to be believed.
  SegmentScanner(SegmentSource& source, std::uint64_t position, std::uint64_t end, std::size_t window = window_bytes)
      : source_(source), position_(position), end_(end), window_max_(window) {}
  SegmentScanner(io::Reactor& reactor, PooledFile& file, std::uint64_t position, std::uint64_t end,
                 std::size_t window = window_bytes, Reader reader = Reader::loop)
      : source_(file_.emplace(reactor, file, reader)), position_(position), end_(end), window_max_(window) {}
  SegmentScanner(const io::ByteSource& bytes, std::uint64_t position, std::uint64_t end,
                 std::size_t window = window_bytes)
      : source_(blocking_.emplace(bytes)), position_(position), end_(end), window_max_(window) {}
  SegmentScanner(const SegmentScanner&) = delete;

  // Passes the valid batches, until `visit` returns false.
  io::Task<io::IoResult<ValidPrefix>> check(BatchRules rules, Visitor visit = {});
  // The same for all whole batches, unchecked.
  io::Task<io::IoStatus> for_each(std::function<bool(const records::RawBatch&)> visit);
  // Only of an io::ByteSource. The batch has its position in the segment, and is valid until the next call. Nothing at
  // the end, and where no whole batch with a header begins.
  Result<std::optional<records::RawBatch>> read_next();
  void seek(std::uint64_t position);

  // True when next() may have something; false at the end or where no whole batch follows. Gives the loop a chance
  // between two windows (rule L1). With `memory`, it waits for room, and leaves the window's lease there; the caller
  // must then begin no other scan while it holds that.
  io::Task<io::IoResult<bool>> load(io::MemoryPool::Lease* memory = nullptr);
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

  std::optional<FileSource> file_;
  std::optional<BlockingSource> blocking_;
  SegmentSource& source_;
  std::uint64_t position_;
  std::uint64_t batch_position_ = 0;
  std::uint64_t end_;
  std::size_t window_max_;
  Slice window_;
  records::BatchScanner scanner_{ByteView{}};
  std::uint64_t window_start_ = 0;
  records::ScanEnd ended_ = records::ScanEnd::clean;
};

}  // namespace highwater::engine
