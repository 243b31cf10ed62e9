// Large durable writes (docs/decisions/0011): they start while the previous write is being synced, and they bypass the
// page cache unless readers are expected there.
#include <utility>

#include "broker/engine/log/storage/commit/direct_write.h"
#include "broker/engine/log/storage/log_store.h"

namespace highwater::engine {

namespace {

constexpr Duration readers_expected_for = Duration::from_seconds(10);

}  // namespace

void LogCommitter::expect_readers() { readers_until_ = reactor_.now() + readers_expected_for; }

// With page-cache durability nobody waits for the disk, so there is nothing to gain.
bool LogCommitter::is_large_write(std::uint64_t bytes) const {
  return store_.shared_.large_write_bytes != 0 && bytes >= store_.shared_.large_write_bytes && syncs_each_write();
}

// Among large writes, one request may happen to be alone in its write. The journal would write it twice, and no large
// write could start meanwhile.
bool LogCommitter::continues_large_writes(std::uint64_t bytes) const {
  return was_last_write_large_ && is_large_write(4 * bytes);
}

// Not across a roll: that syncs too, and of two syncs at once only one may hear of a failure.
bool LogCommitter::has_large_write() const {
  return store_.ready() && !staged_.empty() && staged_.front().segment == staged_.back().segment &&
         staged_.front().segment->on_disk && is_large_write(store_.unwritten_bytes());
}

bool LogCommitter::may_write_ahead() const {
  const log::WriteAhead allowed = commit_.allowed_ahead();
  if (allowed == log::WriteAhead::none || !ahead_.status.has_value()) return false;
  return allowed == log::WriteAhead::small ? has_small_write() : has_large_write() && !has_disk_backlog();
}

io::Task<void> LogCommitter::write_ahead() {
  while (may_write_ahead()) {
    // A log that syncs has a slot already.
    const bool is_small = commit_.allowed_ahead() == log::WriteAhead::small;
    if (is_small && !slots_.try_take()) break;
    commit_.begin_write_ahead();
    const std::vector<Staged> run = std::exchange(staged_, {});
    if (is_small) ahead_.small.insert(ahead_.small.end(), run.begin(), run.end());
    ahead_.status = co_await write_run(run);
    if (is_small) slots_.release();
    commit_.end_write_ahead();
    if (ahead_.status.has_value()) report_progress();
  }
  if (!commit_.is_writing_ahead() && ahead_.ended.pending()) ahead_.ended.complete({});
}

void LogCommitter::start_write_ahead() {
  if (may_write_ahead()) store_.tasks_.spawn(write_ahead());
}

// Followers fetch what is written. Without them, fewer and larger writes are cheaper.
log::WriteAhead LogCommitter::ahead_for_readers() const {
  return reactor_.now() < readers_until_ ? log::WriteAhead::small : log::WriteAhead::none;
}

io::Task<io::IoStatus> LogCommitter::end_write_ahead() {
  if (commit_.is_writing_ahead()) {
    auto [promise, future] = reactor_.make_future<io::Done>();
    ahead_.ended = std::move(promise);
    co_await std::move(future);
  }
  co_return std::exchange(ahead_.status, {});
}

io::Task<io::IoStatus> LogCommitter::write_past_cache(PooledFile::Use& file, std::span<const Staged> run) {
  Segment& segment = *run.front().segment;
  std::vector<WritePiece> pieces;
  pieces.reserve(run.size());
  std::uint64_t position = segment.written;
  for (const Staged& piece : run) {
    pieces.push_back(
        {piece.chunk.part(piece.start, piece.length), Tail::is_aligned(piece.chunk, piece.start, position)});
    position += piece.length;
  }
  ++store_.counters_.direct_writes;
  store_.tail_.uncached_up_to(run.back().end);
  auto wrote = co_await write_directly(*file, *file.direct(), segment.written, std::move(pieces));
  co_return wrote;
}

}  // namespace highwater::engine
