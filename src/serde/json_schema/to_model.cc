#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "common/foundation/base/whole_number.h"
#include "serde/json_schema/model.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::json_schema {
namespace {

// The types that a subschema declares or implies by its own keywords; all_types if it says nothing.
TypeSet declared_types(const Subschema& node) {
  const Json& json = *node.json;
  TypeSet types = node.types;
  if (types == all_types && (node.allowed || node.constant)) {
    types = 0;
    for (const Json& value : node.constant ? std::span(&json["const"], 1) : json["enum"].items())
      types |= (types_of(value) & integer_type) != 0 ? integer_type : types_of(value);
  }
  if (types == all_types && !node.properties.empty()) types = object_type;
  if (types == all_types && node.other_items != nullptr) types = array_type;
  return (types & number_type) != 0 ? types | integer_type : types;
}

Schema decimal_schema(const Json& json) {
  const auto number = [&](std::string_view name) {
    return whole_number<std::int16_t>(json["connect.parameters"][name].text()).value_or(0);
  };
  return Schema::decimal(number("connect.decimal.precision"), number("scale"));
}

Schema scalar_of(const Json& json, TypeSet type) {
  const std::string& declared = json["connect.type"].text();
  const auto* logical = std::ranges::find(logical_names, json["title"].text(), &LogicalName::title);
  if (logical != std::end(logical_names)) return logical->type == Type::decimal ? decimal_schema(json) : logical->type;
  if (type == boolean_type) return Type::boolean;
  if (type == string_type) return declared == "bytes" ? Type::bytes : Type::string;
  for (const Type number : {Type::int8, Type::int16, Type::int32, Type::int64, Type::float32, Type::float64})
    if (declared == type_name(number)) return number;
  return type == integer_type ? Type::int64 : Type::float64;
}

Schema with_annotations(Schema schema, const Json& json) {
  if (!schema) return schema;
  const bool is_logical = is_temporal(schema.type()) || schema.type() == Type::decimal;
  if (json["title"].is_string() && !is_logical) schema = schema.with_name(json["title"].text());
  if (json["description"].is_string()) schema = schema.with_doc(json["description"].text());
  if (const auto number = whole_number<int>(json["connect.version"].text()); number && !is_logical)
    schema = schema.with_version(number);
  Parameters parameters;
  for (const auto& [name, value] : json["connect.parameters"].members())
    if (schema.type() != Type::decimal || (name != "scale" && name != "connect.decimal.precision"))
      parameters.emplace_back(name, value.text());
  if (schema.type() == Type::string && json["enum"].is_array() && parameters.empty()) {
    parameters.emplace_back(enum_parameter, "");
    for (const Json& symbol : json["enum"].items())
      if (symbol.is_string())
        parameters.emplace_back(fmt::format("{}.{}", enum_parameter, symbol.text()), symbol.text());
  }
  if (!parameters.empty()) schema = schema.with_parameters(std::move(parameters));
  if (json["default"].is_null() || schema.type_count() > max_schema_types) return schema;
  // A default of another type is only an annotation.
  const auto value = json_decoder(schema)->decode(json["default"].dump());
  return value ? schema.with_default(*value) : schema;
}

class Translator {
 public:
  Translator(const TranslationOptions& options, const CodecOptions& codec, Shapes& out)
      : options_(options), codec_(codec), out_(out), any_(add({})) {}
  bool is_too_large() const { return is_too_large_; }

  const Shape* shape_of(const Subschema* node) {
    if (node == nullptr) return any_;
    is_too_large_ = is_too_large_ || depth_ > 3 * max_depth || fields_ > 2 * max_schema_types;
    // While a subschema is being translated, it stands for any value.
    const auto [entry, is_new] = known_.try_emplace(node, any_);
    if (!is_new || is_too_large_) return entry->second;
    ++depth_;
    Shape shape = bare_shape(*node);
    --depth_;
    shape.node = node;
    shape.schema = with_annotations(shape.schema, *node->json).with_optional((shape.types & null_type) != 0);
    return entry->second = add(std::move(shape));
  }

 private:
  const Shape* add(Shape shape) { return &out_.all.emplace_back(std::move(shape)); }

  Shape bare_shape(const Subschema& node) {
    const TypeSet types = declared_types(node);
    const Subschema::List& listed = node.one_of.empty() ? node.any_of : node.one_of;
    std::vector<const Shape*> parts;
    for (const Subschema* part : node.all_of) parts.push_back(shape_of(part));
    if (node.target != nullptr) parts.push_back(shape_of(node.target));
    // Beside a type, alternatives only add conditions, unless the type is an object that declares nothing.
    if (!listed.empty() && (types == all_types || (types == object_type && node.properties.empty()))) {
      std::vector<const Shape*> branches;
      for (const Subschema* branch : listed) branches.push_back(shape_of(branch));
      parts.push_back(add(alternatives(branches)));
    } else if (types != all_types) {
      std::vector<const Shape*> branches;
      for (TypeSet type = 1; type < all_types; type = static_cast<TypeSet>(type << 1))
        if ((types & type) != 0 && (type != integer_type || (types & number_type) == 0))
          branches.push_back(add(typed(node, type)));
      parts.insert(parts.begin(), add(alternatives(branches)));
    }
    return intersection(parts);
  }

  // Objects are merged. Of other types, the first counts.
  Shape intersection(std::vector<const Shape*> parts) {
    TypeSet types = all_types;
    for (const Shape* part : parts) types &= part->types;
    std::erase_if(parts, [](const Shape* part) { return !part->schema; });
    Shape shape = parts.empty() ? Shape() : *parts[0];
    fields_ += shape.parts.size() / 16;
    if (parts.size() > 1 && shape.kind == Shape::Kind::object) {
      std::vector<Member> members;
      std::unordered_map<std::string_view, std::size_t> positions;
      for (const Shape* part : parts) {
        for (std::size_t i = 0;
             part->kind == Shape::Kind::object && i < part->parts.size() && ++fields_ <= 2 * max_schema_types; ++i) {
          const Member member{part->schema.fields()[i], part->parts[i]};
          const auto [entry, is_new] = positions.try_emplace(part->schema.fields()[i].name, members.size());
          if (is_new) members.push_back(member);
          if (!members[entry->second].field.schema) members[entry->second] = member;
        }
      }
      shape = object_of(members);
    }
    shape.types = types;
    return shape;
  }

  Shape alternatives(std::vector<const Shape*> branches) {
    TypeSet types = 0;
    for (const Shape* branch : branches) types |= branch->types;
    std::erase_if(branches, [](const Shape* branch) { return (branch->types & ~null_type) == 0; });
    Shape shape = branches.size() == 1 ? *branches[0] : Shape();
    fields_ += shape.parts.size() / 16;
    shape.types = types;
    if (branches.size() < 2) return shape;
    std::vector<Field> fields;
    for (const Shape* branch : branches)
      fields.push_back(
          {fmt::format("{}{}", options_.numbered_branches ? numbered_branch_prefix : branch_prefix, fields.size()),
           branch->schema.with_default({}).optional()});
    const std::string name =
        options_.numbered_branches ? fmt::format("connect_union_{}", unions_++) : std::string(union_name);
    Schema schema = Schema::structure(std::move(fields)).with_name(name);
    if (options_.numbered_branches) schema = schema.with_parameter("org.apache.kafka.connect.data.Union", name);
    return {Shape::Kind::alternatives, std::move(schema), nullptr, types, std::move(branches)};
  }

  Shape typed(const Subschema& node, TypeSet type) {
    Shape shape;
    if (type == array_type) shape = array_shape(node);
    if (type == object_type) shape = object_shape(node);
    if (type != null_type && type < array_type) shape.schema = scalar_of(*node.json, type);
    shape.types = type;
    return shape;
  }

  Shape array_shape(const Subschema& node) {
    const Shape* element = shape_of(node.leading_items.empty() ? node.other_items : nullptr);
    const auto key = element->schema.field_index("key"), value = element->schema.field_index("value");
    if ((*node.json)["connect.type"].text() != "map" || !key || !value)
      return {.kind = Shape::Kind::array, .schema = Schema::array(element->schema), .parts = {element}};
    return {.kind = Shape::Kind::entries,
            .schema = Schema::map(element->parts[*key]->schema, element->parts[*value]->schema),
            .parts = {element->parts[*key], element->parts[*value]}};
  }

  struct Member {
    Field field;
    const Shape* shape = nullptr;
    std::pair<std::int64_t, std::size_t> order = {};  // connect.index, then as written
  };

  Shape object_shape(const Subschema& node) {
    const Json& json = *node.json;
    const Subschema* rest =
        node.pattern_properties.size() == 1 ? node.pattern_properties[0].second : node.other_properties;
    if (node.properties.empty() &&
        (json["connect.type"].text() == "map" || (rest != nullptr && rest->json->is_object()))) {
      const Shape* value = shape_of(rest);
      return {.kind = Shape::Kind::map, .schema = Schema::map(Type::string, value->schema), .parts = {value}};
    }
    std::unordered_set<std::string_view> required;
    for (const Json& name : node.required) required.insert(name.text());
    std::vector<Member> members;
    for (const auto& [name, property] : json["properties"].members()) {
      const Shape* shape = shape_of(node.properties.at(name));
      // Confluent's converter writes connect.index and no "required".
      const auto index = property["connect.index"].as_int();
      members.push_back({{name, index || required.contains(name) ? shape->schema : shape->schema.optional()},
                         shape,
                         {index.value_or(INT64_MAX), members.size()}});
    }
    std::ranges::sort(members, {}, &Member::order);
    return object_of(members);
  }

  Shape object_of(const std::vector<Member>& members) const {
    Shape shape{Shape::Kind::object};
    std::vector<Field> fields;
    for (const Member& member : members) {
      fields.push_back(member.field);
      shape.parts.push_back(member.shape);
    }
    shape.schema = Schema::structure(std::move(fields));
    shape.names = std::make_shared<const FieldIndex>(shape.schema, codec_);
    return shape;
  }

  const TranslationOptions& options_;
  const CodecOptions& codec_;
  Shapes& out_;
  const Shape* any_;
  std::map<const Subschema*, const Shape*> known_;
  std::size_t depth_ = 0;
  std::size_t fields_ = 0;  // copied so far
  int unions_ = 0;
  bool is_too_large_ = false;
};

}  // namespace

Result<void> translate(const Compiled& compiled, const TranslationOptions& options, const CodecOptions& codec,
                       Shapes& out) {
  Translator translator(options, codec, out);
  out.root = translator.shape_of(&compiled.root());
  if (translator.is_too_large() || out.root->schema.depth() > max_depth ||
      out.root->schema.type_count() > max_schema_types)
    return schema_error(
        fmt::format("the JSON schema expands to more than {} levels or {} types", max_depth, max_schema_types));
  return {};
}

std::optional<std::size_t> branch_number(std::string_view field_name) {
  for (const std::string_view prefix : {branch_prefix, numbered_branch_prefix})
    if (equal_ignoring_case(field_name.substr(0, prefix.size()), prefix))
      return whole_number<std::size_t>(field_name.substr(prefix.size()));
  return std::nullopt;
}

bool is_union(const Schema& schema) {
  return !schema.fields().empty() &&
         std::ranges::all_of(schema.fields(), [](const Field& field) { return branch_number(field.name).has_value(); });
}

}  // namespace highwater::serde::json_schema
