#include "broker/engine/log/storage/commit/tail.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "broker/engine/log/storage/commit/large_block.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"
#include "common/io/file.h"

namespace highwater::engine {

namespace {

constexpr std::size_t smallest_chunk = 4096;
constexpr std::size_t largest_chunk = (128 << 10) + io::direct_unit;  // unless one batch is larger
constexpr std::size_t aligned_chunk_min = large_block_bytes_min;
constexpr std::size_t spare_chunks_max = 32;
constexpr std::size_t large_blocks_per_budget = 16;

std::size_t large_block_bytes_for(std::size_t limit) {
  const std::size_t bytes = std::min(std::bit_floor(limit / large_blocks_per_budget), large_block_bytes_max);
  return bytes >= large_block_bytes_min ? bytes : 0;
}

}  // namespace

TailMemory::TailMemory(std::size_t limit, std::size_t per_log)
    : limit_(limit), per_log_(per_log), block_bytes_(large_block_bytes_for(limit)) {}

std::size_t TailMemory::held() const { return used_ + spare_.size() * largest_chunk; }

Slice TailMemory::take(std::size_t capacity) {
  used_ += capacity;
  if (capacity == largest_chunk && !spare_.empty()) {
    Slice chunk = std::move(spare_.back());
    spare_.pop_back();
    return chunk;
  }
  return capacity >= aligned_chunk_min ? allocate_large_block(capacity) : Slice::allocate(capacity);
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
  const std::size_t allowed = tail.holds_uncached() ? std::max(per_log_, limit_ / 2) : per_log_;
  while (tail.bytes_ > allowed && tail.drop_oldest_written()) {
  }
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

// Few logs can hold that much at a time, so large blocks never take the budget from many small tails.
std::size_t Tail::large_block_bytes() const {
  return holds_uncached() && bytes_ >= 2 * memory_.block_bytes_ ? memory_.block_bytes_ : 0;
}

// A block may be left almost empty. This bounds the memory of a tail by a multiple of the bytes in it.
bool Tail::may_add_large_block() const {
  return large_block_bytes() != 0 && since_large_block_ >= memory_.block_bytes_ / 4;
}

void Tail::add_chunk(std::size_t needed, std::uint64_t position) {
  const std::size_t grown = chunks_.empty() ? smallest_chunk : std::min(chunks_.back().block.size() * 2, largest_chunk);
  const std::size_t skipped = std::max(needed, grown) >= aligned_chunk_min ? position % io::direct_unit : 0;
  std::size_t capacity = std::max(skipped + needed, grown);
  if (grown == largest_chunk && capacity <= memory_.block_bytes_ && may_add_large_block()) {
    capacity = memory_.block_bytes_;
    since_large_block_ = 0;
  }
  chunks_.push_back({memory_.take(capacity), skipped});
  bytes_ += capacity;
}

bool Tail::is_aligned(const Slice& chunk, std::size_t start, std::uint64_t position) {
  return chunk.size() >= aligned_chunk_min && start % io::direct_unit == position % io::direct_unit;
}

void Tail::written_up_to(Offset end) {
  written_ = end;
  if (!listed_ && !chunks_.empty()) memory_.make_newest(*this);
}

// Only if a direct write can take the batch from there. It is then at `used` of the last chunk.
bool Tail::share(ByteView batch, std::uint64_t position, const Slice& block) {
  const std::size_t start =
      reinterpret_cast<std::uintptr_t>(batch.data()) - reinterpret_cast<std::uintptr_t>(block.data());
  if (start >= block.size() || !is_aligned(block, start, position)) return false;
  if (chunks_.empty() || chunks_.back().block.data() != block.data()) {
    if (block.size() != memory_.block_bytes_ || !may_add_large_block()) return false;
    chunks_.push_back({.block = block, .is_shared = true});
    bytes_ += block.size();
    memory_.used_ += block.size();
    since_large_block_ = 0;
  }
  chunks_.back().used = start;
  return true;
}

void Tail::copy(ByteView batch, std::uint64_t position) {
  if (chunks_.empty() || chunks_.back().is_shared || chunks_.back().block.size() - chunks_.back().used < batch.size())
    add_chunk(batch.size(), position);
  Chunk& chunk = chunks_.back();
  std::memcpy(chunk.block.writable().data() + chunk.used, batch.data(), batch.size());
}

Tail::Place Tail::append(ByteView batch, Offset base, Offset last, std::uint64_t position, const Slice& block) {
  HW_CHECK(batches_.empty() || base > batches_.back().last);
  if (!share(batch, position, block)) copy(batch, position);
  Chunk& chunk = chunks_.back();
  const std::size_t start = chunk.used;
  chunk.used += batch.size();
  since_large_block_ += batch.size();
  ++chunk.batches;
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
    Chunk& chunk = chunks_.back();
    chunk.used = chunk.block.size();
    if (--chunk.batches != 0) continue;
    bytes_ -= chunk.block.size();
    memory_.give(std::move(chunk.block));
    chunks_.pop_back();
  }
  written_ = std::min(written_, end);
  uncached_ = std::min(uncached_, end);
}

void Tail::forget_below(Offset offset) {
  while (!batches_.empty() && batches_.front().base < offset && batches_.front().last < written_) {
    batches_.pop_front();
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
  batches_.clear();
  bytes_ = 0;
  written_ = uncached_ = 0;
  memory_.forget(*this);
}

}  // namespace highwater::engine
