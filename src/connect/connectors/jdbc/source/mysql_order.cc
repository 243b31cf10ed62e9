#include "connect/connectors/jdbc/source/mysql_order.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "connect/connectors/jdbc/source/mysql_columns.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/connectors/postgres/client/time_text.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::jdbc_source {
namespace {

using postgres::us_per_day;

constexpr std::int64_t months = 13;  // with 0
constexpr std::int64_t days = 32;

std::int64_t pack(const datetime::CivilDate& date, std::int64_t time_us) {
  return (((((date.year * months) + date.month) * days) + date.day) * us_per_day) + time_us;
}

std::int64_t pack(std::int64_t stored_us) {
  const datetime::CivilDate date = datetime::civil_from_days(datetime::floor_div(stored_us, us_per_day));
  if (date.year < 1) return 0;
  return date.year > 9999 ? pack({9999, 12, 31}, us_per_day - 1)
                          : pack(date, datetime::floor_mod(stored_us, us_per_day));
}

std::string literal_of(std::int64_t packed) {
  // As text, the server's sql_mode may refuse the zero date.
  if (packed <= 0) return "0";
  const std::int64_t day = packed / us_per_day;
  const std::int64_t second = packed % us_per_day / 1'000'000;
  return fmt::format("'{:04}-{:02}-{:02} {:02}:{:02}:{:02}.{:06}'", day / days / months, day / days % months,
                     day % days, second / 3600, second / 60 % 60, second % 60, packed % 1'000'000);
}

// The primary key, or else the stored integers and texts. A computed value, such as UUID(), may differ between two
// reads.
std::string hash_of(std::span<const mysql::Field> fields, const TableName& table, const Options& options) {
  const bool has_key = !table.name.empty() && std::ranges::any_of(fields, &mysql::Field::is_primary_key);
  std::string list;
  for (const mysql::Field& field : fields) {
    const std::string type = mysql_column(field, *options.address.mysql).type;
    if (has_key ? field.is_primary_key : !field.origin_table.empty() && (type.starts_with("int") || type == "text"))
      list += fmt::format(", CRC32({})", mysql::quote_name(field.name));
  }
  return fmt::format("CRC32(CONCAT_WS(',', 0{}))", list);
}

}  // namespace

MysqlOrder::MysqlOrder(const RowOrder& order, std::span<const mysql::Field> fields, const TableName& table,
                       const Options& options)
    : order_(&order), options_(&options), id_(options.uses_id ? order.id_sql() : hash_of(fields, table, options)) {
  // Null sorts last in an offset.
  if (options.uses_id && options.uses_time && !order.id_column().is_required)
    id_ = fmt::format("COALESCE({}, {})", id_, INT64_MAX);
}

std::string MysqlOrder::key_columns() const {
  return fmt::format("{} AS `highwater time`, {} AS `highwater id`", order_->time_sql(), id_);
}

std::string MysqlOrder::key_order() const { return options_->uses_time ? order_->time_sql() + ", " + id_ : id_; }

std::string MysqlOrder::row_order() const { return options_->uses_id ? key_order() : order_->time_sql(); }

std::optional<RowKey> MysqlOrder::key_of(Cell time, Cell id) const {
  const auto number = whole_number<std::int64_t>(id.value_or(""));
  if (!number || (options_->uses_time && time.value_or("").size() < 19)) return std::nullopt;
  if (!options_->uses_time) return RowKey{0, *number};
  const auto part = [&](std::size_t at, std::size_t size) {
    return whole_number<int>(time->substr(at, size)).value_or(0);
  };
  return RowKey{
      pack({part(0, 4), part(5, 2), part(8, 2)}, postgres::parse_time(time->substr(11)).value_or(0) % us_per_day),
      *number};
}

std::optional<RowKey> MysqlOrder::key_of(const Position& position) const {
  if (!options_->uses_time) return position.id ? std::optional(RowKey{0, *position.id}) : std::nullopt;
  if (!position.time_us) return std::nullopt;
  return RowKey{pack(order_->stored_time(*position.time_us)),
                options_->uses_id ? position.id.value_or(INT64_MIN) : INT64_MAX};
}

// INT64_MIN is no row's id, so such a key stands before all rows of its time.
RowKey MysqlOrder::last_before(std::int64_t bound_us) const { return {pack(order_->stored_end(bound_us)), INT64_MIN}; }

RowKey MysqlOrder::last_before(const RowKey& key) const {
  return {key.time, options_->uses_time || key.id == INT64_MIN ? INT64_MIN : key.id - 1};
}

RowKey MysqlOrder::last_with(const RowKey& key) const { return {key.time, options_->uses_time ? INT64_MAX : key.id}; }

std::string MysqlOrder::range(const std::optional<RowKey>& after, const RowKey& last) const {
  if (!options_->uses_time)
    return fmt::format("{} <= {}{}", id_, last.id, after ? fmt::format(" AND {} > {}", id_, after->id) : "");
  const std::string& time = order_->time_sql();
  const std::string end = fmt::format("{} {} {}", time, last.id == INT64_MAX ? "<=" : "<", literal_of(last.time));
  if (!after) return end;
  const std::string start = literal_of(after->time);
  if (after->id == INT64_MAX) return fmt::format("{} AND {} > {}", end, time, start);
  return fmt::format("{0} AND {1} >= {2} AND ({1} > {2} OR {3} > {4})", end, time, start, id_, after->id);
}

std::string MysqlOrder::among(std::span<const RowKey> keys) const {
  std::string condition;
  for (const RowKey& key : keys) {
    condition += fmt::format("{}{} = {}", condition.empty() ? "" : " OR ", id_, key.id);
    if (options_->uses_time) condition += fmt::format(" AND {} = {}", order_->time_sql(), literal_of(key.time));
  }
  return condition;
}

}  // namespace highwater::connect::jdbc_source
