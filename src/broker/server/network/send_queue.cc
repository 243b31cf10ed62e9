#include "broker/server/network/send_queue.h"

#include <algorithm>
#include <array>
#include <span>

#include "common/io/readable_file_handle.h"

namespace highwater::server {

// Fewer are cheaper to carry along than to remove.
constexpr std::size_t sent_pieces_max = 256;

std::size_t SendQueue::listing_memory() const {
  std::size_t bytes = 0;
  for (const Listing& listing : listings_) bytes += listing.lease.bytes();
  return bytes;
}

void SendQueue::add(Piece piece) {
  if (piece.size() == 0) return;
  bytes_ += piece.size();
  if (piece.in_memory()) memory_ += piece.size();
  if (!piece.in_memory()) ++file_parts_;
  pieces_.push_back(std::move(piece));
}

// Leaves one view free.
SendQueue::Front SendQueue::front(std::size_t bytes_max) const {
  Front next;
  for (const Piece& piece : std::span(pieces_).subspan(first_)) {
    const std::size_t bytes = std::min(piece.size(), bytes_max);
    if (bytes == 0 || next.count + 1 == next.views.size()) break;
    if (!piece.in_memory()) {
      next.part = {piece.file.file, piece.file.offset, bytes};
      break;
    }
    next.views[next.count++] = piece.bytes.view().first(bytes);
    bytes_max -= bytes;
  }
  return next;
}

io::IoResult<std::size_t> SendQueue::send_some(io::Socket& socket, std::size_t bytes_max) {
  const Front next = front(bytes_max);
  const std::span<const ByteView> head(next.views.data(), next.count);
  const auto taken = next.part.length != 0 ? socket.try_send(head, next.part) : socket.try_write(head);
  if (taken.has_value()) remove(*taken);
  return taken;
}

io::IoResult<std::size_t> SendQueue::copy_some(io::Socket& socket) {
  Front next = front(small_send_bytes);
  Slice copy;
  if (next.part.length != 0) {
    copy = Slice::allocate(next.part.length);
    const auto& file = static_cast<const io::ReadableFileHandle&>(*next.part.file);
    if (file.read(next.part.offset, copy.writable()) != copy.size()) return std::unexpected(io::IoError::other);
    next.views[next.count++] = copy.view();
  }
  const auto taken = socket.try_write({next.views.data(), next.count});
  if (taken.has_value()) remove(*taken);
  return taken;
}

void SendQueue::remove(std::size_t bytes) {
  bytes_ -= bytes;
  sent_ += bytes;
  std::erase_if(listings_, [this](const Listing& listing) { return listing.end <= sent_; });
  while (bytes > 0) {
    Piece& piece = pieces_[first_];
    const std::size_t taken = std::min(bytes, piece.size());
    if (piece.in_memory()) memory_ -= taken;
    bytes -= taken;
    piece.drop_front(taken);
    if (piece.size() != 0) break;
    if (!piece.in_memory()) --file_parts_;
    pieces_[first_++] = Piece(Slice());
  }
  if (first_ == pieces_.size() || first_ >= sent_pieces_max)
    pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<std::ptrdiff_t>(std::exchange(first_, 0)));
}

}  // namespace highwater::server
