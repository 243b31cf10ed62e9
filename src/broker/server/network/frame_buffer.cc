#include "broker/server/network/frame_buffer.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "broker/server/network/limits.h"
#include "common/foundation/base/check.h"

namespace highwater::server {
namespace {

constexpr std::size_t size_field = 4;

std::int32_t load_size(const std::uint8_t* bytes) {
  std::int32_t value;
  std::memcpy(&value, bytes, sizeof(value));
  return std::byteswap(value);
}

}  // namespace

MutableBytes FrameBuffer::space(const Slice& scratch, std::size_t block_bytes_max) {
  HW_CHECK(!in_scratch_ && !broken_ && !needs_reservation(block_bytes_max));
  if (!frame_begun() && trusted_ <= small_frame_bytes) {
    in_scratch_ = true;
    block_ = {};
    begin_ = end_ = 0;
    scratch_ = scratch;
    return scratch_.writable().first(std::min(scratch.size(), block_bytes_max));
  }
  const std::size_t room = block_.size() - end_;
  const std::size_t missing = announced() > end_ - begin_ ? announced() - (end_ - begin_) : 0;
  // A frame that starts behind others and does not fit moves at once; one that has the block to itself fills it first.
  if (room == 0 || (missing > room && begin_ > 0)) {
    const std::size_t bytes = next_block_bytes(block_bytes_max);
    if (room == 0 || bytes <= block_bytes_max) move_to_block(std::min(bytes, block_bytes_max));
  }
  return block_.writable().subspan(end_);
}

bool FrameBuffer::needs_reservation(std::size_t block_bytes_max) const {
  return end_ - begin_ >= frame_head_bytes && !has_room() && next_block_bytes(block_bytes_max) > block_bytes_max;
}

std::size_t FrameBuffer::frame_bytes() const { return announced() - size_field; }

ByteView FrameBuffer::received() const { return {data() + begin_ + size_field, end_ - begin_ - size_field}; }

std::optional<Slice> FrameBuffer::next() {
  if (broken_ || end_ - begin_ < size_field) return std::nullopt;
  const std::int32_t size = load_size(data() + begin_);
  if (size < 0 || static_cast<std::size_t>(size) > frame_bytes_max_) {
    broken_ = true;
    broken_size_ = size;
    return std::nullopt;
  }
  const auto length = static_cast<std::size_t>(size);
  const std::size_t at = begin_ + size_field;
  if (end_ - at < length) return std::nullopt;
  begin_ = at + length;
  const std::size_t whole = length + size_field;
  trusted_ = std::min(std::max(whole, trusted_ - trusted_ / 8), trusted_frame_bytes_max);
  return (in_scratch_ ? scratch_ : block_).part(at, length);
}

void FrameBuffer::settle(std::size_t block_bytes_max) {
  if (broken_ || end_ == begin_) {
    block_ = {};
    begin_ = end_ = 0;
  } else if (in_scratch_) {
    move_to_block(std::min(next_block_bytes(block_bytes_max), block_bytes_max));
  }
  in_scratch_ = false;
  scratch_ = {};
}

std::size_t FrameBuffer::announced() const {
  if (end_ - begin_ < size_field) return size_field;
  return static_cast<std::size_t>(load_size(data() + begin_)) + size_field;
}

std::size_t FrameBuffer::next_block_bytes(std::size_t block_bytes_max) const {
  const std::size_t have = end_ - begin_;
  // Room for several frames when they are small beside a block, so that one read takes many.
  const std::size_t usual =
      trusted_ <= small_frame_bytes ? frame_first_bytes : std::min(4 * trusted_, trusted_frame_bytes_max + size_field);
  const std::size_t proven = std::min(usual, block_bytes_max);
  return std::min(std::max(announced(), proven), std::max(have * frame_growth_factor, proven));
}

void FrameBuffer::move_to_block(std::size_t bytes) {
  const std::size_t have = end_ - begin_;
  HW_CHECK(bytes >= have);
  Slice block = Slice::allocate(bytes);
  if (have > 0) std::memcpy(block.writable().data(), data() + begin_, have);
  block_ = std::move(block);
  begin_ = 0;
  end_ = have;
}

}  // namespace highwater::server
