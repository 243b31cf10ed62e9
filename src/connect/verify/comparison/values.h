// Brings the values of a source column and of its copy into one text, whatever their types. It shares no conversion
// with the connectors, so that their faults show as differences. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "serde/datetime/time_zone.h"

namespace highwater::connect::comparison {

// A value as its server prints it, with times in UTC. Nothing for null.
using Cell = std::optional<std::string_view>;

enum class Kind : std::uint8_t {
  boolean,
  integer,
  decimal,
  float32,
  float64,
  text,
  padded_text,  // trailing spaces do not count
  uuid,
  json,
  bytes,  // the cell has the bytes themselves; in an array, \x and hexadecimal digits
  bits,   // binary digits
  date,
  time,
  zoned_time,
  interval,  // in ISO 8601
  timestamp,
  instant,
  geometry,  // in MySQL the stored bytes, and otherwise a text that geometry.h lists
  other,
};

enum class Server : std::uint8_t { other, postgres, mysql, search };

struct ColumnType {
  Kind kind = Kind::other;
  std::string name;       // the server's
  bool is_array = false;  // of `kind`, in PostgreSQL's syntax
  bool is_required = false;
  bool has_zero_dates = false;
  int digits = 6;  // of a fraction of a second
  Server server = Server::other;
};

enum class Encoding : std::uint8_t { none, base64, base64_url, hex };
enum class TimeUnit : std::uint8_t { by_digits, milliseconds, microseconds, nanoseconds };

// What the settings of a pipeline do to a column on purpose.
struct Conversion {
  bool makes_doubles = false;  // of decimals
  Encoding encoding = Encoding::none;
  TimeUnit time_unit = TimeUnit::by_digits;  // of times that arrive as numbers. Milliseconds also cut off digits
  TimeUnit timestamp_unit = TimeUnit::by_digits;
  bool cuts_instants = false;      // to milliseconds
  datetime::TimeZone source_zone;  // in which the source reads a timestamp without a zone
  datetime::TimeZone copy_zone;    // in which the sink writes one
  bool shifts_timestamps = false;  // into copy_zone; the next is the same for instants
  bool shifts_instants = false;
  std::size_t max_length = SIZE_MAX;  // in characters or bytes
};

enum class Form : std::uint8_t {
  text,
  trimmed,
  lower_case,
  number,
  float32,
  float64,
  json,
  bytes,
  bits,
  bits_of_bytes,
  bits_of_number,
  date,
  time,
  timestamp,
  zoned_time,
  interval,
  geometry,
  stored_geometry,
};

// How the cells of one end become the common text.
struct Rule {
  enum class List : std::uint8_t { none, array, json };
  enum class Zero : std::uint8_t { none, null, epoch };

  Form form = Form::text;
  List list = List::none;
  Zero zero_dates = Zero::none;
  Encoding encoding = Encoding::none;
  std::int64_t unit_ns = 0;  // if the cell is a number of these instead of a date or time
  bool cuts_to_milliseconds = false;
  std::size_t max_length = SIZE_MAX;
  std::optional<datetime::TimeZone> from_zone, to_zone;

  // Equal for equal rules.
  std::string signature() const;
  // Whether the common text is a literal of the cell's value.
  bool keeps_value() const;
  // The result points into `cell` or `buffer`. A cell that does not fit the form stays as it is.
  Cell apply(Cell cell, std::string& buffer) const;
};

struct Rules {
  Rule source, copy;
  bool is_certain = true;    // otherwise the types have no known correspondence, and their texts are compared
  bool can_look_up = false;  // at both ends, with the common text as a literal
};

Rules rules_for(const ColumnType& source, const ColumnType& copy, const Conversion& conversion);

// For readers whose values are not text. The count is of days, and otherwise of `unit_ns`.
void append_date(std::string& out, std::int64_t days);
void append_time(std::string& out, std::int64_t count, std::int64_t unit_ns);
void append_timestamp(std::string& out, std::int64_t count, std::int64_t unit_ns);
// An element of an array.
void append_element(std::string& out, Cell element);

}  // namespace highwater::connect::comparison
