#include "broker/machines/log/producers.h"

#include <algorithm>

#include "common/foundation/base/check.h"

namespace highwater::log {
namespace {

// KAFKA-890: markers of transaction version 2 come with a bumped epoch.
constexpr std::int16_t epoch_bumping_version = 2;

bool follows(std::int32_t last, std::int32_t next) {
  return next == static_cast<std::int64_t>(last) + 1 || (next == 0 && last == INT32_MAX);
}

}  // namespace

std::optional<CachedBatch> ProducerTable::find_duplicate(const BatchFacts& batch) const {
  const std::optional<ProducerEntry> entry = find(batch.producer_id);
  if (!entry || entry->epoch != batch.producer_epoch) return std::nullopt;
  return entry->find(batch.base_sequence, batch.last_sequence);
}

std::optional<AppendReject> ProducerTable::check(const BatchFacts& batch, const WriteTerms& terms) const {
  HW_CHECK(batch.has_producer_id());
  static constexpr ProducerEntry unknown;
  const std::optional<ProducerEntry> found = find(batch.producer_id);
  if (!found && terms.origin == AppendOrigin::client && producers_.size() >= producers_max)
    return AppendReject::too_many_producers;
  const ProducerEntry& entry = found ? *found : unknown;
  if (terms.origin != AppendOrigin::raft_leader) {
    if (const auto reject = check_verified(batch, terms)) return reject;
  }
  if (batch.kind == BatchKind::control) return check_marker(batch, entry, terms);

  if (batch.producer_epoch < entry.epoch) return AppendReject::stale_producer_epoch;
  if (terms.origin == AppendOrigin::client) {
    if (const auto reject = check_sequence(batch, entry)) return reject;
  }
  if (entry.has_open_transaction() && batch.scope == BatchScope::plain) return AppendReject::invalid_transaction_state;
  return std::nullopt;
}

std::optional<AppendReject> ProducerTable::check_marker(const BatchFacts& batch, const ProducerEntry& entry,
                                                        const WriteTerms& terms) const {
  if (!batch.marker) return std::nullopt;
  const bool bumping = terms.transaction_version >= epoch_bumping_version;
  const bool stale = bumping ? batch.producer_epoch <= entry.epoch : batch.producer_epoch < entry.epoch;
  // A marker that comes again after its transaction ended is written again (KAFKA-19999).
  const bool repeated = bumping && batch.producer_epoch == entry.epoch &&
                        (!entry.has_open_transaction() || batch.producer_epoch == INT16_MAX);
  if (stale && !repeated) return AppendReject::stale_producer_epoch;
  if (entry.coordinator_epoch > batch.marker->coordinator_epoch) return AppendReject::stale_coordinator_epoch;
  const bool is_old = terms.connection != Instant{} && terms.connection < std::max(entry.marked_over, leading_since_);
  const bool may_be_late = !bumping && is_old && batch.producer_epoch == entry.epoch && entry.has_open_transaction();
  return may_be_late ? std::optional(AppendReject::late_marker) : std::nullopt;
}

void ProducerTable::note_marker(ProducerId producer, Instant connection) {
  std::optional<ProducerEntry> entry = find(producer);
  if (!entry) return;
  entry->marked_over = connection;
  producers_.put(producer, *entry);
}

// A transactional batch may only follow others of an open transaction, or come with the guard of a verification.
std::optional<AppendReject> ProducerTable::check_verified(const BatchFacts& batch, const WriteTerms& terms) const {
  if (batch.scope == BatchScope::plain || has_open_transaction(batch.producer_id, batch.producer_epoch)) {
    return std::nullopt;
  }
  const std::optional<ProducerEntry> entry = find(batch.producer_id);
  if (entry && batch.producer_epoch < entry->epoch) return AppendReject::stale_producer_epoch;
  if (terms.verification == Verification::disabled || batch.kind == BatchKind::control) return std::nullopt;
  const auto pending = verifications_.find(batch.producer_id);
  const bool verified =
      terms.guard != no_guard && pending != verifications_.end() && pending->second.guard == terms.guard;
  return verified ? std::nullopt : std::optional(AppendReject::invalid_transaction_state);
}

std::optional<AppendReject> ProducerTable::check_sequence(const BatchFacts& batch, const ProducerEntry& entry) const {
  const std::int32_t first = batch.base_sequence;
  if (const auto pending = verifications_.find(batch.producer_id); pending != verifications_.end()) {
    // With epoch bumps a producer without state begins a transaction and must begin at 0; and a later batch must not
    // overtake an earlier one that is still being verified.
    const bool stateless = !entry.has_batches();
    if (pending->second.bump == EpochBump::supported && first != 0 && stateless) {
      return AppendReject::out_of_order_sequence;
    }
    if (first > pending->second.lowest_sequence) return AppendReject::out_of_order_sequence;
  }
  // State that was lost to retention or DeleteRecords: any sequence may begin it anew.
  if (entry.epoch == records::no_producer_epoch) return std::nullopt;
  const bool in_order = batch.producer_epoch == entry.epoch ? follows(entry.last_sequence(), first) : first == 0;
  return in_order ? std::nullopt : std::optional(AppendReject::out_of_order_sequence);
}

std::optional<CompletedTxn> ProducerTable::apply(const BatchFacts& batch) {
  end_offset_ = batch.last_offset + 1;
  if (!batch.has_producer_id()) return std::nullopt;
  if (batch.scope == BatchScope::transactional) end_verification(batch);
  // A control batch that compaction emptied says nothing any more.
  if (batch.kind == BatchKind::control && !batch.marker) return std::nullopt;
  ProducerEntry entry = find(batch.producer_id).value_or(ProducerEntry());
  if (batch.kind == BatchKind::control) {
    const std::optional<CompletedTxn> completed = apply_marker(batch, entry);
    producers_.put(batch.producer_id, entry);
    return completed;
  }
  entry.enter_epoch(batch.producer_epoch);
  entry.remember({.last_sequence = batch.last_sequence,
                  .offset_delta = static_cast<std::int32_t>(batch.last_offset - batch.base_offset),
                  .last_offset = batch.last_offset,
                  .timestamp = batch.max_timestamp});
  entry.last_timestamp = batch.max_timestamp;
  if (batch.scope == BatchScope::transactional && !entry.has_open_transaction()) {
    entry.txn_first_offset = batch.base_offset;
    open_.emplace(batch.base_offset, batch.producer_id);
  }
  producers_.put(batch.producer_id, entry);
  return std::nullopt;
}

std::optional<CompletedTxn> ProducerTable::apply_marker(const BatchFacts& batch, ProducerEntry& entry) {
  std::optional<CompletedTxn> completed;
  if (entry.has_open_transaction()) {
    const Offset first = entry.txn_first_offset;
    open_.erase(first);
    const auto next_open = open_.begin();
    completed = CompletedTxn{.producer_id = batch.producer_id,
                             .first_offset = first,
                             .last_offset = batch.base_offset,
                             .outcome = batch.marker->outcome,
                             .last_stable_offset = next_open == open_.end() ? batch.base_offset + 1 : next_open->first};
    unreplicated_[first] = {.last_offset = batch.base_offset};
  }
  entry.enter_epoch(batch.producer_epoch);
  entry.coordinator_epoch = batch.marker->coordinator_epoch;
  entry.txn_first_offset = no_offset;
  entry.last_timestamp = batch.marker->timestamp;
  return completed;
}

// The guard has done its work, except when the marker of one transaction meets the verification of the next, which the
// producer began in the same bumped epoch.
void ProducerTable::end_verification(const BatchFacts& batch) {
  const auto pending = verifications_.find(batch.producer_id);
  if (pending == verifications_.end()) return;
  const bool of_next_transaction = pending->second.bump == EpochBump::supported && batch.kind == BatchKind::control &&
                                   batch.producer_epoch == pending->second.epoch;
  if (!of_next_transaction) verifications_.erase(pending);
}

std::optional<Offset> ProducerTable::first_unstable_offset() const {
  if (open_.empty() && unreplicated_.empty()) return std::nullopt;
  const Offset open = open_.empty() ? INT64_MAX : open_.begin()->first;
  const Offset unreplicated = unreplicated_.empty() ? INT64_MAX : unreplicated_.begin()->first;
  return std::min(open, unreplicated);
}

std::optional<Offset> ProducerTable::first_undecided_offset() const {
  return open_.empty() ? std::nullopt : std::optional(open_.begin()->first);
}

void ProducerTable::on_high_watermark(Offset high_watermark) {
  high_watermark_ = high_watermark;
  drop_decided_below(high_watermark);
}

void ProducerTable::on_log_start(Offset log_start) {
  drop_decided_below(log_start);
  end_offset_ = std::max(end_offset_, log_start);
}

void ProducerTable::drop_decided_below(Offset offset) {
  std::erase_if(unreplicated_, [offset](const auto& txn) { return txn.second.last_offset < offset; });
}

std::size_t ProducerTable::remove_expired(std::span<const ProducerId> ids, WallTime now, std::int64_t expiration_ms) {
  std::size_t removed = 0;
  for (const ProducerId id : ids) {
    const std::optional<ProducerEntry> entry = find(id);
    if (!entry || !entry->expires(now, expiration_ms)) continue;
    producers_.erase(id);
    ++removed;
  }
  return removed;
}

void ProducerTable::remove_expired_verifications(WallTime now, std::int64_t expiration_ms) {
  absl::erase_if(verifications_,
                 [&](const auto& pending) { return now.ms - pending.second.started_ms >= expiration_ms; });
}

VerificationGuard ProducerTable::start_verification(const BatchFacts& batch, EpochBump bump, WallTime now) {
  const auto known = verifications_.find(batch.producer_id);
  if (known == verifications_.end()) {
    if (verifications_.size() >= verifications_max) return no_guard;
    verifications_[batch.producer_id] = {.guard = ++last_guard_,
                                         .started_ms = now.ms,
                                         .lowest_sequence = batch.base_sequence,
                                         .epoch = batch.producer_epoch,
                                         .bump = bump};
    return last_guard_;
  }
  PendingVerification& pending = known->second;
  if (batch.producer_epoch > pending.epoch) {
    pending.epoch = batch.producer_epoch;
    pending.lowest_sequence = batch.base_sequence;
  } else if (batch.producer_epoch == pending.epoch) {
    pending.lowest_sequence = std::min(pending.lowest_sequence, batch.base_sequence);
  }
  return pending.guard;
}

bool ProducerTable::has_open_transaction(ProducerId producer, std::int16_t epoch) const {
  const std::optional<ProducerEntry> entry = find(producer);
  return entry && entry->has_open_transaction() && entry->epoch == epoch;
}

std::vector<ProducerId> ProducerTable::ids_after(ProducerId after, std::size_t count_max) const {
  std::vector<ProducerId> some;
  for (const auto& [producer, entry] : producers_.items_after(after, count_max)) some.push_back(producer);
  return some;
}

std::optional<std::int64_t> ProducerTable::oldest_open_txn_timestamp() const {
  if (open_.empty()) return std::nullopt;
  return find(open_.begin()->second).transform([](const ProducerEntry& entry) { return entry.last_timestamp; });
}

void ProducerTable::reset(Offset end_offset) {
  producers_ = {};
  open_.clear();
  unreplicated_.clear();
  end_offset_ = end_offset;
}

void ProducerTable::load(ProducerId producer, const ProducerEntry& entry) {
  producers_.put(producer, entry);
  if (entry.has_open_transaction()) open_[entry.txn_first_offset] = producer;
}

void ProducerTable::take_producers(ProducerTable from) {
  // The log does not say which connection brought a marker.
  producers_.each([&from](ProducerId producer, const ProducerEntry& known) {
    if (known.marked_over != Instant{}) from.note_marker(producer, known.marked_over);
  });
  producers_ = std::move(from.producers_);
  open_ = std::move(from.open_);
  unreplicated_ = std::move(from.unreplicated_);
  end_offset_ = from.end_offset_;
  drop_decided_below(high_watermark_);
}

}  // namespace highwater::log
