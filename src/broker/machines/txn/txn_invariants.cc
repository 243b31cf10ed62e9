// The checks of the invariants that transaction.h and txn_machine.h state.
#include <algorithm>

#include "broker/machines/txn/txn_machine.h"

namespace highwater::txn {
namespace {

bool may_follow(State old, State next) {
  if (old == State::prepare_commit) return next == State::complete_commit;
  if (old == State::prepare_abort) return next == State::complete_abort;
  if (old == State::ongoing) return next == State::ongoing || is_ending(next);
  // From transaction.version 2 on, a client may abort a transaction that never began.
  return next == State::empty || next == State::ongoing || next == State::prepare_abort;
}

}  // namespace

Violation transition_violation(const Transaction& old, const Transaction& next) {
  if (!may_follow(old.state, next.state)) return "a transaction entered a state that cannot follow its last one";
  if (next.state == State::empty || is_complete(next.state)) {
    if (!next.partitions.empty()) return "a transaction that is not open has partitions";
  } else if (!contains_all(next.partitions, old.partitions)) {
    return "a transaction lost a partition before its markers were written";
  }
  if (next.producer == old.producer) return nullptr;
  if (next.producer.id != old.producer.id) {
    if (!is_exhausted(old.producer.epoch) && next.producer.id != old.next_producer_id)
      return "a producer id changed before its epochs were exhausted";
    return next.producer.epoch != 0 ? "a new producer id does not begin with epoch 0" : nullptr;
  }
  if (next.producer.epoch < old.producer.epoch) return "a producer epoch fell";
  if (next.state == State::empty && next.producer.epoch > last_client_epoch)
    return "a client got an epoch that cannot be fenced";
  return nullptr;
}

TxnMachine::Before TxnMachine::before_event(std::string_view transactional_id) const {
  const Transaction* const transaction = find(transactional_id);
  return {std::string(transactional_id), transaction != nullptr && is_ending(transaction->state)};
}

Violation TxnMachine::find_violation(const Before& before) const {
  const std::string& id = before.id;
  if (spare_ && !until_producer_id_.empty()) return "a request waits for a producer id although there is one";
  const auto found = entries_.find(id);
  const bool is_decided = found != entries_.end() && is_ending(found->second.now.state);
  if (const auto waiting = until_end_.find(id); waiting != until_end_.end()) {
    if (!is_decided) return "a request waits for the end of a transaction that is not ending";
    const auto has_deadline = [&](const Asked& asked) { return patience_.contains({asked.deadline, id}); };
    if (!std::ranges::all_of(waiting->second, has_deadline)) return "a request waits without a deadline";
  }
  if (found == entries_.end()) return nullptr;

  const Entry& entry = found->second;
  const bool can_time_out = entry.now.state == State::ongoing && entry.now.timeout_ms != INT32_MAX;
  if (can_time_out != open_until_.contains({entry.open_until, id}))
    return can_time_out ? "an open transaction has no deadline" : "a transaction that is not open has a deadline";
  const auto is_its_ending = [&](const Ending& ending) {
    return ending.transactional_id == id && ending.producer == entry.now.producer &&
           ending.partitions == entry.now.partitions &&
           (ending.end == TransactionEnd::committed) == (entry.now.state == State::prepare_commit);
  };
  if (is_decided && !before.was_ending && std::ranges::none_of(endings_, is_its_ending))
    return "a decided transaction gets no markers, or other ones";
  return nullptr;
}

}  // namespace highwater::txn
