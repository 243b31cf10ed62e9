#include "broker/engine/log/storage/retention/tiered_log.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "broker/engine/log/storage/files/epoch_checkpoint.h"
#include "broker/engine/log/storage/reading/log_lookup.h"
#include "broker/engine/log/storage/retention/local_start_file.h"

namespace highwater::engine {

log::EpochCache join_epochs(log::EpochCache below, Offset boundary, const log::EpochCache& above) {
  below.truncate_from_end(boundary);
  for (const log::EpochEntry& entry : above.entries()) {
    const auto latest = below.latest();
    if (!latest.has_value() || entry.epoch > latest->epoch)
      below.assign(entry.epoch, std::max(entry.start_offset, boundary));
  }
  return below;
}

bool TieredLog::lacks_remote_epochs() const {
  return state_.start() < state_.local_start() && !state_.admission.epochs().epoch_at(state_.start()).has_value();
}

// The local start may move before it is durable, because readers find the records in the store.
io::Task<bool> TieredLog::drop_local(Offset end) {
  if (end <= state_.local_start()) co_return true;
  const auto may_drop = [this, end] {
    return state_.ready() && state_.has_local_retention() && end <= state_.uploaded_end.value_or(0) &&
           state_.segment_base_of(end) == end;
  };
  if (!may_drop()) co_return false;
  const bool is_passed_on = co_await pass_on_lost_snapshot(end);
  if (end <= state_.local_start()) co_return true;
  if (!is_passed_on || !may_drop()) co_return false;
  state_.local_floor = end;
  state_.tail.forget_below(end);
  const auto saved = co_await save_local_start(state_);
  // Removing segments is what frees a full disk, so it goes on without the file.
  if (!saved.has_value()) (void)co_await remove_local_start_file(state_);
  co_return true;
}

io::Task<io::IoResult<std::int64_t>> TieredLog::newest_timestamp(Offset offset) {
  Segment& segment = *state_.segment_at(offset);
  const Segment::Pin pin(segment);
  auto newest = co_await times_.newest_in(segment);
  co_return newest;
}

void TieredLog::restore_epochs(log::EpochCache remote, Offset end) {
  log::EpochCache& known = state_.admission.mutable_epochs();
  known = join_epochs(std::move(remote), end, known);
  known.truncate_from_start(state_.start());
  state_.has_unsaved_epochs = true;
  // If these writes fail, the epochs are restored again after the next start.
  state_.tasks.spawn(record_start(state_));
  state_.tasks.spawn(record_local_start(state_));
}

}  // namespace highwater::engine
