// What the copies of `__transaction_state` say about some producers.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/recovery/backup/log_backup.h"
#include "broker/recovery/backup/log_cut.h"
#include "common/foundation/base/result.h"

namespace highwater::node::backup {

// Passes each state in the intact batches of a segment, with its transactional id.
using StateVisitor = std::function<void(const std::string&, std::optional<txn::Transaction>)>;
Result<void> read_states(const io::ByteSource& segment, std::uint64_t end, const StateVisitor& visit);

struct TransactionLog {
  const LogBackup* log = nullptr;
  LogPlace end;  // later batches do not count
};

// The last state of each producer that is found. Reads the newest segments first, and no more than it needs.
Result<Transactions> read_transactions(const std::vector<TransactionLog>& logs, std::set<ProducerId> producers);

}  // namespace highwater::node::backup
