// What the coordinator knows of one transactional id, which is what the log holds of it.
// Kafka: TransactionMetadata, TransactionState.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "common/foundation/base/counted_value.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/invariants.h"
#include "common/protocol/api/transaction_version.h"

namespace highwater::txn {

// The numbers are those of the log. Kafka has two more states that it never writes.
enum class State : std::int8_t {
  empty = 0,
  ongoing = 1,
  prepare_commit = 2,  // decided; markers are on their way to the partitions
  prepare_abort = 3,
  complete_commit = 4,
  complete_abort = 5,
};

std::string_view state_name(State state);  // "PrepareCommit"
// What a filter of ListTransactions may name: `state` is nothing for a state in which no transaction is ever seen.
struct NamedState {
  std::optional<State> state;
};
std::optional<NamedState> find_state(std::string_view name);

constexpr bool is_ending(State state) { return state == State::prepare_commit || state == State::prepare_abort; }
constexpr bool is_complete(State state) { return state == State::complete_commit || state == State::complete_abort; }

// A producer id and the epoch that tells one life of the producer from the next.
struct Producer {
  ProducerId id = no_producer_id;
  std::int16_t epoch = -1;

  bool operator==(const Producer&) const = default;
};

// The last epoch that a client ever has is one below the highest: the abort that fences it needs one more.
inline constexpr std::int16_t last_client_epoch = INT16_MAX - 1;
constexpr bool is_exhausted(std::int16_t epoch) { return epoch >= last_client_epoch; }

// transaction.version: from 2 on the epoch rises with the end of every transaction (KIP-890).
constexpr bool bumps_epochs(std::int16_t version) { return api::transactions_raise_epochs(version); }

// By name: the topics of the log have no ids.
using Partitions = std::map<std::string, std::set<std::int32_t>, std::less<>>;
std::size_t count(const Partitions& partitions);
bool contains_all(const Partitions& partitions, const Partitions& others);

struct Transaction {
  Producer producer;
  ProducerId previous_producer_id = no_producer_id;  // before the last change of this record
  ProducerId next_producer_id = no_producer_id;      // which the client has once an exhausted transaction has ended
  std::int32_t timeout_ms = 0;
  State state = State::empty;
  Partitions partitions;
  std::int64_t started_ms = -1;  // wall times
  std::int64_t updated_ms = -1;
  std::int16_t client_version = 0;  // the transaction.version that the client spoke when it was last heard

  std::size_t heap_bytes() const { return heap_bytes_of(partitions); }
  bool operator==(const Transaction&) const = default;
};

// The rules for writing `next` after `old`, which may come from any log:
// - Only an ongoing transaction commits, and a decision is completed as it was made.
// - A transaction keeps its partitions until it is complete, and has none afterwards.
// - The epoch of a producer id never falls, and a client never gets one above last_client_epoch.
// - The id changes only when its epochs are exhausted, and the new one begins with epoch 0.
Violation transition_violation(const Transaction& old, const Transaction& next);

}  // namespace highwater::txn
