#include "toolkit/comparison/abort_filter.h"

#include "common/protocol/records/control_records.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::tools {

namespace {

// Compaction may have emptied a control batch.
bool is_abort_marker(records::BatchView view) {
  if (!view.is_control() || !view.has_producer_id()) return false;
  records::RecordReader reader(view);
  const auto record = reader.next();
  return record.has_value() && record->has_value() && records::control_type(**record) == records::ControlType::abort;
}

}  // namespace

Visibility AbortFilter::next(const records::RawBatch& batch) {
  if (!batch.is_current()) return Visibility::shown;
  const records::BatchView view = batch.view();
  for (; !ahead_.empty() && ahead_.begin()->first <= view.last_offset(); ahead_.erase(ahead_.begin()))
    hidden_.insert(ahead_.begin()->second);
  if (is_abort_marker(view)) hidden_.erase(view.producer_id());
  const bool is_data = !view.is_control() && view.is_transactional();
  return is_data && hidden_.contains(view.producer_id()) ? Visibility::aborted : Visibility::shown;
}

}  // namespace highwater::tools
