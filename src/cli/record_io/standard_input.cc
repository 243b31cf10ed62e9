#include "cli/record_io/standard_input.h"

#include <unistd.h>

#include <cerrno>
#include <memory>
#include <utility>

namespace highwater::tools {

io::Future<std::string> StandardInput::next() {
  constexpr std::size_t chunk = 64 * 1024;
  auto [promise, future] = reactor_->make_future<std::string>();
  auto text = std::make_shared<std::string>();
  // Reading blocks, for minutes at a terminal: on a worker.
  const bool taken = reactor_->offload(
      [text] {
        text->resize(chunk);
        ssize_t count = 0;
        do {
          count = read(STDIN_FILENO, text->data(), text->size());
        } while (count < 0 && errno == EINTR);
        text->resize(count > 0 ? static_cast<std::size_t>(count) : 0);
      },
      [text, done = std::move(promise)]() mutable { done.complete(std::move(*text)); });
  if (!taken) return io::Future<std::string>::ready({});
  return std::move(future);
}

bool LineSplitter::next(std::string& line) {
  if (after_return_ && at_ < text_.size()) {
    if (text_[at_] == '\n') ++at_;
    after_return_ = false;
  }
  const std::size_t end = text_.find_first_of("\r\n", at_ + std::exchange(searched_, 0));
  if (end == std::string::npos) {
    if (!ended_ || at_ == text_.size()) {
      text_.erase(0, at_);
      at_ = 0;
      searched_ = text_.size();
      return false;
    }
    line = text_.substr(at_);
    at_ = text_.size();
    return true;
  }
  line = text_.substr(at_, end - at_);
  after_return_ = text_[end] == '\r';
  at_ = end + 1;
  return true;
}

}  // namespace highwater::tools
