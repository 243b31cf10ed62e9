// Keeps credentials and renews them before they expire. Thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>

#include "common/object_store/error.h"

namespace highwater::object_store {

// How long before its expiry a value is renewed, and how long one without an expiry is kept.
inline constexpr std::int64_t renewal_period_ms = 300'000;

// Value has `std::optional<std::int64_t> expires_ms`.
template <class Value>
class RenewingCache {
 public:
  RenewingCache(std::function<StoreResult<Value>()> find, std::function<std::int64_t()> now_ms)
      : find_(std::move(find)), now_ms_(std::move(now_ms)) {}

  // While a renewal fails, returns the earlier value until it expires.
  StoreResult<Value> get() {
    constexpr std::int64_t retry_ms = 10'000;
    const std::scoped_lock lock(mutex_);
    const std::int64_t now = now_ms_();
    const bool is_valid = current_ && now < current_->expires_ms.value_or(INT64_MAX);
    if (is_valid && now < renew_at_ms_) return *current_;
    StoreResult<Value> found = find_();
    renew_at_ms_ = now + retry_ms;
    if (found) {
      current_ = *found;
      renew_at_ms_ =
          std::max(renew_at_ms_, found->expires_ms ? *found->expires_ms - renewal_period_ms : now + renewal_period_ms);
    } else if (is_valid) {
      return *current_;
    }
    return found;
  }

  // The server has refused the value as expired.
  void invalidate() {
    const std::scoped_lock lock(mutex_);
    current_.reset();
  }

 private:
  std::function<StoreResult<Value>()> find_;
  std::function<std::int64_t()> now_ms_;
  std::mutex mutex_;
  std::optional<Value> current_;
  std::int64_t renew_at_ms_ = 0;
};

}  // namespace highwater::object_store
