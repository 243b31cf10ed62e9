// What kafka-topics --describe tells.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/uuid.h"
#include "toolkit/framework/options.h"
#include "toolkit/framework/session.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools {

using admin::PartitionDescription;
using admin::TopicDescription;

// Sorted by name; fails if any topic does. `limit` is the number of partitions per response.
Outcome<std::vector<TopicDescription>> describe_topics(Session& session, const std::vector<std::string>& topics,
                                                       std::optional<std::int32_t> limit);

Outcome<void> print_topics(Session& session, const Options& options, const Catalog& catalog,
                           const std::vector<TopicDescription>& plans);

}  // namespace highwater::tools
