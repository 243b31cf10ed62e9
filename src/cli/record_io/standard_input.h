// What arrives at the tool's stdin, without holding up its reactor. On the reactor that it was made with.
#pragma once

#include <string>

#include "common/io/future.h"
#include "common/io/reactor.h"

namespace highwater::tools {

class StandardInput {
 public:
  explicit StandardInput(io::Reactor& reactor) : reactor_(&reactor) {}

  // Whatever is there, as soon as anything is; "" at the end. One waiter at a time.
  io::Future<std::string> next();

 private:
  io::Reactor* reactor_;
};

// Takes a stream of text apart into lines, which end with \n, \r or both.
class LineSplitter {
 public:
  void add(std::string_view text) { text_.append(text); }
  // The end of the stream ends a line too, unless nothing stands behind the last one.
  void end() { ended_ = true; }
  // False when the next line is not whole yet.
  bool next(std::string& line);
  std::size_t waiting() const { return text_.size() - at_; }

 private:
  std::string text_;
  std::size_t at_ = 0;
  std::size_t searched_ = 0;  // bytes from at_ on that have no line end
  bool after_return_ = false;
  bool ended_ = false;
};

}  // namespace highwater::tools
