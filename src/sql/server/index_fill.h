// Lets CREATE INDEX return when reads use the index. Until then they have the same answers without it.
#pragma once

#include <string>

#include "sql/server/session.h"

namespace highwater::sql {

// Waits for this server's partitions of the view. Returns a warning, or nothing if they have all its indexes.
std::string await_indexes(const Session& session, const std::string& view);

}  // namespace highwater::sql
