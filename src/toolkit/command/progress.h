// How many records a verb has done so far, on a line of the terminal that changes once a second. Nothing is said where
// stderr is no terminal, or where the records themselves are seen on it.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/io/reactor.h"

namespace highwater::tools {

class Progress {
 public:
  // `done` as in "12000 records written"; `file` is where the records come from or go to: at a terminal they are seen.
  Progress(io::Reactor& reactor, std::string_view done, int file);
  ~Progress() { end(); }
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  void tell(std::uint64_t records);
  // The line is free for other words.
  void end();

 private:
  io::Reactor* reactor_;
  std::string_view done_;
  bool wanted_;
  bool told_ = false;
  Instant next_;
};

}  // namespace highwater::tools
