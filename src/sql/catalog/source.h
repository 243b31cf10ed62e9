// The definition of a stream or table: its columns, and how they are stored in its topic.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "sql/syntax/statement.h"
#include "sql/types/type.h"

namespace highwater::sql {

inline constexpr std::size_t max_columns = 4096;

enum class FormatKind : std::uint8_t { none, kafka, delimited, json, json_sr, avro, protobuf, protobuf_nosr };

std::string format_name(FormatKind kind);
SqlResult<FormatKind> parse_format(std::string_view name, Position position = {});
bool uses_registry(FormatKind kind);
bool is_protobuf(FormatKind kind);
// Whether the format can store a single column both with and without a record around it.
bool has_optional_wrapping(FormatKind kind);

// The format of a key or of a value.
struct DataFormat {
  FormatKind kind = FormatKind::kafka;
  bool unwrapped = false;  // the only column is stored without a record around it
  char delimiter = ',';
  std::string schema_name;                // *_SCHEMA_FULL_NAME
  std::string nullable_representation;    // OPTIONAL, WRAPPER or empty
  std::optional<std::int32_t> schema_id;  // the registered schema that records are written with

  bool operator==(const DataFormat&) const = default;
};

// How the database computes a column that it does not send.
struct Generation {
  std::string expression = {};  // in PostgreSQL's syntax, with a cast to the column's type; empty if there is none
  std::size_t place = 0;        // among the database's columns; it is not stored
};

struct Column {
  std::string name;
  Type type;
  ColumnRole role = ColumnRole::value;  // never primary_key: a table's keys are `key` too
  std::string header_key;
  Generation generation = {};
  std::string id = {};  // of a captured column: see cdc::column_id(). If it is empty, events go by the name
};
using Columns = std::vector<Column>;

// Whether these are one column of a captured table, whatever its names.
bool is_same_column(const Column& first, const Column& second);
// Returns the same column among `columns`, or null. A column without an id is also found by its name.
const Column* find_successor(const Column& column, const Columns& columns);

Columns with_role(const Columns& columns, ColumnRole role);
// That of the database from which they come, or nothing.
std::string default_collation(const Columns& columns);
// "`ID` INTEGER KEY, `NAME` STRING"
std::string schema_text(std::span<const Column> columns);
// The inverse of schema_text(), without custom types.
SqlResult<Columns> parse_schema(std::string_view text);

bool is_window_bound(std::string_view name);
// ROWTIME, ROWPARTITION, ROWOFFSET and the window bounds.
bool is_system_column(std::string_view name);

SqlResult<WindowKind> parse_window_kind(std::string_view name, Position position = {});

struct SourceWindow {
  WindowKind kind = WindowKind::tumbling;
  std::int64_t size = 0;  // in milliseconds; 0 for sessions

  bool operator==(const SourceWindow&) const = default;
};

enum class RecordPart : std::uint8_t { key, value };

// How the records of a result relate to event time, if its inputs are in order. A later value is worse.
enum class RowOrder : std::uint8_t {
  by_time,    // they may be delayed, but none overtakes another
  scattered,  // each has its right timestamp, in any order within the delay
  merged,     // a version of a table may have taken the timestamp of a later one
};

struct Source {
  std::string name;
  SourceKind kind = SourceKind::stream;
  Columns columns;
  std::string topic;
  std::int32_t partitions = 1;  // when the source was created
  DataFormat key_format;
  DataFormat value_format;
  std::optional<SourceWindow> window;
  std::string timestamp_column;
  std::string timestamp_format;
  bool read_only = false;
  bool derived = false;       // created AS SELECT
  bool is_view = false;       // created as a MATERIALIZED VIEW
  bool has_envelope = false;  // its records are change events, and its columns those of their rows
  bool skips_errors = false;  // ON_ERROR='SKIP'
  // Of a view: the columns that it has selected, in that order. Its topic has the key first, which may be generated.
  // Of a captured table: its first columns, in the database's order. Their case may differ; see spelling().
  std::optional<std::vector<std::string>> shown;
  // Of a captured table whose columns were inferred: those of the database that its events lack.
  std::vector<std::string> absent = {};
  // Of a captured table: the database's columns, also undeclared ones, in the last definition that it has followed.
  Columns described = {};
  std::int64_t described_ms = 0;  // the time of that definition; without one, of its declaration
  std::string statement;
  // These follow from the query of a derived source, in milliseconds.
  std::optional<std::int64_t> window_lifetime;  // see Plan
  std::int64_t disorder = 0;                    // see streams::Graph::disorder()
  RowOrder order = RowOrder::by_time;
  bool skips_versions = false;         // its topic may lack versions of a row, because no lookup had asked for them
  std::set<std::string> time_columns;  // of a stream: its queries write the record's timestamp there
  bool is_final = false;               // a table whose rows are written once
  bool is_system = false;              // a table of PostgreSQL's catalog. It has no topic and no key

  const Column* find(std::string_view column) const;
  Columns columns_of(RecordPart part) const;
  const DataFormat& format_of(RecordPart part) const { return part == RecordPart::key ? key_format : value_format; }
  DataFormat& format_of(RecordPart part) { return part == RecordPart::key ? key_format : value_format; }
  std::string subject(RecordPart part) const { return topic + (part == RecordPart::key ? "-key" : "-value"); }
  // Whether a row whose only key column is NULL has a record key, such as {"K":null}.
  bool holds_null_key() const {
    return is_view && kind == SourceKind::table && has_optional_wrapping(key_format.kind) && !key_format.unwrapped;
  }
  bool has_own_star() const { return shown && !window && !has_envelope; }
  // What `*` selects: the shown columns, and otherwise the key and then the rest.
  Columns star_columns() const;
  // Inferred columns are in upper case. PostgreSQL's clients and views see a captured one as its database spells it.
  std::string spelling(const std::string& column) const;
  // What a query can name: ROWTIME, ROWPARTITION, ROWOFFSET, the window bounds if any, then the declared columns.
  Columns readable_columns() const;
};
using SourcePtr = std::shared_ptr<const Source>;

// The error for a use of such a column.
std::string absent_column_text(const Source& table, std::string_view column);

// As stored in the command topic, without `statement` and what follows from it.
Json source_to_json(const Source& source);
SqlResult<Source> source_from_json(const Json& json);

}  // namespace highwater::sql
