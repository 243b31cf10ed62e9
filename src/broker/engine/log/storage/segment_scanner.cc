#include "broker/engine/log/storage/segment_scanner.h"

#include <algorithm>

#include "common/protocol/records/big_endian.h"

namespace highwater::engine {

namespace {

constexpr std::uint64_t block_bytes = 4096;
// A failing read may take seconds. After this many, the rest of a read counts as unreadable.
constexpr std::size_t failed_blocks_max = 64;

}  // namespace

io::Task<io::IoResult<PartlyRead>> read_around_errors(io::File& file, std::uint64_t position, std::size_t length) {
  auto whole = co_await file.read(position, length);
  if (whole.has_value()) co_return PartlyRead{std::move(*whole)};
  if (whole.error() != io::IoError::media) co_return std::unexpected(whole.error());
  PartlyRead result{Slice::allocate(length)};
  std::size_t done = 0;
  for (std::size_t failed = 0; done < length;) {
    const std::uint64_t at = position + done;
    const std::size_t wanted = std::min<std::size_t>(length - done, block_bytes - at % block_bytes);
    io::IoResult<Slice> block = std::unexpected(io::IoError::media);
    if (failed < failed_blocks_max) block = co_await file.read(at, wanted);
    std::uint8_t* out = result.bytes.writable().data() + done;
    if (block.has_value()) {
      std::ranges::copy(block->view(), out);
      done += block->size();
      if (block->size() < wanted) break;
      continue;
    }
    if (block.error() != io::IoError::media) co_return std::unexpected(block.error());
    // Negative as an offset, length or magic, and unlike the constant bytes that a value may consist of.
    for (std::size_t i = 0; i < wanted; ++i) out[i] = static_cast<std::uint8_t>(0x80 | ((at + i) * 37 % 127));
    if (failed++ == 0) result.first_unreadable = at;
    done += wanted;
  }
  result.bytes = result.bytes.part(0, done);
  co_return result;
}

// At least a whole batch, when the rest of the last window says how long the next one is.
std::uint64_t SegmentScanner::wanted_here() const {
  const std::uint64_t left = end_ - position_;
  std::uint64_t wanted = window_max_;
  const auto inside = static_cast<std::size_t>(position_ - window_start_);
  if (position_ >= window_start_ && inside + records::log_overhead <= window_.size()) {
    const auto declared = records::load_be<std::int32_t>(window_.data() + inside + records::header::length);
    if (declared > 0) wanted = std::max(wanted, static_cast<std::uint64_t>(declared) + records::log_overhead);
  }
  return std::min(wanted, left);
}

io::Task<io::IoResult<bool>> SegmentScanner::load() {
  for (;;) {
    if (position_ >= end_) {
      ended_ = records::ScanEnd::clean;
      co_return false;
    }
    const std::uint64_t wanted = wanted_here();
    if (!window_.empty()) co_await reactor_.sleep_until(reactor_.now());
    auto file = co_await file_.use();
    if (!file.has_value()) co_return std::unexpected(file.error());
    const auto length = static_cast<std::size_t>(wanted);
    file_.note_disk_read();
    io::IoResult<Slice> bytes;
    if (reader_ == Reader::checker) {
      auto read = co_await read_around_errors(**file, position_, length);
      if (!read.has_value()) co_return std::unexpected(read.error());
      bytes = std::move(read->bytes);
    } else {
      auto reading =
          reader_ == Reader::worker ? (*file)->read_for_worker(position_, length) : (*file)->read(position_, length);
      bytes = co_await std::move(reading);
    }
    if (!bytes.has_value()) co_return std::unexpected(bytes.error());
    window_ = std::move(*bytes);
    window_start_ = position_;
    scanner_ = records::BatchScanner(window_.view());
    records::BatchScanner probe(window_.view());
    if (probe.next().has_value()) co_return true;
    // An empty window: the file is shorter than it was.
    ended_ = window_.empty() ? records::ScanEnd::truncated : probe.end();
    if (ended_ != records::ScanEnd::truncated) co_return false;
    // Either the file really ends here, or the batch is larger than the window: its length is known now.
    if (window_.size() < wanted || wanted_here() <= wanted) co_return false;
  }
}

std::optional<records::RawBatch> SegmentScanner::next() {
  auto batch = scanner_.next();
  if (!batch.has_value()) return batch;
  batch_position_ = window_start_ + batch->position;
  position_ = batch_position_ + batch->bytes.size();
  return batch;
}

}  // namespace highwater::engine
