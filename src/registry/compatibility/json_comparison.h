// The compatibility rules of JSON Schema: keyword by keyword, the reader must accept at least what the writer accepts.
// json_comparison.cc has the traversal and the combinators, json_keywords.cc the rules of each type.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "registry/compatibility/compatibility.h"
#include "registry/compatibility/json_nodes.h"

namespace highwater::registry {

// For one run. In every function the writer comes first.
class JsonComparison {
 public:
  explicit JsonComparison(Policy policy) : policy_(policy) {}
  Incompatibilities run(const JsonSchema& writer, const JsonSchema& reader);

 private:
  using Node = JsonNode;
  using Pair = std::pair<const Node*, const Node*>;
  struct Matching;

  const Node& node(const Node& parent, const Json& json) { return nodes_.of(*parent.owner, json); }
  // `step` extends the current path.
  void report(std::string type, std::string_view step, std::string reason);
  void compare(const Node& writer, const Node& reader, std::string_view step);
  void compare_keyword(const Node& writer, const Node& reader, std::string_view keyword);
  // As compare(), but reports nothing.
  bool fits(const Node& writer, const Node& reader);
  bool take_step();

  void compare_kinds(const Node& writer, const Node& reader);
  void compare_with_combined(const Node& writer, const Node& reader);
  void compare_combined(const Node& writer, const Node& reader);
  bool find_partner(Matching& matching, std::size_t part);

  void compare_bounds(const Node& writer, const Node& reader);
  void compare_numbers(const Node& writer, const Node& reader);
  void compare_strings(const Node& writer, const Node& reader);
  void compare_values(const Node& writer, const Node& reader);
  void compare_arrays(const Node& writer, const Node& reader);
  void compare_objects(const Node& writer, const Node& reader);
  void compare_properties(const Node& writer, const Node& reader);
  void compare_required(const Node& writer, const Node& reader);
  void compare_dependencies(const Node& writer, const Node& reader);
  // For what a schema does not declare. `noun` is a part of the reported type.
  void compare_rest(const Node& writer, const Node& reader, const std::string& noun, std::string_view step);
  void compare_added(const Node& rest, const Node& added, const std::string& noun, std::string_view step);
  void compare_removed(const Node& removed, const Node& rest, const std::string& noun, std::string_view step);
  const Node& undeclared_property(const Node& parent, std::string_view name);

  Policy policy_;
  JsonNodes nodes_;
  std::string path_ = "#";
  Incompatibilities found_;
  std::size_t failures_ = 0;
  bool is_reporting_ = true;
  // A pair is assumed to fit while it is compared, which ends cycles. If it fails, the later assumptions are withdrawn.
  std::set<Pair> fitting_;
  std::vector<Pair> assumed_;
  std::set<Pair> failed_;
  std::set<Pair> reported_;
  int depth_ = 0;
  int steps_left_ = 2'000'000;
};

}  // namespace highwater::registry
