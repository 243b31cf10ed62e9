// The latest lines of a process's log. Warnings and errors have a buffer of their own, so that a burst of other lines
// does not displace them. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

namespace highwater::program {

class RecentLog {
 public:
  // It keeps at least that many bytes of all lines and at most twice as many, and up to that many of warnings.
  explicit RecentLog(std::size_t kept_bytes = 256 << 10) : kept_bytes_(kept_bytes) {}

  // `line` ends with a line break.
  void add(std::string_view line);
  void add_warning(std::string_view line);
  // Oldest first: the warnings that have left the buffer of all lines, and then that buffer.
  std::string text() const;
  std::size_t bytes() const { return lines_.size() + warning_bytes_; }

 private:
  struct Warning {
    std::uint64_t position;  // the bytes of all lines before it
    std::string line;
  };

  std::size_t kept_bytes_;
  std::string lines_;
  std::uint64_t dropped_bytes_ = 0;  // before lines_
  std::deque<Warning> warnings_;
  std::size_t warning_bytes_ = 0;
};

}  // namespace highwater::program
