#include "broker/recovery/integrity/lost_markers.h"

#include <algorithm>

namespace highwater::engine {

void LostMarkers::add_aborted(const AbortedTxn& txn) {
  if (txn.first_offset < 0 || txn.last_offset < txn.first_offset || txn.last_offset == INT64_MAX) return;
  events_.emplace(txn.first_offset, Event{Event::Kind::begin, txn.producer_id});
  events_.emplace(txn.last_offset, Event{Event::Kind::abort, txn.producer_id});
}

void LostMarkers::add_snapshot(Offset offset, OpenTransactions open) {
  for (const auto& [producer, first] : open) events_.emplace(first, Event{Event::Kind::begin, producer});
  // First among the events at its offset, since it describes the state before them.
  events_.emplace_hint(events_.lower_bound(offset), offset,
                       Event{Event::Kind::snapshot, no_producer_id, std::move(open)});
}

void LostMarkers::on_batch(const log::BatchFacts& batch) {
  apply_events(batch.base_offset);
  if (batch.scope != log::BatchScope::transactional) return;
  epochs_[batch.producer_id] = batch.producer_epoch;
  if (batch.kind == log::BatchKind::data) {
    const Open begun{.first = batch.base_offset, .open_at = batch.base_offset};
    open_.try_emplace(batch.producer_id, begun).first->second.last = batch.last_offset;
  } else if (batch.marker.has_value() && open_.contains(batch.producer_id)) {
    close(batch.producer_id, batch.base_offset);
  }
}

LostMarkers::Findings LostMarkers::finish() {
  apply_events(INT64_MAX);
  while (!open_.empty()) close(open_.begin()->first, INT64_MAX);
  // The earliest deadline first: that finds a free offset for each, since each had one.
  for (const Commit& commit : commits_) place(commit);
  if (lost_.empty() || lost_.back().past != INT64_MAX) return std::move(findings_);
  std::map<Offset, Marker> markers;
  Offset end = lost_.back().first;
  for (const auto& [offset, marker] : findings_.markers) markers.emplace(offset < end ? offset : end++, marker);
  findings_.markers = std::move(markers);
  return std::move(findings_);
}

void LostMarkers::apply_events(Offset up_to) {
  while (!events_.empty() && events_.begin()->first <= up_to) {
    const auto next = events_.extract(events_.begin());
    const Event& event = next.mapped();
    switch (event.kind) {
      case Event::Kind::begin:
        on_ended(event.producer, next.key());
        break;
      case Event::Kind::abort:
        on_abort(event.producer, next.key());
        break;
      case Event::Kind::snapshot:
        on_snapshot(next.key(), event.open);
        break;
    }
  }
}

// Within the log also without records, because the index keeps its entry.
void LostMarkers::on_abort(ProducerId producer, Offset offset) {
  const bool has_records = open_.erase(producer) != 0;
  const std::span<const Range> ranges = ranges_in(offset, offset + 1);
  if (ranges.empty() || (!has_records && ranges.front().past == INT64_MAX)) return;
  findings_.markers.emplace(offset, Marker{producer, epochs_[producer], log::TxnOutcome::abort});
}

void LostMarkers::on_snapshot(Offset offset, const OpenTransactions& open) {
  std::vector<ProducerId> ended;
  for (auto& [producer, txn] : open_) {
    const auto shown = open.find(producer);
    if (shown == open.end()) {
      ended.push_back(producer);
    } else if (shown->second <= txn.first) {
      txn.open_at = offset;
    }
  }
  for (const ProducerId producer : ended) on_ended(producer, offset);
}

void LostMarkers::on_ended(ProducerId producer, Offset before) {
  const auto txn = open_.find(producer);
  if (txn == open_.end()) return;
  const Offset after = txn->second.last;
  if (close(producer, before))
    commits_.push_back({{producer, epochs_[producer], log::TxnOutcome::commit}, after, before});
}

bool LostMarkers::close(ProducerId producer, Offset before) {
  const Open txn = open_.extract(producer).mapped();
  if (std::ranges::all_of(ranges_in(txn.open_at, before), &Range::is_indexed)) return true;
  findings_.undecided.push_back({producer, txn.first});
  return false;
}

void LostMarkers::place(const Commit& commit) {
  for (const Range& range : ranges_in(commit.after + 1, commit.before))
    for (Offset at = std::max(range.first, commit.after + 1); at < std::min(range.past, commit.before); ++at)
      if (findings_.markers.emplace(at, commit.marker).second) return;
}

std::span<const LostMarkers::Range> LostMarkers::ranges_in(Offset first, Offset past) const {
  const auto begin = std::ranges::upper_bound(lost_, first, {}, &Range::past);
  return {begin, std::ranges::lower_bound(begin, lost_.end(), past, {}, &Range::first)};
}

}  // namespace highwater::engine
