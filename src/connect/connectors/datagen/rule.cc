#include "connect/connectors/datagen/rule.h"

#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <limits>

#include "common/foundation/base/try.h"
#include "serde/avro/defaults.h"

namespace highwater::connect::datagen {
namespace {

using serde::avro::Kind;
using serde::avro::Node;
using Wide = __int128_t;

constexpr std::string_view uuid_regex = "[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}";

bool is_real(const Node& type) { return type.kind == Kind::float32 || type.kind == Kind::float64; }
bool is_whole(const Node& type) { return type.kind == Kind::int32 || type.kind == Kind::int64; }
bool is_decimal(const Node& type) { return type.value_type == serde::Type::decimal; }

bool applies(std::string_view name, const Node& type) {
  const bool is_string = type.kind == Kind::string;
  if (name == "range") return is_whole(type) || is_real(type) || is_decimal(type);
  if (name == "iteration") return is_whole(type) || is_real(type) || is_string || type.kind == Kind::boolean;
  if (name == "length") return is_string || type.item != nullptr || (type.kind == Kind::bytes && !is_decimal(type));
  if (name == "regex" || name == "prefix" || name == "suffix") return is_string;
  return name == "options" || (name == "odds" && type.kind == Kind::boolean) ||
         (name == "keys" && type.kind == Kind::map);
}

// Decimals are limited to 18 digits.
Interval<Wide> limits_of(const Node& type) {
  if (is_decimal(type)) {
    Wide limit = 1;
    for (int digit = 0; digit < std::min(type.scalar.precision(), 18); ++digit) limit *= 10;
    return {1 - limit, limit};
  }
  if (type.temporal_type == serde::Type::time) return {0, Wide{86'400'000} * type.units_per_millisecond};
  if (type.kind == Kind::int32 && type.value_type == serde::Type::int8) return {INT8_MIN, INT8_MAX + 1};
  if (type.kind == Kind::int32 && type.value_type == serde::Type::int16) return {INT16_MIN, INT16_MAX + 1};
  if (type.kind == Kind::int32) return {INT32_MIN, Wide{INT32_MAX} + 1};
  return {INT64_MIN, Wide{INT64_MAX} + 1};
}

// Without a range, dates and timestamps lie between 1970 and 2033, where every target can store them.
Interval<Wide> usual_values_of(const Node& type) {
  if (type.temporal_type == serde::Type::date) return {0, 23'000};
  if (type.temporal_type == serde::Type::timestamp) return {0, Wide{2'000'000'000'000} * type.units_per_millisecond};
  return limits_of(type);
}

// A decimal's value is scaled to an integer. A fraction that is left is rounded up, which suits both ends of a range.
Result<Wide> whole_member(const Json& object, std::string_view name, Wide fallback, int scale = 0) {
  if (!object.contains(name)) return fallback;
  auto number = object[name].is_number() ? serde::Decimal::parse(object[name].text()) : std::nullopt;
  if (number) number = (*number * serde::Decimal(1, -scale)).with_scale(0, serde::Rounding::ceiling);
  const auto value = number ? number->to_int() : std::nullopt;
  if (!value) return failure(fmt::format("{} must be a number of at most 64 bits", name));
  return *value;
}

Result<double> real_member(const Json& object, std::string_view name, double fallback) {
  if (!object.contains(name)) return fallback;
  if (const auto number = object[name].as_double()) return *number;
  return failure(fmt::format("{} must be a number", name));
}

Result<void> read_range(const Node& type, const Json& range, Rule& rule) {
  if (!range.contains("min") && !range.contains("max")) return failure("\"range\" must have \"min\" or \"max\"");
  if (is_real(type)) {
    const double limit =
        type.kind == Kind::float32 ? double{std::numeric_limits<float>::max()} : std::numeric_limits<double>::max();
    HW_ASSIGN(rule.reals.min, real_member(range, "min", -limit));
    HW_ASSIGN(rule.reals.max, real_member(range, "max", limit));
    if (rule.reals.min < -limit || rule.reals.max > limit)
      return failure("\"range\" exceeds the limits of the field's type");
  } else {
    const Interval<Wide> limits = limits_of(type);
    const int scale = is_decimal(type) ? type.scalar.scale() : 0;
    HW_ASSIGN(rule.integers.min, whole_member(range, "min", limits.min, scale));
    HW_ASSIGN(rule.integers.max, whole_member(range, "max", limits.max, scale));
    if (rule.integers.min < limits.min || rule.integers.max > limits.max)
      return failure("\"range\" exceeds the limits of the field's type");
  }
  if (rule.reals.min >= rule.reals.max || rule.integers.min >= rule.integers.max)
    return failure("in \"range\", \"min\" must be less than \"max\"");
  return {};
}

// All values lie strictly between `below` and `above`, which also stand for a missing `restart`.
template <class Number, class Read>
Result<Iteration<Number>> read_steps(const Json& iteration, Number below, Number above, Read read) {
  HW_ASSIGN(const Number start, read("start", 0));
  HW_ASSIGN(const Number initial, read("initial", start));
  HW_ASSIGN(const Number given_restart, read("restart", above));
  HW_ASSIGN(const Number step, read("step", given_restart > start ? 1 : -1));
  const Number restart = iteration.contains("restart") || step > 0 ? given_restart : below;
  if (start <= below || start >= above || restart < below || restart > above)
    return failure("\"iteration\" exceeds the limits of the field's type");
  if (step == 0 || restart == start || (restart > start) != (step > 0))
    return failure("in \"iteration\", \"step\" must lead from \"start\" towards \"restart\"");
  if (step > 0 ? initial < start || initial >= restart : initial > start || initial <= restart)
    return failure("in \"iteration\", \"initial\" must be between \"start\" and \"restart\"");
  return Iteration<Number>{start, initial - start, step, restart - start};
}

Result<void> read_iteration(const Node& type, const Json& iteration, Rule& rule) {
  if (!iteration.contains("start")) return failure("iteration needs a start");
  if (type.kind == Kind::boolean) {
    const auto start = iteration["start"].as_bool();
    if (!start) return failure("in \"iteration\", \"start\" must be true or false for this type");
    rule.counting = {0, *start ? 1 : 0, 1, 2};
  } else if (is_real(type)) {
    const auto read = [&](std::string_view name, double fallback) { return real_member(iteration, name, fallback); };
    const double limit = type.kind == Kind::float32 ? double{std::numeric_limits<float>::max()} : 1e300;
    HW_ASSIGN(rule.real_counting, read_steps<double>(iteration, -limit, limit, read));
  } else {
    const auto read = [&](std::string_view name, Wide fallback) { return whole_member(iteration, name, fallback); };
    HW_ASSIGN(rule.counting, read_steps<Wide>(iteration, limits_of(type).min - 1, limits_of(type).max, read));
  }
  return {};
}

// Beside a regex, a single number is a minimum.
Result<void> read_length(const Json& length, Rule& rule) {
  std::int64_t min = (length.is_object() ? length["min"] : length).as_int().value_or(-1);
  if (length.contains("max") && !length.contains("min")) min = 0;
  if (min < 0 || min > max_length) return failure(fmt::format("length must be from 0 to {}", max_length));
  std::int64_t max = min + (length.is_object() ? 16 : 1);
  if (rule.pattern) max = max_length + 1;
  if (length.contains("max")) max = length["max"].as_int().value_or(-1);
  if (max <= min || max > max_length + 16)
    return failure(fmt::format("in \"length\", \"max\" must be greater than \"min\" and at most {}", max_length));
  rule.length = {min, max};
  return {};
}

// An option is written like a default, so it is encoded as one.
Result<void> read_options(const Node& type, const Json& options, Rule& rule) {
  if (options.is_object()) return failure("options cannot come from a file; list them in the schema");
  if (options.items().empty()) return failure("\"options\" must be a non-empty list");
  std::deque<Node> holder(1);
  for (const Json& option : options.items())
    holder[0].fields.push_back({.name = "options", .type = &type, .default_json = option});
  if (!serde::avro::encode_defaults(holder))
    return failure("the values in the \"options\" list are too large to encode; use fewer or smaller values");
  for (const serde::avro::RecordField& field : holder[0].fields) {
    if (!field.default_bytes)
      return failure(fmt::format("option {} is not a value of type {}", rule.options.size() + 1, type.full_name));
    rule.options.push_back(type.kind == Kind::string ? field.default_json->text() : *field.default_bytes);
  }
  return {};
}

Result<void> read_text_annotations(const Json& annotations, Rule& rule) {
  for (const char* name : {"regex", "prefix", "suffix"}) {
    if (annotations.contains(name) && !annotations[name].is_string())
      return failure(fmt::format("{} must be a string", name));
  }
  rule.prefix = annotations["prefix"].text();
  rule.suffix = annotations["suffix"].text();
  if (annotations.contains("regex")) {
    HW_ASSIGN(rule.pattern, TextPattern::compile(annotations["regex"].text()));
  }
  return {};
}

}  // namespace

Result<Rule> read_rule(const Node& type, const Json& annotations, std::vector<std::string>& ignored) {
  if (!annotations.is_null() && !annotations.is_object()) return failure("arg.properties must be an object");
  Json used = Json::object();
  for (const auto& [name, value] : annotations.members()) {
    const bool shapes = name == "prefix" || name == "suffix" || name == "options";
    const bool is_overridden =
        !shapes && (annotations.contains("options") || (name != "iteration" && annotations.contains("iteration")));
    if (applies(name, type) && !is_overridden) {
      used.add(name, value);
    } else {
      ignored.push_back(name);
    }
  }
  if (type.kind == Kind::string && type.attributes["logicalType"].text() == "uuid" && used.size() == 0)
    used.add("regex", uuid_regex);
  Rule rule{.integers = usual_values_of(type)};
  HW_TRY(read_text_annotations(used, rule));
  if (used.contains("options")) HW_TRY(read_options(type, used["options"], rule));
  if (used.contains("range")) HW_TRY(read_range(type, used["range"], rule));
  if (used.contains("iteration")) HW_TRY(read_iteration(type, used["iteration"], rule));
  if (used.contains("length")) HW_TRY(read_length(used["length"], rule));
  HW_ASSIGN(rule.odds, real_member(used, "odds", rule.odds));
  if (rule.odds < 0 || rule.odds > 1) return failure("odds must be from 0 to 1");
  if (type.kind == Kind::map) {
    HW_ASSIGN(Rule keys, read_rule({.kind = Kind::string, .full_name = "string"}, used["keys"], ignored));
    rule.keys = std::make_shared<Rule>(std::move(keys));
  }
  return rule;
}

}  // namespace highwater::connect::datagen
