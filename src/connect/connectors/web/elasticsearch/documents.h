// Records as the index names and bulk actions of Elasticsearch and OpenSearch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "connect/api/record.h"
#include "connect/connectors/web/elasticsearch/field_forms.h"

namespace highwater::connect::elasticsearch {

inline constexpr std::string_view index_map_key = "topic.to.external.resource.mapping";

using IndexMap = std::map<std::string, std::string>;  // by topic

enum class OnTombstone : std::uint8_t { fail, ignore, remove };

struct DocumentOptions {
  bool ignores_keys = false;
  std::set<std::string> topics_ignoring_keys;
  bool generates_ids = false;  // the server does, where keys are ignored
  bool upserts = false;
  bool truncates = false;
  bool compacts_maps = true;
  std::string version_header;
  IndexMap indexes;
  OnTombstone on_tombstone = OnTombstone::fail;
  bool is_copy = false;  // without highwater.copy=false

  bool uses_keys_of(const std::string& topic) const { return !ignores_keys && !topics_ignoring_keys.contains(topic); }
};

struct Action {
  const Record* record = nullptr;
  std::string index;
  std::string id;
  std::string lines;  // of the bulk request
  bool is_versioned = false;
  std::string_view upsert_start;         // precedes the document
  std::vector<std::string> unavailable;  // the fields that have a placeholder
  bool marks_delete = false;             // those are fillers instead, which stay only if no document has their values
  std::size_t change = 0;                // its index in the batch
};

Result<std::string> index_name(std::string_view topic);
Result<std::string> index_of(const Record& record, const DocumentOptions& options);
// Entries of TOPIC:INDEX.
Result<IndexMap> parse_index_map(const std::vector<std::string>& entries);
// In a copy, a change event stands for its row, and a delete event for a tombstone. Other records stay as they are.
void unwrap_event(Record& record, const DocumentOptions& options);
// Otherwise a map is a list of {"key", "value"}. Without a schema, a map is a JSON object.
bool map_is_object(const Schema& schema, const DocumentOptions& options);
// A tombstone becomes a delete. Checks what would fail a whole bulk request instead of one item.
Result<Action> make_action(const Record& record, const DocumentOptions& options, const FieldForm& forms = {});
// Null for a delete.
Json document_of(const Action& action);
// Takes the unavailable fields from the document that the action replaces, as far as that has their values.
void fill_unavailable(Action& action, const Json& former);
// For an upsert, which then keeps what the index has.
void omit_unavailable(Action& action);

// The object under "index", "update" or "delete" in an element of a response's items.
const Json& item_in(const Json& element);

enum class Outcome : std::uint8_t { done, retry, reject, fail };
Outcome outcome_of(const Action& action, const Json& item);

}  // namespace highwater::connect::elasticsearch
