#include "broker/engine/log/storage/segments/batch_rules.h"

#include "broker/machines/log/limits.h"
#include "broker/machines/log/offset_jump.h"

namespace highwater::engine {

using records::BatchFault;

namespace {

// Batches that compaction converted from an old format have no epoch.
bool has_expected_epoch(const log::BatchFacts& batch, const BatchRules& rules) {
  if (batch.leader_epoch == no_epoch) return true;
  if (batch.leader_epoch < 0 || batch.leader_epoch > rules.epoch_max) return false;
  if (const auto expected = rules.epochs.epoch_at(batch.base_offset)) return batch.leader_epoch == *expected;
  const auto earliest = rules.epochs.earliest();
  return !earliest.has_value() || batch.leader_epoch <= earliest->epoch;
}

}  // namespace

std::string_view text_of(Fault fault) {
  switch (fault) {
    case Fault::framing:
      return "incomplete batch";
    case Fault::checksum:
      return "wrong checksum";
    case Fault::offset_too_low:
      return "offsets overlap";
    case Fault::offset_too_high:
      return "offset too high";
    case Fault::leader_epoch:
      return "wrong leader epoch";
    case Fault::missing:
      return "batches are missing";
    case Fault::unreadable:
      return "read error";
    case Fault::changed:
      return "size changed after the segment was closed";
    case Fault::foreign:
      return "records differ from those that were written";
  }
  return "";
}

Offset index_limit(Offset base) { return base + std::min<Offset>(log::relative_offset_max, INT64_MAX - 1 - base) + 1; }

std::optional<Fault> fault_of(const records::RawBatch& batch, Offset next, const BatchRules& rules) {
  if (rules.depth == Depth::framing)
    return batch.is_current() && !batch.has_header() ? std::optional(Fault::framing) : std::nullopt;
  const BatchFault fault = check_batch(batch, next, rules.limit);
  if (fault == BatchFault::overlaps) return Fault::offset_too_low;
  if (fault == BatchFault::too_far) return Fault::offset_too_high;
  if (fault != BatchFault::none) return Fault::checksum;
  if (rules.depth == Depth::offsets) return std::nullopt;
  const log::BatchFacts facts = log::facts_of(batch);
  if (log::jumps_over({rules.recovery_point, rules.is_compacted}, facts, next)) return Fault::offset_too_high;
  if (!has_expected_epoch(facts, rules)) return Fault::leader_epoch;
  return std::nullopt;
}

bool SoundPrefix::add(const records::RawBatch& batch, const BatchRules& rules) {
  const Offset next = added_bytes_ == 0 ? rules.base : added_end_;
  has_fault = fault_of(batch, next, rules).has_value();
  if (has_fault) return false;
  const log::BatchFacts facts = log::facts_of(batch);
  const bool is_confirmed = added_bytes_ == 0 || facts.base_offset == next;
  bytes = added_bytes_ + (is_confirmed ? batch.bytes.size() : 0);
  next_offset = is_confirmed ? facts.last_offset + 1 : next;
  has_transactions = has_transactions || facts.scope == log::BatchScope::transactional;
  has_fault = !is_confirmed && rules.misses_offsets(next, facts);
  added_bytes_ += batch.bytes.size();
  added_end_ = facts.last_offset + 1;
  return !has_fault;
}

SoundPrefix sound_prefix(ByteView batches, const BatchRules& rules) {
  SoundPrefix sound;
  records::BatchScanner scanner(batches);
  for (auto batch = scanner.next(); batch.has_value() && sound.add(*batch, rules);) batch = scanner.next();
  return sound;
}

}  // namespace highwater::engine
