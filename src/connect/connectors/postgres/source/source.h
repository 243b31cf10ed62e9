// The task of the PostgreSQL source: a snapshot if there is no offset, then the changes of a replication slot.
//
// A snapshot has no offset until it ends. If it is interrupted, the slot is kept and a new snapshot is read; the slot's
// changes then bring every row up to date, also one that only the first snapshot saw.
#pragma once

#include <memory>

#include "connect/api/connector.h"

namespace highwater::connect::postgres_source {

TaskResult<std::unique_ptr<SourceTask>> start_source(const Config& config, SourceContext& context);

}  // namespace highwater::connect::postgres_source
