#include "console/records/schema_sample.h"

#include <algorithm>
#include <cmath>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "serde/avro/readable_json.h"
#include "serde/json_schema/schema.h"
#include "serde/plain/iso_time.h"
#include "serde/protobuf/model.h"

namespace highwater::console {
namespace {

constexpr std::size_t sample_values_max = 1000;
constexpr std::size_t sample_depth_max = 32;
constexpr std::int64_t sample_length_max = 256;  // of a string, a fixed or an array
constexpr std::int64_t sample_day_ms = 86'400'000;
constexpr std::string_view sample_uuid = "123e4567-e89b-42d3-a456-426614174000";

// In days for a date, and otherwise in milliseconds.
std::int64_t sample_time(serde::Type type, std::int64_t now_ms) {
  if (type == serde::Type::date) return now_ms / sample_day_ms;
  return type == serde::Type::time ? now_ms % sample_day_ms : now_ms;
}

// Where a walk through a schema is, and how much it has produced.
class SampleWalk {
 public:
  // Whether an optional part of this type is filled in.
  bool has_room(const void* type) const {
    return values_ < sample_values_max && std::ranges::find(path_, type) == path_.end();
  }

  // Required parts also end somewhere, because a schema may have no finite record.
  bool has_ended() const { return values_ > 10 * sample_values_max; }

  template <class Fill>
  Json within(const void* type, Fill fill) {
    ++values_;
    if (path_.size() == sample_depth_max || has_ended()) return {};
    path_.push_back(type);
    Json value = fill();
    path_.pop_back();
    return value;
  }

 private:
  std::vector<const void*> path_;
  std::size_t values_ = 0;
};

struct AvroSampler {
  using Node = serde::avro::Node;

  Json of(const Node& type) {
    return walk.within(&type, [&] { return content(type); });
  }

  Json content(const Node& type) {
    using Kind = serde::avro::Kind;
    if (type.temporal_type != serde::Type::null)
      return sample_time(type.temporal_type, now_ms) * type.units_per_millisecond;
    if (type.value_type == serde::Type::decimal) return 0;
    Json parts = type.kind == Kind::array ? Json::array() : Json::object();
    switch (type.kind) {
      case Kind::null:
        return {};
      case Kind::boolean:
        return false;
      case Kind::int32:
      case Kind::int64:
      case Kind::float32:
      case Kind::float64:
        return 0;
      case Kind::string:
        return type.attributes["logicalType"].text() == "uuid" ? Json(sample_uuid) : Json("text");
      case Kind::bytes:
      case Kind::fixed:
        return crypto::encode_base64(std::string(std::min<std::size_t>(type.size, sample_length_max), '\0'));
      case Kind::enumeration:
        return type.symbols.empty() ? Json() : Json(type.symbols.front());
      case Kind::union_of:
        for (const Node* branch : type.branches)
          if (branch->kind != Kind::null && walk.has_room(branch)) return of(*branch);
        return type.null_branch || type.branches.empty() ? Json() : of(*type.branches.front());
      case Kind::array:
        if (walk.has_room(type.item)) parts.push(of(*type.item));
        break;
      case Kind::map:
        if (walk.has_room(type.item)) parts.add("key", of(*type.item));
        break;
      case Kind::record:
        for (const serde::avro::RecordField& field : type.fields) parts.add(field.name, of(*field.type));
        break;
    }
    return parts;
  }

  std::int64_t now_ms = 0;
  SampleWalk walk = {};
};

// Reading it back writes times as dates, as the list of records does.
std::string avro_sample(const serde::avro::AvroSchema& schema, std::int64_t now_ms) {
  std::string text = AvroSampler{now_ms}.of(schema.root()).dump(), payload, readable;
  const bool is_valid = schema.from_json(text, payload, serde::JsonStyle::plain, {}) &&
                        serde::avro::to_readable_json(schema.root(), payload, readable);
  return is_valid ? readable : text;
}

struct JsonSchemaSampler {
  Json of(const Json& type) {
    return walk.within(&type, [&] { return content(type); });
  }

  bool has_room(const Json& type) const { return walk.has_room(&type) && walk.has_room(schema.referenced(type)); }

  Json content(const Json& type) {
    if (type.contains("const")) return type["const"];
    for (const char* key : {"examples", "enum"})
      if (!type[key].items().empty()) return type[key].at(0);
    if (!type["default"].is_null()) return type["default"];
    Json value = own_value(type);
    const auto merge = [&](const Json& part) {
      Json more = of(part);
      if (value.is_null()) {
        value = std::move(more);
      } else if (value.is_object()) {
        for (Json::Member& member : more.members())
          if (value[member.key].is_null()) value.set(member.key, std::move(member.value));
      }
    };
    if (const Json* target = schema.referenced(type)) merge(*target);
    for (const Json& part : type["allOf"].items()) merge(part);
    for (const char* key : {"oneOf", "anyOf"}) {
      const auto choices = type[key].items();
      const auto choice = std::ranges::find_if(
          choices, [this](const Json& part) { return part["type"].text() != "null" && has_room(part); });
      if (choice != choices.end()) merge(*choice);
    }
    return value;
  }

  // By the keywords of the subschema itself.
  Json own_value(const Json& type) {
    std::string_view name = type["type"].text();
    for (const Json& choice : type["type"].items())
      if (name.empty() || name == "null") name = choice.text();
    if (name == "object" || (name.empty() && type.contains("properties"))) return object(type);
    if (name == "array") return array(type);
    if (name == "string") return string(type);
    if (name == "integer" || name == "number") return number(type);
    return name == "boolean" ? Json(false) : Json();
  }

  Json object(const Json& type) {
    Json members = Json::object();
    const auto required = type["required"].items();
    for (const auto& [name, member] : type["properties"].members()) {
      const bool is_forbidden = member.as_bool() == false;
      if ((has_room(member) && !is_forbidden) || std::ranges::find(required, name, &Json::text) != required.end())
        members.add(name, of(member));
    }
    return members;
  }

  Json array(const Json& type) {
    Json items = Json::array();
    for (const char* key : {"prefixItems", "items"})
      for (const Json& item : type[key].items()) items.push(of(item));
    const Json& item = type["items"];
    if (!item.is_object()) return items;
    const std::int64_t count = length(type["minItems"], has_room(item) ? 1 : 0, type["maxItems"]);
    while (std::ssize(items.items()) < count && !walk.has_ended()) items.push(of(item));
    return items;
  }

  Json string(const Json& type) const {
    const std::string& format = type["format"].text();
    const auto iso = [this](serde::Type kind) {
      return serde::format_iso_time(kind, sample_time(kind, now_ms)).value_or("");
    };
    if (format == "date") return iso(serde::Type::date);
    if (format == "time") return iso(serde::Type::time) + 'Z';
    if (format == "date-time") return iso(serde::Type::timestamp) + 'Z';
    constexpr std::pair<std::string_view, std::string_view> examples[] = {
        {"uuid", sample_uuid}, {"email", "name@example.com"}, {"uri", "https://example.com/"},
        {"ipv4", "192.0.2.1"}, {"ipv6", "2001:db8::1"},       {"hostname", "example.com"},
        {"duration", "PT1H"}};
    for (const auto& [name, example] : examples)
      if (format == name) return example;
    std::string text = "text";
    text.resize(static_cast<std::size_t>(length(type["minLength"], std::ssize(text), type["maxLength"])), 'x');
    return text;
  }

  // The whole number next to zero that the limits allow, or else their middle.
  static Json number(const Json& type) {
    const auto limit = [&](const char* inclusive, const char* exclusive, double none) {
      return type[exclusive].as_double().value_or(type[inclusive].as_double().value_or(none));
    };
    // Draft 4 has true here.
    const auto excludes = [&](const char* key) { return type[key].is_number() || type[key].as_bool() == true; };
    const double low = limit("minimum", "exclusiveMinimum", -1e18), high = limit("maximum", "exclusiveMaximum", 1e18);
    const double first = excludes("exclusiveMinimum") ? std::floor(low) + 1 : std::ceil(low);
    const double last = excludes("exclusiveMaximum") ? std::ceil(high) - 1 : std::floor(high);
    if (first > last) return low / 2 + high / 2;
    return static_cast<std::int64_t>(std::clamp(std::clamp(0.0, first, last), -1e18, 1e18));
  }

  static std::int64_t length(const Json& least, std::int64_t preferred, const Json& most) {
    const std::int64_t wanted = std::max(least.as_int().value_or(0), preferred);
    return std::clamp<std::int64_t>(std::min(wanted, most.as_int().value_or(wanted)), 0, sample_length_max);
  }

  const serde::json_schema::JsonSchema& schema;
  std::int64_t now_ms = 0;
  SampleWalk walk = {};
};

// In the model, every field of a message is optional, and a type within itself has no schema.
struct ProtobufSampler {
  serde::Value of(const serde::Schema& type) {
    using serde::Type;
    using serde::Value;
    if (!type || ++values > sample_values_max) return {};
    const Type kind = type.type();
    if (serde::is_temporal(kind)) return Value::integer(kind, sample_time(kind, now_ms));
    if (serde::is_number(kind)) return serde::convert(Value::int32(0), Type::int32, type).value_or(Value());
    if (kind == Type::boolean) return Value::boolean(false);
    if (kind == Type::bytes) return Value::bytes("");
    if (kind == Type::string) return Value::string(text(type));
    if (kind == Type::structure) return message(type);
    Value item = of(kind == Type::array ? type.element() : type.value());
    if (item.is_null()) return {};
    if (kind == Type::array) return Value::array({std::move(item)});
    Value key = of(type.key());
    return key.is_null() ? Value() : Value::map({std::move(key), std::move(item)});
  }

  // An enum's constants are the parameters after its name.
  static std::string_view text(const serde::Schema& type) {
    if (!type.parameter(serde::protobuf::enum_parameter) || type.parameters().size() < 2) return "text";
    return std::string_view(type.parameters()[1].first).substr(serde::protobuf::enum_parameter.size() + 1);
  }

  serde::Value message(const serde::Schema& type) {
    // The content of google.protobuf.Any needs another schema.
    if (type.name() == "Any" && type.field_index("type_url")) return {};
    const bool is_oneof = type.name().starts_with(serde::protobuf::union_name_prefix);
    std::vector<serde::Value> fields(type.fields().size());
    for (std::size_t i = 0; i < fields.size(); ++i) {
      fields[i] = of(type.fields()[i].schema);
      if (is_oneof && !fields[i].is_null()) break;
    }
    return serde::Value::structure(std::move(fields));
  }

  std::int64_t now_ms = 0;
  std::size_t values = 0;
};

std::string protobuf_sample(const serde::ParsedSchema& schema, std::int64_t now_ms) {
  const auto model = schema.to_model();
  if (!model) return "{}";
  const auto encoder = schema.encoder(*model);
  std::string payload, text;
  const bool is_valid =
      encoder && (*encoder)->encode(ProtobufSampler{now_ms}.of(*model), payload) && schema.to_json(payload, text);
  return is_valid ? text : "{}";
}

}  // namespace

std::string sample_of(const serde::ParsedSchema& schema, std::int64_t now_ms) {
  if (schema.format() == serde::Format::protobuf) return protobuf_sample(schema, now_ms);
  if (schema.format() == serde::Format::avro)
    return avro_sample(static_cast<const serde::avro::AvroSchema&>(schema), now_ms);
  const auto& json_schema = static_cast<const serde::json_schema::JsonSchema&>(schema);
  return JsonSchemaSampler{json_schema, now_ms}.of(json_schema.root()).dump();
}

}  // namespace highwater::console
