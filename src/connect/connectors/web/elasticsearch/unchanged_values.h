// Gives documents the long values that PostgreSQL has left out of their updates.
#pragma once

#include <deque>

#include "connect/connectors/web/elasticsearch/documents.h"
#include "connect/connectors/web/elasticsearch/servers.h"

namespace highwater::connect::elasticsearch {

// All earlier actions were sent, and none of these. Action::unavailable keeps the values that were not found. Returns
// whether the server has refused to read a document. It may be repeated after an error.
TaskResult<bool> fill_unchanged_values(std::deque<Action>& actions, Servers& servers);

}  // namespace highwater::connect::elasticsearch
