// Which persistent queries follow cuts (docs/decisions/0046-cuts.md).
#pragma once

#include <highwater/streams/application.h>

#include <cstdint>

#include "sql/engine/engine.h"
#include "sql/runtime/settings.h"
#include "streams/cuts/cut_machine.h"

namespace highwater::sql {

enum class CutUse : std::uint8_t {
  never,
  without_writers,  // it waits in event time for other queries, whose records may be beyond any cut that it has
  always,
};

// Builds the query's graph, so the caller keeps the result for as long as the plan stays.
CutUse cut_use_of(const ServerSettings& settings, const PersistentQuery& query);
// `writers` are those of the query's sources.
bool follows_cuts(CutUse use, const streams::Writers& writers);
streams::ResultId result_id(const ServerSettings& settings, const PersistentQuery& query);

}  // namespace highwater::sql
