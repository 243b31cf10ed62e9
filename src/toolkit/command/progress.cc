#include "toolkit/command/progress.h"

#include <unistd.h>

#include <utility>

#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

constexpr Duration pause = Duration::from_seconds(1);
constexpr std::string_view to_empty_line = "\r\x1b[K";

}  // namespace

Progress::Progress(io::Reactor& reactor, std::string_view done, int file)
    : reactor_(&reactor),
      done_(done),
      wanted_(isatty(file) != 1 && isatty(STDERR_FILENO) == 1),
      next_(reactor.now() + pause) {}

void Progress::end() {
  if (std::exchange(told_, false)) write_error(to_empty_line);
}

void Progress::tell(std::uint64_t records) {
  if (!wanted_ || reactor_->now() < next_) return;
  complain("{}{} records {}", to_empty_line, records, done_);
  told_ = true;
  next_ = reactor_->now() + pause;
}

}  // namespace highwater::tools
