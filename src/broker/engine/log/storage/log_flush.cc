// flush.messages and flush.ms, which bound what a power cut takes from a log with page-cache durability. With fsync
// durability every write is synced anyway. Kafka: UnifiedLog.append, LogManager.flushDirtyLogs.
#include <algorithm>

#include "broker/engine/log/storage/log_store.h"

namespace highwater::engine {

namespace {

constexpr std::int64_t flush_ms_max = 1'000'000'000'000;  // 31 years; anything longer means never

}  // namespace

bool LogStore::has_too_many_unsynced() const { return written_end_ - durable_end_ >= settings_.flush_messages; }

bool LogStore::is_flush_due() const {
  return has_too_many_unsynced() || durable_end_ < std::min(timed_flush_end_, written_end_);
}

// One timer runs from the oldest write that no timer has covered. Only a shorter flush.ms replaces it.
void LogStore::schedule_flush() {
  if (settings_.flush_ms > flush_ms_max || settings_.durability == configs::Durability::fsync) return;
  if (state_ != State::ready || written_end_ <= std::max(durable_end_, timed_flush_end_)) return;
  const Instant due = reactor_.now() + Duration::from_ms(std::max<std::int64_t>(settings_.flush_ms, 0));
  if (due >= flush_timer_) return;
  flush_timer_ = due;
  tasks_.spawn(flush_at(due));
}

io::Task<void> LogStore::flush_at(Instant due) {
  co_await reactor_.sleep_until(due);
  if (flush_timer_ != due) co_return;
  flush_timer_ = Instant::never();
  timed_flush_end_ = written_end_;
  resume_commits();
}

}  // namespace highwater::engine
