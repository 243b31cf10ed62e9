#include "mirror/machine/partition_machine.h"

#include <algorithm>

namespace highwater::mirror {
namespace {

using StepKind = CheckStep::Kind;

constexpr Offset comparison_growth = 64;
constexpr std::size_t awaited_ends_max = 16;

CopyPoint point_at(Offset offset) { return {offset, offset, no_epoch}; }

}  // namespace

bool PartitionMachine::fail(Fault::Kind kind, Offset offset) {
  state_.fault = Fault{kind, offset};
  return false;
}

// -- Is it still the log that was copied?

bool PartitionMachine::on_other_source() {
  return !state_.has_begun() || fail(Fault::Kind::recreated, state_.point->end);
}

bool PartitionMachine::on_other_copy(Offset copy_end) {
  if (state_.has_begun() && copy_end > 0) return fail(Fault::Kind::target_changed, state_.point->end);
  state_.audit_from = 0;
  return true;
}

bool PartitionMachine::on_divergence(Offset offset) {
  std::optional<CopyPoint>& point = state_.point;
  if (!point || offset >= point->position) return true;
  if (offset < point->end) return fail(Fault::Kind::truncated, offset);
  // Only offsets without records are gone. The epoch stays, so that a further truncation shows.
  point->position = offset;
  return true;
}

bool PartitionMachine::on_compared(const Comparison& comparison, std::int64_t now_ms) {
  if (comparison.difference) return fail(Fault::Kind::truncated, *comparison.difference);
  if (comparison.common_end) return true;
  if (comparison.unexplained) return fail(Fault::Kind::truncated, *comparison.unexplained);
  if (source_.has_id || !state_.point) return true;
  if (state_.fault && state_.fault->kind == Fault::Kind::deleted)
    return fail(Fault::Kind::truncated, state_.point->end - 1);
  // Without an id and a common record, only the keys can tell: in the same log, each of the copy's has a later record.
  if (source_.compaction && source_.can_audit) request_audit(now_ms);
  return true;
}

bool PartitionMachine::may_be_purge(Offset source_start) const {
  return source_.is_repartition && !source_.compaction && state_.point && state_.point->position < source_start;
}

bool PartitionMachine::on_source_start(Offset start, Offset consumed) {
  const bool extends_loss = std::exchange(extends_loss_, false) && !state_.lost.empty();
  if (!state_.point || start <= state_.point->position) return true;
  if (may_be_purge(start) && consumed >= start) {
    state_.purged_below = start;
  } else if (extends_loss && state_.lost.back().second == state_.point->position) {
    state_.lost.back().second = start;
  } else {
    return fail(Fault::Kind::overtaken, start);
  }
  state_.point = CopyPoint{state_.point->end, start, no_epoch};
  return true;
}

// The output of records that the application has consumed on the source may not be copied yet. After a failover it
// would need them again.
Offset PartitionMachine::purge_limit(Offset source_start, Offset consumed, std::optional<Offset> needed) const {
  if (!source_.is_repartition || source_.compaction || !state_.point || state_.fault) return 0;
  return std::max<Offset>(0, std::min({source_start, consumed, needed.value_or(INT64_MAX), state_.point->end}));
}

CheckStep PartitionMachine::check(const CheckEvidence& evidence, std::int64_t now_ms) {
  PartitionMachine checked = *this;
  const CheckStep step = checked.run_check(evidence, now_ms);
  if (step.kind == StepKind::copy || step.kind == StepKind::stop) *this = std::move(checked);
  return step;
}

CheckStep PartitionMachine::run_check(const CheckEvidence& evidence, std::int64_t now_ms) {
  const Offset stored_end = state_.point.value_or(CopyPoint()).end;
  if (!state_.point && evidence.copy_end == 0) {
    state_.point = CopyPoint{0, std::max(evidence.source_start, evidence.first_offset), no_epoch};
  } else if (const auto step = check_copied(evidence, now_ms)) {
    state_.point = point_at(evidence.copy_end);
    return *step;
  }
  state_.source_end = evidence.source_end;
  state_.source_end_ms = now_ms;
  // The target has lost records, so it is not known when it was last complete.
  if (evidence.copy_end < stored_end) state_.complete_ms = state_.safe_ms = 0;
  // What was copied since the checkpoint may have had gaps.
  if (evidence.copy_end > stored_end && may_miss_tombstones(now_ms)) request_audit(now_ms);
  if (may_be_purge(evidence.source_start) && !evidence.consumed) return {StepKind::find_consumed};
  if (!on_source_start(evidence.source_start, evidence.consumed.value_or(no_offset))) return {StepKind::stop};
  return {StepKind::copy};
}

// The source has the same records up to the end of the stored epoch. The last one is compared in any case, because
// epochs repeat in a topic that was recreated without an id, or restored from a backup.
std::optional<CheckStep> PartitionMachine::check_copied(const CheckEvidence& evidence, std::int64_t now_ms) {
  const Offset end = evidence.copy_end;
  const CopyPoint stored = state_.point.value_or(CopyPoint());
  if (!state_.point || stored.end != end) state_.point = point_at(end);
  Offset compare_from = end - 1;
  if (stored.epoch != no_epoch) {
    if (!evidence.epoch_end) return CheckStep{StepKind::find_epoch_end, stored.epoch};
    // What was copied since the checkpoint may be of later epochs.
    if ((*evidence.epoch_end < stored.end || stored.end == end) && !on_divergence(*evidence.epoch_end))
      return CheckStep{StepKind::stop};
    compare_from = std::min(compare_from, *evidence.epoch_end);
  }
  // An old broker that has just become the leader may report a high watermark that is too low.
  if (evidence.source_end < state_.point->position && !evidence.is_settled) return CheckStep{StepKind::wait};
  if (const auto step = check_last_records(evidence, compare_from, now_ms)) return step;
  const bool has_common_record = evidence.compared && evidence.compared->second.common_end;
  const bool has_lower_epoch = evidence.leader_epoch != no_epoch && evidence.leader_epoch < stored.epoch;
  const bool is_other_log = has_lower_epoch && !has_common_record && evidence.copy_start < end;
  if (evidence.source_end < state_.point->position) {
    if (!on_divergence(std::min(evidence.source_end, end))) return CheckStep{StepKind::stop};
  }
  if (is_other_log && !on_divergence(end - 1)) return CheckStep{StepKind::stop};
  return std::nullopt;
}

std::optional<CheckStep> PartitionMachine::check_last_records(const CheckEvidence& evidence, Offset from,
                                                              std::int64_t now_ms) {
  const Offset end = evidence.copy_end;
  const Offset first = std::max(evidence.source_start, evidence.copy_start), to = std::min(end, evidence.source_end);
  const auto compare = [&](Offset lowest) {
    return CheckStep{.kind = StepKind::compare, .range = {std::max(first, lowest), to, source_.compaction.has_value()}};
  };
  Comparison comparison;
  if (std::max(from, first) < to) {
    if (!evidence.compared) return compare(from);
    const ComparedRange& range = evidence.compared->first;
    comparison = evidence.compared->second;
    // If compaction has removed the last record, earlier ones must show that this is the same log.
    if (!comparison.difference && !comparison.common_end && range.from > first && source_.compaction)
      return compare(to - ((to - range.from) * comparison_growth));
  }
  CopyPoint& point = *state_.point;
  if (point.epoch == no_epoch && point.position == end) point.epoch = comparison.last_epoch;
  const bool expects_record = evidence.copy_start < end && evidence.source_end >= end;
  if ((comparison.difference || expects_record) && !on_compared(comparison, now_ms)) return CheckStep{StepKind::stop};
  return std::nullopt;
}

// -- Progress

void PartitionMachine::on_started(Offset copy_end, Content copy) {
  state_.fault.reset();
  state_.point->end = copy_end;
  has_records_ = copy == Content::records;
  if (!has_records_) state_.needs_audit = false;
}

bool PartitionMachine::on_fetched(FetchedOffsets fetched, std::int64_t now_ms) {
  if (!has_records_) {
    state_.safe_ms = now_ms;
  } else if (fetched.lacks_records && may_miss_tombstones(now_ms)) {
    if (!source_.can_audit) return fail(Fault::Kind::tombstones, state_.point.value_or(CopyPoint()).position);
    request_audit(now_ms);
  }
  has_records_ |= fetched.has_records;
  return true;
}

void PartitionMachine::on_copied(CopyPoint point) {
  state_.point = point;
  reach_awaited_ends();
}

void PartitionMachine::on_high_watermark(Offset end, std::int64_t now_ms) {
  if (end <= state_.source_end) return;
  state_.source_end = end;
  state_.source_end_ms = now_ms;
}

void PartitionMachine::on_source_end(Offset end, std::int64_t asked_ms) {
  // A fetch may have told a later end meanwhile.
  state_.source_end = state_.source_end_ms >= asked_ms ? std::max(state_.source_end, end) : end;
  state_.source_end_ms = std::max(state_.source_end_ms, asked_ms);
}

void PartitionMachine::await_end(Offset end, std::int64_t asked_ms) {
  // A later time covers the earlier ones, whose ends a truncated source may not reach again.
  std::erase_if(awaited_, [&](const AwaitedEnd& one) { return one.end > end && one.asked_ms <= asked_ms; });
  if (awaited_.size() == awaited_ends_max) awaited_.pop_back();
  awaited_.push_back({end, asked_ms});
  reach_awaited_ends();
}

void PartitionMachine::reach_awaited_ends() {
  if (!state_.point) return;
  auto next = awaited_.begin();
  for (; next != awaited_.end() && next->end <= state_.point->position; ++next)
    state_.complete_ms = std::max(state_.complete_ms, next->asked_ms);
  awaited_.erase(awaited_.begin(), next);
  state_.safe_ms = std::max(state_.safe_ms, state_.complete_ms);
}

// -- Missed tombstones

// A tombstone stays for delete.retention.ms after the records that it deletes are gone. Half of that allows for clocks.
bool PartitionMachine::may_miss_tombstones(std::int64_t now_ms) const {
  return source_.compaction && now_ms - state_.safe_ms >= source_.compaction->tombstone_ms / 2;
}

void PartitionMachine::request_audit(std::int64_t now_ms) {
  // Further gaps must not put off an audit that is due.
  if (!std::exchange(state_.needs_audit, true)) audit_after_ms_ = now_ms;
  has_later_gap_ = true;
}

bool PartitionMachine::on_audited(std::optional<Offset> stale_offset) {
  if (stale_offset) return fail(Fault::Kind::tombstones, *stale_offset);
  state_.needs_audit = has_later_gap_;
  return true;
}

// -- Faults

void PartitionMachine::accept_fault(Offset copy_end, std::int64_t now_ms) {
  const std::optional<Fault> fault = std::exchange(state_.fault, std::nullopt);
  if (!fault || !state_.point) return;
  CopyPoint& point = *state_.point;
  if (fault->kind == Fault::Kind::tombstones) {
    state_.audit_from = copy_end;
    state_.needs_audit = false;
    if (!source_.can_audit) state_.safe_ms = now_ms;
  } else if (fault->kind == Fault::Kind::truncated) {
    rewind(fault->offset);
  } else if (fault->kind == Fault::Kind::target_changed) {
    state_.audit_from = 0;
  } else if (fault->kind == Fault::Kind::overtaken && fault->offset > point.position) {
    std::vector<OffsetRange>& lost = state_.lost;
    lost.emplace_back(point.position, fault->offset);
    if (lost.size() > Checkpoint::lost_ranges_max) {
      lost[1].first = lost[0].first;
      lost.erase(lost.begin());
    }
    point = CopyPoint{point.end, fault->offset, no_epoch};
  }
}

void PartitionMachine::start_over(std::optional<Offset> position) {
  const SourceFacts source = source_;
  *this = PartitionMachine({.audit_from = state_.audit_from});
  source_ = source;
  if (position) state_.point = point_at(*position);
}

void PartitionMachine::rewind(Offset position) {
  state_.point = point_at(position);
  awaited_.clear();
}

}  // namespace highwater::mirror
