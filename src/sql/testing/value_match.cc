#include "sql/testing/value_match.h"

#include <highwater/serde/codec.h>

#include <algorithm>
#include <cmath>
#include <map>

#include "common/foundation/crypto/base64.h"

namespace highwater::sql {
namespace {

constexpr double double_tolerance = 1e-6;

bool object_matches(const Json& expected, const Value& actual, const serde::Schema& schema,
                    const MatchOptions& options) {
  if (!expected.is_object() || expected.size() != actual.size()) return false;
  std::map<std::string, serde::TypedValue> unmatched;
  for (std::size_t i = 0; i < actual.size(); ++i) {
    if (actual.type() == serde::Type::structure) {
      unmatched[schema.fields()[i].name] = {schema.fields()[i].schema, actual[i]};
    } else {
      const Value& key = actual.key(i);
      unmatched[key.type() == serde::Type::string ? std::string(key.as_string()) : serde::to_json(key)] = {
          schema ? schema.value() : schema, actual.value(i)};
    }
  }
  for (const Json::Member& member : expected.members()) {
    const auto found = unmatched.extract(unmatched.contains(member.key) ? member.key : upper_case(member.key));
    if (!found || !value_matches(member.value, found.mapped().value, found.mapped().schema, options)) return false;
  }
  return true;
}

bool number_matches(const Json& expected, const Value& actual, const MatchOptions& options) {
  const bool decimal = actual.type() == serde::Type::decimal;
  if (serde::is_float(actual.type()) || (decimal && !options.exact_decimals)) {
    const double got = actual.as_double();
    if (!std::isfinite(got)) return expected.text() == serde::double_text(got);
    const auto wanted = serde::parse_double(expected.text());
    return wanted && std::abs(*wanted - got) <= double_tolerance;
  }
  const auto wanted = serde::Decimal::parse(expected.text());
  if (!wanted) return false;
  if (!decimal) return expected.is_number() ? wanted->to_int() == actual.as_int() : false;
  // 1.0E12 has no digit after the point either, and is shown as 1000000000000.
  return *wanted == actual.as_decimal() && std::max(wanted->scale(), 0) == std::max(actual.as_decimal().scale(), 0);
}

}  // namespace

bool value_matches(const Json& expected, const Value& actual, const serde::Schema& schema,
                   const MatchOptions& options) {
  const serde::Type type = actual.type();
  if (type == serde::Type::null) return expected.is_null();
  if (type == serde::Type::boolean) return expected.as_bool() == actual.as_bool();
  if (type == serde::Type::string) {
    const bool is_line = options.format == FormatKind::delimited && (expected.is_number() || expected.is_bool());
    return (expected.is_string() || is_line) && expected.text() == actual.as_string();
  }
  if (type == serde::Type::bytes) {
    if (expected.is_null())
      return actual.as_string().empty() && (options.format == FormatKind::avro || is_protobuf(options.format));
    return expected.as_string() == crypto::encode_base64(actual.as_string());
  }
  if (type == serde::Type::array) {
    return expected.is_array() &&
           std::ranges::equal(expected.items(), actual.items(), [&](const Json& wanted, const Value& item) {
             return value_matches(wanted, item, schema ? schema.element() : schema, options);
           });
  }
  return serde::is_container(type) ? object_matches(expected, actual, schema, options)
                                   : number_matches(expected, actual, options);
}

}  // namespace highwater::sql
