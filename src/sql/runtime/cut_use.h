// Which persistent queries follow or mark cuts (docs/decisions/0046-cuts.md).
#pragma once

#include <highwater/streams/application.h>

#include <cstdint>

#include "sql/engine/engine.h"
#include "sql/runtime/settings.h"
#include "streams/runtime/cut_log.h"

namespace highwater::sql {

enum class CutUse : std::uint8_t {
  never,
  marks,
  follows_without_writers,  // it waits in event time for other queries, whose records may be beyond any cut that it has
  follows,
};

// Builds the query's graph, so the caller keeps the result for as long as the plan stays.
CutUse cut_use_of(const ServerSettings& settings, const PersistentQuery& query);
// `writers` are those of the query's sources.
streams::CutRole cut_role(const PersistentQuery& query, CutUse use, const streams::Writers& writers);
streams::ResultId result_id(const ServerSettings& settings, const PersistentQuery& query);

}  // namespace highwater::sql
