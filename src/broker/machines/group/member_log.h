// Log lines about groups. Nearly everything in them was named by clients: groups, members, instances, reasons. So a
// line stays one line, whatever a name contains, and has an end.
#pragma once

#include <fmt/core.h>

#include <cstddef>
#include <string>
#include <utility>

#include "common/foundation/base/log.h"

namespace highwater::group {

inline constexpr std::size_t log_line_bytes_max = 8192;

// Formatted when somebody reads lines of its level, and only then.
struct LogText {
  fmt::string_view format;
  fmt::format_args args;

  // Control characters are shown as "\x0a", and what is longer than log_line_bytes_max is cut.
  std::string one_line() const;
};

}  // namespace highwater::group

template <>
struct fmt::formatter<highwater::group::LogText> : fmt::formatter<fmt::string_view> {
  auto format(const highwater::group::LogText& text, fmt::format_context& context) const {
    return fmt::formatter<fmt::string_view>::format(text.one_line(), context);
  }
};

namespace highwater::group {

class MemberLog {
 public:
  explicit MemberLog(Logger to) : to_(std::move(to)) {}

  template <class... Args>
  void debug(fmt::format_string<Args...> format, Args&&... args) const {
    to_.debug("{}", LogText{format, fmt::make_format_args(args...)});
  }
  template <class... Args>
  void info(fmt::format_string<Args...> format, Args&&... args) const {
    to_.info("{}", LogText{format, fmt::make_format_args(args...)});
  }
  template <class... Args>
  void warn(fmt::format_string<Args...> format, Args&&... args) const {
    to_.warn("{}", LogText{format, fmt::make_format_args(args...)});
  }
  template <class... Args>
  void error(fmt::format_string<Args...> format, Args&&... args) const {
    to_.error("{}", LogText{format, fmt::make_format_args(args...)});
  }

 private:
  Logger to_;
};

}  // namespace highwater::group
