#include "cli/kafka/metadata_shell/line_input.h"

#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

// Its only work is to end a read that waits.
void take_interrupt(int) {}

// False after ^C. The signal is blocked until the wait begins, so that one right after the prompt is not lost.
bool prompt_and_wait(std::string_view prompt, bool has_line) {
  sigset_t interrupt;
  sigset_t before;
  sigemptyset(&interrupt);
  sigaddset(&interrupt, SIGINT);
  pthread_sigmask(SIG_BLOCK, &interrupt, &before);
  write_out(prompt);
  flush_out();
  pollfd input{STDIN_FILENO, POLLIN, 0};
  const bool is_interrupted = !has_line && ppoll(&input, 1, nullptr, &before) < 0 && errno == EINTR;
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return !is_interrupted;
}

}  // namespace

LineInput::LineInput() : is_terminal_(isatty(STDIN_FILENO) == 1) {
  struct sigaction action{};
  action.sa_handler = take_interrupt;
  if (is_terminal_) sigaction(SIGINT, &action, nullptr);
}

LineInput::~LineInput() {
  if (is_terminal_) signal(SIGINT, SIG_DFL);
}

LineInput::End LineInput::next(std::string_view prompt, std::string& line) {
  if (is_terminal_ && !prompt_and_wait(prompt, read_.contains('\n'))) {
    read_.clear();
    return End::interrupted;
  }
  flush_out();
  while (true) {
    if (const std::size_t end = read_.find('\n'); end != std::string::npos) {
      line = read_.substr(0, end);
      read_.erase(0, end + 1);
      return End::line;
    }
    std::array<char, 4096> chunk{};
    const ssize_t count = read(STDIN_FILENO, chunk.data(), chunk.size());
    if (count < 0 && errno == EINTR) {
      read_.clear();
      return End::interrupted;
    }
    if (count > 0) {
      read_.append(chunk.data(), static_cast<std::size_t>(count));
    } else if (read_.empty()) {
      return End::closed;
    } else {
      read_ += '\n';
    }
  }
}

std::optional<std::size_t> LineInput::screen_width() {
  struct winsize size{};
  if (isatty(STDOUT_FILENO) != 1 || ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0)
    return std::nullopt;
  return size.ws_col;
}

}  // namespace highwater::tools
