// Counts the strings and lists inside counted state, whose types are shared with messages and so cannot have the
// counting allocator. A struct takes part through a member function `std::size_t heap_bytes() const`.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "common/foundation/base/counted.h"
#include "common/foundation/base/counted_charge.h"

namespace highwater {

// The size of the block that holds this element of a std::map or std::set.
template <class Element>
std::size_t tree_node_bytes(const Element& /*element*/) {
  constexpr std::size_t links_bytes = 4 * sizeof(void*);
  return block_bytes(links_bytes + sizeof(Element));
}

// The size of the blocks that a value owns.
template <class T>
std::size_t heap_bytes_of(const T& value) {
  if constexpr (std::is_trivially_copyable_v<T>) {
    return 0;
  } else if constexpr (requires { value.heap_bytes(); }) {
    return value.heap_bytes();
  } else if constexpr (std::is_same_v<T, std::string>) {
    return value.capacity() > std::string().capacity() ? block_bytes(value.capacity() + 1) : 0;
  } else if constexpr (requires { value.owned(); }) {  // wire::Text
    return block_bytes(value.size());
  } else if constexpr (requires { value.has_value(); }) {
    return value.has_value() ? heap_bytes_of(*value) : 0;
  } else if constexpr (requires { value.second; }) {
    return heap_bytes_of(value.first) + heap_bytes_of(value.second);
  } else {
    using Element = T::value_type;
    std::size_t bytes = 0;
    if constexpr (requires { value.capacity(); }) {
      bytes = block_bytes(value.capacity() * sizeof(Element));  // NOLINT(bugprone-sizeof-expression): may be a pointer
    } else {
      if (!value.empty()) bytes = value.size() * tree_node_bytes(*value.begin());
    }
    if constexpr (!std::is_trivially_copyable_v<Element>)
      for (const Element& element : value) bytes += heap_bytes_of(element);
    return bytes;
  }
}

template <class... Fields>
  requires(sizeof...(Fields) > 1)
std::size_t heap_bytes_of(const Fields&... fields) {
  return (heap_bytes_of(fields) + ...);
}

// A T that counts the blocks that it owned when it was constructed or last assigned.
template <StateKind kind, class T>
class CountedValue : public T {
 public:
  CountedValue() = default;
  CountedValue(T given) : T(std::move(given)), charge_(heap_bytes_of(value())) {}
  template <class Text>
    requires std::is_same_v<T, std::string> && std::is_same_v<Text, std::string_view>
  CountedValue(Text text) : CountedValue(T(text)) {}
  CountedValue(const CountedValue& other) : CountedValue(other.value()) {}
  CountedValue(CountedValue&& other) noexcept : T(static_cast<T&&>(other)) { charge_.swap(other.charge_); }
  CountedValue& operator=(CountedValue other) noexcept {
    std::swap(static_cast<T&>(*this), static_cast<T&>(other));
    charge_.swap(other.charge_);
    return *this;
  }
  ~CountedValue() = default;

  const T& value() const { return *this; }

 private:
  CountedCharge<kind> charge_;
};

template <StateKind kind>
using CountedString = CountedValue<kind, std::string>;

template <StateKind kind, class T>
std::shared_ptr<const T> make_counted(T value) {
  struct Holder {
    explicit Holder(T given) : value(std::move(given)), charge(heap_bytes_of(value)) {}
    T value;
    CountedCharge<kind> charge;
  };
  const auto holder = std::allocate_shared<Holder>(Counted<Holder, kind>(), std::move(value));
  return {holder, &holder->value};
}

}  // namespace highwater
