// What the copies of `__transaction_state` say about some producers.
#pragma once

#include <set>
#include <vector>

#include "broker/recovery/backup/log_backup.h"
#include "broker/recovery/backup/log_cut.h"
#include "common/foundation/base/result.h"

namespace highwater::node::backup {

struct TransactionLog {
  const LogBackup* log = nullptr;
  LogPlace end;  // later batches do not count
};

// The last state of each producer that is found. Reads the newest segments first, and no more than it needs.
Result<Transactions> read_transactions(const std::vector<TransactionLog>& logs, std::set<ProducerId> producers);

}  // namespace highwater::node::backup
