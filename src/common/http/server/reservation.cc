#include "common/http/server/reservation.h"

#include <utility>

#include "common/http/server/usage.h"

namespace highwater::http {

Reservation::Reservation(Reservation&& other) noexcept
    : usage_(std::move(other.usage_)), bytes_(std::exchange(other.bytes_, 0)) {}

Reservation& Reservation::operator=(Reservation other) noexcept {
  std::swap(usage_, other.usage_);
  std::swap(bytes_, other.bytes_);
  return *this;
}

Reservation::~Reservation() { force(0); }

Result<void, Rejection> Reservation::resize(std::size_t bytes) {
  if (usage_) return usage_->try_adjust(bytes_, bytes);
  bytes_ = bytes;
  return {};
}

void Reservation::force(std::size_t bytes) {
  if (usage_) usage_->adjust(bytes_, bytes);
  bytes_ = bytes;
}

}  // namespace highwater::http
