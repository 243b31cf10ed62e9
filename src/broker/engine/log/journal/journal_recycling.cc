// Reuse of the journal's space: a file gets a new generation when every log with entries in it has synced its segments.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/log/journal/journal.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

// Logs that are asked in one turn sync as a group, which costs a fraction of their single syncs.
constexpr std::size_t batch_logs_max = 64;
// A block may wait for a whole batch, so few logs do not all sync at once either.
constexpr std::size_t batches_min = 5;
constexpr std::size_t urgent_syncing_max = 256;
// The syncs are spread over this part of age_max, or until the current file is half full.
constexpr std::int64_t spread_share = 4;
constexpr std::int64_t spread_steps = 64;
// A file reaches this size in its first use. Growing costs zeros, and reuse one sync for each log.
constexpr std::uint64_t wanted_bytes_min = std::uint64_t{16} << 20;
constexpr std::uint64_t wanted_bytes_per_log = std::uint64_t{2} << 20;
// It grows further while it fills so fast that its reuse syncs a log more often than this.
constexpr Duration sync_interval_min = Duration::from_ms(250);
constexpr Duration step_min = Duration::from_ms(1);

}  // namespace

void Journal::note_used(File& file) {
  if (!std::exchange(file.is_used, true)) tasks_.spawn(note_old_later(file, file.header.generation));
}

io::Task<void> Journal::note_old_later(File& file, std::uint64_t generation) {
  co_await reactor_.sleep_until(reactor_.now() + options_.age_max);
  if (file.header.generation != generation) co_return;
  file.is_old = true;
  wake();
}

void Journal::note_entry(JournaledLog& log) {
  log.generation_ = current().header.generation;
  if (HW_PLANTED("journal_reused_early")) return;
  if (!std::exchange(log.is_listed_[current_], true)) current().unsynced.emplace(log.partition_, &log);
}

// Of the current file.
std::uint64_t Journal::wanted_bytes() {
  const std::uint64_t for_logs = std::max(current().unsynced.size(), to_sync_) * wanted_bytes_per_log;
  return std::min(capacity_, std::max({wanted_bytes_min, for_logs, current().allocated}));
}

bool Journal::wants_switch() {
  return current().is_used && !older().is_used && (current().is_old || !awaiting_recycling_.empty());
}

void Journal::switch_files() {
  previous_first_sequence_ = current().first_sequence;
  current_ ^= 1;
  current().first_sequence = sequence_;
  to_sync_ = older().unsynced.size();
  const Duration filled_in = reactor_.now() - std::exchange(switched_at_, reactor_.now());
  const bool is_too_small = !older().is_old && filled_in < sync_interval_min * static_cast<std::int64_t>(to_sync_);
  grows_at_ = is_too_small ? 0 : UINT64_MAX;
  tasks_.spawn(pace_syncs(older().header.generation));
}

io::Task<void> Journal::pace_syncs(std::uint64_t generation) {
  const Duration step = std::max(step_min, Duration{options_.age_max.nanoseconds / spread_share / spread_steps});
  while (state_ == State::ready && older().header.generation == generation && !older().unsynced.empty()) {
    request_syncs();
    co_await reactor_.sleep_until(reactor_.now() + step);
  }
}

// One batch at a time, unless the journal is about to overflow.
void Journal::request_syncs() {
  auto& unsynced = older().unsynced;
  if (state_ != State::ready || unsynced.empty()) return;
  const auto filled = static_cast<double>(current().end - journal_header_bytes);
  const bool is_urgent = is_full_ || !awaiting_recycling_.empty() || filled >= 0.75 * static_cast<double>(capacity_);
  const double fill = filled / static_cast<double>(wanted_bytes());
  const double elapsed = static_cast<double>((reactor_.now() - switched_at_).nanoseconds) * spread_share /
                         static_cast<double>(options_.age_max.nanoseconds);
  const double may_remain = static_cast<double>(to_sync_) * (1 - std::max(elapsed, 2 * fill));
  const std::size_t batch = std::clamp<std::size_t>(to_sync_ / batches_min, 1, batch_logs_max);
  const std::size_t limit = std::min(is_urgent ? urgent_syncing_max : batch, options_.syncing_max);
  const bool is_due =
      is_urgent ? syncing_ <= limit / 2 : syncing_ == 0 && static_cast<double>(unsynced.size()) > may_remain;
  while (is_due && !unsynced.empty() && syncing_ < limit) {
    JournaledLog& log = *unsynced.extract(unsynced.begin()).mapped();
    log.is_listed_[current_ ^ 1] = false;
    log.is_syncing_ = true;
    ++syncing_;
    log.request_sync_();
  }
}

void Journal::note_synced(JournaledLog& log) {
  if (!log.is_unsynced()) return;
  for (std::size_t i = 0; i < files_.size(); ++i)
    if (std::exchange(log.is_listed_[i], false)) files_[i].unsynced.erase(log.partition_);
  note_request_synced(log);
}

void Journal::note_request_synced(JournaledLog& log) {
  if (std::exchange(log.is_syncing_, false)) --syncing_;
  request_syncs();
  if (may_recycle()) wake();
}

bool Journal::may_recycle() { return older().is_used && older().unsynced.empty() && syncing_ == 0; }

// The entries count as live until the new header is durable; a log that is truncated before that needs its release.
io::Task<void> Journal::recycle() {
  File& file = older();
  const JournalHeader next{.generation = file.header.generation + 2, .salt = file.header.salt + 2};
  Slice header = io::aligned_slice(journal_header_bytes);
  encode_journal_header(next, header.writable());
  io::IoStatus done;
  // One copy at a time, because an interrupted write may destroy what was there.
  for (std::size_t at = 0; at < journal_header_bytes && done.has_value(); at += journal_page_bytes) {
    std::vector<Slice> copy(1, header.part(at, journal_page_bytes));
    done = co_await file.handle->write_durably(at, std::move(copy));
    // A copy-on-write file system needs space to overwrite.
    if (!done.has_value() && done.error() == io::IoError::no_space && !is_stopping_) {
      no_space_until_ = reactor_.now() + no_space_pause;
      refuse_pending();
      co_await reactor_.sleep_until(no_space_until_);
      co_return;
    }
  }
  if (!done.has_value()) {
    fail(fmt::format("recycling the journal in {} failed: {}", log_directory_, io::io_error_text(done.error())));
    co_return;
  }
  file.header = next;
  file.end = journal_header_bytes;
  file.is_used = file.is_old = is_full_ = false;
  std::erase_if(awaiting_recycling_, [](Request& request) {
    if (request.log->has_entries()) return false;
    finish(request, JournalOutcome::durable);
    return true;
  });
}

}  // namespace highwater::engine
