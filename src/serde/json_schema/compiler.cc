#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "serde/json_schema/compiled.h"
#include "serde/json_schema/keywords.h"
#include "serde/json_schema/uri.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::json_schema {
namespace {

constexpr std::size_t max_uri_bytes = 2000;

std::optional<Draft> draft_named(std::string_view uri) {
  constexpr std::pair<std::string_view, Draft> names[] = {{"draft-04", Draft::v4},
                                                          {"draft-06", Draft::v6},
                                                          {"draft-07", Draft::v7},
                                                          {"draft/2019-09", Draft::v2019},
                                                          {"draft/2020-12", Draft::v2020}};
  for (const auto& [name, draft] : names)
    if (uri.contains(fmt::format("://json-schema.org/{}/", name))) return draft;
  return std::nullopt;
}

bool find_pointer(const Json& within, const Json& wanted, std::string& pointer) {
  if (&within == &wanted) return true;
  for (std::size_t i = 0; i < within.size(); ++i) {
    if (!find_pointer(within.is_array() ? within.at(i) : within.members()[i].value, wanted, pointer)) continue;
    pointer.insert(0, "/" + (within.is_array() ? std::to_string(i) : within.members()[i].key.substr(0, 100)));
    return true;
  }
  return false;
}

// The subschemas that apply to the same value as their parent.
Subschema::List applied_in_place(const Subschema& node) {
  Subschema::List all = {node.target, node.negated, node.condition, node.then, node.otherwise};
  for (const Subschema::List* list : {&node.all_of, &node.any_of, &node.one_of})
    all.insert(all.end(), list->begin(), list->end());
  for (const auto& dependent : node.dependent_schemas) all.push_back(dependent.second);
  std::erase(all, nullptr);
  return all;
}

class Compiler {
 public:
  Compiler(std::span<const Dependency> dependencies, Compiled& out) : dependencies_(dependencies), out_(out) {}

  Result<void> run(std::string_view text) {
    add_document("", text);
    for (const Dependency& dependency : dependencies_) add_document(dependency.name, dependency.text);
    read_pending();
    for (std::size_t i = 0; i < references_.size() && !error_; ++i) {
      resolve(references_[i]);
      read_pending();
    }
    for (const Reference& reference : references_) chain_length(*reference.node, 0);
    return error_ ? Result<void>(std::unexpected(*error_)) : Result<void>();
  }

 private:
  // A document, or a part of one with its own $id.
  struct Resource {
    std::string uri;
    const Json* root = nullptr;
    Draft draft = Draft::v7;
    std::map<std::string_view, const Json*> anchors = {};
  };
  struct Pending {
    Subschema* node;
    Resource* resource;
    std::size_t depth;
  };
  struct Reference {
    Subschema* node;
    Resource* resource;
    std::string_view keyword;
  };

  void refuse_at(std::string_view place, std::string_view reason) {
    if (place.size() > 500) place = place.substr(place.size() - 500);
    if (!error_) error_ = schema_error(printable(fmt::format("Invalid JSON Schema{}: {}", place, reason))).error();
  }

  void refuse(const Json& place, std::string_view reason) {
    for (std::size_t i = 0; i < out_.documents.size() && !error_; ++i) {
      if (std::string pointer; find_pointer(out_.documents[i], place, pointer)) {
        if (pointer.size() > 300) pointer.replace(100, pointer.size() - 200, "...");
        refuse_at(fmt::format(" at {}#{}", i == 0 ? "" : dependencies_[i - 1].name, pointer), reason);
      }
    }
  }

  void add_document(const std::string& name, std::string_view text) {
    const std::string place = out_.documents.empty() ? "" : " in " + name;
    if (error_ || text.size() > max_schema_bytes)
      return refuse_at(place, fmt::format("larger than {} bytes", max_schema_bytes));
    auto json = Json::parse(text, {.max_depth = 2 * max_depth + 10});
    if (!json) return refuse_at(place, json.error().text);
    const Json& root = out_.documents.emplace_back(std::move(*json));
    const Draft draft = draft_named(root["$schema"].text()).value_or(out_.draft);
    if (out_.documents.size() == 1) out_.draft = draft;
    Resource& resource = resources_.emplace_back(resolve_uri("", name.substr(0, name.find('#'))), &root, draft);
    by_uri_.emplace(resource.uri, &resource);
    node_of(root, resource, 0);
  }

  const Subschema* node_of(const Json& json, Resource& resource, std::size_t depth) {
    const auto [entry, is_new] = out_.subschemas.try_emplace(&json);
    entry->second.json = &json;
    if (is_new) pending_.push_back({&entry->second, &resource, depth});
    if (out_.subschemas.size() > max_schema_types) {
      refuse(json, fmt::format("more than {} subschemas", max_schema_types));
      out_.subschemas.erase(entry);
      return nullptr;
    }
    return &entry->second;
  }

  void read_pending() {
    for (; !pending_.empty() && !error_; pending_.pop_front()) read(pending_.front());
  }

  void read(const Pending& pending) {
    Subschema& node = *pending.node;
    const Json& json = *node.json;
    if (json.as_bool() == false) node.types = 0;
    if (json.is_bool()) return;
    if (!json.is_object()) return refuse(json, "expected a schema, which is an object or a boolean");
    if (pending.depth > max_depth) return refuse(json, fmt::format("nested more than {} levels deep", max_depth));
    Resource& resource = enter(json, *pending.resource);
    read_keywords(node,
                  {out_.patterns, [&](const Json& nested) { return node_of(nested, resource, pending.depth + 1); },
                   [&](const Json& place, const std::string& reason) { refuse(place, reason); }});
    node.format = find_format(json["format"].text(), resource.draft);
    out_.has_unevaluated =
        out_.has_unevaluated || node.unevaluated_items != nullptr || node.unevaluated_properties != nullptr;
    for (const std::string_view keyword : {"$ref", "$dynamicRef", "$recursiveRef"}) {
      if (!json[keyword].is_string()) continue;
      // Up to draft 7, a $ref replaces its siblings.
      if (resource.draft < Draft::v2019) node = {&json};
      return references_.push_back({&node, &resource, keyword});
    }
  }

  // Records the identifiers of a subschema, and returns the resource that it belongs to.
  Resource& enter(const Json& json, Resource& outer) {
    Resource* resource = &outer;
    if (outer.draft < Draft::v2019 && outer.root != &json && json.contains("$ref")) return outer;
    const std::string_view id = json[outer.draft == Draft::v4 && !json.contains("$id") ? "id" : "$id"].text();
    const std::size_t hash = std::min(id.find('#'), id.size());
    if (hash > 0) {
      std::string uri = resolve_uri(outer.uri, id.substr(0, hash));
      if (uri.size() > max_uri_bytes) refuse(json, fmt::format("the $id is longer than {} bytes", max_uri_bytes));
      if (outer.root != &json)
        resource = &resources_.emplace_back("", &json, draft_named(json["$schema"].text()).value_or(outer.draft));
      resource->uri = std::move(uri);
      by_uri_.emplace(resource->uri, resource);
    }
    if (hash + 1 < id.size()) resource->anchors.emplace(id.substr(hash + 1), &json);
    for (const std::string_view keyword : {"$anchor", "$dynamicAnchor"})
      if (json[keyword].is_string()) resource->anchors.emplace(json[keyword].text(), &json);
    return *resource;
  }

  // A reference's name may be the $ref as it is written, or the URI that it resolves to.
  Resource* find_resource(Resource& from, std::string_view address) {
    if (address.empty()) return &from;
    for (const std::string& uri : {resolve_uri(from.uri, address), resolve_uri("", address)})
      if (const auto found = by_uri_.find(uri); found != by_uri_.end()) return found->second;
    return nullptr;
  }

  const Json* child(const Json& parent, const std::string& step) {
    if (parent.is_array()) {
      const auto index = whole_number<std::size_t>(step);
      return index && *index < parent.size() ? &parent.at(*index) : nullptr;
    }
    if (parent.size() < 16) return parent.find(step);
    const auto [index, is_new] = member_indexes_.try_emplace(&parent);
    if (is_new)
      for (const auto& [key, value] : parent.members()) index->second.emplace(key, &value);
    const auto found = index->second.find(step);
    return found == index->second.end() ? nullptr : found->second;
  }

  const Json* find_fragment(const Resource& resource, std::string_view fragment) {
    if (const auto anchor = resource.anchors.find(fragment); anchor != resource.anchors.end()) return anchor->second;
    if (!fragment.empty() && fragment[0] != '/') return nullptr;
    const Json* json = resource.root;
    for (const std::string& step : pointer_steps(fragment))
      if (json != nullptr) json = child(*json, step);
    return json;
  }

  const Json* outermost(std::string_view keyword, std::string_view fragment, const Json& target) {
    const Json& root = out_.documents.front();
    if (keyword == "$recursiveRef")
      return target["$recursiveAnchor"].as_bool() == true && root["$recursiveAnchor"].as_bool() == true ? &root
                                                                                                        : &target;
    if (keyword != "$dynamicRef" || target["$dynamicAnchor"].as_string() != fragment) return &target;
    const Json* outer = find_fragment(resources_.front(), fragment);
    return outer != nullptr && outer->contains("$dynamicAnchor") ? outer : &target;
  }

  void resolve(Reference reference) {
    const Json& place = (*reference.node->json)[reference.keyword];
    const std::string_view text = place.text(), address = text.substr(0, text.find('#'));
    const std::string_view fragment = text.substr(std::min(address.size() + 1, text.size()));
    Resource* resource = find_resource(*reference.resource, address);
    if (resource == nullptr && draft_named(address)) {
      // A meta-schema, which stands for any schema here.
      reference.node->target = node_of(out_.documents.emplace_back(true), *reference.resource, 0);
      return;
    }
    if (resource == nullptr)
      return refuse(
          place, fmt::format("\"{}\" is not among the references of the schema; external URLs and files are not loaded",
                             address.substr(0, 200)));
    const Json* target = find_fragment(*resource, fragment);
    if (target == nullptr) return refuse(place, fmt::format("\"{}\" does not exist", text.substr(0, 200)));
    reference.node->target = node_of(*outermost(reference.keyword, fragment, *target), *resource, 0);
  }

  std::size_t chain_length(const Subschema& node, std::size_t depth) {
    if (error_) return 0;
    const auto [entry, is_new] = chain_lengths_.try_emplace(&node, 0);
    std::size_t& length = entry->second;
    if (!is_new && length == 0)
      refuse(*node.json, "the schema refers to itself in a cycle that never reaches a nested property or item");
    if (depth + length > max_depth)
      refuse(*node.json, fmt::format("the schema has a chain of more than {} references", max_depth));
    if (!is_new) return length;
    std::size_t longest = 0;
    for (const Subschema* next : applied_in_place(node)) longest = std::max(longest, chain_length(*next, depth + 1));
    return length = longest + 1;
  }

  std::span<const Dependency> dependencies_;
  Compiled& out_;
  std::optional<Error> error_;
  std::deque<Resource> resources_;
  std::map<std::string, Resource*> by_uri_;
  std::deque<Pending> pending_;
  std::vector<Reference> references_;
  std::unordered_map<const Json*, std::unordered_map<std::string_view, const Json*>> member_indexes_;
  std::unordered_map<const Subschema*, std::size_t> chain_lengths_;  // 0 while it is being measured
};

}  // namespace

Result<void> compile(std::string_view text, std::span<const Dependency> dependencies, Compiled& out) {
  return Compiler(dependencies, out).run(text);
}

}  // namespace highwater::serde::json_schema
