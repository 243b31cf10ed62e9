// What a change event in Debezium's format does to a copy of its table. All functions also take JSON without a schema.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/foundation/base/result.h"
#include "serde/cdc/members.h"

namespace highwater::cdc {

enum class Operation : std::uint8_t {
  upsert,    // a create, an update, or a row of a snapshot. Any of them may be repeated
  remove,    // a delete or a tombstone
  truncate,  // it has no key; see truncate_boundary()
};

struct Event {
  Operation operation = Operation::upsert;
  TypedValue row;                     // of a delete, the old one, which may be null or have only the key
  TypedValue before;                  // of an update; it may be null
  bool may_have_placeholders = true;  // in `row`; see placeholder.h
};

constexpr bool is_envelope_name(std::string_view schema_name) { return schema_name.ends_with(".Envelope"); }
// Whether the schema is that of a change event or of its row, in which null is a value and not a missing one.
constexpr bool is_captured_schema(std::string_view name) { return is_envelope_name(name) || name.ends_with(".Value"); }
// By its name or, since a transform may have changed that, by its members.
bool is_envelope(const TypedValue& value);

// The letter in an envelope's `op`: c, r, u, d or t. Zero if it has none.
char operation_code(const TypedValue& envelope);

// An update of the key is a delete and a create. That create has old_key_header, and its unchanged values are those of
// the deleted row.
enum class Key : std::uint8_t { same, changed };

// Also takes a tombstone.
Result<Event> read_envelope(const TypedValue& envelope, Key key);
// For a row that a transform has taken from its envelope. `code` is the text of the field that the transform has added,
// such as __op, __deleted or _cdc.op; empty without one.
Event read_row(const TypedValue& row, std::string_view code, Key key);

}  // namespace highwater::cdc
