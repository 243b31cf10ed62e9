#include "broker/machines/schema/checker.h"

namespace highwater::schema {
namespace {

// Sequence numbers wrap at 2^31.
bool is_after(std::int32_t sequence, std::int32_t other) {
  const std::uint32_t distance = (static_cast<std::uint32_t>(sequence) - static_cast<std::uint32_t>(other)) & INT32_MAX;
  return distance != 0 && distance < 1U << 30;
}

}  // namespace

Checker::Checker(const CheckerOptions& options)
    : options_(options), registered_(options.cache_size), others_(options.cache_size), deferrals_(deferrals_max) {}

// A partition takes any sequence number from a producer that it does not know. Without the deferrals, the second batch
// of a new producer could overtake its first.
Decision Checker::check(const Batch& batch, Instant now) {
  if (batch.producer <= no_producer_id) return check_ids(batch, now);
  const ProducerKey key{batch.policy, batch.partition, batch.producer};
  const Deferral* earlier = deferrals_.find(key);
  if (earlier != nullptr && (earlier->epoch != batch.epoch || earlier->expires <= now)) earlier = nullptr;
  if (earlier != nullptr && is_after(batch.sequence, earlier->sequence)) return {Action::defer};
  Decision decision = check_ids(batch, now);
  if (decision.action == Action::defer) {
    deferrals_.put(key, {batch.epoch, batch.sequence, now + deferral_lifetime});
  } else if (decision.action != Action::wait && earlier != nullptr && earlier->sequence == batch.sequence) {
    deferrals_.erase(key);
  }
  return decision;
}

Decision Checker::check_ids(const Batch& batch, Instant now) {
  Decision decision;
  std::vector<CacheKey> unknown;
  std::size_t pending = 0;
  bool has_failed = false;
  for (const records::SchemaUse& use : batch.uses) {
    const CacheKey key{batch.policy, use};
    const Status status = status_of(key, batch.since, now, decision);
    if (status == Status::unregistered) decision.unregistered.push_back(use);
    if (status == Status::unknown) unknown.push_back(key);
    if (status == Status::pending) ++pending;
    if (status == Status::failed) has_failed = true;
  }
  const bool is_bad = !decision.unregistered.empty();
  // Binary data without a schema can look like hundreds of ids. They are not all looked up once one is bad.
  if (!is_bad || batch.uses.size() <= batch_lookups_max) {
    for (const CacheKey& key : unknown) {
      if (pending >= batch_lookups_max || pending_.size() >= lookups_max) break;
      start_lookup(key, now, decision);
      ++pending;
    }
  }
  if (pending > 0 || (!is_bad && !unknown.empty())) {
    if (now >= deadline_of(batch)) is_registry_slow_ = true;
    decision.action = is_registry_slow_ ? Action::defer : Action::wait;
    if (decision.action == Action::wait) return decision;
  }
  if (has_failed) decision.action = Action::defer;
  if (is_bad) decision.action = Action::reject;
  return decision;
}

Checker::Status Checker::status_of(const CacheKey& key, Instant since, Instant now, Decision& decision) {
  if (const Instant* refresh = registered_.find(key)) {
    // Refreshes leave room for the lookups that batches wait for.
    if (now >= *refresh && pending_.size() < batch_lookups_max && !pending_.contains(key))
      start_lookup(key, now, decision);
    return Status::registered;
  }
  // An answer holds for the batches that waited for it, however soon it expires.
  if (const Miss* miss = others_.find(key); miss != nullptr && since <= miss->expires) return miss->status;
  return pending_.contains(key) ? Status::pending : Status::unknown;
}

void Checker::start_lookup(const CacheKey& key, Instant now, Decision& decision) {
  pending_.emplace(key, now);
  decision.lookups.push_back(key.use);
}

void Checker::on_answer(const CacheKey& key, const Result<Registration>& answer, Instant now) {
  if (const auto started = pending_.extract(key)) is_registry_slow_ = now - started.mapped() > options_.wait_max;
  if (answer == Registration::registered) {
    others_.erase(key);
    registered_.put(key, now + refresh_interval);
  } else if (answer) {
    registered_.erase(key);
    others_.put(key, {Status::unregistered, now + options_.missing_ttl});
  } else if (Instant* refresh = registered_.find(key)) {
    *refresh = now + failure_backoff;
  } else {
    others_.put(key, {Status::failed, now + failure_backoff});
  }
}

}  // namespace highwater::schema
