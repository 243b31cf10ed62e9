// How much one listing may copy out of the coordinators. Their state may fill most of the memory, and the size of a
// copy is known only afterwards, so each answer is measured by the allocator. Any core may call.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "common/foundation/base/memory_gauge.h"

namespace highwater::server {

// Whether there is memory to encode a listing of this size.
bool fits_listing(const MemoryGauge& memory, std::size_t bytes);

class ListingBudget {
 public:
  // Null without a memory limit.
  static std::shared_ptr<ListingBudget> of(const MemoryGauge& memory);
  explicit ListingBudget(std::int64_t bytes) : bytes_left_(bytes) {}

  // Some answers may then be empty, so the response must not be sent.
  bool is_exceeded() const { return bytes_left_.load(std::memory_order_relaxed) < 0; }

  template <class Question>
  static auto limit(std::shared_ptr<ListingBudget> budget, Question question) {
    return [budget = std::move(budget), question = std::move(question)](const auto& machine) {
      if (budget == nullptr) return question(machine);
      if (budget->is_exceeded()) return decltype(question(machine))();
      const std::int64_t before = thread_allocated_bytes();
      auto answer = question(machine);
      if (const std::int64_t bytes = thread_allocated_bytes() - before; bytes > 0) budget->bytes_left_ -= bytes;
      return answer;
    };
  }

 private:
  // What this thread has allocated, less what it has freed. Always 0 with another allocator than jemalloc.
  static std::int64_t thread_allocated_bytes();

  std::atomic<std::int64_t> bytes_left_;
};

}  // namespace highwater::server
