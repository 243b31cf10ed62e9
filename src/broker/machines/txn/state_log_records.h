// Transactions as records of `__transaction_state`. Kafka: TransactionLog.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/machines/coordination/machine.h"
#include "broker/machines/txn/transaction.h"

namespace highwater::txn {

// `version` is the cluster's transaction.version: from 1 on the record has room for what came later (KIP-890). Topics
// and partitions are written in their order, where Kafka takes them as its hash map has them.
coordination::StateRecord record_of(std::string_view transactional_id, const Transaction& transaction,
                                    std::int16_t version);
coordination::StateRecord tombstone_of(std::string_view transactional_id);

struct ReadRecord {
  std::string transactional_id;
  std::optional<Transaction> transaction;  // nothing: the id was forgotten
};
// Nothing for a record that we cannot read; Kafka passes it by, too.
std::optional<ReadRecord> read_record(const coordination::StoredRecord& record);

}  // namespace highwater::txn
