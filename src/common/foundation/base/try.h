// Error propagation for functions and coroutines that return a std::expected.
#pragma once

#include <expected>
#include <utility>

// Returns the error of the expression from the calling function.
#define HW_TRY(...) HW_TRY_WITH(return, __VA_ARGS__)

// The same, and moves the value into `target`, which may be a declaration. Expands to several statements.
#define HW_ASSIGN(target, ...) HW_ASSIGN_AT(return, __COUNTER__, target, __VA_ARGS__)

// The forms for a coroutine, as in `HW_CO_TRY(co_await flush(file));`.
#define HW_CO_TRY(...) HW_TRY_WITH(co_return, __VA_ARGS__)
#define HW_CO_ASSIGN(target, ...) HW_ASSIGN_AT(co_return, __COUNTER__, target, __VA_ARGS__)

#define HW_TRY_WITH(keyword, ...)                                        \
  do {                                                                   \
    auto hw_tried = (__VA_ARGS__);                                       \
    if (!hw_tried) keyword std::unexpected(std::move(hw_tried).error()); \
  } while (false)
#define HW_ASSIGN_AT(keyword, number, target, ...) HW_ASSIGN_NUMBERED(keyword, number, target, __VA_ARGS__)
#define HW_ASSIGN_NUMBERED(keyword, number, target, ...)                                   \
  auto hw_result_##number = (__VA_ARGS__);                                                 \
  if (!hw_result_##number) keyword std::unexpected(std::move(hw_result_##number).error()); \
  target = std::move(*hw_result_##number)  // NOLINT(bugprone-macro-parentheses)
