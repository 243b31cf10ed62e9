// What is asked of the machine of transactions, and its answers. Everything owns its bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "broker/machines/coordination/machine.h"
#include "broker/machines/txn/transaction.h"
#include "common/protocol/api/error_code.h"

namespace highwater::txn {

using api::ErrorCode;
using coordination::Now;
using coordination::RequestId;
using coordination::StateRecord;
using coordination::TransactionEnd;

// InitProducerId with a transactional id. Timeout and id are valid.
struct InitProducer {
  std::int32_t timeout_ms = 0;
  std::optional<Producer> expected;  // what the client had before (KIP-360)
};

// A connection is known by the time at which it was accepted; zero: it does not matter.
using Connection = Instant;

// AddPartitionsToTxn and AddOffsetsToTxn, which adds the partition of a group.
struct AddPartitions {
  Producer producer;
  Partitions partitions;
  std::int16_t client_version = 0;
  Connection connection;
};

// EndTxn. The answer NETWORK_EXCEPTION means that nothing has changed, and that the connection must be closed.
struct EndTransaction {
  Producer producer;
  TransactionEnd end = TransactionEnd::aborted;
  std::int16_t client_version = 0;
  Connection connection;
  bool client_retries = true;  // after a closed connection
};

using Request = std::variant<InitProducer, AddPartitions, EndTransaction>;

struct Answer {
  ErrorCode error = ErrorCode::none;
  Producer producer;  // what the client is from now on, where it is told
};

struct Answered {
  RequestId request = 0;
  Answer answer;
};

// A transaction that is decided: markers have to go to its partitions, once what the machine had written is committed.
struct Ending {
  std::string transactional_id;
  Producer producer;  // of the markers
  TransactionEnd end = TransactionEnd::aborted;
  std::int16_t version = 0;  // transaction.version of the markers
  Partitions partitions;
};

}  // namespace highwater::txn
