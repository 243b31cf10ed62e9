// Memory that a handler counts against Limits::memory_bytes, and against its user's share, before it allocates it.
//
//   HW_TRY(request.reserve(rows * row_bytes));         // until the request ends
//   http::Reservation batch = request.reservation();   // for memory with another lifetime
//   HW_TRY(batch.resize(bytes));
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "common/foundation/base/result.h"

namespace highwater::http {

class RequestUsage;

// Why the server refuses a request.
struct Rejection {
  int status = 400;
  std::string message;
};

// Releases its bytes when it is destroyed. It may outlive the request and the server. One thread at a time.
class Reservation {
 public:
  // Counts against no limit.
  Reservation() = default;
  explicit Reservation(std::shared_ptr<RequestUsage> usage) : usage_(std::move(usage)) {}
  Reservation(Reservation&& other) noexcept;
  Reservation& operator=(Reservation other) noexcept;
  ~Reservation();

  // Never waits, and changes nothing on failure: 413 if this request alone is too large, 429 if its user's requests
  // are, and 503 if all requests together are, or the process is short of memory. Shrinking always succeeds.
  Result<void, Rejection> resize(std::size_t bytes);
  Result<void, Rejection> grow(std::size_t bytes) { return resize(bytes_ + bytes); }
  // Counts memory that is allocated already. Beyond a limit, other requests are refused.
  void force(std::size_t bytes);
  std::size_t bytes() const { return bytes_; }

 private:
  std::shared_ptr<RequestUsage> usage_;
  std::size_t bytes_ = 0;
};

}  // namespace highwater::http
