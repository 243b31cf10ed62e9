#include "broker/engine/log/storage/commit/tail.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

// With the slice's header, a chunk fits a size class of the allocator. The next class would waste a fifth.
constexpr std::size_t chunk_header_bytes = 64;
constexpr std::size_t smallest_chunk = 4096 - chunk_header_bytes;
constexpr std::size_t largest_chunk = (128 << 10) - chunk_header_bytes;  // unless one batch is larger
constexpr std::size_t spare_chunks_max = 32;

}  // namespace

std::size_t TailMemory::held() const {
  return used_ + (spare_.size() * largest_chunk) + (batches_ * sizeof(Tail::Batch));
}

Slice TailMemory::take(std::size_t capacity) {
  used_ += capacity;
  if (capacity == largest_chunk && !spare_.empty()) {
    Slice chunk = std::move(spare_.back());
    spare_.pop_back();
    return chunk;
  }
  return Slice::allocate(capacity);
}

void TailMemory::give(Slice chunk) {
  used_ -= chunk.size();
  if (chunk.size() == largest_chunk && spare_.size() < spare_chunks_max &&
      (chunk.sole_owner() || HW_PLANTED("reused_buffer")))
    spare_.push_back(std::move(chunk));
}

void TailMemory::make_newest(Tail& tail) {
  if (newest_ == &tail) return;
  forget(tail);
  tail.older_ = newest_;
  (newest_ == nullptr ? oldest_ : newest_->newer_) = &tail;
  newest_ = &tail;
  tail.listed_ = true;
}

void TailMemory::appended(Tail& tail) {
  make_newest(tail);
  while (tail.bytes_ > per_log_ && tail.drop_oldest_written()) {
  }
  trim();
}

void TailMemory::set_limit(std::size_t limit) {
  const bool shrinks = limit < limit_;
  limit_ = limit;
  trim();
  if (shrinks) spare_.clear();
}

void TailMemory::trim() {
  // A tail without anything to give up leaves the list until its next write, so that no append visits all logs.
  while (oldest_ != nullptr && used_ > limit_) {
    if (!oldest_->drop_oldest_written()) forget(*oldest_);
  }
}

void TailMemory::forget(Tail& tail) {
  if (!tail.listed_) return;
  (tail.older_ == nullptr ? oldest_ : tail.older_->newer_) = tail.newer_;
  (tail.newer_ == nullptr ? newest_ : tail.newer_->older_) = tail.older_;
  tail.older_ = tail.newer_ = nullptr;
  tail.listed_ = false;
}

Tail::~Tail() { clear(); }

void Tail::written_up_to(Offset end) {
  written_ = end;
  if (!listed_ && !chunks_.empty()) memory_.make_newest(*this);
  // Unwritten batches may have exceeded the limit, and no further append may come.
  if (memory_.used_ > memory_.limit_) memory_.appended(*this);
}

Tail::Place Tail::append(ByteView batch, Offset base, Offset last) {
  HW_CHECK(batches_.empty() || base > batches_.back().last);
  if (chunks_.empty() || chunks_.back().block.size() - chunks_.back().used < batch.size()) {
    const std::size_t grown = chunks_.empty()
                                  ? smallest_chunk
                                  : std::min((chunks_.back().block.size() * 2) + chunk_header_bytes, largest_chunk);
    chunks_.push_back({memory_.take(std::max(batch.size(), grown))});
    bytes_ += chunks_.back().block.size();
  }
  Chunk& chunk = chunks_.back();
  const std::size_t start = chunk.used;
  std::memcpy(chunk.block.writable().data() + start, batch.data(), batch.size());
  chunk.used += batch.size();
  ++chunk.batches;
  ++memory_.batches_;
  batches_.push_back({base, last, first_chunk_ + chunks_.size() - 1, static_cast<std::uint32_t>(start),
                      static_cast<std::uint32_t>(batch.size())});
  memory_.appended(*this);
  return {chunk.block, start, batch.size()};
}

std::optional<LogRead> Tail::read(const ReadLimits& limits) const {
  if (batches_.empty() || limits.from < batches_.front().base) return std::nullopt;
  auto at = std::ranges::lower_bound(batches_, limits.from, {}, &Batch::last);
  LogRead found;
  found.next_offset = limits.from;
  Offset first_base = 0;
  for (; at != batches_.end() && at->base < limits.upper; ++at) {
    const bool first = found.bytes == 0;
    const bool fits = found.bytes + at->length <= limits.max_bytes;
    if (!fits && !(first && limits.first == ReadLimits::FirstBatch::whole)) break;
    // An Apache follower puts a whole response into one segment, whose offsets are 31 bits apart at most.
    if (!first && at->last - first_base > INT32_MAX) break;
    if (first) first_base = at->base;
    const Slice& block = chunk_of(*at).block;
    // Batches that lie side by side leave as one slice.
    if (!first && found.slices.back().data() + found.slices.back().size() == block.data() + at->start) {
      const Slice& before = found.slices.back();
      const auto start = static_cast<std::size_t>(before.data() - block.data());
      found.slices.back() = block.part(start, before.size() + at->length);
    } else {
      found.slices.push_back(block.part(at->start, at->length));
    }
    found.bytes += at->length;
    found.next_offset = at->last + 1;
  }
  return found;
}

bool Tail::drop_oldest_written() {
  if (chunks_.empty()) return false;
  const Chunk& oldest = chunks_.front();
  HW_CHECK(oldest.batches != 0 && batches_.size() >= oldest.batches);
  if (batches_[oldest.batches - 1].last >= written_) return false;
  batches_.erase(batches_.begin(), batches_.begin() + static_cast<std::ptrdiff_t>(oldest.batches));
  memory_.batches_ -= oldest.batches;
  bytes_ -= oldest.block.size();
  memory_.give(std::move(chunks_.front().block));
  chunks_.pop_front();
  ++first_chunk_;
  return true;
}

void Tail::truncate_to(Offset end) {
  // Bytes that readers may still hold are never written again: the rest of the chunk is given up with them.
  while (!batches_.empty() && batches_.back().last >= end) {
    batches_.pop_back();
    --memory_.batches_;
    Chunk& chunk = chunks_.back();
    chunk.used = chunk.block.size();
    if (--chunk.batches != 0) continue;
    bytes_ -= chunk.block.size();
    memory_.give(std::move(chunk.block));
    chunks_.pop_back();
  }
  written_ = std::min(written_, end);
}

void Tail::forget_below(Offset offset) {
  while (!batches_.empty() && batches_.front().base < offset && batches_.front().last < written_) {
    batches_.pop_front();
    --memory_.batches_;
    if (--chunks_.front().batches != 0) continue;
    bytes_ -= chunks_.front().block.size();
    memory_.give(std::move(chunks_.front().block));
    chunks_.pop_front();
    ++first_chunk_;
  }
}

void Tail::clear() {
  for (Chunk& chunk : chunks_) memory_.give(std::move(chunk.block));
  first_chunk_ += chunks_.size();
  chunks_.clear();
  memory_.batches_ -= batches_.size();
  batches_.clear();
  bytes_ = 0;
  written_ = 0;
  memory_.forget(*this);
}

}  // namespace highwater::engine
