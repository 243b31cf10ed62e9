// Which persistent queries follow or mark cuts (docs/dev/decisions/0046-cuts.md).
#pragma once

#include <highwater/streams/application.h>

#include <cstdint>
#include <map>
#include <utility>

#include "sql/engine/engine.h"
#include "sql/runtime/settings.h"
#include "streams/runtime/cut_log.h"

namespace highwater::sql {

enum class CutUse : std::uint8_t {
  never,
  marks,
  // It keeps the order of event time. Only a database's topics are all cut at one moment; in others, a later cut may
  // have a record with an earlier time.
  follows_captures,
  follows_without_writers,  // it waits in event time for other queries, whose records may be beyond any cut that it has
  follows,
};

using CutUses = std::map<PlanPtr, CutUse>;

// For one state of the catalog.
class CutRoles {
 public:
  // Finding a use builds the query's graph, so the caller passes on those of the last state.
  CutRoles(const ServerSettings& settings, const Engine& engine, CutUses known)
      : settings_(settings), engine_(engine), known_(std::move(known)) {}

  // `writers` are those of the query's sources.
  streams::CutRole of(const PersistentQuery& query, const streams::Writers& writers);
  CutUses take_uses() { return std::move(uses_); }

 private:
  CutUse use_of(const PersistentQuery& query);
  bool reads_only_captures(const PersistentQuery& query, const streams::Writers& writers);

  const ServerSettings& settings_;
  const Engine& engine_;
  CutUses known_;
  CutUses uses_;
};

streams::ResultId result_id(const ServerSettings& settings, const PersistentQuery& query);

}  // namespace highwater::sql
