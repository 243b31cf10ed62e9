// After a failed write: without space the appends are rolled back, and on any doubt the log is fenced.
#include <fmt/format.h>

#include "broker/engine/log/storage/log_store.h"

namespace highwater::engine {

using io::IoError;
using io::IoStatus;

namespace {

constexpr Duration no_room_line_interval = Duration::from_seconds(10);

}  // namespace

// For what must not be given up: too few descriptors say nothing about the file, and others are closed soon.
io::Task<io::IoResult<PooledFile::Use>> LogStore::use_patiently(PooledFile& file) {
  constexpr Duration pause = Duration::from_ms(10);
  auto use = co_await file.use();
  while (!use.has_value() && use.error() == IoError::too_many_files) {
    co_await reactor_.sleep_until(reactor_.now() + pause);
    use = co_await file.use();
  }
  co_return use;
}

io::Task<void> LogStore::write_failed(IoError error) {
  if (state_ != State::ready) co_return;
  // Neither says anything about bytes that were there before.
  if (error == IoError::no_space || error == IoError::too_many_files) {
    if (error == IoError::no_space) ++disk_.no_space;
    tell_of_no_room(error);
    co_await roll_back();
    co_return;
  }
  fence(fmt::format("writing to {} failed: {}", directory_, io::io_error_text(error)));
}

void LogStore::tell_of_no_room(IoError error) {
  const Instant now = reactor_.now();
  if (no_room_told_at_ != Instant() && now < no_room_told_at_ + no_room_line_interval) {
    ++no_room_held_back_;
    return;
  }
  const std::string again =
      no_room_held_back_ == 0 ? "" : fmt::format(" (and {} more times since the last report)", no_room_held_back_);
  logger_.error("Appending to {} failed{}: {}; rolling back the appends from offset {}", directory_, again,
                io::io_error_text(error), written_end());
  no_room_told_at_ = now;
  no_room_held_back_ = 0;
}

io::Task<void> LogStore::roll_back() {
  state_ = State::repairing;
  ++counters_.no_space;
  committer_.drop_staged();
  const Offset end = written_end();
  std::vector<std::string> leftovers;
  while (segments_.size() > 1 && !segments_.back()->on_disk) {
    retire(std::move(segments_.back()), leftovers);
    segments_.pop_back();
  }
  Segment& active = *segments_.back();
  active.sealed = false;
  auto cut = co_await truncation_.cut_active(end, active.written);
  if (!cut.has_value()) {
    fence(fmt::format("rolling back {} failed: {}", active.log.path(), io::io_error_text(cut.error())));
    co_return;
  }
  if (!leftovers.empty()) {
    co_await retired_.remove_files(std::move(leftovers));
    auto gone = co_await shared_.files.sync_directory(directory_);
    if (!gone.has_value()) {
      fence(fmt::format("syncing {} failed: {}", directory_, io::io_error_text(gone.error())));
      co_return;
    }
  }
  if (state_ != State::repairing) co_return;
  // Only now, when no power cut can bring it back: who hears this counts what was taken back as absent.
  committer_.fail_flushes(StoreError::rolled_back, end);
  listener_.on_rolled_back(end);
  state_ = State::ready;
  listener_.on_ready();
}

void LogStore::fence(std::string reason) {
  if (state_ == State::fenced) return;
  state_ = State::fenced;
  ++counters_.fenced;
  committer_.on_fenced();
  logger_.error("The log {} is fenced until the next start and accepts no writes: {}", directory_, reason);
  listener_.on_fenced(reason);
}

}  // namespace highwater::engine
