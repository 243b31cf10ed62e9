// The columns of a result as the struct that Confluent's source makes of them, and a row's text as its value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/jdbc/source/options.h"

namespace highwater::connect::jdbc_source {

struct ResultColumn {
  std::string name;
  std::string type;            // pg_type.typname, but "text" for an enum; see also mysql_column()
  std::int32_t modifier = -1;  // of money: the digits of its fraction
  bool is_required = false;
  bool is_serial = false;
  std::int64_t sequence = 0;  // the OID of the one that it owns

  bool operator==(const ResultColumn&) const = default;
};

using Cell = std::optional<std::string_view>;

// The instant of a timestamp's text. `zone` is UTC for timestamptz, whose text has an offset. Nothing for the
// infinities.
std::optional<std::int64_t> parse_instant(std::string_view text, const datetime::TimeZone& zone);
std::int64_t to_local_us(std::int64_t time_us, const datetime::TimeZone& zone);

// MySQL also stores this date, one with a month or day of 0, and on request the 31st of any month.
inline constexpr std::string_view zero_date = "0000-00-00";
// Of text that begins with YYYY-MM-DD.
bool is_calendar_date(std::string_view text);

// How a column's text is read.
enum class Form : std::uint8_t {
  text,
  boolean,
  integer,
  floating,
  numeric,
  money,
  hex,
  date,
  time,
  timestamp,
  instant,
  // Only from MySQL.
  bytes,
  flag,
  year,
  duration,
};

class RowFormat {
 public:
  RowFormat(std::string schema_name, std::vector<ResultColumn> columns, const Options& options);

  const std::vector<ResultColumn>& columns() const { return columns_; }
  // Those of types without a mapping.
  const std::vector<ResultColumn>& left_out() const { return left_out_; }

  // Fails for a value that its field cannot hold. Null makes a required field optional, as an outer join needs.
  Result<TypedValue> read(std::span<const Cell> cells);

 private:
  struct Field {
    std::size_t column = 0;
    Form form = Form::text;
    Schema schema;
  };

  std::optional<Value> parse(const Field& field, std::string_view text) const;
  std::optional<Value> parse_mysql(const Field& field, std::string_view text) const;
  void make_schema();

  std::string schema_name_;
  std::vector<ResultColumn> columns_, left_out_;
  const Options* options_;
  std::vector<Field> fields_;
  Schema schema_;  // of fields_
};

}  // namespace highwater::connect::jdbc_source
