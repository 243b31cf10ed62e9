#include "broker/machines/share_state/batches.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace highwater::share_state {
namespace {

constexpr Offset beyond_all = std::numeric_limits<Offset>::max();

auto rank(const Batch& batch) { return std::pair(batch.delivery_count, batch.state); }

void append_range(std::vector<Batch>& result, const Batch& batch) {
  if (!result.empty() && result.back().last + 1 == batch.first && rank(result.back()) == rank(batch)) {
    result.back().last = batch.last;
  } else {
    result.push_back(batch);
  }
}

// Drops the ranges that end before `from` and returns the rest of the first one.
Batch first_from(std::span<const Batch>& batches, Offset from) {
  while (!batches.empty() && batches.front().last < from) batches = batches.subspan(1);
  if (batches.empty()) return {.first = beyond_all, .last = beyond_all};
  Batch batch = batches.front();
  batch.first = std::max(batch.first, from);
  return batch;
}

std::vector<Batch> merge_sorted(std::span<const Batch> left, std::span<const Batch> right, Offset from) {
  std::vector<Batch> result;
  for (;;) {
    Batch next = first_from(left, from);
    Batch other = first_from(right, from);
    if (other.first < next.first || (other.first == next.first && rank(other) > rank(next))) std::swap(next, other);
    if (next.first == beyond_all) return result;
    if (other.first > next.first) next.last = std::min(next.last, other.first - 1);
    if (other.first == next.first) next.last = std::min(next.last, other.last);
    append_range(result, next);
    from = next.last + 1;
  }
}

std::vector<Batch> normalized(std::span<const Batch> batches) {
  if (batches.empty()) return {};
  if (batches.size() == 1) return is_valid(batches.front()) ? std::vector{batches.front()} : std::vector<Batch>{};
  const std::size_t half = batches.size() / 2;
  return merge_sorted(normalized(batches.first(half)), normalized(batches.subspan(half)), 0);
}

}  // namespace

bool is_valid(const Batch& batch) { return 0 <= batch.first && batch.first <= batch.last && batch.last < beyond_all; }

std::vector<Batch> merged(std::span<const Batch> known, std::span<const Batch> added, Offset start_offset) {
  return merge_sorted(known, normalized(added), start_offset);
}

}  // namespace highwater::share_state
