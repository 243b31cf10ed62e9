// How a consumer of a service shares the memory for fetched records with the others (read_turn.h).
#include <algorithm>
#include <utility>

#include "client/consumer/consumer.h"

namespace highwater::client {
namespace {

// So much may be buffered without a turn. A fetch of a backlog brings more, however small the consumer's share is.
constexpr std::size_t bytes_without_turn = 32 << 10;

}  // namespace

void Consumer::follow_turn() {
  using enum ReadTurn::State;
  const bool is_large = buffer_.bytes() > bytes_without_turn;
  // An application that has not polled since its batches were dropped could not use its next turn either.
  const bool is_stalled = turn_state_ == granted && !is_large && buffer_.is_full();
  const bool goes_on = turn_state_ != none && !is_stalled && buffer_.has_backlog(paused_);
  const ReadTurn::State state = turn_->update(ReadTurn::Need{is_large || goes_on}, now());
  if (state == waiting && is_large) {
    for (const GroupPartition& partition : buffer_.buffered_partitions()) rewind(partition);
    buffer_.await_drain();
  }
  const ReadTurn::State before = std::exchange(turn_state_, state);
  if (state != before) turn_changed_.notify();
  if ((state == waiting) == (before == waiting) && !(state == waiting && is_large)) return;
  fetcher_.wake();
  publish();
  if (on_ready_) on_ready_();
}

io::Task<void> Consumer::turn_loop() {
  for (;;) {
    const bool is_idle = turn_state_ == ReadTurn::State::none;
    const Instant due = is_idle ? Instant::never() : now() + turn_->check_interval();
    co_await turn_changed_.wait(due);
    follow_turn();
  }
}

// Of the responses of all brokers together.
std::size_t Consumer::response_bytes_max() const {
  const std::size_t share = ReaderShare::fit(SIZE_MAX, 2);
  const MemoryGauge& gauge = service_gauge();
  if (turn_state_ != ReadTurn::State::granted || gauge.has_reached(MemoryPressure::throttle)) return share;
  return std::max(share, static_cast<std::size_t>(gauge.limit() / 64));
}

}  // namespace highwater::client
