// Large durable writes (docs/decisions/0011): they start while the previous write is being synced, and they bypass the
// page cache unless readers are expected there.
#include <utility>

#include "broker/engine/log/storage/direct_write.h"
#include "broker/engine/log/storage/log_store.h"

namespace highwater::engine {

namespace {

constexpr Duration readers_expected_for = Duration::from_seconds(10);

}  // namespace

void LogStore::expect_readers() { readers_until_ = reactor_.now() + readers_expected_for; }

// With page-cache durability nobody waits for the disk, so there is nothing to gain.
bool LogStore::is_large_write(std::uint64_t bytes) const {
  return shared_.large_write_bytes != 0 && bytes >= shared_.large_write_bytes &&
         settings_.durability == configs::Durability::fsync;
}

// Among large writes, one request may happen to be alone in its write. The journal would write it twice, and no large
// write could start meanwhile.
bool LogStore::continues_large_writes(std::uint64_t bytes) const {
  return was_last_write_large_ && is_large_write(4 * bytes);
}

// Not across a roll: that syncs too, and of two syncs at once only one may hear of a failure.
bool LogStore::has_large_write() const {
  return state_ == State::ready && !staged_.empty() && staged_.front().segment == staged_.back().segment &&
         staged_.front().segment->on_disk && is_large_write(unwritten_bytes());
}

bool LogStore::may_write_ahead() const {
  if (!ahead_.is_allowed || ahead_.is_running || !ahead_.status.has_value()) return false;
  return ahead_.is_small ? has_small_write() : has_large_write() && !has_disk_backlog();
}

io::Task<void> LogStore::write_ahead() {
  while (may_write_ahead()) {
    // A log that syncs has a slot already.
    const bool is_small = ahead_.is_small;
    if (is_small && !slots_.try_take()) break;
    ahead_.is_running = true;
    const std::vector<Staged> run = std::exchange(staged_, {});
    if (is_small) ahead_.small.insert(ahead_.small.end(), run.begin(), run.end());
    ahead_.status = co_await write_run(run);
    if (is_small) slots_.release();
    ahead_.is_running = false;
    if (ahead_.status.has_value() && state_ == State::ready) listener_.on_progress();
  }
  if (!ahead_.is_running && ahead_.ended.pending()) ahead_.ended.complete({});
}

void LogStore::allow_write_ahead() {
  ahead_.is_allowed = true;
  if (may_write_ahead()) tasks_.spawn(write_ahead());
}

// Followers fetch what is written. Without them, fewer and larger writes are cheaper.
void LogStore::allow_write_ahead_for_readers() {
  ahead_.is_small = reactor_.now() < readers_until_;
  if (ahead_.is_small) allow_write_ahead();
}

io::Task<io::IoStatus> LogStore::end_write_ahead() {
  ahead_.is_allowed = false;
  if (ahead_.is_running) {
    auto [promise, future] = reactor_.make_future<io::Done>();
    ahead_.ended = std::move(promise);
    co_await std::move(future);
  }
  co_return std::exchange(ahead_.status, {});
}

io::Task<io::IoStatus> LogStore::write_past_cache(PooledFile::Use& file, std::span<const Staged> run) {
  Segment& segment = *run.front().segment;
  std::vector<WritePiece> pieces;
  pieces.reserve(run.size());
  std::uint64_t position = segment.written;
  for (const Staged& piece : run) {
    pieces.push_back(
        {piece.chunk.part(piece.start, piece.length), Tail::is_aligned(piece.chunk, piece.start, position)});
    position += piece.length;
  }
  ++counters_.direct_writes;
  tail_.uncached_up_to(run.back().end);
  auto wrote = co_await write_directly(*file, *file.direct(), segment.written, std::move(pieces));
  co_return wrote;
}

}  // namespace highwater::engine
