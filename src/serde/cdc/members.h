// A struct with its schema, or a map with text keys, as a list of named members. JSON without a schema has such maps.
#pragma once

#include <highwater/serde/schema.h>

#include <cstddef>
#include <optional>
#include <string_view>

namespace highwater::cdc {

using serde::Schema;
using serde::Type;
using serde::TypedValue;
using serde::Value;

struct Member {
  std::string_view name;
  const Value& value;
  const Schema& schema;
};

bool has_members(const Value& value, const Schema& schema);
Member member_of(const Value& value, const Schema& schema, std::size_t index);
// Of items()[index] of an array or map. None if `schema` is none.
const Schema& item_schema(const Schema& schema, std::size_t index);

// By a path such as "source.table". Nothing if the value lacks it; the result may be null.
std::optional<TypedValue> find_member(const Value& value, const Schema& schema, std::string_view path);
// By its exact name. Null, without a schema, if the parent lacks it.
TypedValue member_named(const TypedValue& parent, std::string_view name);

}  // namespace highwater::cdc
