// Which tables a query reads as change events in Debezium's format.
#pragma once

#include "sql/plan/plan.h"

namespace highwater::sql {

// A view does so also if the table's columns are those of the envelope. Other statements then keep ksqlDB's results.
inline bool reads_change_events(const Plan& plan, const Source& source) {
  if (source.has_envelope) return true;
  const Column* after = source.find("AFTER");
  const FormatKind format = source.value_format.kind;
  return plan.rules.is_view && !plan.rules.layout.lacks_capture_stores && source.kind == SourceKind::table &&
         !source.derived && !source.window && !source.value_format.unwrapped &&
         (format == FormatKind::json || uses_registry(format)) && after != nullptr &&
         after->type.is(TypeKind::structure);
}

}  // namespace highwater::sql
