#include <fmt/core.h>

#include <algorithm>

#include "serde/json_schema/compiled.h"
#include "serde/json_schema/value_key.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::json_schema {
namespace {

constexpr std::size_t max_validation_depth = 5 * max_depth;
constexpr std::int64_t base_steps = 1'000'000, steps_per_value = 1000;

std::int64_t count_values(const Json& json) {
  std::int64_t count = 1 + static_cast<std::int64_t>(json.text().size() / 256);
  for (const Json& item : json.items()) count += count_values(item);
  for (const auto& member : json.members()) count += count_values(member.value);
  return count;
}

Decimal measure_of(const Json& value) {
  if (value.is_number())
    return Decimal::parse(value.text())
        .value_or(Decimal::from_double(value.as_double().value_or(0)).value_or(Decimal()));
  if (!value.is_string()) return Decimal(static_cast<std::int64_t>(value.size()));
  return Decimal(std::ranges::count_if(value.text(), [](char byte) { return (byte & 0xc0) != 0x80; }));
}

class Validator {
 public:
  Validator(const Compiled& compiled, const Json& instance, Formats formats)
      : tracks_(compiled.has_unevaluated),
        formats_(formats),
        steps_left_(base_steps + steps_per_value * count_values(instance)) {}

  Result<void> run(const Subschema& schema, const Json& instance) {
    Result<void> result = check(schema, instance, nullptr);
    return fatal_ ? std::unexpected(*fatal_) : result;
  }

 private:
  // Which items or members of a value some keyword has looked at. Empty unless the schema has unevaluated* keywords.
  using Evaluated = std::vector<bool>;

  // Such an error counts even inside "not" or an alternative.
  std::unexpected<Error> give_up(std::string reason) {
    if (!fatal_) fatal_ = Error{Error::Kind::schema, std::move(reason)};
    return std::unexpected(Error{});
  }

  void spend(std::size_t steps) { steps_left_ -= static_cast<std::int64_t>(steps); }

  Result<void> check(const Subschema& schema, const Json& value, Evaluated* outer) {
    if (fatal_ || --steps_left_ < 0) return give_up("the schema has too many alternatives to check this record");
    if (depth_ > max_validation_depth) return give_up("the record is nested too deeply for this schema");
    const TypeSet types = types_of(value);
    if (schema.types == 0) return record_error("the schema does not allow a value here");
    if ((schema.types & types) == 0) return type_mismatch(describe_types(schema.types), describe_types(types));
    Evaluated seen(tracks_ ? value.size() : 0);
    ++depth_;
    Result<void> result = check_value(schema, value, types);
    if (result && value.is_array()) result = check_items(schema, value, seen);
    if (result && value.is_object()) result = check_members(schema, value, seen);
    if (result && value.is_object()) result = check_presence(schema, value, seen);
    if (result) result = check_in_place(schema, value, seen);
    if (result) result = check_unevaluated(schema, value, seen);
    --depth_;
    for (std::size_t i = 0; result && outer != nullptr && i < seen.size(); ++i)
      if (seen[i]) (*outer)[i] = true;
    return result;
  }

  Result<void> check_child(const Subschema* schema, const Json& parent, std::size_t index, Evaluated& seen) {
    if (schema == nullptr) return {};
    if (tracks_) seen[index] = true;
    auto result = check(*schema, parent.is_array() ? parent.at(index) : parent.members()[index].value, nullptr);
    if (result) return result;
    return parent.is_array() ? in_element(index, std::move(result.error()))
                             : in_field(parent.members()[index].key, std::move(result.error()));
  }

  bool matches(const Pattern& pattern, std::string_view text) {
    if (fatal_) return false;
    const auto found = pattern.search(text, steps_left_);
    if (!found) static_cast<void>(give_up(found.error().text));
    return found.value_or(false);
  }

  Result<void> check_value(const Subschema& schema, const Json& value, TypeSet types) {
    if (schema.allowed || schema.constant) {
      const std::string key = value_key(value);
      spend(key.size() / 64);
      if (schema.constant && key != *schema.constant)
        return record_error("the value does not equal the schema's \"const\"");
      if (schema.allowed && !schema.allowed->contains(key))
        return record_error("the value is not one of the enum values");
    }
    for (const Limit& limit : schema.limits) {
      if ((limit.applies_to & types) == 0) continue;
      spend(value.text().size() / 256);
      const auto order = measure_of(value) <=> limit.value;
      if (order == 0 ? limit.is_exclusive : (order > 0) == limit.is_upper)
        return record_error(fmt::format("it violates {} {}", limit.keyword, limit.value.to_java_string()));
    }
    if (schema.multiple_of && value.is_number() && measure_of(value).remainder(*schema.multiple_of) != Decimal())
      return record_error("the value is not a multiple of " + schema.multiple_of->to_java_string());
    if (schema.pattern != nullptr && value.is_string() && !matches(*schema.pattern, value.text()))
      return record_error("the value does not match the pattern " + (*schema.json)["pattern"].text().substr(0, 200));
    if (schema.format == nullptr || !value.is_string() || formats_ == Formats::ignored) return {};
    spend(value.text().size() / 64);
    if (!schema.format->accepts(value.text()))
      return record_error(fmt::format("the value does not have the format {}, such as {}", schema.format->name,
                                      schema.format->example));
    return {};
  }

  Result<void> check_items(const Subschema& schema, const Json& array, Evaluated& seen) {
    std::unordered_set<std::string> distinct;
    std::int64_t contained = 0;
    spend(array.size());
    for (std::size_t i = 0; i < array.size() && !fatal_; ++i) {
      const Subschema* item = i < schema.leading_items.size() ? schema.leading_items[i] : schema.other_items;
      if (auto result = check_child(item, array, i, seen); !result) return result;
      if (schema.has_unique_items && !distinct.insert(value_key(array.at(i))).second)
        return in_element(i, {.text = "the item repeats an earlier item, which uniqueItems forbids"});
      if (schema.contains == nullptr || !check(*schema.contains, array.at(i), nullptr)) continue;
      ++contained;
      if (tracks_) seen[i] = true;
    }
    if (schema.contains != nullptr &&
        (contained < schema.min_contains || contained > schema.max_contains.value_or(contained)))
      return record_error(fmt::format("{} items match \"contains\", which is too {}", contained,
                                      contained < schema.min_contains ? "few" : "many"));
    return {};
  }

  Result<void> check_members(const Subschema& schema, const Json& object, Evaluated& seen) {
    spend(object.size());
    for (std::size_t i = 0; i < object.size() && steps_left_ >= 0; ++i) {
      const std::string& name = object.members()[i].key;
      if (schema.property_names != nullptr && !check(*schema.property_names, Json(name), nullptr))
        return in_field(name, {.text = "the name does not match propertyNames"});
      const auto declared = schema.properties.find(name);
      bool is_declared = declared != schema.properties.end();
      if (auto result = check_child(is_declared ? declared->second : nullptr, object, i, seen); !result) return result;
      for (const auto& [pattern, property] : schema.pattern_properties) {
        if (!matches(*pattern, name)) continue;
        is_declared = true;
        if (auto result = check_child(property, object, i, seen); !result) return result;
      }
      if (auto result = check_child(is_declared ? nullptr : schema.other_properties, object, i, seen); !result)
        return result;
    }
    return steps_left_ < 0 ? check(schema, object, nullptr) : Result<void>();
  }

  Result<void> check_presence(const Subschema& schema, const Json& object, Evaluated& seen) {
    std::unordered_set<std::string_view> names;
    if (object.size() > 16 &&
        schema.required.size() + schema.dependent_required.size() + schema.dependent_schemas.size() > 0)
      for (const auto& member : object.members()) names.insert(member.key);
    const auto has = [&](std::string_view name) {
      spend(1);
      return names.empty() ? object.contains(name) : names.contains(name);
    };
    for (const Json& name : schema.required)
      if (!has(name.text())) return in_field(name.text(), {.text = "it is required but missing"});
    for (const auto& [trigger, required] : schema.dependent_required) {
      for (const Json& name : has(trigger) ? required : std::span<const Json>())
        if (!has(name.text()))
          return in_field(name.text(),
                          {.text = fmt::format("it is required when {} is present, but is missing", trigger)});
    }
    for (const auto& [trigger, dependent] : schema.dependent_schemas)
      if (auto result = has(trigger) ? check(*dependent, object, &seen) : Result<void>(); !result) return result;
    return {};
  }

  Result<void> check_in_place(const Subschema& schema, const Json& value, Evaluated& seen) {
    if (auto result = schema.target != nullptr ? check(*schema.target, value, &seen) : Result<void>(); !result)
      return result;
    for (const Subschema* part : schema.all_of)
      if (auto result = check(*part, value, &seen); !result) return result;
    for (const Subschema::List* list : {&schema.any_of, &schema.one_of})
      if (auto result = list->empty() ? Result<void>() : check_alternatives(schema, *list, value, seen); !result)
        return result;
    if (schema.negated != nullptr && check(*schema.negated, value, nullptr))
      return record_error("the value matches the schema under \"not\", which forbids it");
    if (schema.condition == nullptr) return {};
    const Subschema* consequence = check(*schema.condition, value, &seen) ? schema.then : schema.otherwise;
    return consequence != nullptr ? check(*consequence, value, &seen) : Result<void>();
  }

  Result<void> check_alternatives(const Subschema& schema, const Subschema::List& list, const Json& value,
                                  Evaluated& seen) {
    const bool is_exclusive = &list == &schema.one_of;
    const TypeSet types = types_of(value);
    TypeSet offered = 0;
    std::size_t matched = 0, candidates = 0;
    Result<void> nearest;
    spend(list.size() / 16);
    for (const Subschema* alternative : list) {
      const TypeSet accepted =
          alternative->target != nullptr ? alternative->types & alternative->target->types : alternative->types;
      offered |= accepted;
      if ((accepted & types) == 0) continue;
      ++candidates;
      nearest = check(*alternative, value, &seen);
      if (nearest && ++matched == 1 && !is_exclusive && !tracks_) break;
    }
    if (matched > 1 && is_exclusive) return record_error("the value matches more than one alternative of oneOf");
    if (matched > 0) return {};
    if (candidates == 0) return type_mismatch(describe_types(offered), describe_types(types));
    return candidates == 1
               ? nearest
               : record_error(fmt::format("the value matches no alternative of {}", is_exclusive ? "oneOf" : "anyOf"));
  }

  Result<void> check_unevaluated(const Subschema& schema, const Json& value, Evaluated& seen) {
    const Subschema* rest = value.is_array() ? schema.unevaluated_items : schema.unevaluated_properties;
    for (std::size_t i = 0; i < seen.size(); ++i)
      if (auto result = check_child(seen[i] ? nullptr : rest, value, i, seen); !result) return result;
    return {};
  }

  bool tracks_;
  Formats formats_;
  std::int64_t steps_left_;
  std::size_t depth_ = 0;
  std::optional<Error> fatal_;
};

}  // namespace

TypeSet types_of(const Json& value) {
  if (value.is_number()) {
    if (value.text().find_first_of(".eE") == std::string::npos) return integer_type | number_type;
    const auto exact = Decimal::parse(value.text());
    return exact && exact->without_trailing_zeros().scale() <= 0 ? integer_type | number_type : number_type;
  }
  if (value.is_string()) return string_type;
  if (value.is_object()) return object_type;
  return value.is_array() ? array_type : value.is_bool() ? boolean_type : null_type;
}

std::string describe_types(TypeSet types) {
  if ((types & number_type) != 0) types &= all_types - integer_type;
  std::string text;
  for (std::size_t bit = std::size(type_names); bit-- > 0;)
    if ((types >> bit & 1) != 0) text.append(text.empty() ? "" : " or ").append(type_names[bit]);
  return text.empty() ? "no value" : text;
}

Result<void> validate(const Compiled& compiled, const Subschema& schema, const Json& instance, Formats formats) {
  return Validator(compiled, instance, formats).run(schema, instance);
}

}  // namespace highwater::serde::json_schema
