#include "broker/engine/log/storage/commit/direct_write.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace highwater::engine {

namespace {

std::size_t whole_blocks_of(std::size_t bytes) { return bytes / io::direct_unit * io::direct_unit; }

// Hands out the bytes of the pieces in their order.
class PieceCursor {
 public:
  explicit PieceCursor(std::vector<WritePiece> pieces) : pieces_(std::move(pieces)) {
    for (const WritePiece& piece : pieces_) left_ += piece.bytes.size();
  }

  std::size_t left() const { return left_; }

  std::vector<Slice> take(std::size_t bytes) {
    std::vector<Slice> slices;
    while (bytes > 0) {
      slices.push_back(take_from_piece(bytes));
      bytes -= slices.back().size();
    }
    return slices;
  }

  // At a block boundary, with at least one block left.
  Slice take_blocks() {
    const std::size_t whole = whole_blocks_of(left_in_piece());
    if (whole > 0 && pieces_[current_].is_aligned) return take_from_piece(whole);
    Slice copy = io::aligned_slice(std::max(whole, io::direct_unit));
    std::uint8_t* next = copy.writable().data();
    for (const Slice& part : take(copy.size())) {
      std::memcpy(next, part.data(), part.size());
      next += part.size();
    }
    return copy;
  }

 private:
  std::size_t left_in_piece() {
    while (taken_ == pieces_[current_].bytes.size()) {
      ++current_;
      taken_ = 0;
    }
    return pieces_[current_].bytes.size() - taken_;
  }

  Slice take_from_piece(std::size_t most) {
    const std::size_t length = std::min(most, left_in_piece());
    left_ -= length;
    return pieces_[current_].bytes.part(std::exchange(taken_, taken_ + length), length);
  }

  std::vector<WritePiece> pieces_;
  std::size_t current_ = 0;
  std::size_t taken_ = 0;  // of the current piece
  std::size_t left_ = 0;
};

io::Task<io::IoStatus> write_and_advance(io::File& file, std::uint64_t& position, std::vector<Slice> slices) {
  if (slices.empty()) co_return io::IoStatus{};
  const std::uint64_t start = position;
  for (const Slice& slice : slices) position += slice.size();
  auto wrote = co_await file.write(start, std::move(slices));
  co_return wrote;
}

}  // namespace

BlockWrite split_at_blocks(std::uint64_t position, std::vector<WritePiece> pieces) {
  PieceCursor cursor(std::move(pieces));
  BlockWrite parts;
  const std::size_t to_boundary = (io::direct_unit - position % io::direct_unit) % io::direct_unit;
  parts.head = cursor.take(std::min(to_boundary, cursor.left()));
  while (cursor.left() >= io::direct_unit) parts.blocks.push_back(cursor.take_blocks());
  parts.rest = cursor.take(cursor.left());
  return parts;
}

io::Task<io::IoStatus> write_directly(io::File& cached, io::File& direct, std::uint64_t position,
                                      std::vector<WritePiece> pieces) {
  BlockWrite parts = split_at_blocks(position, std::move(pieces));
  auto head = co_await write_and_advance(cached, position, std::move(parts.head));
  if (!head.has_value()) co_return head;
  auto blocks = co_await write_and_advance(direct, position, std::move(parts.blocks));
  if (!blocks.has_value()) co_return blocks;
  auto rest = co_await write_and_advance(cached, position, std::move(parts.rest));
  co_return rest;
}

}  // namespace highwater::engine
