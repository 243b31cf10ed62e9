// Error propagation for functions that return a std::expected.
#pragma once

#include <expected>
#include <utility>

// Returns the error of the expression from the calling function.
#define HW_TRY(...)                                                     \
  do {                                                                  \
    auto hw_tried = (__VA_ARGS__);                                      \
    if (!hw_tried) return std::unexpected(std::move(hw_tried).error()); \
  } while (false)

// The same, and moves the value into `target`, which may be a declaration. Expands to several statements.
#define HW_ASSIGN(target, ...) HW_ASSIGN_AT(__COUNTER__, target, __VA_ARGS__)
#define HW_ASSIGN_AT(number, target, ...) HW_ASSIGN_NUMBERED(number, target, __VA_ARGS__)
#define HW_ASSIGN_NUMBERED(number, target, ...)                                           \
  auto hw_result_##number = (__VA_ARGS__);                                                \
  if (!hw_result_##number) return std::unexpected(std::move(hw_result_##number).error()); \
  target = std::move(*hw_result_##number)  // NOLINT(bugprone-macro-parentheses)
