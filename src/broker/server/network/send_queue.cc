#include "broker/server/network/send_queue.h"

#include <algorithm>
#include <array>
#include <span>

#include "common/foundation/base/try.h"
#include "common/io/part_file.h"

namespace highwater::server {
namespace {

// Fewer are cheaper to carry along than to remove.
constexpr std::size_t sent_pieces_max = 256;
// Of a file, to check or load at once. The most is turn_bytes_max.
constexpr std::size_t checked_bytes_min = 128 << 10;
constexpr Duration load_retry_pause = Duration::from_ms(10);

const io::PartFile* part_file(const FilePart& part) { return dynamic_cast<const io::PartFile*>(part.file.get()); }

}  // namespace

std::size_t SendQueue::listing_memory() const {
  std::size_t bytes = 0;
  for (const Listing& listing : listings_) bytes += listing.lease.bytes();
  return bytes;
}

bool SendQueue::has_deleted_file() const {
  return file_parts_ != 0 && std::ranges::any_of(pieces_, [](const Piece& piece) {
           const io::PartFile* const file = part_file(piece.file);
           return file != nullptr && file->is_deleted();
         });
}

void SendQueue::add(Piece piece) {
  if (piece.size() == 0) return;
  bytes_ += piece.size();
  if (piece.in_memory()) memory_ += piece.size();
  if (!piece.in_memory()) ++file_parts_;
  pieces_.push_back(std::move(piece));
}

// How many of the `wanted` first bytes of the part, which is at `position` in the stream, can be sent without the disk.
std::size_t SendQueue::cached_bytes(const FilePart& part, std::uint64_t position, std::size_t wanted) {
  const io::PartFile* const file = part_file(part);
  if (file == nullptr) return wanted;
  if (position >= cached_end_) {
    const std::size_t length = std::min(part.length, std::clamp(wanted, checked_bytes_min, turn_bytes_max));
    if (!file->is_cached(part.offset, length)) {
      if (position == sent_) missing_bytes_ = length;
      return 0;
    }
    cached_end_ = position + length;
  }
  return std::min<std::size_t>(wanted, cached_end_ - position);
}

io::Task<io::IoStatus> SendQueue::load(io::Reactor& reactor) {
  FilePart range = pieces_[first_].file;
  range.length = std::exchange(missing_bytes_, 0);
  const auto& file = static_cast<const io::PartFile&>(*range.file);
  io::IoResult<Slice> bytes = co_await file.load(reactor, range, small_send_bytes);
  if (!bytes || file.is_truncated()) co_return std::unexpected(io::IoError::other);
  if (bytes->empty()) {
    co_await reactor.sleep_until(reactor.now() + load_retry_pause);
    co_return io::IoStatus();
  }
  memory_ += bytes->size();
  pieces_[first_].drop_front(bytes->size());
  if (pieces_[first_].size() == 0) {
    --file_parts_;
    pieces_[first_] = Piece(std::move(*bytes));
  } else {
    pieces_.insert(pieces_.begin() + static_cast<std::ptrdiff_t>(first_), Piece(std::move(*bytes)));
  }
  co_return io::IoStatus();
}

// Leaves one view free.
io::IoStatus SendQueue::gather(Front& next, std::size_t bytes_max) {
  std::uint64_t position = sent_;
  for (const Piece& piece : std::span(pieces_).subspan(first_)) {
    const std::size_t bytes = std::min(piece.size(), bytes_max);
    if (bytes == 0 || next.count + 1 == next.views.size()) break;
    if (!piece.in_memory()) {
      const io::PartFile* const file = part_file(piece.file);
      if (file != nullptr && file->is_truncated()) return std::unexpected(io::IoError::other);
      next.part = {piece.file.file, piece.file.offset, cached_bytes(piece.file, position, bytes)};
      break;
    }
    next.views[next.count++] = piece.bytes.view().first(bytes);
    bytes_max -= bytes;
    position += bytes;
  }
  return {};
}

io::IoResult<std::size_t> SendQueue::send_some(io::Socket& socket, std::size_t bytes_max) {
  Front next;
  HW_TRY(gather(next, bytes_max));
  if (needs_load()) return std::size_t{0};
  const std::span<const ByteView> head(next.views.data(), next.count);
  const auto taken = next.part.length != 0 ? socket.try_send(head, next.part) : socket.try_write(head);
  if (taken.has_value()) remove(*taken);
  return taken;
}

io::IoResult<std::size_t> SendQueue::copy_some(io::Socket& socket) {
  Front next;
  HW_TRY(gather(next, small_send_bytes));
  if (needs_load()) return std::size_t{0};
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
