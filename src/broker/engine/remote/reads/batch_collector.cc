#include "broker/engine/remote/reads/batch_collector.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/machines/log/batch_facts.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::engine {
namespace {

constexpr std::string_view no_batch_here = "no batch starts at that position";

Slice first_bytes_of(const std::vector<Slice>& parts, std::size_t size) {
  Slice joined = Slice::allocate(size);
  std::size_t filled = 0;
  for (const Slice& part : parts) {
    const std::size_t count = std::min(part.size(), size - filled);
    std::memcpy(joined.writable().data() + filled, part.data(), count);
    filled += count;
  }
  return joined;
}

}  // namespace

LogRead BatchRun::cut(const ReadLimits& limits) const {
  LogRead read;
  read.next_offset = limits.from;
  const auto first = std::ranges::lower_bound(batches, limits.from, {}, &Batch::last_offset);
  const std::size_t begin = first == batches.begin() ? 0 : (first - 1)->end;
  const auto visible_end = std::ranges::lower_bound(first, batches.end(), limits.upper, {}, &Batch::last_offset);
  auto past = std::ranges::partition_point(first, visible_end,
                                           [&](const Batch& batch) { return batch.end - begin <= limits.max_bytes; });
  if (past == first && first != visible_end && limits.first == ReadLimits::FirstBatch::whole) ++past;
  if (past == first) return read;
  const std::size_t end = (past - 1)->end;
  read.bytes = end - begin;
  read.next_offset = (past - 1)->last_offset + 1;
  std::size_t at = 0;
  for (const Slice& slice : slices) {
    const std::size_t from = std::max(begin, at);
    const std::size_t to = std::min(end, at + slice.size());
    if (from < to) read.slices.push_back(slice.part(from - at, to - from));
    at += slice.size();
  }
  return read;
}

BatchCollector::BatchCollector(const Rules& rules)
    : rules_(rules),
      position_(rules.position),
      next_offset_(rules.start == Start::next_batch ? rules.from : rules.base) {}

void BatchCollector::feed(Slice bytes) {
  while (!damage_ && partial_bytes_ != 0 && !bytes.empty()) bytes = complete_partial(std::move(bytes));
  if (!damage_ && !bytes.empty()) scan(bytes);
}

// Returns the bytes that were not needed. Only a batch that spans slices is copied.
Slice BatchCollector::complete_partial(Slice bytes) {
  const std::size_t count = std::min(missing_bytes(), bytes.size());
  partial_.push_back(bytes.part(0, count));
  partial_bytes_ += count;
  if (missing_bytes() == 0 && partial_size_ == records::log_overhead) {
    check_partial_header();
  } else if (missing_bytes() == 0) {
    const Slice whole = first_bytes_of(std::exchange(partial_, {}), partial_size_);
    partial_bytes_ = partial_size_ = 0;
    scan(whole);
  }
  return bytes.part(count, bytes.size() - count);
}

void BatchCollector::check_partial_header() {
  const Slice header = first_bytes_of(partial_, records::log_overhead);
  const auto offset = records::load_be<std::int64_t>(header.data());
  const auto length = records::load_be<std::int32_t>(header.data() + records::header::length);
  if (offset < rules_.base || offset >= rules_.limit || length <= 0 || std::cmp_greater(length, rules_.batch_bytes_max))
    return fail(no_batch_here);
  partial_size_ = records::log_overhead + static_cast<std::size_t>(length);
}

void BatchCollector::scan(const Slice& bytes) {
  const std::size_t bytes_before = run_.bytes();
  std::size_t end = 0;
  records::BatchScanner scanner(bytes.view());
  while (const auto batch = scanner.next()) {
    if (!accept(*batch)) break;
    position_ += batch->bytes.size();
    end = scanner.position();
  }
  if (const std::size_t added = run_.bytes() - bytes_before; added != 0)
    run_.slices.push_back(bytes.part(end - added, added));
  if (damage_ || end == bytes.size()) return;
  if (scanner.end() != records::ScanEnd::truncated) return fail(no_batch_here);
  partial_ = {bytes.part(end, bytes.size() - end)};
  partial_bytes_ = bytes.size() - end;
  partial_size_ = records::log_overhead;
  if (partial_bytes_ >= records::log_overhead) check_partial_header();
}

bool BatchCollector::accept(const records::RawBatch& batch) {
  const bool is_at_index_entry = rules_.start == Start::index_entry && position_ == rules_.position;
  const Offset first = batch.first_field();
  if (first < next_offset_ || first >= rules_.limit || (batch.is_current() && !batch.has_header())) {
    fail("its offset is out of order");
    return false;
  }
  confirmed_ = run_.batches.size();
  const bool follows_gap = first != next_offset_;
  const bool is_sound = is_sound_within(batch, first, rules_.limit);
  const Offset last = batch.is_current() ? std::max(first, batch.view().last_offset()) : first;
  const bool is_wanted = last >= rules_.from;
  if (follows_gap && !is_previous_sound_) {
    fail("the batch before it is damaged");
  } else if (is_wanted && is_at_index_entry) {
    fail("its offset is higher than the segment's offset index says");
  } else if (is_wanted && !is_sound) {
    fail("its checksum or last offset is wrong");
  } else if (is_wanted && batch.is_current() && batch.view().leader_epoch() > rules_.epoch_max) {
    fail("its leader epoch is not the segment's");
  }
  if (damage_) return false;
  is_previous_sound_ = is_sound;
  next_offset_ = last + 1;
  if (!is_wanted) return true;
  if (run_.batches.empty()) first_position_ = position_;
  run_.batches.push_back({last, run_.bytes() + batch.bytes.size()});
  run_.has_transactions = run_.has_transactions || (batch.is_current() && batch.view().is_transactional());
  if (!follows_gap) confirmed_ = run_.batches.size();
  return true;
}

void BatchCollector::finish() {
  if (damage_) return;
  if (partial_bytes_ != 0) return fail("the segment ends inside a batch");
  if (!is_previous_sound_ && next_offset_ < rules_.limit) return fail("the batch before it is damaged");
  if (rules_.start == Start::index_entry && position_ == rules_.position) return fail(no_batch_here);
  confirmed_ = run_.batches.size();
}

void BatchCollector::fail(std::string_view cause) {
  damage_ = Damage{position_, cause, rules_.start == Start::index_entry && position_ == rules_.position};
}

BatchRun BatchCollector::take() {
  run_.batches.resize(confirmed_);
  return std::move(run_);
}

}  // namespace highwater::engine
