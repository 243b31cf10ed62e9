// Formatted output of a program. fmt::print throws if the stream fails, for example because its reader has gone, and
// so would end a command halfway.
#pragma once

#include <fmt/core.h>

#include <cstdio>
#include <string>
#include <utility>

namespace highwater {

// A failure only sets the stream's error indicator.
template <class... Values>
void print_to(std::FILE* stream, fmt::format_string<Values...> format, Values&&... values) {
  const std::string text = fmt::format(format, std::forward<Values>(values)...);
  static_cast<void>(std::fwrite(text.data(), 1, text.size(), stream));
}

}  // namespace highwater
