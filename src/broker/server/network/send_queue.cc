#include "broker/server/network/send_queue.h"

#include <algorithm>
#include <array>
#include <span>

#include "broker/server/network/limits.h"

namespace highwater::server {

// Fewer are cheaper to carry along than to remove.
constexpr std::size_t sent_pieces_max = 256;

std::size_t SendQueue::listing_memory() const {
  std::size_t bytes = 0;
  for (const Listing& listing : listings_) bytes += listing.lease.bytes();
  return bytes;
}

void SendQueue::add(Piece piece) {
  bytes_ += piece.size();
  if (piece.in_memory()) memory_ += piece.size();
  pieces_.push_back(std::move(piece));
}

io::IoResult<std::size_t> SendQueue::send_some(io::Socket& socket) {
  std::array<ByteView, write_pieces_max> views;
  const std::span<const Piece> rest = std::span(pieces_).subspan(first_);
  std::size_t count = 0;
  for (; count < rest.size() && count < views.size() && rest[count].in_memory(); ++count)
    views[count] = rest[count].bytes.view();
  const std::span<const ByteView> head(views.data(), count);
  const bool file_follows = count < rest.size() && !rest[count].in_memory();
  const auto taken = file_follows ? socket.try_send(head, rest[count].file) : socket.try_write(head);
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
    if (piece.size() == 0) pieces_[first_++] = Piece(Slice());
  }
  if (first_ == pieces_.size() || first_ >= sent_pieces_max)
    pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<std::ptrdiff_t>(std::exchange(first_, 0)));
}

}  // namespace highwater::server
