// Gives keys to the change events of a table without one (catalog/keyless.h). A row's key is its digest and the number
// of its copy, so an update becomes the deletion of the last copy of the old row, and a further copy of the new one.
#pragma once

#include <string>

#include "sql/execution/relational_operators.h"

namespace highwater::sql {

// `events` is a source with change_event_format(). An event that cannot be applied stays without a key.
streams::NodeId add_row_ids(streams::Graph& graph, streams::NodeId events, const std::string& store);

}  // namespace highwater::sql
