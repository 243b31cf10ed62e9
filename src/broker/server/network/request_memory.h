// What the requests of one core hold in memory: begun frames, frames that wait for their turn, frames being served, and
// answers that are not taken yet. A share of queued.max.requests and queued.max.request.bytes (Kafka: RequestChannel's
// queue and its MemoryPool). Above the limit for requests, connections are not read; above that for responses, no
// request starts. Owned by the Server.
//
// Records fill these limits in routine operation: writes wait for a slow follower, or consumers read slowly. All other
// traffic then still gets a quarter of each limit, because heartbeats must not wait, and fetches complete the writes.
#pragma once

#include <cstddef>
#include <cstdint>

namespace highwater::server {

struct RequestMemoryLimits {
  std::size_t bytes = std::size_t{1} << 30;
  std::size_t waiting_requests = 500;  // read, and not yet started because of those before them
  std::size_t answer_bytes = std::size_t{1} << 30;
  std::size_t listing_bytes = std::size_t{256} << 20;  // ListingMemory
};

class RequestMemory {
 public:
  struct Held {
    std::size_t bytes = 0;
    std::size_t waiting_requests = 0;
    std::size_t answer_bytes = 0;        // without parts of files, and without listings
    std::size_t other_bytes = 0;         // the part of `bytes` on connections that do not produce
    std::size_t other_answer_bytes = 0;  // the part of `answer_bytes` that is not for consumers' fetches
  };
  enum class Change : std::uint8_t { none, room_made };

  explicit RequestMemory(RequestMemoryLimits limits) : limits_(limits) {}

  bool bytes_full() const { return used_.bytes >= limits_.bytes; }
  bool requests_full() const { return used_.waiting_requests >= limits_.waiting_requests; }
  bool answers_full() const { return used_.answer_bytes >= limits_.answer_bytes; }
  // Each connection's first Produce is read as other traffic, so the total needs a maximum too.
  bool other_bytes_full() const {
    return bytes_full() && (used_.other_bytes >= limits_.bytes / 4 || used_.bytes / 2 >= limits_.bytes);
  }
  bool other_answers_full() const { return answers_full() && used_.other_answer_bytes >= limits_.answer_bytes / 4; }
  // Below three quarters the pressure is over.
  bool bytes_relaxed() const { return used_.bytes < limits_.bytes / 4 * 3; }
  bool answers_relaxed() const { return used_.answer_bytes < limits_.answer_bytes / 4 * 3; }
  const Held& used() const { return used_; }

  // One connection held `before` and holds `after`.
  Change change(const Held& before, const Held& after) {
    const unsigned was_full = reached_limits();
    used_.bytes += after.bytes - before.bytes;
    used_.waiting_requests += after.waiting_requests - before.waiting_requests;
    used_.answer_bytes += after.answer_bytes - before.answer_bytes;
    used_.other_bytes += after.other_bytes - before.other_bytes;
    used_.other_answer_bytes += after.other_answer_bytes - before.other_answer_bytes;
    return was_full != 0 && (was_full & ~reached_limits()) != 0 ? Change::room_made : Change::none;
  }

 private:
  // One bit for each.
  unsigned reached_limits() const {
    return (bytes_full() ? 1U : 0U) | (requests_full() ? 2U : 0U) | (answers_full() ? 4U : 0U) |
           (other_bytes_full() ? 8U : 0U) | (other_answers_full() ? 16U : 0U);
  }

  RequestMemoryLimits limits_;
  Held used_;
};

}  // namespace highwater::server
