// Admin calls that inspect and end transactions (KIP-664).
#pragma once

#include "client/admin/client.h"

namespace highwater::client::admin {

struct ListedTransaction {
  std::string id;
  NodeId coordinator = no_node;
  ProducerId producer = -1;
  std::string state;
};

struct TransactionFilter {
  std::optional<std::int64_t> longer_than_ms;
  std::string id_pattern;  // RE2 syntax; empty: all
  std::vector<ProducerId> producers;
  std::vector<std::string> states = {};  // empty: all
};

io::Task<Result<std::vector<ListedTransaction>>> list_transactions(Client client, const TransactionFilter& filter);

struct TransactionDescription {
  NodeId coordinator = no_node;
  std::string state;
  std::int32_t timeout_ms = 0;
  std::int64_t started_ms = -1;  // -1: not started
  ProducerId producer = -1;
  std::int16_t epoch = -1;
  Partitions partitions;
};

io::Task<Result<TransactionDescription>> describe_transaction(Client client, const std::string& id);

struct ActiveProducer {
  ProducerId id = -1;
  std::int32_t epoch = -1;
  std::int32_t last_sequence = -1;
  std::int64_t last_timestamp = -1;
  std::int32_t coordinator_epoch = -1;
  Offset transaction_start = no_offset;  // no_offset outside a transaction
};

// Queries the replicas on `broker`, or else the leaders. A partition without a leader fails at once.
io::Task<Results<Partition, std::vector<ActiveProducer>>> describe_producers(Client client, Partitions partitions,
                                                                             std::optional<NodeId> broker);

struct AbortSpec {
  Partition partition;
  ProducerId producer = -1;
  std::int16_t epoch = -1;
  std::int32_t coordinator_epoch = 0;
};

// Writes an abort marker to one partition, bypassing the coordinator.
io::Task<Status> abort_transaction(Client client, const AbortSpec& spec);

// Bumps the producer epoch, which aborts the open transaction and fences its producer.
io::Task<Status> fence_producer(Client client, const std::string& id);

}  // namespace highwater::client::admin
