// A JSON schema as nodes with one kind of constraint each. {"type":"string","enum":[...]} is an all_of of two nodes, a
// list of types is an any_of, and a $ref is its target.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "serde/json_schema/schema.h"

namespace highwater::registry {

using serde::json_schema::JsonSchema;

inline constexpr int max_comparison_depth = 600;

struct JsonNode {
  enum class Kind : std::uint8_t {
    null,
    boolean,
    integer,
    number,
    string,
    array,
    object,
    anything,
    nothing,
    enumeration,
    constant,
    negation,
    conditional,
    all_of,
    any_of,
    one_of
  };

  Kind kind;
  const JsonSchema* owner;
  const Json* json;
  std::vector<const JsonNode*> parts = {};
  bool is_implicit = false;  // an all_of of sibling keywords

  const Json& operator[](std::string_view keyword) const { return (*json)[keyword]; }
  bool is_union() const { return kind == Kind::any_of || kind == Kind::one_of; }
  bool is_combined() const { return is_union() || kind == Kind::all_of; }
  std::string_view name() const;
};

// Creates nodes on demand and owns them.
class JsonNodes {
 public:
  // A missing subschema (null) accepts anything.
  const JsonNode& of(const JsonSchema& owner, const Json& json, int depth = 0);
  const JsonNode& nothing() const { return nothing_; }
  bool is_too_deep() const { return is_too_deep_; }

 private:
  const JsonNode* add(JsonNode node);
  std::vector<const JsonNode*> constraints(const JsonSchema& owner, const Json& json, int depth);
  std::vector<const JsonNode*> types(const JsonSchema& owner, const Json& json);

  Json false_ = false;
  JsonNode nothing_{JsonNode::Kind::nothing, nullptr, &false_};
  std::deque<JsonNode> nodes_;
  std::map<const Json*, const JsonNode*> known_;
  bool is_too_deep_ = false;
};

}  // namespace highwater::registry
