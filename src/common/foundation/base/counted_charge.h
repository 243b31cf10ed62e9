// Counts memory whose allocator is not ours to choose, such as a codec's window, for as long as this object lives.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "common/foundation/base/counted.h"

namespace highwater {

template <StateKind kind>
class CountedCharge {
 public:
  explicit CountedCharge(std::size_t bytes = 0) { set(bytes); }
  CountedCharge(const CountedCharge&) = delete;
  CountedCharge& operator=(const CountedCharge&) = delete;
  ~CountedCharge() { set(0); }

  void set(std::size_t bytes) {
    const auto change = static_cast<std::int64_t>(bytes - std::exchange(bytes_, bytes));
    if (change != 0) counted_bytes(kind).fetch_add(change, std::memory_order_relaxed);
  }
  std::size_t bytes() const { return bytes_; }
  void swap(CountedCharge& other) noexcept { std::swap(bytes_, other.bytes_); }

 private:
  std::size_t bytes_ = 0;
};

// What these vectors have allocated for their elements.
template <class... Vectors>
std::size_t capacity_bytes(const Vectors&... vectors) {
  return (block_bytes(vectors.capacity() * sizeof(typename Vectors::value_type)) + ...);
}

}  // namespace highwater
