// The queries and inputs that an answer comes from, however indirectly, and how far each is behind. No call blocks.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "sql/server/answer_age.h"
#include "sql/server/session.h"

namespace highwater::sql {

// Valid as long as the engine and the topics from which it was made.
struct Upstream {
  std::vector<const PersistentQuery*> queries;
  std::vector<const Source*> inputs;  // that no query writes, one for each topic
};

// Of an answer from these queries' state and these sources' topics.
Upstream upstream_of(const Engine& engine, const std::set<std::string>& query_ids, std::span<const SourcePtr> topics);
std::optional<CaptureTrouble> connector_trouble(const Backend& backend, const Source& input);
std::vector<Lag> lags_of(const Backend& backend, const Upstream& upstream);
// How long ago a cut's input has changed.
std::int64_t cut_age_ms(const streams::SharedCut& cut);

void write_age_metrics(const Backend& backend, metrics::TextWriter& out);

}  // namespace highwater::sql
