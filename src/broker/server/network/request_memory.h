// What the connections of one core hold in memory: requests that are arriving, waiting or being served, and responses
// that are not sent yet. Kafka: RequestChannel's queue and its MemoryPool. Owned by the Server.
//
// A quarter of the limit for requests is used without a reservation: there a frame gets memory as its bytes arrive. A
// frame that finds no room there reserves its whole size in the pool of its class, in the order of arrival. It then
// needs nothing more, so incomplete frames cannot block each other. Writes have the other three quarters, and
// each class but large writes a sixteenth beyond the limit. A pool can be exceeded by one frame.
//
// Whatever the others hold, a connection may read frame_head_bytes: a heartbeat, or the header that tells the class.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "broker/server/network/limits.h"
#include "broker/server/network/request_class.h"
#include "common/foundation/base/memory_gauge.h"
#include "common/io/memory_pool.h"

namespace highwater::server {

struct RequestMemoryLimits {
  std::size_t bytes = std::size_t{1} << 30;
  std::size_t waiting_requests = 500;  // read, and not yet started because of those before them
  std::size_t answer_bytes = std::size_t{1} << 30;
  std::size_t listing_bytes = std::size_t{256} << 20;  // ListingMemory
  std::size_t send_buffer_bytes = std::size_t{1} << 30;
};

class RequestMemory {
 public:
  struct Held {
    std::size_t unreserved_bytes = 0;  // of requests
    std::size_t waiting_requests = 0;
    std::size_t answer_bytes = 0;           // without parts of files, and without listings
    std::size_t follower_answer_bytes = 0;  // the part of `answer_bytes` that is for followers
    std::size_t other_answer_bytes = 0;     // the part that is neither for followers nor for consumers' fetches
    std::size_t send_buffer_bytes = 0;      // what large responses may keep in the kernel
  };
  enum class Change : std::uint8_t { none, room_made };

  RequestMemory(io::ReadyQueue& queue, RequestMemoryLimits limits);

  // The largest block that a connection may allocate without a reservation. With a quarter of what is free, large
  // frames leave room for small ones.
  std::size_t block_bytes_max() const {
    const std::size_t limit = for_clients(limits_.bytes / 4);
    return std::max(frame_head_bytes, (limit - std::min(limit, used_.unreserved_bytes)) / 4);
  }
  bool unreserved_full() const { return block_bytes_max() == frame_head_bytes; }
  io::Future<io::MemoryPool::Lease> reserve(RequestClass request_class, std::size_t bytes);
  bool has_waiters() const { return std::ranges::any_of(pools_, &io::MemoryPool::has_waiters); }
  bool has_waiters(RequestClass of) const { return pools_[static_cast<std::size_t>(of)].has_waiters(); }
  io::MemoryUse request_use() const;
  // Throttled clients have a quarter of the limits for writes, responses and send buffers.
  void fit_to(MemoryPressure pressure);

  bool requests_full() const { return used_.waiting_requests >= limits_.waiting_requests; }
  bool answers_full() const { return used_.answer_bytes >= for_clients(limits_.answer_bytes); }
  // Slow consumers fill the limit in routine operation. Other requests then still get a quarter of it.
  bool other_answers_full() const {
    return answers_full() && used_.other_answer_bytes >= for_clients(limits_.answer_bytes / 4);
  }
  bool follower_answers_full() const { return used_.follower_answer_bytes >= limits_.answer_bytes; }
  // Below three quarters the pressure is over.
  bool answers_relaxed() const { return used_.answer_bytes < for_clients(limits_.answer_bytes / 4 * 3); }
  bool send_buffers_full() const { return used_.send_buffer_bytes >= for_clients(limits_.send_buffer_bytes); }
  const Held& used() const { return used_; }

  // One connection held `before` and holds `after`.
  Change change(const Held& before, const Held& after) {
    const unsigned was_full = reached_limits();
    used_.unreserved_bytes += after.unreserved_bytes - before.unreserved_bytes;
    used_.waiting_requests += after.waiting_requests - before.waiting_requests;
    used_.answer_bytes += after.answer_bytes - before.answer_bytes;
    used_.follower_answer_bytes += after.follower_answer_bytes - before.follower_answer_bytes;
    used_.other_answer_bytes += after.other_answer_bytes - before.other_answer_bytes;
    used_.send_buffer_bytes += after.send_buffer_bytes - before.send_buffer_bytes;
    return was_full != 0 && (was_full & ~reached_limits()) != 0 ? Change::room_made : Change::none;
  }

 private:
  std::size_t for_clients(std::size_t limit) const { return is_throttled_ ? limit / 4 : limit; }
  // One bit for each.
  unsigned reached_limits() const {
    return (requests_full() ? 1U : 0U) | (answers_full() ? 2U : 0U) | (other_answers_full() ? 4U : 0U);
  }

  RequestMemoryLimits limits_;
  Held used_;                         // the sum over the connections
  std::deque<io::MemoryPool> pools_;  // by RequestClass
  io::MemoryPool::Lease withheld_;    // of the pool for large writes
  bool is_throttled_ = false;
};

}  // namespace highwater::server
