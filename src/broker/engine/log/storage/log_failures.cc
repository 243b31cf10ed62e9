#include "broker/engine/log/storage/log_failures.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "broker/engine/log/storage/commit/log_committer.h"
#include "broker/engine/log/storage/log_truncate.h"
#include "broker/engine/log/storage/retention/retired_segments.h"

namespace highwater::engine {

using io::IoError;

namespace {

constexpr Duration no_space_report_interval = Duration::from_seconds(10);

}  // namespace

io::Task<void> LogFailures::on_write_failed(IoError error) {
  if (!state_.ready()) co_return;
  // Neither says anything about bytes that were there before.
  if (error == IoError::no_space || error == IoError::too_many_files) {
    if (error == IoError::no_space) ++state_.disk.no_space;
    report_no_space(error);
    co_await roll_back();
    co_return;
  }
  fence(fmt::format("writing to {} failed: {}", state_.directory, io::io_error_text(error)));
}

void LogFailures::report_no_space(IoError error) {
  const Instant now = state_.reactor.now();
  if (no_space_reported_at_ != Instant() && now < no_space_reported_at_ + no_space_report_interval) {
    ++unreported_failures_;
    return;
  }
  const std::string again =
      unreported_failures_ == 0 ? "" : fmt::format(" (and {} more times since the last report)", unreported_failures_);
  state_.logger.error("Appending to {} failed{}: {}; rolling back the appends from offset {}", state_.directory, again,
                      io::io_error_text(error), state_.written_end());
  no_space_reported_at_ = now;
  unreported_failures_ = 0;
}

io::Task<void> LogFailures::roll_back() {
  state_.status = LogStatus::repairing;
  ++state_.counters.no_space;
  committer_.drop_staged();
  const Offset end = state_.written_end();
  std::vector<std::string> leftovers;
  while (state_.segments.size() > 1 && !state_.segments.back()->on_disk) {
    retired_.add(std::move(state_.segments.back()), leftovers);
    state_.segments.pop_back();
  }
  Segment& active = *state_.segments.back();
  active.sealed = false;
  auto cut = co_await truncation_.cut_active(end, active.written);
  if (!cut.has_value()) {
    fence(fmt::format("rolling back {} failed: {}", active.log.path(), io::io_error_text(cut.error())));
    co_return;
  }
  if (!leftovers.empty()) {
    co_await retired_.remove_files(std::move(leftovers));
    auto gone = co_await state_.shared.files.sync_directory(state_.directory);
    if (!gone.has_value()) {
      fence(fmt::format("syncing {} failed: {}", state_.directory, io::io_error_text(gone.error())));
      co_return;
    }
  }
  // The entry of the failed write may be durable, and a replay would write its batches behind the new end.
  if (state_.status == LogStatus::repairing) static_cast<void>(co_await committer_.leave_journal());
  if (state_.status != LogStatus::repairing) co_return;
  // Only now, when no power cut can bring it back: the listener treats the rolled-back records as absent.
  committer_.fail_flushes(StoreError::rolled_back, end);
  listener_.on_rolled_back(end);
  state_.status = LogStatus::ready;
  listener_.on_ready();
}

void LogFailures::fence(std::string reason) {
  if (state_.fenced()) return;
  state_.status = LogStatus::fenced;
  ++state_.counters.fenced;
  committer_.on_fenced();
  state_.logger.error("The log {} is fenced until the next start and accepts no writes: {}", state_.directory, reason);
  listener_.on_fenced(reason);
}

}  // namespace highwater::engine
