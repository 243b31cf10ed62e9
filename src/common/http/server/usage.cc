#include "common/http/server/usage.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/allocator.h"
#include "common/foundation/base/reader_share.h"
#include "common/http/server/memory_pressure.h"

namespace highwater::http {
namespace {

bool add_up_to(std::atomic<std::size_t>& counter, std::size_t bytes, std::size_t limit) {
  std::size_t before = counter;
  while (before <= limit && bytes <= limit - before)
    if (counter.compare_exchange_weak(before, before + bytes)) return true;
  return false;
}

// A request of up to this size goes on under any pressure, so that an operator can read and delete.
constexpr std::size_t small_request_bytes = 256 << 10;

// What is reserved may not be allocated yet, so the gauge is taken to lack all of it.
bool fits_in_process(std::size_t reserved) {
  const MemoryGauge& gauge = service_gauge();
  const auto bytes = static_cast<std::int64_t>(reserved);
  return gauge.limit() == 0 || gauge.used() + bytes <= gauge.limit() / 100 * 95;
}

}  // namespace

std::size_t user_share(std::size_t limit, std::size_t percent) {
  return std::max<std::size_t>(limit / 100 * percent + limit % 100 * percent / 100, 1);
}

Rejection server_overloaded() { return {503, "The server is overloaded. Try again later."}; }

Rejection user_overloaded() {
  return {429,
          "This user's other requests have used up the user's share of the server (highwater.http.max.user.percent)."};
}

void MemoryBudget::adjust(std::size_t& share, std::size_t bytes) {
  const std::size_t before = std::exchange(share, bytes);
  if (bytes == before) return;
  used_ += bytes - before;
  bytes < before ? note_freed(before - bytes) : purge_if_needed();
}

bool MemoryBudget::try_add(std::size_t bytes) {
  if (!add_up_to(used_, bytes, limits_.memory_bytes)) return false;
  purge_if_needed();
  return true;
}

// jemalloc keeps freed pages for ten seconds, in arenas that other threads do not use.
void MemoryBudget::purge_if_needed() {
  const std::size_t freed = freed_;
  if (freed < limits_.memory_bytes / 16 || used_ + freed <= limits_.memory_bytes || freed_.exchange(0) == 0) return;
  if (mallctl != nullptr) mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // 4096: MALLCTL_ARENAS_ALL
}

MemoryBudget::UserBytes MemoryBudget::bytes_of(const std::string& user) {
  const std::lock_guard lock(mutex_);
  if (users_.size() >= next_sweep_size_) {
    std::erase_if(users_, [](const auto& entry) { return entry.second.use_count() == 1; });
    next_sweep_size_ = 2 * users_.size() + 64;
  }
  UserBytes& bytes = users_[user];
  if (!bytes) bytes = std::make_shared<std::atomic<std::size_t>>(0);
  return bytes;
}

void RequestUsage::end_request() { adjust(request_share_, 0); }

void RequestUsage::set_user(const std::string& name) {
  if (name.empty()) return;
  const std::lock_guard lock(mutex_);
  if (user_ == name) return;
  if (user_bytes_) *user_bytes_ -= bytes_;
  user_ = name;
  user_bytes_ = budget_->bytes_of(name);
  *user_bytes_ += bytes_;
}

std::string RequestUsage::user() const {
  const std::lock_guard lock(mutex_);
  return user_;
}

void RequestUsage::adjust(std::size_t& share, std::size_t bytes) {
  if (bytes == share) return;
  const std::lock_guard lock(mutex_);
  bytes_ += bytes - share;
  if (user_bytes_) *user_bytes_ += bytes - share;
  budget_->adjust(share, bytes);
}

Result<void, Rejection> RequestUsage::try_adjust(std::size_t& share, std::size_t bytes) {
  if (bytes <= share) {
    adjust(share, bytes);
    return {};
  }
  const std::lock_guard lock(mutex_);
  return try_grow(share, bytes - share);
}

Result<void, Rejection> RequestUsage::try_add(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  return try_grow(request_share_, bytes);
}

bool RequestUsage::has_headroom() const {
  if (service_gauge().has_reached(MemoryPressure::shrink_caches)) return false;
  const std::lock_guard lock(mutex_);
  return budget_->used() < budget_->limits().memory_bytes / 2 && (!user_bytes_ || *user_bytes_ < limit() / 2);
}

std::size_t RequestUsage::limit() const {
  const Limits& limits = budget_->limits();
  return user_bytes_ ? user_share(limits.memory_bytes, limits.user_percent) : limits.memory_bytes;
}

Result<void, Rejection> RequestUsage::try_grow(std::size_t& share, std::size_t bytes) {
  const std::size_t limit = this->limit();
  if (bytes_ > limit || bytes > limit - bytes_)
    return std::unexpected(Rejection{
        413, fmt::format("The request needs more than {} bytes of memory (highwater.http.max.memory.bytes{}).", limit,
                         user_bytes_ ? " and highwater.http.max.user.percent" : "")});
  if (bytes > 0 && bytes_ + bytes > small_request_bytes && !fits_in_process(budget_->used() + bytes))
    return std::unexpected(short_of_memory());
  if (user_bytes_ && !add_up_to(*user_bytes_, bytes, limit)) return std::unexpected(user_overloaded());
  if (!budget_->try_add(bytes)) {
    if (user_bytes_) *user_bytes_ -= bytes;
    return std::unexpected(server_overloaded());
  }
  bytes_ += bytes;
  share += bytes;
  return {};
}

}  // namespace highwater::http
