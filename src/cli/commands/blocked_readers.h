// The open transactions in `topic show` and `group show`. They are left out if the caller may not see them.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "toolkit/queries/catalog.h"

namespace highwater::tools {

// One line each, on stderr.
void warn_of_open_transactions(Session& session, const PartitionNames& partitions);
// Adds the member "open_transactions" if there are any.
void add_open_transactions(Session& session, const PartitionNames& partitions, nlohmann::ordered_json& object);

}  // namespace highwater::tools
