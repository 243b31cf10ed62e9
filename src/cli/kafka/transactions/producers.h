// The admin calls of kafka-transactions, with the error messages of Apache's client.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/transactions.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools {

using admin::AbortSpec;
using admin::ActiveProducer;
using admin::ListedTransaction;
using admin::TransactionDescription;
using admin::TransactionFilter;

Outcome<std::vector<ListedTransaction>> list_transactions(Session& session, const TransactionFilter& filter);
Outcome<TransactionDescription> describe_transaction(Session& session, const std::string& id);

using ActiveProducers = std::map<PartitionName, std::vector<ActiveProducer>>;
// From the leaders, or from the replicas on one broker. Fails if any partition does.
Outcome<ActiveProducers> describe_producers(Session& session, const PartitionNames& partitions,
                                            std::optional<NodeId> broker);

std::string spec_text(const AbortSpec& spec);
Outcome<void> abort_transaction(Session& session, const AbortSpec& spec);
// Kafka: Admin.forceTerminateTransaction.
Outcome<void> fence_transactional_id(Session& session, const std::string& id);

}  // namespace highwater::tools
