// Lines that somebody types.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace highwater::tools {

class LineInput {
 public:
  enum class End : std::uint8_t { line, interrupted, closed };

  LineInput();
  ~LineInput();
  LineInput(const LineInput&) = delete;
  LineInput& operator=(const LineInput&) = delete;

  // ^C drops the line that was begun. The prompt is only for a terminal.
  End next(std::string_view prompt, std::string& line);
  // Nothing when stdout is no terminal.
  static std::optional<std::size_t> screen_width();

 private:
  bool is_terminal_;
  std::string read_;  // behind the last line
};

}  // namespace highwater::tools
