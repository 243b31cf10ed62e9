// Decodes change events in Debezium's format: with a registry, as JSON with Connect's schemas, or as plain JSON.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "serde/cdc/event.h"
#include "serde/cdc/table_definition.h"
#include "sql/formats/topic_format.h"

namespace highwater::sql {

// Whether it has captured intervals as numbers of microseconds.
bool is_interval_length(const Type& type);

// What a column of a table with an envelope has if its value fails.
enum class FailedValues : bool { null, marked };

// A value is a Row of `decoded`, followed by its ChangeFacts. The columns are those of the new row if the source
// has_envelope, and otherwise those of the event. It cannot encode.
streams::Format change_event_format(const Source& source, const RegistryPtr& registry, const Columns& decoded,
                                    FailedValues failed = FailedValues::null);

// The source's columns with the database types that the event shows, and then, without a type, those that the
// connector cannot send. Nothing if it is no change event.
std::optional<Columns> columns_as_captured(const Source& source, const RegistryPtr& registry, std::string_view value,
                                           std::span<const streams::Header> headers);
// The same from the schema of the events.
std::optional<Columns> columns_as_captured(const Source& source, const serde::Schema& envelope);
// The same for these columns, from what their source states.
Columns columns_as_described(Columns columns, const cdc::TableDefinition& table);

// The name of a key column that would round this key, or nothing.
std::string column_that_rounds(const Source& source, const RegistryPtr& registry, std::string_view key,
                               std::span<const streams::Header> headers);

// The names of the fields in a record's value, or in the row of a change event. Empty if it has none or is unreadable.
std::vector<std::string> written_field_names(const Source& source, const RegistryPtr& registry, std::string_view value,
                                             std::span<const streams::Header> headers);

struct ChangeFacts {
  cdc::Operation operation = cdc::Operation::remove;
  serde::Value key_change;  // bytes that only the delete and the create of one update of a key share; else null
  serde::Value problem;     // why a column is NULL although the event has a value; else null

  // Null is a tombstone.
  static ChangeFacts of(const void* value);
};

// Of a value of a table without a key, which has the old row before its ChangeFacts.
struct KeylessChange {
  std::span<const serde::Value> after;
  const serde::Value& before;  // a struct; null for an insert, and unavailable if the event lacks it

  static KeylessChange of(const void* value);
};

// Whether it stands for a value that an update has left unchanged, and that the database did not send.
bool is_unavailable(const serde::Value& value);

// For FailedValues::marked.
serde::Value failed_value(std::string_view cause);
std::optional<std::string_view> cause_of_failed(const serde::Value& value);

// Replaces Debezium's times and numbers by the types that they mean.
serde::Schema with_logical_types(const serde::Schema& schema);

std::optional<std::string_view> find_header(std::span<const streams::Header> headers, std::string_view name);

}  // namespace highwater::sql
