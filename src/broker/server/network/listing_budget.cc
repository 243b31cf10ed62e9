#include "broker/server/network/listing_budget.h"

#include <algorithm>
#include <cstddef>

#include "common/foundation/base/allocator.h"

namespace highwater::server {
namespace {

// An operator must be able to look at a node that is full.
constexpr std::int64_t short_listing_bytes = 1 << 20;

std::uint64_t thread_statistic(const char* name) {
  std::uint64_t value = 0;
  std::size_t size = sizeof value;
  if (mallctl != nullptr) mallctl(name, &value, &size, nullptr, 0);
  return value;
}

}  // namespace

bool fits_listing(const MemoryGauge& memory, std::size_t bytes) {
  return std::cmp_less_equal(bytes, std::max((memory.limit() - memory.used()) / 2, short_listing_bytes));
}

// The answers are copied into the response and then encoded, and another listing may be under way.
std::shared_ptr<ListingBudget> ListingBudget::of(const MemoryGauge& memory) {
  constexpr std::int64_t copies = 4;
  if (memory.limit() == 0) return nullptr;
  return std::make_shared<ListingBudget>(std::max((memory.limit() - memory.used()) / copies, short_listing_bytes));
}

std::int64_t ListingBudget::thread_allocated_bytes() {
  return static_cast<std::int64_t>(thread_statistic("thread.allocated") - thread_statistic("thread.deallocated"));
}

}  // namespace highwater::server
