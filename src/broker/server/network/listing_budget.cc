#include "broker/server/network/listing_budget.h"

#include <cstddef>

#include "common/foundation/base/allocator.h"

namespace highwater::server {
namespace {

// An operator must be able to look at a node that is full.
constexpr std::int64_t short_listing_bytes = 1 << 20;
constinit std::atomic<std::int64_t> claimed_by_listings = 0;

std::uint64_t thread_statistic(const char* name) {
  std::uint64_t value = 0;
  std::size_t size = sizeof value;
  if (mallctl != nullptr) mallctl(name, &value, &size, nullptr, 0);
  return value;
}

}  // namespace

std::shared_ptr<ListingBudget> ListingBudget::of(const MemoryGauge& memory) {
  return memory.limit() == 0 ? nullptr : std::make_shared<ListingBudget>(memory);
}

ListingBudget::~ListingBudget() { claimed_by_listings -= for_copies_ + for_response_; }

void ListingBudget::claim_copy(std::int64_t bytes) {
  constexpr std::int64_t copies = 2;  // an answer is copied once more, into the response
  const std::int64_t own = for_copies_ += copies * bytes;
  const std::int64_t all = claimed_by_listings += copies * bytes;
  if (own > copies * short_listing_bytes && all > free_at_start_ / 2) is_exceeded_ = true;
}

bool ListingBudget::claim_response(std::size_t bytes) {
  const auto wanted = static_cast<std::int64_t>(bytes);
  // The check and the claim are one step, so that two listings do not refuse each other.
  std::int64_t all = claimed_by_listings;
  do {
    if (wanted > short_listing_bytes && all - for_copies_ + wanted > (memory_.limit() - memory_.used()) / 2)
      return false;
  } while (!claimed_by_listings.compare_exchange_weak(all, all + wanted));
  for_response_ += wanted;
  return true;
}

void ListingBudget::release_copies() { claimed_by_listings -= for_copies_.exchange(0); }

std::int64_t ListingBudget::thread_allocated_bytes() {
  return static_cast<std::int64_t>(thread_statistic("thread.allocated") - thread_statistic("thread.deallocated"));
}

}  // namespace highwater::server
