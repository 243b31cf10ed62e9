// Records as the index names, mappings and bulk actions of Elasticsearch and OpenSearch.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "connect/api/record.h"

namespace highwater::connect::elasticsearch {

inline constexpr std::string_view index_map_key = "topic.to.external.resource.mapping";

using IndexMap = std::map<std::string, std::string>;  // by topic

struct DocumentOptions {
  bool ignores_keys = false;
  std::set<std::string> topics_ignoring_keys;
  bool generates_ids = false;  // the server does, where keys are ignored
  bool upserts = false;
  bool compacts_maps = true;
  std::string version_header;
  IndexMap indexes;
};

struct Action {
  const Record* record = nullptr;
  std::string index;
  std::string id;
  std::string lines;  // of the bulk request
  bool is_versioned = false;
};

Result<std::string> index_name(std::string_view topic);
// Entries of TOPIC:INDEX.
Result<IndexMap> parse_index_map(const std::vector<std::string>& entries);
Json mapping_of(const Schema& schema, const DocumentOptions& options);
// A tombstone becomes a delete. Checks what would fail a whole bulk request instead of one item.
Result<Action> make_action(const Record& record, const DocumentOptions& options);

enum class Outcome : std::uint8_t { done, retry, reject, fail };
// `item` is the object under "index", "update" or "delete" in the response.
Outcome outcome_of(const Action& action, const Json& item);

}  // namespace highwater::connect::elasticsearch
