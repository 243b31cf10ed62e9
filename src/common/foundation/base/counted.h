// The counting allocator. A container of state that clients can grow names its kind in its type, and the process
// then knows the bytes of each kind without an estimate. The counters belong to the process, like its heap. Only a
// MemoryGauge turns them into a decision, so simulated nodes in one process do not affect each other.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

// Null in a program with another allocator than jemalloc.
extern "C" [[gnu::weak]] std::size_t nallocx(std::size_t size, int flags);

namespace highwater {

enum class StateKind : std::uint8_t {
  producers,
  transactions,
  fetch_sessions,
  waiting_fetches,
  groups,
  offsets,
  connections,
  decompression,
  share_partitions
};
inline constexpr auto state_kind_names =
    std::to_array<std::string_view>({"producers", "transactions", "fetch_sessions", "waiting_fetches", "groups",
                                     "offsets", "connections", "decompression", "share_partitions"});

inline std::atomic<std::int64_t>& counted_bytes(StateKind kind) {
  struct alignas(64) Counter {
    std::atomic<std::int64_t> bytes = 0;
  };
  static constinit std::array<Counter, state_kind_names.size()> counters;
  return counters[std::to_underlying(kind)].bytes;
}

inline std::int64_t all_counted_bytes() {
  std::int64_t sum = 0;
  for (std::size_t kind = 0; kind < state_kind_names.size(); ++kind)
    sum += counted_bytes(static_cast<StateKind>(kind)).load(std::memory_order_relaxed);
  return sum;
}

// The size of the block that the allocator gives out for a request.
inline std::size_t block_bytes(std::size_t bytes) {
  return bytes != 0 && nallocx != nullptr ? nallocx(bytes, 0) : bytes;
}

template <class T, StateKind kind>
struct Counted {
  using value_type = T;
  template <class Other>
  struct rebind {
    using other = Counted<Other, kind>;
  };

  Counted() = default;
  template <class Other>
  constexpr Counted(const Counted<Other, kind>&) {}  // NOLINT: containers convert their allocators implicitly

  T* allocate(std::size_t count) {
    counted_bytes(kind).fetch_add(bytes_of(count), std::memory_order_relaxed);
    return std::allocator<T>().allocate(count);
  }
  void deallocate(T* block, std::size_t count) {
    counted_bytes(kind).fetch_sub(bytes_of(count), std::memory_order_relaxed);
    std::allocator<T>().deallocate(block, count);
  }
  bool operator==(const Counted&) const = default;

 private:
  static std::int64_t bytes_of(std::size_t count) {
    return static_cast<std::int64_t>(block_bytes(count * sizeof(T)));  // NOLINT: T may be a pointer
  }
};

// A base class for objects that are created with `new`.
template <StateKind kind>
struct CountedObject {
  static void* operator new(std::size_t size) { return Counted<std::byte, kind>().allocate(size); }
  static void operator delete(void* block, std::size_t size) {
    Counted<std::byte, kind>().deallocate(static_cast<std::byte*>(block), size);
  }
};

template <StateKind kind, class T>
using CountedVector = std::vector<T, Counted<T, kind>>;
template <StateKind kind, class Key, class Less = std::less<>>
using CountedSet = std::set<Key, Less, Counted<Key, kind>>;
template <StateKind kind, class Key, class Value, class Less = std::less<>>
using CountedMap = std::map<Key, Value, Less, Counted<std::pair<const Key, Value>, kind>>;

}  // namespace highwater
