// Values and rows in PostgreSQL's text and binary formats.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/pgwire/types.h"
#include "sql/types/postgres_time.h"

namespace highwater::sql::pg {

enum class Format : std::uint8_t { text, binary };

// Binary dates and timestamps count from 2000-01-01.
inline constexpr std::int64_t epoch_days = 10'957;

// `value` is not NULL. A json value is a string, and so is a regclass in the text format. `zone` is the session's.
PgResult<void> encode_value(std::string& out, const Value& value, Oid type, Format format, const TimeZone& zone = {});
// The result has kind_of(type). A timestamp with microseconds is a precise time, and a time of day is rounded down to
// milliseconds. Arrays have one dimension.
PgResult<Value> decode_value(std::string_view bytes, Oid type, Format format, const TimeZone& zone = {});
// For a date or timestamp, which decode_value() then refuses: 1 for infinity and -1 for -infinity. Otherwise 0.
int sign_of_infinite_time(std::string_view bytes, Oid type, Format format);

struct PgColumn {
  std::string name;
  Oid type = oids::text;
  std::int32_t modifier = -1;
  Type source = {};  // the engine's type, which has the field names for json
  Format format = Format::text;
  TimeZone zone = {};
};

// No format means text, and one applies to all columns.
PgResult<void> set_formats(std::span<PgColumn> columns, std::span<const Format> formats);
void append_row_description(std::string& out, std::span<const PgColumn> columns);
// The names, types and formats in the body of one.
std::vector<PgColumn> read_row_description(std::string_view body);
// Appends nothing if it fails.
PgResult<void> append_data_row(std::string& out, std::span<const PgColumn> columns, std::span<const Value> row);

}  // namespace highwater::sql::pg
