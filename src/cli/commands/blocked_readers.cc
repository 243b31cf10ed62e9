#include "cli/commands/blocked_readers.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "client/health/open_transactions.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

using OpenTransactions = std::vector<client::health::OpenTransaction>;

constexpr Duration blocking_age_min = Duration::from_seconds(1);

OpenTransactions blocking_transactions(Session& session, const PartitionNames& partitions) {
  if (partitions.empty()) return {};
  return session.wait(client::health::find_open_transactions(session.admin(), partitions, blocking_age_min))
      .value_or(OpenTransactions());
}

}  // namespace

void warn_of_open_transactions(Session& session, const PartitionNames& partitions) {
  for (const auto& transaction : blocking_transactions(session, partitions))
    complain("{}: {}.\n", client::health::blocked_readers_text, client::health::describe(transaction));
}

void add_open_transactions(Session& session, const PartitionNames& partitions, nlohmann::ordered_json& object) {
  for (const auto& transaction : blocking_transactions(session, partitions))
    object["open_transactions"].push_back(
        nlohmann::ordered_json::parse(client::health::to_json(transaction).dump(), nullptr, false));
}

}  // namespace highwater::tools
