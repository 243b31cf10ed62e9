// Explicit flushes; and flush.messages and flush.ms, which bound what a power cut takes from a log with page-cache
// durability. With fsync durability every write is synced anyway. Kafka: UnifiedLog.append, LogManager.flushDirtyLogs.
#include <algorithm>

#include "broker/engine/log/storage/commit/log_committer.h"

namespace highwater::engine {

namespace {

constexpr std::int64_t flush_ms_max = 1'000'000'000'000;  // 31 years; anything longer means never

}  // namespace

bool LogCommitter::has_too_many_unsynced() const {
  return commit_.undurable_records() >= state_.settings.flush_messages;
}

Offset LogCommitter::committed_end() const {
  return syncs_each_write() || has_too_many_unsynced() ? commit_.durable_end() : commit_.written_end();
}

io::Future<Result<void, StoreError>> LogCommitter::flush() {
  using Answer = Result<void, StoreError>;
  if (state_.fenced()) return io::Future<Answer>::ready(std::unexpected(StoreError::fenced));
  if (state_.is_closed()) return io::Future<Answer>::ready(std::unexpected(StoreError::closed));
  if (!state_.ready()) return io::Future<Answer>::ready(std::unexpected(StoreError::rolled_back));
  if (commit_.durable_end() == state_.end()) return io::Future<Answer>::ready({});
  auto [promise, future] = reactor_.make_future<Answer>();
  flushes_.push_back({state_.end(), std::move(promise)});
  if (commit_.is_idle()) reactor_.request_turn_end(*this);
  return std::move(future);
}

void LogCommitter::answer_flushes() {
  std::erase_if(flushes_, [this](FlushWaiter& waiter) {
    if (waiter.end > commit_.durable_end()) return false;
    waiter.promise.complete({});
    return true;
  });
}

void LogCommitter::fail_flushes(StoreError error, Offset above) {
  std::erase_if(flushes_, [error, above](FlushWaiter& waiter) {
    if (waiter.end <= above) return false;
    waiter.promise.complete(std::unexpected(error));
    return true;
  });
}

// One timer runs from the oldest write that no timer has covered. Only a shorter flush.ms replaces it.
void LogCommitter::schedule_flush() {
  if (state_.settings.flush_ms > flush_ms_max || syncs_each_write()) return;
  if (!state_.ready() || !commit_.needs_flush_timer()) return;
  const Instant due = reactor_.now() + Duration::from_ms(std::max<std::int64_t>(state_.settings.flush_ms, 0));
  if (due >= flush_timer_) return;
  flush_timer_ = due;
  state_.tasks.spawn(flush_at(due));
}

io::Task<void> LogCommitter::flush_at(Instant due) {
  co_await reactor_.sleep_until(due);
  if (flush_timer_ != due) co_return;
  flush_timer_ = Instant::never();
  commit_.on_flush_timer();
  resume();
}

}  // namespace highwater::engine
