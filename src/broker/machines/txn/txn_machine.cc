#include "broker/machines/txn/txn_machine.h"

#include <algorithm>

#include "broker/machines/txn/limits.h"
#include "broker/machines/txn/state_log_records.h"
#include "common/foundation/base/planted.h"

namespace highwater::txn {

// --- Requests -------------------------------------------------------------------------------------------------------

void TxnMachine::on_request(RequestId request, std::string transactional_id, Request what, Now now) {
  const EventCheck check(*this, transactional_id);
  const Instant deadline = now.instant + settings_.patience;
  handle({request, std::move(transactional_id), std::move(what), deadline}, now);
}

void TxnMachine::handle(Asked asked, Now now) {
  const Outcome outcome = std::visit([&](const auto& what) { return decide(asked.id, what, now); }, asked.what);
  if (const Answer* answer = std::get_if<Answer>(&outcome)) return answers_.push_back({asked.request, *answer});
  if (std::get<Wait>(outcome) == Wait::producer_id) return until_producer_id_.push_back(std::move(asked));
  if (asked.deadline <= now.instant)
    return answers_.push_back({asked.request, {.error = ErrorCode::concurrent_transactions}});
  patience_.emplace(asked.deadline, asked.id);
  std::vector<Asked>& waiting = until_end_[asked.id];
  waiting.push_back(std::move(asked));
}

TxnMachine::Outcome TxnMachine::decide(const std::string& id, const InitProducer& what, Now now) {
  Entry* const entry = entry_of(id);
  Transaction next;
  next.timeout_ms = what.timeout_ms;
  next.updated_ms = now.wall.ms;
  if (entry == nullptr) {
    const auto fresh = take_producer_id();
    if (!fresh) return Wait::producer_id;
    next.producer = {*fresh, 0};
    next.previous_producer_id = *fresh;
    write(id, next, -1);
    return Answer{.producer = next.producer};
  }

  const Transaction& old = entry->now;
  if (is_ending(old.state)) return Wait::end_of_transaction;
  const std::optional<Producer>& expected = what.expected;
  // Its answer was lost: it gets the same again. The id may have changed with that answer.
  const bool is_same_id = expected && expected->id == old.producer.id;
  const bool had_former_id = expected && expected->id == old.previous_producer_id && is_exhausted(expected->epoch);
  const bool is_repeated = (is_same_id || had_former_id) && expected->epoch == entry->last_epoch;
  // Kafka lets a producer that was fenced long ago abort the transaction of its successor before it refuses it.
  const bool is_fenced = expected && !is_repeated && (!is_same_id || expected->epoch != old.producer.epoch);
  if (is_fenced) return Answer{.error = ErrorCode::producer_fenced};
  // The client has its answer by now, or it could not have begun a transaction: this one comes late.
  if (is_repeated && old.state == State::ongoing) return Answer{.producer = old.producer};
  // A transaction without partitions is complete at once.
  if (old.state == State::ongoing) return abort(id, now) ? decide(id, what, now) : Wait::producer_id;

  next.previous_producer_id = old.producer.id;
  next.client_version = old.client_version;
  const std::int16_t last_epoch = expected ? old.producer.epoch : std::int16_t{-1};
  if (is_repeated) {
    next.producer = old.producer;
    write(id, next, entry->last_epoch);
  } else if (is_exhausted(old.producer.epoch) && !HW_PLANTED("epochs_run_over")) {
    const auto fresh = take_producer_id();
    if (!fresh) return Wait::producer_id;
    next.producer = {*fresh, 0};
    write(id, next, last_epoch);
  } else {
    next.producer = {old.producer.id, static_cast<std::int16_t>(old.producer.epoch + 1)};
    write(id, next, last_epoch);
  }
  return Answer{.producer = next.producer};
}

TxnMachine::Outcome TxnMachine::decide(const std::string& id, const AddPartitions& what, Now now) {
  const Entry* const entry = entry_of(id);
  if (entry == nullptr) return Answer{.error = ErrorCode::invalid_producer_id_mapping};
  const Transaction& old = entry->now;
  // First of all: the producer may already be what it will be when the transaction has ended.
  if (is_ending(old.state)) return Wait::end_of_transaction;
  if (old.producer.id != what.producer.id) return Answer{.error = ErrorCode::invalid_producer_id_mapping};
  if (old.producer.epoch != what.producer.epoch) return Answer{.error = ErrorCode::producer_fenced};
  const bool is_open = old.state == State::ongoing;
  if (is_open && contains_all(old.partitions, what.partitions)) {
    entry_of(id)->added_over = what.connection;
    return Answer{};
  }

  Transaction next = old;
  next.state = State::ongoing;
  next.previous_producer_id = old.producer.id;
  next.updated_ms = now.wall.ms;
  next.client_version = what.client_version;
  if (!is_open) next.started_ms = now.wall.ms;
  for (const auto& [topic, indexes] : what.partitions) next.partitions[topic].insert(indexes.begin(), indexes.end());
  write(id, std::move(next), entry->last_epoch);
  Entry& written = *entry_of(id);
  written.added_over = what.connection;
  if (!is_open) limit_time(id, written, now.instant + Duration::from_ms(written.now.timeout_ms));
  return Answer{};
}

TxnMachine::Outcome TxnMachine::decide(const std::string& id, const EndTransaction& what, Now now) {
  const Entry* const entry = entry_of(id);
  if (entry == nullptr) return Answer{.error = ErrorCode::invalid_producer_id_mapping};
  if (bumps_epochs(what.client_version)) return end_and_bump(id, what, now);

  const Transaction& old = entry->now;
  if (old.producer.id != what.producer.id) return Answer{.error = ErrorCode::invalid_producer_id_mapping};
  const bool commits = what.end == TransactionEnd::committed;
  if (old.producer.epoch != what.producer.epoch) return Answer{.error = ErrorCode::producer_fenced};
  if (is_ending(old.state)) return Wait::end_of_transaction;
  if (old.state == (commits ? State::complete_commit : State::complete_abort)) return Answer{};
  if (old.state != State::ongoing) return refuse_end(id, what, old.state);
  if (may_be_late(*entry, what)) {
    log_.info(
        "An EndTxn request of {} arrived on an old connection, which is closed so that the producer sends it again",
        id);
    return Answer{.error = ErrorCode::network_exception};
  }
  Transaction next = old;
  next.state = commits ? State::prepare_commit : State::prepare_abort;
  next.client_version = 0;
  begin_end(id, std::move(next), entry->last_epoch, now);
  entry_of(id)->ended_over = what.connection;
  return Answer{};
}

// A client that got no answer asks again over a new connection, and its first request may still be on its way when the
// next transaction is open (Jepsen, Bufstream 0.1.0). The age of the connection tells which transaction a request
// means: requests over one connection stay in order, a connection that is newer than the end of the former transaction
// brings nothing of that transaction, and a client does not go back to an older connection.
bool TxnMachine::may_be_late(const Entry& entry, const EndTransaction& what) const {
  const bool is_in_order = what.connection == Connection{} || what.connection == entry.added_over;
  const bool is_first_of_epoch = entry.ended_over == Connection{};
  if (is_in_order || is_first_of_epoch || HW_PLANTED("late_commit_counts")) return false;
  if (what.connection < entry.added_over) return true;
  if (entry.ended_over) return what.connection < *entry.ended_over;
  // Any move of the coordinator leads here, so a client that would fail on a closed connection is trusted.
  return what.client_retries && what.connection < loaded_at_;
}

TxnMachine::Outcome TxnMachine::refuse_end(const std::string& id, const EndTransaction& what, State state) const {
  log_.warn("TransactionalId: {}'s state is {}, but received transaction marker result to send: {}", id,
            state_name(state), what.end == TransactionEnd::committed ? "COMMIT" : "ABORT");
  return Answer{.error = ErrorCode::invalid_txn_state};
}

// The end of a transaction raises the epoch (KIP-890), so that the epoch tells a request that comes again from the end
// of the next transaction. An abort is allowed where the client does not know whether a transaction was begun.
TxnMachine::Outcome TxnMachine::end_and_bump(const std::string& id, const EndTransaction& what, Now now) {
  const Entry& entry = *entry_of(id);
  const Transaction& old = entry.now;
  if (is_ending(old.state)) return Wait::end_of_transaction;
  const Producer& asking = what.producer;
  const bool is_before_bump = asking.id == old.producer.id && asking.epoch + 1 == old.producer.epoch;
  const bool is_before_new_id =
      asking.id == old.previous_producer_id && asking.epoch == last_client_epoch && old.producer.epoch == 0;
  const bool is_repeated = is_complete(old.state) && (is_before_bump || is_before_new_id);
  if (!is_repeated) {
    if (old.producer.id != asking.id && !is_before_new_id)
      return Answer{.error = ErrorCode::invalid_producer_id_mapping};
    if (old.producer != asking) return Answer{.error = ErrorCode::producer_fenced};
  }
  const bool commits = what.end == TransactionEnd::committed;
  if (is_repeated) {
    const bool is_same_end = old.state == (commits ? State::complete_commit : State::complete_abort);
    return is_same_end ? Answer{.producer = old.producer} : refuse_end(id, what, old.state);
  }
  const bool is_open = old.state == State::ongoing;
  if (commits && !is_open) return refuse_end(id, what, old.state);

  Transaction next = old;
  next.next_producer_id = no_producer_id;
  if (is_exhausted(old.producer.epoch)) {
    const auto fresh = take_producer_id();
    if (!fresh) return Wait::producer_id;
    next.next_producer_id = *fresh;
  }
  next.state = commits ? State::prepare_commit : State::prepare_abort;
  if (old.producer.epoch != INT16_MAX) ++next.producer.epoch;
  next.client_version = what.client_version;
  if (!is_open) next.started_ms = now.wall.ms;
  const Producer after = next.next_producer_id == no_producer_id ? next.producer : Producer{next.next_producer_id, 0};
  begin_end(id, std::move(next), old.producer.epoch, now);
  return Answer{.producer = after};
}

// --- The end of a transaction ---------------------------------------------------------------------------------------

// Aborts a transaction without its client, and ends the client's epoch.
// Returns false when a new producer id is needed first.
bool TxnMachine::abort(const std::string& id, Now now) {
  const Transaction& old = entry_of(id)->now;
  Transaction next = old;
  next.state = State::prepare_abort;
  next.next_producer_id = no_producer_id;
  next.client_version = bumps_epochs(version_) ? version_ : std::int16_t{0};
  if (bumps_epochs(version_) && is_exhausted(old.producer.epoch)) {
    const auto fresh = take_producer_id();
    if (!fresh) return false;
    next.next_producer_id = *fresh;
  }
  if (old.producer.epoch != INT16_MAX) ++next.producer.epoch;
  const std::int16_t last_epoch = bumps_epochs(version_) ? old.producer.epoch : std::int16_t{-1};
  begin_end(id, std::move(next), last_epoch, now);
  return true;
}

void TxnMachine::begin_end(const std::string& id, Transaction next, std::int16_t last_epoch, Now now) {
  next.previous_producer_id = entry_of(id)->now.producer.id;
  next.updated_ms = now.wall.ms;
  write(id, next, last_epoch);
  if (next.partitions.empty()) return finish(id, now);
  endings_.push_back({.transactional_id = id,
                      .producer = next.producer,
                      .end = next.state == State::prepare_commit ? TransactionEnd::committed : TransactionEnd::aborted,
                      .version = next.client_version,
                      .partitions = std::move(next.partitions)});
}

void TxnMachine::on_markers_written(std::string_view transactional_id, Producer producer, Now now) {
  const EventCheck check(*this, transactional_id);
  const auto found = entries_.find(transactional_id);
  if (found == entries_.end() || !is_ending(found->second.now.state) || found->second.now.producer != producer) return;
  finish(found->first, now);
}

void TxnMachine::finish(const std::string& id, Now now) {
  const Entry& entry = *entry_of(id);
  Transaction next = entry.now;
  next.state = next.state == State::prepare_commit ? State::complete_commit : State::complete_abort;
  next.previous_producer_id = next.producer.id;
  if (next.next_producer_id != no_producer_id)
    next.producer = {std::exchange(next.next_producer_id, no_producer_id), 0};
  next.partitions.clear();
  next.updated_ms = now.wall.ms;
  write(id, std::move(next), entry.last_epoch);
  const auto waiting = until_end_.extract(id);
  if (waiting.empty()) return;
  for (Asked& asked : waiting.mapped()) handle(std::move(asked), now);
}

// --- State ----------------------------------------------------------------------------------------------------------

TxnMachine::Entry* TxnMachine::entry_of(std::string_view id) {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second;
}

const Transaction* TxnMachine::find(std::string_view transactional_id) const {
  const auto found = entries_.find(transactional_id);
  return found == entries_.end() ? nullptr : &found->second.now;
}

void TxnMachine::put(const std::string& id, Transaction transaction) {
  Entry& entry = entries_[id];
  if (transaction.state != State::ongoing) open_until_.erase({entry.open_until, id});
  entry.now = std::move(transaction);
}

void TxnMachine::limit_time(const std::string& id, Entry& entry, Instant until) {
  // Without a timeout (KIP-939) it stays open.
  if (entry.now.timeout_ms == INT32_MAX) return;
  entry.open_until = until;
  open_until_.emplace(until, id);
}

void TxnMachine::forget(const std::string& id) {
  put(id, {});
  entries_.erase(id);
}

void TxnMachine::write(const std::string& id, Transaction next, std::int16_t last_epoch) {
  const Entry* const known = entry_of(id);
  if (known != nullptr && checks_invariants()) report_violation(transition_violation(known->now, next));
  const bool is_new_epoch = known == nullptr || known->now.producer != next.producer;
  records_.push_back(record_of(id, next, version_));
  put(id, std::move(next));
  Entry& entry = *entry_of(id);
  entry.last_epoch = last_epoch;
  if (is_new_epoch) entry.ended_over = Connection{};
}

std::optional<ProducerId> TxnMachine::take_producer_id() {
  needs_spare_ = false;
  return std::exchange(spare_, std::nullopt);
}

void TxnMachine::on_producer_id(ProducerId id, Now now) {
  spare_ = id;
  while (spare_ && !until_producer_id_.empty()) {
    Asked asked = std::move(until_producer_id_.front());
    until_producer_id_.pop_front();
    const EventCheck check(*this, asked.id);
    handle(std::move(asked), now);
  }
}

void TxnMachine::on_no_producer_id() {
  needs_spare_ = false;
  for (const Asked& asked : std::exchange(until_producer_id_, {}))
    answers_.push_back({asked.request, {.error = ErrorCode::coordinator_load_in_progress}});
}

TxnMachine::Verified TxnMachine::verify(std::string_view transactional_id, Producer producer,
                                        const Partitions& partitions) const {
  const Transaction* const transaction = find(transactional_id);
  if (transaction == nullptr || transaction->producer.id != producer.id)
    return {.error = ErrorCode::invalid_producer_id_mapping, .missing = {}};
  if (transaction->producer.epoch != producer.epoch) return {.error = ErrorCode::producer_fenced, .missing = {}};
  if (is_ending(transaction->state)) return {.error = ErrorCode::concurrent_transactions, .missing = {}};
  Verified verified;
  for (const auto& [topic, indexes] : partitions) {
    const auto known = transaction->partitions.find(topic);
    for (const std::int32_t index : indexes)
      if (known == transaction->partitions.end() || !known->second.contains(index))
        verified.missing[topic].insert(index);
  }
  return verified;
}

// --- The log --------------------------------------------------------------------------------------------------------

void TxnMachine::replay(const coordination::StoredRecord& record) {
  auto read = read_record(record);
  if (!read) return;
  if (!read->transaction) return forget(read->transactional_id);
  put(read->transactional_id, std::move(*read->transaction));
}

namespace {

// An earlier coordinator wrote down the start, and its wall clock may have been ahead: the transaction never gets more
// than its whole timeout.
std::int64_t time_left_ms(const Transaction& open, WallTime now) {
  if (open.started_ms >= now.ms) return open.timeout_ms;
  if (open.started_ms < now.ms - open.timeout_ms) return 0;
  return open.started_ms + open.timeout_ms - now.ms;
}

}  // namespace

void TxnMachine::on_loaded(const metadata::ImageHandle& image, Now now) {
  version_ = image->feature_level("transaction.version");
  loaded_at_ = now.instant;
  next_timeout_check_ = now.instant + settings_.timeout_check_interval;
  next_expiry_ = now.instant + settings_.expiry_check_interval;
  for (auto& [id, entry] : entries_) {
    const Transaction& transaction = entry.now;
    if (transaction.state == State::ongoing)
      limit_time(id, entry, now.instant + Duration::from_ms(time_left_ms(transaction, now.expiry())));
    if (!is_ending(transaction.state) || HW_PLANTED("decided_end_forgotten")) continue;
    const bool commits = transaction.state == State::prepare_commit;
    endings_.push_back({.transactional_id = id,
                        .producer = transaction.producer,
                        .end = commits ? TransactionEnd::committed : TransactionEnd::aborted,
                        .version = transaction.client_version,
                        .partitions = transaction.partitions});
  }
  if (!checks_invariants()) return;
  for (const auto& [id, entry] : entries_) report_violation(find_violation({id}));
}

void TxnMachine::on_image(const metadata::ImageHandle& image, Now /*now*/) {
  version_ = image->feature_level("transaction.version");
}

// --- Time -----------------------------------------------------------------------------------------------------------

void TxnMachine::tick(Now now) {
  give_up_waiting(now);
  if (next_timeout_check_ <= now.instant) abort_timed_out(now);
  if (next_expiry_ <= now.instant) expire_some(now);
}

Instant TxnMachine::next_deadline() const {
  const Instant first_patience = patience_.empty() ? Instant::never() : patience_.begin()->first;
  return std::min({first_patience, next_timeout_check_, next_expiry_});
}

void TxnMachine::give_up_waiting(Now now) {
  while (!patience_.empty() && patience_.begin()->first <= now.instant) {
    const std::string id = patience_.begin()->second;
    const EventCheck check(*this, id);
    patience_.erase(patience_.begin());
    const auto found = until_end_.find(id);
    if (found == until_end_.end()) continue;
    std::erase_if(found->second, [&](const Asked& asked) {
      if (asked.deadline > now.instant) return false;
      answers_.push_back({asked.request, {.error = ErrorCode::concurrent_transactions}});
      return true;
    });
    if (found->second.empty()) until_end_.erase(found);
  }
}

void TxnMachine::abort_timed_out(Now now) {
  for (std::size_t aborted = 0; aborted < aborted_per_slice; ++aborted) {
    if (open_until_.empty() || open_until_.begin()->first >= now.instant) {
      next_timeout_check_ = now.instant + settings_.timeout_check_interval;
      return;
    }
    const std::string id = open_until_.begin()->second;
    const EventCheck check(*this, id);
    if (!abort(id, now)) {
      needs_spare_ = true;
      next_timeout_check_ = now.instant + settings_.patience;
      return;
    }
    log_.info("The transaction of {} is aborted: it was open for longer than its timeout of {} ms", id,
              find(id)->timeout_ms);
  }
}

// A round over all ids, in slices; the next one begins an interval after its end.
void TxnMachine::expire_some(Now now) {
  const std::int64_t expired_at = now.expiry().ms - settings_.id_expiration.ms();
  auto at = entries_.upper_bound(expired_up_to_);
  for (std::size_t seen = 0; seen < looked_at_per_slice && at != entries_.end(); ++seen) {
    expired_up_to_ = at->first;
    const Transaction& idle = at->second.now;
    ++at;
    if (idle.state == State::ongoing || is_ending(idle.state) || idle.updated_ms > expired_at) continue;
    const EventCheck check(*this, expired_up_to_);
    records_.push_back(tombstone_of(expired_up_to_));
    forget(expired_up_to_);
  }
  if (at != entries_.end()) return;
  expired_up_to_.clear();
  next_expiry_ = now.instant + settings_.expiry_check_interval;
}

}  // namespace highwater::txn
