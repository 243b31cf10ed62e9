// The responses of one connection that its socket has not taken yet, in order.
//
// Pages of a file may be evicted while a response waits for its client. So they are checked again just before they are
// sent, and a thread loads those that are missing (rule L1).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "broker/server/network/limits.h"
#include "broker/server/network/listing_budget.h"
#include "common/foundation/base/file_part.h"
#include "common/io/memory_pool.h"
#include "common/io/reactor.h"

namespace highwater::server {

class SendQueue {
 public:
  bool empty() const { return pieces_.empty(); }
  std::size_t bytes() const { return bytes_; }
  std::size_t memory() const { return memory_; }  // the part that is not in files
  std::size_t file_parts() const { return file_parts_; }
  std::size_t listing_memory() const;  // the part of that which ListingMemory counts
  bool has_deleted_file() const;
  // Positions in the stream of all responses.
  std::uint64_t sent() const { return sent_; }
  std::uint64_t end() const { return sent_ + bytes_; }

  void add(Piece piece);
  // Keeps both until everything that was added so far is sent.
  void hold_listing(io::MemoryPool::Lease lease, std::shared_ptr<ListingBudget> budget) {
    listings_.push_back({std::move(lease), std::move(budget), end()});
  }
  void release_listings() { listings_.clear(); }
  // One call to the socket with at most `bytes_max`: as many pieces of memory as there are in a row, and the part of a
  // file behind them. The socket may keep pages of that file. Fails if the file was truncated since.
  io::IoResult<std::size_t> send_some(io::Socket& socket, std::size_t bytes_max);
  // The same with at most small_send_bytes, all of which are copied.
  io::IoResult<std::size_t> copy_some(io::Socket& socket);
  // Call it when time has passed since the last send.
  void forget_cached_pages() { cached_end_ = 0; }
  // If so, nothing is sent until load() has ended.
  bool needs_load() const { return missing_bytes_ != 0; }
  io::Task<io::IoStatus> load(io::Reactor& reactor);

 private:
  struct Listing {
    io::MemoryPool::Lease lease;
    std::shared_ptr<ListingBudget> budget;
    std::uint64_t end = 0;
  };

  struct Front {
    std::array<ByteView, write_pieces_max> views;
    std::size_t count = 0;
    FilePart part;  // follows the views if it has a length
  };

  io::IoStatus gather(Front& next, std::size_t bytes_max);
  std::size_t cached_bytes(const FilePart& part, std::uint64_t position, std::size_t wanted);
  void remove(std::size_t bytes);

  std::vector<Piece> pieces_;
  std::size_t first_ = 0;  // the pieces before it are sent
  std::vector<Listing> listings_;
  std::size_t bytes_ = 0;
  std::size_t memory_ = 0;
  std::size_t file_parts_ = 0;
  std::uint64_t sent_ = 0;
  std::uint64_t cached_end_ = 0;   // the files before this position were in the page cache a moment ago
  std::size_t missing_bytes_ = 0;  // of the first piece, which is then part of a file
};

}  // namespace highwater::server
