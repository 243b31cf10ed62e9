#include "engine/replication/fetcher/catch_up.h"

#include <utility>

#include "protocol/records/batch_scan.h"

namespace highwater::engine {

bool has_compaction_gap(ByteView batches, Offset from) {
  records::BatchScanner scanner(batches);
  while (const auto batch = scanner.next()) {
    // An entry in an old format names only its last offset.
    if (!batch->has_header()) return false;
    const records::BatchView view = batch->view();
    if (view.base_offset() > from || view.record_count() <= view.last_offset_delta()) return true;
    from += Offset{view.last_offset_delta()} + 1;
  }
  return false;
}

bool CatchUp::is_recent(WallTime time) const {
  const std::int64_t margin = last_.delete_retention_ms / 2;
  return time.ms > last_.now.ms - margin && time.ms < last_.now.ms + margin;
}

void CatchUp::on_response(const Response& response) {
  // The log was truncated, or has records from another leader.
  if (response.log_end != last_.log_end) *this = {};
  const WallTime previous = std::exchange(last_, response).now;
  if (!response.has_records) {
    copy_ = Copy{.began = response.now, .is_repeated = copy_.has_value() && copy_->is_repeated};
  } else if (copy_.has_value() && !copy_->is_repeated && !is_recent(previous)) {
    copy_.reset();  // it was interrupted
  }
}

bool CatchUp::may_skip_gap() const {
  return copy_.has_value() || last_.log_end <= restarted_from_ ||
         (complete_at_.has_value() && is_recent(*complete_at_));
}

bool CatchUp::take_overdue() {
  if (!copy_.has_value() || last_.now.ms - copy_->began.ms <= last_.delete_retention_ms) return false;
  return !std::exchange(copy_->was_overdue, true);
}

void CatchUp::on_appended(Offset log_end, Reached reached) {
  last_.log_end = log_end;
  if (reached != Reached::behind) copy_.reset();
  if (reached == Reached::high_watermark_in_epoch) complete_at_ = last_.now;
}

void CatchUp::on_restarted(Offset start) {
  restarted_from_ = std::exchange(last_.log_end, start);
  complete_at_.reset();
  copy_ = Copy{.began = last_.now, .is_repeated = true};
}

}  // namespace highwater::engine
