// The end file names the last synced block, so that a replay can tell a journal that has lost its end from one that
// never had it.
#include <fmt/format.h>

#include <utility>

#include "broker/engine/log/journal/journal.h"

namespace highwater::engine {

namespace {

// A sync for each block would halve the rate of blocks.
constexpr Duration end_sync_delay = Duration::from_ms(100);

}  // namespace

// Before the journal's files, whose creation syncs the name. LogDirs has removed the file of an earlier run.
io::Task<io::IoStatus> Journal::create_end_file() {
  std::string path = fmt::format("{}/{}", log_directory_, journal_end_name(number_));
  auto opened = co_await reactor_.files().open(std::move(path), io::OpenMode::create_truncate);
  if (!opened.has_value()) co_return std::unexpected(opened.error());
  end_file_ = std::move(*opened);
  co_return io::IoStatus{};
}

io::Task<void> Journal::write_end(JournalEnd end) {
  Slice content = Slice::allocate(journal_end_bytes);
  encode_journal_end(end, content.writable());
  std::vector<Slice> slices(1, content);
  // Two slots take turns, so that a torn write leaves a valid one.
  const std::uint64_t position = (end.sequence - 1) % 2 * journal_end_bytes;
  const io::IoStatus written = co_await end_file_->write(position, std::move(slices));
  check_end_file(written);
  if (!std::exchange(is_end_sync_due_, true)) tasks_.spawn(sync_end_later());
}

io::Task<void> Journal::sync_end_later() {
  co_await reactor_.sleep_until(reactor_.now() + end_sync_delay);
  is_end_sync_due_ = false;
  if (state_ != State::ready) co_return;
  writing_.begin();
  const io::IoStatus synced = co_await end_file_->sync(io::SyncKind::data);
  check_end_file(synced);
  writing_.end();
}

// No record depends on the file, so a full disk is no failure.
void Journal::check_end_file(const io::IoStatus& status) {
  if (status.has_value() || status.error() == io::IoError::no_space) return;
  fail(fmt::format("writing {}/{} failed: {}", log_directory_, journal_end_name(number_),
                   io::io_error_text(status.error())));
}

}  // namespace highwater::engine
