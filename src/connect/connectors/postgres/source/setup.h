// The beginning and the end of a source in its database: what an administrator must prepare, and what remains.
#pragma once

#include <string>
#include <vector>

#include "connect/api/connector.h"
#include "connect/connectors/capture/setup.h"

namespace highwater::connect::postgres_source {

// Changes nothing. No statement makes PostgreSQL refuse an update that it allows now.
TaskResult<capture::Setup> check_setup(Config config, const TaskContext& context);

struct Removal {
  std::string slot;         // empty if there was none
  std::string publication;  // empty if there was none, or if it stays
  std::string kept_publication;
};

// Drops the slot, and the publication if the connector has created it and no other slot may read it. It waits for the
// slot's reader to leave, until the context is cancelled.
TaskResult<Removal> remove_slot(Config config, const TaskContext& context);

}  // namespace highwater::connect::postgres_source
