// What tools write. A reader that has gone (`kafka-topics --list | head -1`) is no error: the rest is dropped, as Java
// does.
#pragma once

#include <fmt/core.h>

#include <cstdint>
#include <string_view>
#include <utility>

namespace highwater::tools {

void write_out(std::string_view text);
void write_error(std::string_view text);
// Whether everything written to stdout so far arrived.
bool flush_out();

template <class... Values>
void say(fmt::format_string<Values...> format, Values&&... values) {
  write_out(fmt::format(format, std::forward<Values>(values)...));
}

template <class... Values>
void complain(fmt::format_string<Values...> format, Values&&... values) {
  write_error(fmt::format(format, std::forward<Values>(values)...));
}

enum class Weight : std::uint8_t { warning, error };
// One line of the log that Apache's tools write to stderr; `logger` is the class that speaks. `thrown` stands below it.
void write_log(Weight weight, std::string_view text, std::string_view logger, std::string_view thrown = {});

}  // namespace highwater::tools
