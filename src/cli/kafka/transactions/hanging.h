// `find-hanging`: transactions that are open in a partition and that no coordinator knows any more.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/kafka/transactions/producers.h"

namespace highwater::tools {

struct HangingSearch {
  std::optional<NodeId> broker;
  std::optional<std::string> topic;
  std::optional<std::int32_t> partition;
  std::int64_t longest_ms = 0;  // what is open no longer than this may still end by itself
};
struct HangingTransaction {
  PartitionName partition;
  ActiveProducer producer;
};
Outcome<std::vector<HangingTransaction>> find_hanging(Session& session, const HangingSearch& search);

}  // namespace highwater::tools
