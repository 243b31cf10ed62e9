#include "broker/machines/txn/state_log_records.h"

#include <utility>

#include "broker/machines/coordination/state_records.h"
#include "common/protocol/messages/transaction_log_key.h"
#include "common/protocol/messages/transaction_log_value.h"

namespace highwater::txn {
namespace {

using messages::TransactionLogKey;
using messages::TransactionLogValue;

TransactionLogKey key_of(std::string_view transactional_id) {
  TransactionLogKey key;
  key.transactional_id = wire::Text::borrow(transactional_id);
  return key;
}

}  // namespace

coordination::StateRecord record_of(std::string_view transactional_id, const Transaction& transaction,
                                    std::int16_t version) {
  TransactionLogValue value;
  value.producer_id = transaction.producer.id;
  value.producer_epoch = transaction.producer.epoch;
  value.transaction_timeout_ms = transaction.timeout_ms;
  value.transaction_status = static_cast<std::int8_t>(transaction.state);
  value.transaction_last_update_timestamp_ms = transaction.updated_ms;
  value.transaction_start_timestamp_ms = transaction.started_ms;
  value.transaction_partitions.reset();
  if (transaction.state != State::empty) {
    auto& topics = value.transaction_partitions.emplace();
    for (const auto& [topic, indexes] : transaction.partitions)
      topics.push_back({wire::Text::borrow(topic), {indexes.begin(), indexes.end()}});
  }
  const std::int16_t format = api::transaction_records_are_flexible(version) ? 1 : 0;
  if (format == 1) {
    value.previous_producer_id = transaction.previous_producer_id;
    value.next_producer_id = transaction.next_producer_id;
    value.client_transaction_version = transaction.client_version;
  }
  return coordination::state_record(key_of(transactional_id), value, format);
}

coordination::StateRecord tombstone_of(std::string_view transactional_id) {
  return coordination::tombstone(key_of(transactional_id));
}

std::optional<ReadRecord> read_record(const coordination::StoredRecord& record) {
  TransactionLogKey key;
  if (coordination::record_type(record.key) != TransactionLogKey::message_key) return std::nullopt;
  if (!coordination::decode_key(record.key, key)) return std::nullopt;
  ReadRecord read{.transactional_id = key.transactional_id.str(), .transaction = std::nullopt};
  if (!record.value) return read;

  TransactionLogValue value;
  if (!coordination::decode_value(*record.value, value)) return std::nullopt;
  if (value.transaction_status < 0 || value.transaction_status > static_cast<std::int8_t>(State::complete_abort))
    return std::nullopt;
  Transaction& transaction = read.transaction.emplace();
  transaction.producer = {value.producer_id, value.producer_epoch};
  transaction.previous_producer_id = value.previous_producer_id;
  transaction.next_producer_id = value.next_producer_id;
  transaction.timeout_ms = value.transaction_timeout_ms;
  transaction.state = static_cast<State>(value.transaction_status);
  transaction.started_ms = value.transaction_start_timestamp_ms;
  transaction.updated_ms = value.transaction_last_update_timestamp_ms;
  transaction.client_version = value.client_transaction_version;
  if (transaction.state == State::empty || !value.transaction_partitions) return read;
  for (const auto& topic : *value.transaction_partitions)
    transaction.partitions[topic.topic.str()].insert(topic.partition_ids.begin(), topic.partition_ids.end());
  return read;
}

}  // namespace highwater::txn
