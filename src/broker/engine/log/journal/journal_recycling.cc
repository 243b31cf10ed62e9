// Reuse of the journal's space: a file gets a new generation when every log with entries in it has synced its segments.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/log/journal/journal.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

// More would delay the journal's own syncs.
constexpr std::size_t syncing_max = 3;
// Each holds a file descriptor.
constexpr std::size_t urgent_syncing_max = 256;
// The syncs are spread over this part of age_max, or until the current file is half full.
constexpr std::int64_t spread_share = 4;
constexpr std::int64_t spread_steps = 64;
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

bool Journal::wants_switch() {
  return current().is_used && !older().is_used && (current().is_old || !awaiting_recycling_.empty());
}

void Journal::switch_files() {
  previous_first_sequence_ = current().first_sequence;
  current_ ^= 1;
  current().first_sequence = sequence_;
  switched_at_ = reactor_.now();
  to_sync_ = older().unsynced.size();
  tasks_.spawn(pace_syncs(older().header.generation));
}

io::Task<void> Journal::pace_syncs(std::uint64_t generation) {
  const Duration step = std::max(step_min, Duration{options_.age_max.nanoseconds / spread_share / spread_steps});
  while (state_ == State::ready && older().header.generation == generation && !older().unsynced.empty()) {
    request_syncs();
    co_await reactor_.sleep_until(reactor_.now() + step);
  }
}

// When the journal is about to overflow, many logs are asked at once, so that io/linux can combine their syncs.
void Journal::request_syncs() {
  auto& unsynced = older().unsynced;
  if (state_ != State::ready || unsynced.empty()) return;
  const double fill = static_cast<double>(current().end - journal_header_bytes) / static_cast<double>(capacity_);
  const bool is_urgent = is_full_ || !awaiting_recycling_.empty() || fill >= 0.75;
  const double elapsed = static_cast<double>((reactor_.now() - switched_at_).nanoseconds) * spread_share /
                         static_cast<double>(options_.age_max.nanoseconds);
  const double may_remain = static_cast<double>(to_sync_) * (1 - std::max(elapsed, 2 * fill));
  const std::size_t limit = is_urgent ? urgent_syncing_max : syncing_max;
  while (!unsynced.empty() && syncing_ < limit && (is_urgent || static_cast<double>(unsynced.size()) > may_remain)) {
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
