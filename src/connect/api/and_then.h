// In place of std::expected::and_then() and transform(), which libstdc++ 12 lacks.
#pragma once

#include <expected>
#include <type_traits>
#include <utility>

namespace highwater::connect {

// Passes the value, if there is one, to `next`, which returns a result with the same error type.
template <class T, class E, class Next>
auto and_then(std::expected<T, E> result, Next next) {
  if constexpr (std::is_void_v<T>) {
    return result ? next() : std::unexpected(std::move(result.error()));
  } else {
    return result ? next(std::move(*result)) : std::unexpected(std::move(result.error()));
  }
}

// The same for a `next` that cannot fail.
template <class T, class E, class Next>
auto on_success(std::expected<T, E> result, Next next) {
  return and_then(std::move(result), [&](auto&&... value) -> std::expected<decltype(next(value...)), E> {
    if constexpr (std::is_void_v<decltype(next(value...))>) {
      next(value...);
      return {};
    } else {
      return next(value...);
    }
  });
}

}  // namespace highwater::connect
