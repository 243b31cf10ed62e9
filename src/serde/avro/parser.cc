#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "serde/avro/conventions.h"
#include "serde/avro/defaults.h"
#include "serde/avro/logical_types.h"
#include "serde/avro/schema.h"
#include "serde/plain/conversion.h"
#include "serde/plain/field_index.h"

namespace highwater::serde::avro {
namespace {

constexpr std::size_t max_name_bytes = 1000;
constexpr std::string_view type_keys[] = {"type",  "name", "namespace", "doc",     "fields",
                                          "items", "size", "symbols",   "aliases", "values"};
constexpr std::string_view field_keys[] = {"name", "type", "doc", "default", "order", "aliases"};

std::string quote(std::string_view text) { return "\"" + printable(text.substr(0, 200)) + "\""; }

std::optional<Kind> kind_of(std::string_view name) {
  for (auto kind = Kind::null; kind < Kind::union_of; kind = static_cast<Kind>(std::to_underlying(kind) + 1)) {
    if (kind_name(kind) == name) return kind;
  }
  return name == "error" ? std::optional(Kind::record) : std::nullopt;
}

bool is_primitive(std::string_view name) { return kind_of(name).value_or(Kind::record) <= Kind::string; }

std::string qualified(std::string_view name, std::string_view space) {
  if (name.starts_with('.')) return std::string(name.substr(1));
  return name.contains('.') || space.empty() ? std::string(name) : std::string(space) + "." + std::string(name);
}

std::optional<std::string> text_of(const Json& json) {
  return json.is_string() ? std::optional(json.text()) : std::nullopt;
}

Json other_members(const Json& json, std::span<const std::string_view> known) {
  Json others;
  for (const auto& member : json.members()) {
    if (std::ranges::find(known, member.key) == known.end()) others.add(member.key, member.value);
  }
  return others;
}

Result<void> check_name(std::string_view name) {
  if (is_valid_name(name) && name.size() <= max_name_bytes) return {};
  return schema_error("the name " + quote(name) + " must have 1 to " + std::to_string(max_name_bytes) +
                      " letters, digits and underscores and not start with a digit");
}

// With a namespace, the aliases are qualified by it.
Result<std::vector<std::string>> parse_aliases(const Json& owner, std::optional<std::string_view> space) {
  const Json* list = owner.find("aliases");
  std::vector<std::string> aliases;
  if (list == nullptr) return aliases;
  if (!list->is_array() || !std::ranges::all_of(list->items(), &Json::is_string)) {
    return schema_error("\"aliases\" must be an array of strings");
  }
  std::set<std::string> seen;
  for (const Json& alias : list->items()) {
    std::string name = space ? qualified(alias.text(), *space) : alias.text();
    if (seen.insert(name).second) aliases.push_back(std::move(name));
  }
  return aliases;
}

class Parser {
 public:
  explicit Parser(std::deque<Node>& nodes) : nodes_(nodes) {}

  // The named types of earlier texts stay known.
  Result<const Node*> parse_text(std::string_view text) {
    if (text.size() > max_schema_bytes) {
      return schema_error("the schema is larger than " + std::to_string(max_schema_bytes >> 20) + " MiB");
    }
    auto json = Json::parse(text, {.max_depth = 4 * max_depth + 16, .allow_comments = true});
    if (!json) return schema_error(std::move(json.error().text));
    return parse(documents_.emplace_back(std::move(*json)), "", 0);
  }

 private:
  struct Definition {
    const Node* type;
    const Json* json;
  };

  Result<const Node*> parse(const Json& json, std::string_view space, std::size_t depth) {
    // Each alias gets its own copy of the namespace.
    if ((types_ += 1 + json["aliases"].size()) > max_schema_types) {
      return schema_error("the schema has more than " + std::to_string(max_schema_types) + " types and aliases");
    }
    if (json.is_string()) return is_primitive(json.text()) ? primitive(json.text()) : find(json.text(), space);
    if (json.is_array()) return parse_union(json, space, depth);
    if (!json.is_object()) return schema_error("a type must be a name, an object or an array");
    if (!json["type"].is_string()) return schema_error("an object needs a \"type\" that is a string");
    const auto kind = kind_of(json["type"].text());
    if (!kind) return find(json["type"].text(), space);
    if (is_primitive(json["type"].text()) && json.size() == 1) return primitive(json["type"].text());
    if (depth >= max_depth && (kind == Kind::record || kind >= Kind::array)) {
      return schema_error("the schema is nested more than " + std::to_string(max_depth) + " levels deep");
    }
    Node& type = add(*kind);
    type.attributes = other_members(json, type_keys);
    if (type.is_named()) return parse_named(type, json, space, depth);
    apply_logical_type(type);
    if (type.kind < Kind::array) return &type;
    const std::string key = type.kind == Kind::array ? "items" : "values";
    if (!json.contains(key)) return schema_error("the " + type.full_name + " has no " + quote(key));
    const auto item = parse(json[key], space, depth + 1);
    if (!item) return item;
    type.item = *item;
    return &type;
  }

  Node& add(Kind kind) {
    Node& type = nodes_.emplace_back();
    type.kind = kind;
    type.full_name = kind_name(kind);
    return type;
  }

  Result<const Node*> primitive(std::string_view name) {
    const Kind kind = *kind_of(name);
    Node*& type = primitives_[std::to_underlying(kind)];
    if (type == nullptr) apply_logical_type(*(type = &add(kind)));
    return type;
  }

  Result<const Node*> find(std::string_view name, std::string_view space) const {
    auto found = definitions_.find(qualified(name, space));
    if (found == definitions_.end()) found = definitions_.find(name);
    if (found != definitions_.end()) return found->second.type;
    return schema_error(quote(name) + " is not a primitive type and is not defined earlier or in a reference");
  }

  Result<const Node*> parse_union(const Json& json, std::string_view space, std::size_t depth) {
    Node& type = add(Kind::union_of);
    for (const Json& item : json.items()) {
      if (item.is_array()) return schema_error("a union must not contain a union");
      const auto branch = parse(item, space, depth);
      if (!branch) return branch;
      if (!type.positions.emplace((*branch)->full_name, type.branches.size()).second) {
        return schema_error("the union has " + quote((*branch)->full_name) + " twice");
      }
      if ((*branch)->kind == Kind::null) type.null_branch = type.branches.size();
      type.branches.push_back(*branch);
    }
    return &type;
  }

  // Namespaces are not checked: Java accepted any before 1.12, and registries hold such schemas.
  static Result<void> parse_name(Node& type, const Json& json, std::string_view space) {
    if (!json["name"].is_string()) return schema_error("the " + type.full_name + " has no \"name\"");
    type.full_name = qualified(json["name"].text(), json["namespace"].as_string().value_or(space));
    if (auto valid = check_name(type.short_name()); !valid) return valid;
    if (type.name_space().size() > max_name_bytes) {
      return schema_error("a namespace is longer than " + std::to_string(max_name_bytes) + " bytes");
    }
    if (is_primitive(type.full_name)) return schema_error(quote(type.full_name) + " is the name of a primitive type");
    auto aliases = parse_aliases(json, type.name_space());
    if (!aliases) return std::unexpected(aliases.error());
    type.aliases = std::move(*aliases);
    return {};
  }

  Result<const Node*> parse_named(Node& type, const Json& json, std::string_view space, std::size_t depth) {
    Result<void> done = parse_name(type, json, space);
    if (!done) return std::unexpected(done.error());
    const auto [known, is_new] = definitions_.emplace(type.full_name, Definition{&type, &json});
    if (!is_new) {
      // Two references may both contain a type.
      if (known->second.type->is_imported && *known->second.json == json) return known->second.type;
      return schema_error(quote(type.full_name) + " is defined twice");
    }
    type.doc = text_of(json["doc"]);
    type.is_error = json["type"].text() == "error";
    if (type.kind == Kind::record) done = parse_fields(type, json["fields"], depth + 1);
    if (type.kind == Kind::enumeration) done = parse_symbols(type, json);
    if (type.kind == Kind::fixed) done = parse_size(type, json["size"]);
    if (!done) return std::unexpected(std::move(done.error()));
    apply_logical_type(type);
    return &type;
  }

  static Result<void> parse_size(Node& type, const Json& json) {
    const std::int64_t size = json.as_int().value_or(-1);
    if (size < 0 || !fits(Type::int32, size)) return schema_error(quote(type.full_name) + " has no valid \"size\"");
    type.size = static_cast<std::size_t>(size);
    return {};
  }

  static Result<void> parse_symbols(Node& type, const Json& json) {
    const Json& symbols = json["symbols"];
    if (!symbols.is_array() || !std::ranges::all_of(symbols.items(), &Json::is_string)) {
      return schema_error(quote(type.full_name) + " needs an array of strings as its \"symbols\"");
    }
    for (const Json& symbol : symbols.items()) {
      if (auto valid = check_name(symbol.text()); !valid) return valid;
      if (!type.positions.emplace(symbol.text(), type.symbols.size()).second) {
        return schema_error(quote(type.full_name) + " has the symbol " + quote(symbol.text()) + " twice");
      }
      type.symbols.push_back(symbol.text());
    }
    type.attributes.erase("default");
    if (!json["default"].is_string()) return {};
    type.default_symbol = type.position(json["default"].text());
    if (!type.default_symbol)
      return schema_error("the default of " + quote(type.full_name) + " is not one of its symbols");
    return {};
  }

  Result<void> parse_fields(Node& type, const Json& fields, std::size_t depth) {
    if (!fields.is_array()) return schema_error(quote(type.full_name) + " needs an array as its \"fields\"");
    for (const Json& json : fields.items()) {
      if (!json["name"].is_string()) return schema_error("a field of " + quote(type.full_name) + " has no \"name\"");
      RecordField field{.name = json["name"].text()};
      if (auto valid = check_name(field.name); !valid) return valid;
      if (!type.positions.emplace(field.name, type.fields.size()).second) {
        return schema_error(quote(type.full_name) + " has the field " + quote(field.name) + " twice");
      }
      if (!json.contains("type")) return in_field(field.name, schema_error("it has no \"type\"").error());
      const auto field_type = parse(json["type"], type.name_space(), depth);
      if (!field_type) return in_field(field.name, field_type.error());
      field.type = *field_type;
      if (auto done = parse_field_attributes(field, json); !done) return in_field(field.name, done.error());
      type.fields.push_back(std::move(field));
    }
    return {};
  }

  static Result<void> parse_field_attributes(RecordField& field, const Json& json) {
    field.doc = text_of(json["doc"]);
    field.attributes = other_members(json, field_keys);
    if (const Json* value = json.find("default")) {
      const bool is_floating = field.type->kind == Kind::float32 || field.type->kind == Kind::float64;
      const auto number = is_floating && value->is_string() ? parse_double(value->text()) : std::nullopt;
      field.default_json = number && std::isfinite(*number) ? Json::number(double_text(*number)) : *value;
    }
    if (const Json* order = json.find("order"); order != nullptr && !equal_ignoring_case(order->text(), "ascending")) {
      field.order = equal_ignoring_case(order->text(), "ignore") ? "ignore" : "descending";
      if (!equal_ignoring_case(order->text(), field.order)) {
        return schema_error("\"order\" must be ascending, descending or ignore");
      }
    }
    auto aliases = parse_aliases(json, std::nullopt);
    if (!aliases) return std::unexpected(aliases.error());
    field.aliases = std::move(*aliases);
    return {};
  }

  std::deque<Node>& nodes_;
  std::deque<Json> documents_;
  std::map<std::string, Definition, std::less<>> definitions_;
  Node* primitives_[std::to_underlying(Kind::string) + 1] = {};
  std::size_t types_ = 0;
};

// Whether the type stays within max_depth when its references are written out.
bool is_shallow(const Node& type, std::set<const Node*>& seen, std::size_t depth) {
  if (type.kind != Kind::record && type.kind < Kind::array) return true;
  if (!seen.insert(&type).second) return true;
  if (type.kind == Kind::union_of) {
    return std::ranges::all_of(type.branches, [&](const Node* branch) { return is_shallow(*branch, seen, depth); });
  }
  if (depth >= max_depth) return false;
  if (type.item != nullptr) return is_shallow(*type.item, seen, depth + 1);
  return std::ranges::all_of(type.fields, [&](const auto& field) { return is_shallow(*field.type, seen, depth + 1); });
}

}  // namespace

Result<std::shared_ptr<const AvroSchema>> AvroSchema::parse(std::string_view text,
                                                            std::span<const Dependency> dependencies) {
  auto schema = std::make_shared<AvroSchema>();
  Parser parser(schema->nodes_);
  for (const Dependency& dependency : dependencies) {
    std::size_t next = schema->nodes_.size();
    if (const auto type = parser.parse_text(dependency.text); !type) {
      return schema_error("in the reference " + quote(dependency.name) + ": " + type.error().text);
    }
    for (; next < schema->nodes_.size(); ++next) schema->nodes_[next].is_imported = true;
  }
  const auto root = parser.parse_text(text);
  if (!root) return std::unexpected(root.error());
  schema->root_ = *root;
  if (std::set<const Node*> seen; !dependencies.empty() && !is_shallow(**root, seen, 0)) {
    return schema_error("with its references, the schema is more than " + std::to_string(max_depth) + " levels deep");
  }
  auto defaults = encode_defaults(schema->nodes_);
  if (!defaults) return std::unexpected(defaults.error());
  schema->defaults_check_ = std::move(*defaults);
  return schema;
}

}  // namespace highwater::serde::avro
