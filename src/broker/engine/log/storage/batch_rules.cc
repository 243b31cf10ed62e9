#include "broker/engine/log/storage/batch_rules.h"

#include "broker/machines/log/limits.h"
#include "broker/machines/log/offset_jump.h"
#include "common/protocol/records/legacy.h"

namespace highwater::engine {

using recovery::BatchFault;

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
      return "no whole batch";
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
      return "not the size that it was closed with";
    case Fault::foreign:
      return "not the records that were written there";
  }
  return "";
}

BatchFault check_content(const records::RawBatch& batch) {
  if (!batch.is_current()) {
    const records::LegacyView entry(batch.bytes);
    if (!entry.well_formed()) return BatchFault::malformed;
    return entry.crc_ok() ? BatchFault::none : BatchFault::checksum;
  }
  if (!batch.has_header()) return BatchFault::no_header;
  if (!batch.view().crc_ok()) return BatchFault::checksum;
  return batch.view().last_offset_delta() < 0 ? BatchFault::runs_backwards : BatchFault::none;
}

BatchFault check_batch(const records::RawBatch& batch, Offset first, Offset limit) {
  if (const BatchFault fault = check_content(batch); fault != BatchFault::none) return fault;
  if (batch.first_field() < first) return BatchFault::overlaps;
  const Offset last = batch.is_current() ? batch.view().last_offset() : batch.first_field();
  return last >= limit || last < batch.first_field() ? BatchFault::too_far : BatchFault::none;
}

Offset index_limit(Offset base) { return base + std::min<Offset>(log::relative_offset_max, INT64_MAX - 1 - base) + 1; }

std::optional<Fault> fault_of(const records::RawBatch& batch, Offset next, const BatchRules& rules) {
  const BatchFault fault = check_batch(batch, next, rules.limit);
  if (fault == BatchFault::overlaps) return Fault::offset_too_low;
  if (fault == BatchFault::too_far) return Fault::offset_too_high;
  if (fault != BatchFault::none) return Fault::checksum;
  const log::BatchFacts facts = log::facts_of(batch);
  if (log::jumps_over({rules.recovery_point, rules.is_compacted}, facts, next)) return Fault::offset_too_high;
  if (rules.checks_epochs && !has_expected_epoch(facts, rules)) return Fault::leader_epoch;
  return std::nullopt;
}

SoundPrefix sound_prefix(ByteView batches, const BatchRules& rules) {
  SoundPrefix sound;
  Offset next = rules.base;
  records::BatchScanner scanner(batches);
  while (const auto batch = scanner.next()) {
    sound.has_fault = fault_of(*batch, next, rules).has_value();
    if (sound.has_fault) break;
    const log::BatchFacts facts = log::facts_of(*batch);
    const bool is_confirmed = batch->position == 0 || facts.base_offset == next;
    sound.bytes = is_confirmed ? scanner.position() : batch->position;
    sound.next_offset = is_confirmed ? facts.last_offset + 1 : next;
    sound.has_transactions = sound.has_transactions || facts.scope == log::BatchScope::transactional;
    sound.has_fault = !is_confirmed && rules.misses_offsets(next, facts);
    if (sound.has_fault) break;
    next = facts.last_offset + 1;
  }
  return sound;
}

}  // namespace highwater::engine
