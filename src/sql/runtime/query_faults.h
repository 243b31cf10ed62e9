// Finds the faults of a query on all servers. The tasks that are not here have theirs in their committed offsets, which
// it fetches when a reader asks, and reuses for a moment. Thread-safe.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "common/foundation/base/mutex.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/command_log.h"
#include "sql/runtime/query_supervisor.h"

namespace highwater::sql {

class QueryFaults {
 public:
  QueryFaults(const ServerSettings& settings, ClientsPtr clients) : settings_(settings), clients_(std::move(clients)) {}

  // While the brokers do not answer, the last known faults count. Null if there are none of those either. May block.
  FaultsPtr of(const PersistentQuery& query, const FaultLedger* ledger, const LogState& state);
  // The arguments are the sequences of the queries.
  void keep_only(const std::set<std::uint64_t>& queries);

 private:
  using CommittedPtr = std::shared_ptr<const FaultLedger::Committed>;
  struct Fetched {
    CommittedPtr notes;
    Instant at;
    bool is_being_fetched = false;
  };

  CommittedPtr committed(const PersistentQuery& query, const FaultLedger& ledger);
  CommittedPtr fetch(const PersistentQuery& query, const FaultLedger& ledger) const;

  const ServerSettings& settings_;
  ClientsPtr clients_;
  Mutex mutex_;
  std::map<std::uint64_t, Fetched> fetched_ HW_GUARDED_BY(mutex_);
  Instant retry_at_ HW_GUARDED_BY(mutex_);  // after a failure, which would delay every read
};

}  // namespace highwater::sql
