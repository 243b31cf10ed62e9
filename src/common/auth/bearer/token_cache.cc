#include "common/auth/bearer/token_cache.h"

#include <algorithm>

#include "common/io/linux/clock.h"

namespace highwater::auth {
namespace {

constexpr Duration token_retry_interval = Duration::from_seconds(1);
// A server that finds the token expired refuses it, and its caller would not try again.
constexpr std::int64_t expiry_margin_ms = 1000;

}  // namespace

std::optional<std::string> TokenCache::token_until(WallTime TokenCache::* limit) {
  const std::lock_guard lock(mutex_);
  return io::read_wall() < this->*limit ? std::optional(token_) : std::nullopt;
}

Result<std::string, TokenSource::Error> TokenCache::token(const std::atomic<bool>& cancelled) {
  if (auto current = token_until(&TokenCache::refresh_at_)) return std::move(*current);
  std::unique_lock requesting(requesting_, std::try_to_lock);
  if (!requesting) {
    if (auto old = token_until(&TokenCache::usable_until_)) return std::move(*old);
    requesting.lock();
  }
  if (auto current = token_until(&TokenCache::refresh_at_)) return std::move(*current);
  if (io::read_monotonic() >= retry_at_) {
    const WallTime now = io::read_wall();
    auto fresh = source_->request(now, cancelled);
    if (fresh) {
      const std::int64_t lifetime_ms = fresh->expires.value_or(now).ms - now.ms;
      const std::lock_guard lock(mutex_);
      usable_until_ = {now.ms + lifetime_ms - expiry_margin_ms};
      refresh_at_ = std::min(usable_until_, WallTime{now.ms + source_->refresh_after_ms(lifetime_ms)});
      return token_ = std::move(fresh->value);
    }
    failure_ = std::move(fresh.error());
    retry_at_ = io::read_monotonic() + token_retry_interval;
  }
  if (auto old = token_until(&TokenCache::usable_until_)) return std::move(*old);
  return std::unexpected(failure_);
}

}  // namespace highwater::auth
