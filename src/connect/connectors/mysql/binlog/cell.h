// A column's value in a row event. Views point into the event or its RowReader. The binlog does not say what the bytes
// of a string mean, nor always whether a number has a sign: the table's definition does.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "common/foundation/base/result.h"

namespace highwater::connect::mysql_binlog {

// Not in the row image, as with binlog_row_image=MINIMAL.
struct Absent {
  bool operator==(const Absent&) const = default;
};

struct Null {
  bool operator==(const Null&) const = default;
};

// TINYINT to BIGINT, read both ways.
struct Integer {
  std::int64_t as_signed = 0;
  std::uint64_t as_unsigned = 0;
  bool operator==(const Integer&) const = default;
};

// In MySQL's packed form. RowReader has checked the digits.
struct Decimal {
  std::string_view packed;
  std::uint8_t precision = 0;
  std::uint8_t scale = 0;
  bool operator==(const Decimal&) const = default;
};

// Any part may be 0, and the day need not exist (ALLOW_INVALID_DATES).
struct Date {
  std::uint16_t year = 0;
  std::uint8_t month = 0;
  std::uint8_t day = 0;
  bool operator==(const Date&) const = default;
};

// From -838:59:59.999999 to 838:59:59.999999.
struct Time {
  std::int64_t microseconds = 0;
  bool operator==(const Time&) const = default;
};

struct DateTime {
  Date date;
  std::int64_t microseconds = 0;  // since midnight
  bool operator==(const DateTime&) const = default;
};

// Since 1970 in UTC. 0 is the zero timestamp.
struct Timestamp {
  std::int64_t microseconds = 0;
  bool operator==(const Timestamp&) const = default;
};

struct Year {
  std::uint16_t year = 0;  // 0, or 1901 to 2155
  bool operator==(const Year&) const = default;
};

struct Bits {
  std::uint64_t value = 0;
  bool operator==(const Bits&) const = default;
};

struct EnumIndex {
  std::uint16_t index = 0;  // from 1; 0 is the empty text that stands for an invalid value
  bool operator==(const EnumIndex&) const = default;
};

struct SetMembers {
  std::uint64_t mask = 0;  // bit 0 is the first member
  bool operator==(const SetMembers&) const = default;
};

// CHAR, VARCHAR and TEXT in the column's character set; BINARY, VARBINARY and BLOB; MariaDB's JSON, UUID and INET
// types. Compressed columns are decompressed. CHAR lacks its trailing spaces; BINARY, UUID and INET lack their trailing
// zero bytes.
struct String {
  std::string_view bytes;
  bool operator==(const String&) const = default;
};

// MySQL's binary JSON. After a partial update, `binary` is the old document and `changes` leads to the new one.
struct BinaryJson {
  std::string_view binary;
  std::string_view changes;
  bool operator==(const BinaryJson&) const = default;
};

struct Geometry {
  std::string_view bytes;  // the SRID in 4 bytes, little-endian, then WKB
  bool operator==(const Geometry&) const = default;
};

// MySQL's VECTOR. MariaDB's is a String.
struct Vector {
  std::string_view bytes;  // floats, little-endian
  bool operator==(const Vector&) const = default;
};

using Cell = std::variant<Absent, Null, Integer, float, double, Decimal, Date, Time, DateTime, Timestamp, Year, Bits,
                          EnumIndex, SetMembers, String, BinaryJson, Geometry, Vector>;

// As in "-12.50": no exponent, one digit at least before the point, and `scale` digits after it.
void append_text(std::string& out, const Decimal& decimal);
// The digits without the point. Only for a precision of at most 38.
__int128 unscaled(const Decimal& decimal);

// As Debezium prints it: without spaces, keys in stored order. An empty `binary` is "null". Fails for a damaged
// document, one that is nested deeper than 150 levels, and a change that does not fit the document.
Result<void> append_text(std::string& out, const BinaryJson& json);

}  // namespace highwater::connect::mysql_binlog
