// How much one listing may copy out of the coordinators, and encode. Their state may fill most of the memory, and the
// size of a copy is known only afterwards, so each answer is measured by the allocator. The listings of all cores share
// the free memory, since the governor sees what they take only later. Any core may call.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "common/foundation/base/memory_gauge.h"

namespace highwater::server {

class ListingBudget {
 public:
  // Null without a memory limit.
  static std::shared_ptr<ListingBudget> of(const MemoryGauge& memory);
  explicit ListingBudget(const MemoryGauge& memory) : memory_(memory), free_at_start_(memory.limit() - memory.used()) {}
  ListingBudget(const ListingBudget&) = delete;
  ListingBudget& operator=(const ListingBudget&) = delete;
  ~ListingBudget();

  // Some answers may then be empty, so the response must not be sent.
  bool is_exceeded() const { return is_exceeded_.load(std::memory_order_relaxed); }
  // Whether there is memory to encode a response of this size. It stays claimed while this object exists.
  bool claim_response(std::size_t bytes);
  void release_copies();

  template <class Question>
  static auto limit(std::shared_ptr<ListingBudget> budget, Question question) {
    return [budget = std::move(budget), question = std::move(question)](const auto& machine) {
      if (budget == nullptr) return question(machine);
      if (budget->is_exceeded()) return decltype(question(machine))();
      const std::int64_t before = thread_allocated_bytes();
      auto answer = question(machine);
      if (const std::int64_t bytes = thread_allocated_bytes() - before; bytes > 0) budget->claim_copy(bytes);
      return answer;
    };
  }

 private:
  // What this thread has allocated, less what it has freed. Always 0 with another allocator than jemalloc.
  static std::int64_t thread_allocated_bytes();
  void claim_copy(std::int64_t bytes);

  const MemoryGauge& memory_;
  const std::int64_t free_at_start_;
  std::atomic<std::int64_t> for_copies_ = 0;
  std::int64_t for_response_ = 0;
  std::atomic<bool> is_exceeded_ = false;
};

}  // namespace highwater::server
