#include "cli/record_io/pace.h"

namespace highwater::tools {

io::Task<void> Pace::wait() {
  ++sent_;
  if (rate_ <= 0) co_return;
  constexpr double nanoseconds = 1e9;
  const Instant next = start_ + Duration{static_cast<std::int64_t>(static_cast<double>(sent_) / rate_ * nanoseconds)};
  // Sleeping costs more than a record: short waits are gathered.
  if (next - reactor_->now() < Duration::from_ms(1)) co_return;
  co_await reactor_->sleep_until(next);
}

}  // namespace highwater::tools
