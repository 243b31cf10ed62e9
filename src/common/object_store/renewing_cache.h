// Keeps credentials, and renews them in the background before they expire. Thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "common/foundation/base/mutex.h"
#include "common/object_store/error.h"
#include "common/object_store/renewal_thread.h"

namespace highwater::object_store {

// A value is renewed at least so long before its expiry, and one without an expiry is kept so long.
inline constexpr std::int64_t renewal_period_ms = 300'000;

// Value has `std::optional<std::int64_t> expires_ms` and `bool is_from_file`.
template <class Value>
class RenewingCache {
 public:
  // It owns what it uses, and may run on several threads at once.
  using Find = std::function<StoreResult<Value>(const CredentialContext&)>;

  RenewingCache(Find find, CredentialContext context)
      : context_(std::move(context)), shared_(std::make_shared<Shared>()) {
    shared_->find = std::move(find);
  }

  // While a renewal lasts or fails, returns the earlier value until it expires.
  StoreResult<Value> get() {
    if (std::optional<Value> value = usable()) return std::move(*value);
    const std::uint64_t failures = failures_;
    const MutexLock searching(search_mutex_);
    if (std::optional<Value> value = usable()) return std::move(*value);
    // Those that have waited for a search share its failure, instead of each taking as long again.
    if (failures_ != failures) return std::unexpected(last_failure_);
    StoreResult<Value> found = shared_->search(context_);
    if (!found) {
      last_failure_ = found.error();
      ++failures_;
    }
    return found;
  }

  // The server has refused the value as expired.
  void invalidate() {
    Shared& shared = *shared_;
    const MutexLock lock(shared.mutex);
    shared.current.reset();
  }

 private:
  static constexpr std::int64_t retry_ms = 10'000;
  static constexpr std::int64_t lead_ms_max = 900'000;  // botocore's advisory refresh
  static constexpr std::int64_t expiry_margin_ms = 30'000;

  struct Shared {
    StoreResult<Value> search(const CredentialContext& context) {
      const std::int64_t began = context.now_ms();
      StoreResult<Value> found = find(context);
      const std::int64_t now = context.now_ms();
      const MutexLock lock(mutex);
      // A later search has overtaken this one.
      if (began < searched_at_ms && searched_at_ms <= now) return found;
      renew_at_ms = now + retry_ms;
      if (!found) return found;
      current = *found;
      searched_at_ms = began;
      const std::optional<std::int64_t> end = found->expires_ms;
      renew_at_ms = std::max(renew_at_ms, end ? *end - std::clamp((*end - now) / 2, renewal_period_ms, lead_ms_max)
                                              : now + renewal_period_ms);
      return found;
    }

    std::optional<Value> renew(const CredentialContext& context) {
      [[maybe_unused]] const auto renewed = search(context);
      const MutexLock lock(mutex);
      is_renewing = false;
      return valid_at(context.now_ms());
    }

    std::optional<Value> valid_at(std::int64_t now) const HW_REQUIRES(mutex) {
      return current && now < current->expires_ms.value_or(INT64_MAX) ? current : std::nullopt;
    }

    Find find;
    Mutex mutex;  // never held during a search
    std::optional<Value> current HW_GUARDED_BY(mutex);
    std::int64_t searched_at_ms HW_GUARDED_BY(mutex) = 0;  // when the search for `current` began
    std::int64_t renew_at_ms HW_GUARDED_BY(mutex) = 0;
    bool is_renewing HW_GUARDED_BY(mutex) = false;
  };

  // The valid value, if there is one. Begins its renewal when that is due.
  std::optional<Value> usable() {
    Shared& shared = *shared_;
    const std::int64_t now = context_.now_ms();
    MutexLock lock(shared.mutex);
    std::optional<Value> value = shared.valid_at(now);
    if (!value || now < shared.renew_at_ms || std::exchange(shared.is_renewing, true)) return value;
    // Only an issuer's expiry says that the value still works. Others may have been rotated, so this caller waits.
    if (!value->is_from_file && value->expires_ms.value_or(0) > now + expiry_margin_ms) {
      renewal_.emplace(context_, [owned = shared_](const CredentialContext& context) { owned->renew(context); });
      if (renewal_->has_started()) return value;
    }
    lock.unlock();
    return shared.renew(context_);
  }

  const CredentialContext context_;
  const std::shared_ptr<Shared> shared_;
  Mutex search_mutex_;  // among the callers that have no valid value
  Error last_failure_ HW_GUARDED_BY(search_mutex_);
  std::atomic<std::uint64_t> failures_ = 0;
  std::optional<RenewalThread> renewal_;  // the latest; replaced under Shared::mutex
};

}  // namespace highwater::object_store
