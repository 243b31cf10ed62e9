#include "broker/engine/log/storage/segments/segment_scanner.h"

#include <algorithm>

#include "common/protocol/records/big_endian.h"

namespace highwater::engine {

// At least a whole batch, when the rest of the last window says how long the next one is.
std::uint64_t SegmentScanner::wanted_here() const {
  const std::uint64_t left = end_ - position_;
  std::uint64_t wanted = window_max_;
  const auto inside = static_cast<std::size_t>(position_ - window_start_);
  if (position_ >= window_start_ && inside + records::log_overhead <= window_.size()) {
    const auto declared = records::load_be<std::int32_t>(window_.data() + inside + records::header::length);
    // With the length of its successor, so that a run of large batches is read only once.
    const std::uint64_t size = static_cast<std::uint64_t>(std::max(declared, 0)) + records::log_overhead;
    if (size <= left) wanted = std::max(wanted, size + records::log_overhead);
  }
  return std::min(wanted, left);
}

io::Task<io::IoResult<bool>> SegmentScanner::load(io::MemoryPool::Lease* memory) {
  for (;;) {
    if (position_ >= end_) {
      ended_ = records::ScanEnd::clean;
      co_return false;
    }
    const std::uint64_t wanted = wanted_here();
    const bool is_first = window_.empty();
    if (memory != nullptr) {
      window_ = {};
      seek(position_);
      *memory = {};
    }
    if (!is_first) co_await source_.yield();
    if (memory != nullptr) *memory = co_await source_.reserve(wanted);
    HW_CO_ASSIGN(PartlyRead read, co_await source_.read(position_, wanted));
    window_ = std::move(read.bytes);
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

Result<std::optional<records::RawBatch>> SegmentScanner::read_next() {
  HW_CHECK(blocking_.has_value());
  auto batch = next();
  if (!batch.has_value()) {
    HW_TRY(blocking_->run(load()));
    batch = next();
  }
  if (!batch.has_value()) return batch;
  batch->position = batch_position_;
  if (!batch->is_current() || batch->has_header()) return batch;
  seek(batch_position_);
  return std::nullopt;
}

void SegmentScanner::seek(std::uint64_t position) {
  position_ = position;
  scanner_ = records::BatchScanner(ByteView{});
}

io::Task<io::IoStatus> SegmentScanner::for_each(std::function<bool(const records::RawBatch&)> visit) {
  io::MemoryPool::Lease memory;
  for (bool has_more = true; has_more;) {
    HW_CO_ASSIGN(has_more, co_await load(&memory));
    while (const auto batch = next())
      if (!visit(*batch)) co_return io::IoStatus{};
  }
  co_return io::IoStatus{};
}

io::Task<io::IoResult<ValidPrefix>> SegmentScanner::check(BatchRules rules, Visitor visit) {
  ValidPrefix valid{rules.base, position_};
  io::MemoryPool::Lease memory;
  for (bool has_more = true; has_more;) {
    HW_CO_ASSIGN(has_more, co_await load(&memory));
    while (const auto batch = next()) {
      if (const auto fault = fault_of(*batch, valid.end, rules))
        co_return ValidPrefix{valid.end, valid.bytes, fault, check_batch(*batch, valid.end, rules.limit)};
      const log::BatchFacts facts = log::facts_of(*batch);
      if (visit && !visit(*batch, facts)) co_return valid;
      valid.end = std::min<Offset>(facts.last_offset, INT64_MAX - 1) + 1;
      valid.bytes = position_;
    }
  }
  if (position_ < end_) valid.fault = Fault::framing;
  co_return valid;
}

}  // namespace highwater::engine
