// Counts the memory of a server, of each user and of each request against the limits. Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <mutex>

#include "common/http/server/options.h"

namespace highwater::http {

// One user's part of a limit; at least 1.
std::size_t user_share(std::size_t limit, std::size_t percent);
Rejection server_overloaded();
Rejection user_overloaded();

// Shared, because a handler may keep an exchange for longer than the server lives.
class MemoryBudget {
 public:
  using UserBytes = std::shared_ptr<std::atomic<std::size_t>>;

  explicit MemoryBudget(const Limits& limits) : limits_(limits) {}

  const Limits& limits() const { return limits_; }
  std::size_t used() const { return used_; }
  bool is_exceeded() const { return used_ > limits_.memory_bytes; }
  // Changes one holder's share.
  void adjust(std::size_t& share, std::size_t bytes);
  // Adds the bytes unless they exceed the limit.
  bool try_add(std::size_t bytes);
  // For memory that was freed without having been counted, such as the old buffer of a string that grew.
  void note_freed(std::size_t bytes) { freed_ += bytes; }
  UserBytes bytes_of(const std::string& user);

 private:
  void purge_if_needed();

  Limits limits_;
  std::atomic<std::size_t> used_ = 0;
  std::atomic<std::size_t> freed_ = 0;  // since the last purge: the allocator may still hold these
  std::mutex mutex_;
  std::map<std::string, UserBytes> users_;
  std::size_t next_sweep_size_ = 0;
};

class RequestUsage {
 public:
  explicit RequestUsage(std::shared_ptr<MemoryBudget> budget) : budget_(std::move(budget)) {}

  MemoryBudget& budget() const { return *budget_; }
  // From now on, the request's memory also counts for this user. An empty name changes nothing.
  void set_user(const std::string& name);
  std::string user() const;

  // Changes one holder's share.
  void adjust(std::size_t& share, std::size_t bytes);
  // The same within the limits. See Reservation::resize().
  Result<void, Rejection> try_adjust(std::size_t& share, std::size_t bytes);
  // Grows the share that lasts until end_request().
  Result<void, Rejection> try_add(std::size_t bytes);
  void end_request();
  // Fails if a limit is exceeded already.
  Result<void, Rejection> check() { return try_add(0); }
  // Whether a cache may keep some memory: the process has no pressure, and less than half of the server's memory and of
  // the user's share is in use.
  bool has_headroom() const;

  // Whether the handler has written the request's line of the audit log.
  std::atomic<bool>& is_audited() { return is_audited_; }

 private:
  // These need the lock.
  std::size_t limit() const;
  Result<void, Rejection> try_grow(std::size_t& share, std::size_t bytes);

  std::shared_ptr<MemoryBudget> budget_;
  std::atomic<bool> is_audited_ = false;
  mutable std::mutex mutex_;
  std::size_t bytes_ = 0;  // the sum of all shares; part of the budget, and of *user_bytes_ if that is set
  std::size_t request_share_ = 0;
  std::string user_;
  MemoryBudget::UserBytes user_bytes_;
};

}  // namespace highwater::http
