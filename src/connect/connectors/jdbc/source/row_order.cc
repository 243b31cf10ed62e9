#include "connect/connectors/jdbc/source/row_order.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/connectors/postgres/client/time_text.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::jdbc_source {
namespace {

using datetime::floor_div;
using datetime::floor_mod;
using postgres::us_per_day;

constexpr std::int64_t us_per_hour = us_per_day / 24;
constexpr std::int64_t null_id = INT64_MAX;  // null sorts last

Result<const ResultColumn*> column_named(std::span<const ResultColumn> columns, const std::string& name) {
  auto found = std::ranges::find(columns, name, &ResultColumn::name);
  if (found == columns.end())
    found =
        std::ranges::find_if(columns, [&](const auto& known) { return http::equals_ignoring_case(known.name, name); });
  if (found == columns.end()) return failure(fmt::format("it has no column {}", name));
  return &*found;
}

auto admits_null(std::string_view name) {
  return failure(
      fmt::format("its column {} is nullable, and rows with NULL in that column would not be read; make it NOT NULL, "
                  "or accept that loss with validate.non.null=false",
                  name));
}

}  // namespace

Result<RowOrder> RowOrder::find(std::span<const ResultColumn> columns, const TableName& table, const Options& options) {
  RowOrder order;
  order.options_ = &options;
  if (options.uses_time) HW_TRY(order.find_time(columns, table));
  if (options.uses_id) HW_TRY(order.find_id(columns, table));
  return order;
}

Result<void> RowOrder::find_time(std::span<const ResultColumn> columns, const TableName& table) {
  const std::vector<std::string>& names = options_->time_columns.of(table);
  if (names.empty()) return failure("no entry of timestamp.columns.mapping matches it");
  std::string list;
  bool is_required = false;
  for (const std::string& name : names) {
    HW_ASSIGN(const ResultColumn* const column, column_named(columns, name));
    const bool has_zone = column->type == "timestamptz";
    if (!has_zone && column->type != "timestamp")
      return failure(fmt::format("its column {} is of type {}, not {}", name, column->type,
                                 options_->address.mysql ? "datetime or timestamp" : "timestamp or timestamptz"));
    if (!list.empty() && has_zone != has_zone_) return failure("its timestamp columns differ in their types");
    has_zone_ = has_zone;
    is_required = is_required || column->is_required;
    std::int64_t unit_us = 1;
    for (int digits = column->modifier; digits >= 0 && digits < 6; ++digits) unit_us *= 10;
    time_unit_us_ = std::max(time_unit_us_, unit_us);
    list += (list.empty() ? "" : ", ") + options_->quote_name(column->name);
  }
  if (!is_required && options_->requires_not_null && !table.name.empty()) return admits_null(list);
  time_ = names.size() == 1 ? list : fmt::format("coalesce({})", list);
  return {};
}

Result<void> RowOrder::find_id(std::span<const ResultColumn> columns, const TableName& table) {
  const std::vector<std::string>& names = options_->id_column.of(table);
  const auto serial = std::ranges::find_if(columns, &ResultColumn::is_serial);
  if (names.size() > 1) return failure("only one incrementing column is allowed");
  if (names.empty() && serial == columns.end()) return failure("it has no serial column; set incrementing.column.name");
  HW_ASSIGN(const ResultColumn* const column, column_named(columns, names.empty() ? serial->name : names.front()));
  if (!jdbc::is_in("int1,int2,int4,int8,numeric", column->type))
    return failure(fmt::format("its column {} is of type {}, not an integer", column->name, column->type));
  id_column_ = *column;
  id_ = options_->quote_name(column->name);
  if (!column->is_required && options_->requires_not_null && !table.name.empty()) return admits_null(id_);
  return {};
}

// By arithmetic, which is exact in any era. The planner folds it into a constant.
std::string RowOrder::time_literal(std::int64_t stored_us) const {
  const std::int64_t of_day = floor_mod(stored_us, us_per_day);
  return fmt::format("((timestamp 'epoch' + interval '{} days' + interval '{}.{:06} seconds'){})",
                     floor_div(stored_us, us_per_day), of_day / 1'000'000, of_day % 1'000'000,
                     has_zone_ ? " AT TIME ZONE 'UTC'" : "");
}

std::int64_t RowOrder::stored_time(std::int64_t time_us) const {
  return has_zone_ ? time_us : to_local_us(time_us, options_->zone);
}

std::int64_t RowOrder::stored_end(std::int64_t bound_us) const {
  // The local times of the hour before the clocks go back will occur again.
  const std::int64_t end = std::min(stored_time(bound_us), stored_time(bound_us + us_per_hour) - us_per_hour);
  // A later row may be rounded down to the start of the current unit.
  return end - floor_mod(end, time_unit_us_);
}

std::string RowOrder::time_condition(const Position& from, std::int64_t bound_us) const {
  std::string condition = fmt::format("{} < {}", time_, time_literal(stored_end(bound_us)));
  if (!from.time_us) return condition;
  const std::string start = time_literal(stored_time(*from.time_us));
  if (!options_->uses_id || from.id == null_id) return fmt::format("{} AND {} > {}", condition, time_, start);
  condition += fmt::format(" AND {} >= {}", time_, start);
  if (from.id) condition += fmt::format(" AND ({0} > {1} OR {2} > {3} OR {2} IS NULL)", time_, start, id_, *from.id);
  return condition;
}

std::string RowOrder::query(const std::string& relation, const Position& from, std::int64_t bound) const {
  std::string condition = options_->uses_time ? time_condition(from, bound) : fmt::format("{} <= {}", id_, bound);
  if (!options_->uses_time && from.id) condition += fmt::format(" AND {} > {}", id_, *from.id);
  return query(relation, condition) + " " + options_->suffix;
}

std::string RowOrder::between(std::optional<std::int64_t> from_us, std::int64_t until_us) const {
  const std::string end = fmt::format("{} <= {}", time_, time_literal(stored_time(until_us) + (time_unit_us_ / 2)));
  return from_us ? fmt::format("{} AND {} >= {}", end, time_, time_literal(stored_time(*from_us))) : end;
}

std::string RowOrder::query(const std::string& relation, const std::string& condition) const {
  const std::string order = !options_->uses_time ? id_ : options_->uses_id ? time_ + ", " + id_ : time_;
  return fmt::format(R"(SELECT *, {} AS "highwater time", {} AS "highwater id" FROM {} WHERE {} ORDER BY {})", time_,
                     id_, relation, condition, order);
}

std::optional<Position> RowOrder::position_of(Cell time, Cell id) const {
  Position position;
  if (time && options_->address.mysql && !is_calendar_date(*time)) {
    // The zero date sorts first, and MySQL has no times in the year 0.
    if (!time->starts_with(zero_date)) return std::nullopt;
    time = "0000-01-01 00:00:00";
  }
  if (time) position.time_us = parse_instant(*time, has_zone_ ? datetime::TimeZone() : options_->zone);
  if (options_->uses_id) position.id = id ? whole_number<std::int64_t>(*id) : null_id;
  if (position.time_us.has_value() != options_->uses_time || position.id.has_value() != options_->uses_id)
    return std::nullopt;
  return position;
}

}  // namespace highwater::connect::jdbc_source
