// What the configuration says about transactions: the broker's keys `transaction.*` and `transactional.id.*`.
// Kafka: TransactionStateManagerConfig.
#pragma once

#include "common/foundation/base/time.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::txn {

struct TxnSettings {
  // transaction.abort.timed.out.transaction.cleanup.interval.ms
  Duration timeout_check_interval = Duration::from_ms(10'000);
  Duration id_expiration = Duration::from_ms(604'800'000);  // transactional.id.expiration.ms
  // transaction.remove.expired.transaction.cleanup.interval.ms
  Duration expiry_check_interval = Duration::from_ms(3'600'000);
  // How long a request waits for the transaction before it to end, until it is answered with CONCURRENT_TRANSACTIONS.
  // Kafka says that at once; clients then wait between 20 and 100 ms before they ask again.
  Duration patience = Duration::from_ms(100);
};

TxnSettings txn_settings(const configs::ConfigMap& broker);

}  // namespace highwater::txn
