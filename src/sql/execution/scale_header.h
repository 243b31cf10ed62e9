// A topic has each numeric filled up to the scale of its column. A header keeps the numbers' own scales for the queries
// that read it (docs/dev/formats/sql.md).
#pragma once

#include <string_view>

#include "sql/formats/row.h"
#include "sql/plan/plan.h"

namespace highwater::sql {

inline constexpr std::string_view scale_header = "__highwater.scales";

// The key columns of a plan's result with whose copies each stored row begins.
Columns copied_key_columns(const Plan& plan, const Source& target);
// Turns those rows into the values and headers of the target's records.
streams::NodeId add_scale_header(streams::Graph& graph, streams::NodeId rows, const Plan& plan, const Source& target);

// `reader` returns a Row of `columns`, or is empty if the event's value is one. The result gives their numerics the
// scales that the event's header states.
streams::Mapper with_stated_scales(streams::Mapper reader, const Columns& columns);
// The same for only the keys, where the values have their scales already.
streams::Mapper with_key_scales(streams::Mapper reader, Columns columns);

}  // namespace highwater::sql
