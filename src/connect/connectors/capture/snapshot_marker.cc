#include "connect/connectors/capture/snapshot_marker.h"

#include <utility>

#include "connect/connectors/capture/envelope.h"

namespace highwater::connect::capture {
namespace {

void mark(Record& record, std::string_view text) {
  record.value.value.mutable_items()[envelope_field::source].mutable_items()[source_field::snapshot] =
      Value::string(text);
}

}  // namespace

void SnapshotMarker::hold_last(std::vector<Record>& records) {
  const bool starts_table = std::exchange(starts_table_, false);
  if (!held_) {
    held_ = std::move(records.back());
    records.pop_back();
    held_mark_ = "first";
    return;
  }
  mark(*held_, starts_table && held_mark_ != "first" ? "last_in_data_collection" : held_mark_);
  std::swap(*held_, records.back());
  held_mark_ = starts_table ? "first_in_data_collection" : "true";
}

void SnapshotMarker::finish(std::vector<Record>& records) {
  if (!held_) return;
  mark(*held_, "last");
  records.push_back(std::move(*held_));
  held_.reset();
}

}  // namespace highwater::connect::capture
