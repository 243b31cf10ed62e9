#include "engine/repair/patch.h"

#include <fmt/format.h>

#include <algorithm>

namespace highwater::engine {

Patch::Patch(const DamagedRange& range, Offset log_start, End end)
    : range_(range), end_(end), next_(std::max(range.first, log_start)), taken_end_(range.first) {}

Result<void> Patch::check(const records::RawBatch& batch, const BatchRules& rules) const {
  if (const auto fault = fault_of(batch, taken_end_, rules))
    return failure(fmt::format("its batch at offset {} does not fit ({})", next_, text_of(*fault)));
  const log::BatchFacts facts = log::facts_of(batch);
  const bool crosses_end = facts.base_offset < range_.past && facts.last_offset >= range_.past && end_ == End::fixed;
  if (facts.last_offset < next_ || crosses_end) return failure("its batches have other boundaries");
  return {};
}

Result<std::vector<Slice>> Patch::take(const Slice& fetched, Offset high_watermark, const BatchRules& rules) {
  if (high_watermark < range_.past) return failure(fmt::format("its high watermark is only {}", high_watermark));
  BatchRules peer_rules = rules;
  peer_rules.limit = INT64_MAX;
  peer_rules.recovery_point = 0;
  const Offset from = next_;
  std::vector<Slice> taken;
  records::BatchScanner scanner(fetched.view());
  for (auto batch = scanner.next(); batch.has_value() && !is_complete(); batch = scanner.next()) {
    if (auto fits = check(*batch, peer_rules); !fits.has_value()) {
      if (next_ == from) return std::unexpected(std::move(fits.error()));
      break;  // another peer may have the rest
    }
    const log::BatchFacts facts = log::facts_of(*batch);
    has_gaps_ = has_gaps_ || facts.base_offset > next_;
    next_ = taken_end_ = facts.last_offset + 1;
    const bool is_ours = !rules.is_compacted || range_.only_batch.value_or(facts.base_offset) == facts.base_offset;
    if (facts.base_offset >= range_.past || !is_ours) continue;
    taken.push_back(fetched.part(batch->position, batch->bytes.size()));
    bytes_ += batch->bytes.size();
    note_transaction(facts);
    if (facts.leader_epoch >= 0 && (epochs_.empty() || epochs_.back().epoch != facts.leader_epoch))
      epochs_.push_back({facts.leader_epoch, facts.base_offset});
  }
  if (next_ == from) return failure(fmt::format("it returns no batch at offset {}", from));
  // The offsets behind our only batch were a gap.
  if (rules.is_compacted && next_ > range_.only_batch.value_or(INT64_MAX)) next_ = std::max(next_, range_.past);
  return taken;
}

bool Patch::fills_range(const BatchRules& rules) const {
  if (range_.fault == Fault::missing && bytes_ == 0) return false;
  return rules.is_compacted || !has_gaps_ || bytes_ == range_.end - range_.begin;
}

void Patch::note_transaction(const log::BatchFacts& batch) {
  if (batch.kind == log::BatchKind::data && batch.scope == log::BatchScope::transactional)
    undecided_.insert(batch.producer_id);
  if (batch.marker.has_value() && undecided_.erase(batch.producer_id) != 0)
    has_aborted_ = has_aborted_ || batch.marker->outcome == log::TxnOutcome::abort;
}

// A peer that still has aborted records has never compacted there, so it has more bytes than we had.
bool Patch::may_restore_aborted(const BatchRules& rules) const {
  const bool has_extra_batches = !range_.only_batch.has_value() && bytes_ > range_.end - range_.begin;
  return rules.is_compacted && has_extra_batches && (has_aborted_ || !undecided_.empty());
}

std::optional<log::EpochCache> corrected_epochs(const log::EpochCache& known, const Patch& patch) {
  const auto agrees = [&known](const log::EpochEntry& entry) {
    return known.epoch_at(entry.start_offset).value_or(entry.epoch) == entry.epoch;
  };
  if (std::ranges::all_of(patch.epochs(), agrees)) return std::nullopt;
  log::EpochCache corrected = known;
  corrected.truncate_from_end(patch.range().first);
  for (const log::EpochEntry& entry : patch.epochs()) corrected.assign(entry.epoch, entry.start_offset);
  for (const log::EpochEntry& entry : known.entries()) {
    const bool rises = entry.epoch > corrected.latest().value_or(log::EpochEntry{}).epoch;
    if (entry.start_offset >= patch.range().past && rises) corrected.assign(entry.epoch, entry.start_offset);
  }
  return corrected;
}

}  // namespace highwater::engine
