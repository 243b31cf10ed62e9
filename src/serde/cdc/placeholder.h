// What stands for a TOAST value that an update left unchanged, and that PostgreSQL therefore did not send. The source
// writes it, and a copy keeps the value that it has.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "serde/cdc/members.h"

namespace highwater::cdc {

inline constexpr char default_placeholder[] = "__debezium_unavailable_value";

// The form of `placeholder` in a field of this schema; see docs/dev/formats/connectors.md. It equals Debezium's
// (UnchangedToastedPlaceholder) where that has one. Null for the types that are never stored out of line.
Value unavailable_value(const Schema& schema, std::string_view placeholder);
// For an hstore that is sent as JSON, whose schema is that of any JSON.
Value unavailable_hstore(std::string_view placeholder);
// All that a field of this schema may have, also from older releases.
std::vector<Value> unavailable_forms(const Schema& schema, std::string_view placeholder);

// Finds them in rows as the source wrote them, with or without a schema.
class Placeholders {
 public:
  // An empty text finds none.
  explicit Placeholders(const std::string& text = default_placeholder);
  // The indexes of such members, in ascending order.
  std::vector<std::size_t> find(const TypedValue& row);

 private:
  std::string text_;
  std::vector<Value> untyped_;  // its forms in JSON without a schema
  Schema schema_;
  std::vector<std::vector<Value>> typed_;  // for the fields of schema_
};

}  // namespace highwater::cdc
