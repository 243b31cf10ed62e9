// A schema's metadata and rule set, Confluent's "data contract". The registry stores rules; clients run them.
// Both are kept in a canonical form, so that equal contents have equal text. Null means none.
#pragma once

#include "common/foundation/json/json.h"
#include "registry/state/error.h"

namespace highwater::registry {

Outcome<Json> read_metadata(const Json& given);
Outcome<Json> read_rule_set(const Json& given);

// The arguments are canonical. Entries of `over` replace those of `base` with the same name.
Json merge_metadata(const Json& base, const Json& over);
Json merge_rule_sets(const Json& base, const Json& over);
Json without_rules(const Json& rule_set, const Json& names);

}  // namespace highwater::registry
