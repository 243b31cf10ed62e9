#include "connect/connectors/mysql/source/table.h"

#include <fmt/core.h>

#include <algorithm>
#include <unordered_set>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "connect/connectors/mysql/catalog/catalog.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::mysql_source {
namespace {

using mysql_types::ColumnType;

namespace field {
enum : std::uint8_t { table = capture::source_field::first_own, server_id, gtid, file, pos, row, thread, query };
}

// The row_end of a current row: the last TIMESTAMP, which MariaDB 11.5 moved from 2038 to 2106.
bool is_end_of_time(std::int64_t microseconds) {
  return microseconds == INT32_MAX * 1'000'000LL + 999'999 || microseconds == UINT32_MAX * 1'000'000LL + 999'999;
}

bool has_short_year(const mysql_binlog::Cell& cell) {
  const auto* time = std::get_if<mysql_binlog::DateTime>(&cell);
  const auto* date = time != nullptr ? &time->date : std::get_if<mysql_binlog::Date>(&cell);
  return date != nullptr && date->year > 0 && date->year < 100;
}

bool is_zero_date(const mysql_binlog::Cell& cell) {
  if (const auto* time = std::get_if<mysql_binlog::Timestamp>(&cell)) return time->microseconds <= 0;
  const auto* time = std::get_if<mysql_binlog::DateTime>(&cell);
  const auto* date = time != nullptr ? &time->date : std::get_if<mysql_binlog::Date>(&cell);
  return date != nullptr && *date == mysql_binlog::Date();
}

std::vector<std::size_t> key_cells(const mysql_schema::Table& definition, const Options& options, const Logger& log) {
  const auto names = map_items(definition.columns, &mysql_schema::Column::name);
  std::vector<std::size_t> cells = options.key_cells(definition.id.to_string(), names, &log);
  return cells.empty() ? definition.key_cells() : cells;
}

std::unexpected<Failure> in_column(std::string_view name, const Failure& error) {
  return failure(fmt::format("the column {}: {}", printable(name), error.text));
}

}  // namespace

bool has_collation(const mysql_schema::Column& column) {
  using enum mysql_schema::DataType;
  return (column.type == character || column.type == varchar || column.type == text || column.type == enumeration ||
          column.type == set) &&
         column.type_name != "JSON";
}

Collations read_collations(mysql::Connection& connection, const mysql_schema::Table& definition) {
  Collations collations;
  if (std::ranges::none_of(definition.columns, has_collation)) return collations;
  const auto listed =
      mysql_catalog::list_columns(connection, mysql::quote_name(definition.id.database, definition.id.table));
  if (!listed) return collations;
  for (const mysql_catalog::Column& column : *listed)
    if (const auto cell = definition.find(column.name); cell && has_collation(definition.columns[*cell]))
      collations[*cell] = column.collation;
  return collations;
}

bool has_shared_key(const mysql_schema::Table& definition, const Options& options) {
  const auto names = map_items(definition.columns, &mysql_schema::Column::name);
  const std::vector<std::size_t> cells = options.key_cells(definition.id.to_string(), names);
  const auto is_in_key = [&](const mysql_schema::Index::Part& part) {
    return std::ranges::count(cells, definition.find(part.column).value_or(SIZE_MAX)) > 0;
  };
  return !cells.empty() && std::ranges::none_of(definition.indexes, [&](const mysql_schema::Index& index) {
    return index.kind != mysql_schema::Index::Kind::other && std::ranges::all_of(index.parts, is_in_key);
  });
}

SourceBlock::SourceBlock(const Options& options, const TableId& id) {
  const Schema text = Schema(Type::string).optional();
  schema_ = capture::source_schema(options.connector_name, {{"table", text},
                                                            {"server_id", Type::int64},
                                                            {"gtid", text},
                                                            {"file", Type::string},
                                                            {"pos", Type::int64},
                                                            {"row", Type::int32},
                                                            {"thread", Schema(Type::int64).optional()},
                                                            {"query", text}});
  constant_ = capture::source_block(schema_, options.connector_name, options.prefix, id.database);
  if (!id.table.empty()) constant_.mutable_items()[field::table] = Value::string(id.table);
}

Value SourceBlock::at(const Origin& origin) const {
  Value source = constant_;
  const std::span<Value> fields = source.mutable_items();
  capture::set_source_time(fields, origin.time_us);
  if (!origin.snapshot.is_null()) fields[capture::source_field::snapshot] = origin.snapshot;
  fields[field::server_id] = Value::int64(origin.server_id);
  fields[field::gtid] = origin.gtid;
  fields[field::file] = origin.file;
  fields[field::pos] = Value::int64(static_cast<std::int64_t>(origin.position));
  fields[field::row] = Value::int32(origin.row);
  fields[field::thread] = origin.thread;
  fields[field::query] = origin.query;
  return source;
}

Table::Table(std::shared_ptr<const mysql_schema::Table> definition, capture::Table events, SourceBlock source,
             const Options& options)
    : options_(&options), definition_(std::move(definition)), events_(std::move(events)), source_(std::move(source)) {
  for (std::size_t cell = 0; cell < definition_->columns.size(); ++cell)
    if (events_.uses(cell)) used_cells_.push_back(cell);
  if (!definition_->row_end.empty()) row_end_ = definition_->find(definition_->row_end);
}

Result<Table> Table::create(std::shared_ptr<const mysql_schema::Table> definition, const Options& options,
                            const Logger& log, capture::Gaps* gaps, const Collations& collations,
                            const cdc::OtherIds& ids) {
  const std::string name = definition->id.to_string();
  const std::vector<std::size_t> key = key_cells(*definition, options, log);
  std::vector<std::optional<ColumnType>> types;
  std::vector<capture::ColumnInfo> columns;
  for (const mysql_schema::Column& column : definition->columns) {
    const std::string full_name = name + "." + column.name;
    const auto in_key = std::ranges::find(key, columns.size());
    capture::ColumnInfo& info =
        columns.emplace_back(capture::ColumnInfo{.name = column.name, .type_name = column.type_name});
    if (in_key != key.end()) info.key_position = static_cast<int>(in_key - key.begin());
    mysql_types::TypeOptions type_options = options.types;
    type_options.is_key = info.key_position.has_value();
    if (!options.boolean_columns.empty() && !options.boolean_columns.matches(full_name)) type_options.booleans = {};
    auto type = ColumnType::make(column, type_options);
    types.emplace_back();
    if (!type && (type_options.is_key || options.columns.admits(full_name)))
      return in_column(column.name, type.error());
    if (!type) continue;
    info.schema = options.describes(name, column.name, column.type_name)
                      ? type->schema_with_source_type().with_parameter("__debezium.source.column.name", column.name)
                      : type->schema();
    info.key_schema = type->schema();
    info.is_plain = type->is_plain();
    if (column.type == mysql_schema::DataType::enumeration || column.type == mysql_schema::DataType::set)
      info.stated_type = "enum";
    if (const auto found = collations.find(columns.size() - 1); found != collations.end())
      info.collation = found->second;
    types.back() = std::move(*type);
  }
  SourceBlock source(options, definition->id);
  HW_ASSIGN(capture::Table events, capture::Table::create(name, columns, source.schema(), options, log, {}, ids));
  Table table(std::move(definition), std::move(events), std::move(source), options);
  table.types_ = std::move(types);
  table.gaps_ = gaps;
  if (gaps == nullptr) return table;
  for (const std::size_t cell : table.used_cells_) {
    using mysql_schema::DataType;
    const DataType type = table.definition_->columns[cell].type;
    if (type != DataType::date && type != DataType::datetime && type != DataType::timestamp) continue;
    if (options.is_copy && options.types.adjusts_years && type != DataType::timestamp)
      table.adjusted_cells_.push_back(cell);
    if (!options.accepts_zero_dates) table.date_cells_.push_back(cell);
  }
  return table;
}

Result<std::vector<mysql_binlog::ColumnFormat>> Table::formats_for(const mysql_binlog::TableMap& map) const {
  using enum mysql_binlog::ColumnType;
  if (!map.problem.empty()) return failure(map.problem);
  const auto& columns = definition_->columns;
  if (map.columns.size() < columns.size() || map.columns.size() > columns.size() + definition_->max_hidden_columns)
    return failure(
        fmt::format("the rows have {} columns, and the definition has {}", map.columns.size(), columns.size()));
  std::vector<mysql_binlog::ColumnFormat> formats = map.columns;
  for (std::size_t cell = 0; cell < columns.size(); ++cell) {
    mysql_binlog::ColumnFormat& format = formats[cell];
    if (map.has_names && definition_->find(format.name) != cell)
      return in_column(columns[cell].name, {"its name in the binlog is " + printable(format.name)});
    if (format.type == old_time || format.type == old_datetime || format.type == old_timestamp)
      format.scale = static_cast<std::uint8_t>(columns[cell].length.value_or(0));
    if (!types_[cell]) continue;
    if (const auto checked = types_[cell]->check(format); !checked)
      return in_column(columns[cell].name, checked.error());
  }
  return formats;
}

Result<void> Table::check_image(Cells row) const {
  if (row.empty()) return {};
  for (const std::size_t cell : used_cells_)
    if (std::holds_alternative<mysql_binlog::Absent>(row[cell]))
      return failure("the row lacks the column " + printable(definition_->columns[cell].name));
  return {};
}

bool Table::is_history_row(Cells cells) const {
  if (!row_end_ || cells.empty()) return false;
  const mysql_binlog::Cell& end = cells[*row_end_];
  if (const auto* time = std::get_if<mysql_binlog::Timestamp>(&end)) return !is_end_of_time(time->microseconds);
  const auto* transaction = std::get_if<mysql_binlog::Integer>(&end);
  return transaction != nullptr && transaction->as_unsigned != UINT64_MAX;
}

// Debezium's value: a large BIGINT UNSIGNED wraps around, and others are null or zero, also in a key.
Result<Value> Table::substitute(const capture::Column& column, std::optional<std::uint64_t> number,
                                const Failure& error) const {
  const bool wraps = number && definition_->columns[column.cell].type == mysql_schema::DataType::bigint;
  if (gaps_ == nullptr || !options_->substitutes_values) return in_column(column.name, error);
  const bool is_null = column.field.schema.is_optional();
  const auto reported =
      gaps_->report(full_name(),
                    fmt::format("Events of {} have {} in place of a value of the column {}: {}", full_name(),
                                wraps     ? "a negative number"
                                : is_null ? "null"
                                          : "the type's zero",
                                printable(column.name), error.text),
                    capture::TableEvent::unlogged_write, column_of_gap(column.cell));
  if (!reported) return in_column(column.name, error);
  if (wraps) return Value::int64(static_cast<std::int64_t>(*number));
  return is_null ? Value() : types_[column.cell]->zero();
}

void Table::report_adjusted_year(std::size_t cell) const {
  gaps_->add(full_name(), capture::TableEvent::unsent,
             fmt::format("Events of {} have a year from 1970 to 2069 where the database has a two-digit year (0 "
                         "to 99) in the column {}; to send such years unchanged, set enable.time.adjuster=false",
                         full_name(), printable(definition_->columns[cell].name)),
             column_of_gap(cell));
}

void Table::report_zero_date(std::size_t cell) const {
  const mysql_schema::Column& column = definition_->columns[cell];
  gaps_->add(full_name(), capture::TableEvent::unsent,
             fmt::format("Events of {} have {} where the column {} has the date 0000-00-00; replace these dates, or "
                         "accept that with the source's driver.zeroDateTimeBehavior=CONVERT_TO_NULL",
                         full_name(), column.nullable ? "null" : "1970-01-01", printable(column.name)),
             column_of_gap(cell));
}

// A wrong key may replace another row.
std::string Table::column_of_gap(std::size_t cell) const {
  return std::ranges::count(events_.key_columns(), cell, &capture::Column::cell) > 0 ? ""
                                                                                     : definition_->columns[cell].name;
}

Result<capture::Row> Table::read_row(Cells cells) const {
  if (cells.empty()) return {};
  return events_.read_row([&](const capture::Column& column) -> Result<Value> {
    Result<Value> value = types_[column.cell]->from_binlog(cells[column.cell]);
    if (!value) {
      const auto* number = std::get_if<mysql_binlog::Integer>(&cells[column.cell]);
      value = substitute(column, number != nullptr ? std::optional(number->as_unsigned) : std::nullopt, value.error());
    }
    return value;
  });
}

Result<void> Table::append_change(Cells before, Cells after, const Origin& origin, std::vector<Record>& records) const {
  // Like a query, events show only the current rows of a system-versioned table.
  if (is_history_row(before)) before = {};
  if (is_history_row(after)) after = {};
  if (before.empty() && after.empty()) return {};
  capture::Change change{.operation = before.empty() ? 'c' : after.empty() ? 'd' : 'u'};
  if (options_->skips(change.operation)) return {};
  HW_ASSIGN(change.before, read_row(before));
  HW_ASSIGN(change.after, read_row(after));
  for (const std::size_t cell : adjusted_cells_)
    if (!after.empty() && has_short_year(after[cell])) report_adjusted_year(cell);
  for (const std::size_t cell : date_cells_)
    if (!after.empty() && is_zero_date(after[cell])) report_zero_date(cell);
  events_.append_events(std::move(change), source_.at(origin), origin.now_us, records);
  return {};
}

void Table::append_truncate(const Origin& origin, std::vector<Record>& records) const {
  events_.append_events({.operation = 't'}, source_.at(origin), origin.now_us, records);
}

// Any definition will do, because the event has no row.
void append_truncate(const std::shared_ptr<const mysql_schema::Table>& definition, const Origin& origin,
                     const Options& options, const Logger& log, std::vector<Record>& records) {
  auto table = Table::create(definition, options, log);
  if (!table)
    table = Table::create(std::make_shared<const mysql_schema::Table>(mysql_schema::Table{.id = definition->id}),
                          options, log);
  if (table) table->append_truncate(origin, records);
}

std::string Table::select_list() const {
  std::string list;
  for (std::size_t cell = 0; cell < types_.size(); ++cell) {
    if (cell > 0) list += ", ";
    list += std::ranges::binary_search(used_cells_, cell)
                ? types_[cell]->select_expression(mysql::quote_name(definition_->columns[cell].name))
                : "NULL";
  }
  return list;
}

Result<void> Table::append_read(std::span<const mysql::TextCell> cells, const Origin& origin,
                                std::vector<Record>& records) const {
  if (cells.size() < types_.size()) return failure("the row does not have the table's columns");
  const auto read = [&](const capture::Column& column) -> Result<Value> {
    if (!cells[column.cell] && column.field.schema.is_optional()) return Value();
    Result<Value> value = types_[column.cell]->from_text(cells[column.cell]);
    if (!value) value = substitute(column, whole_number<std::uint64_t>(cells[column.cell].value_or("")), value.error());
    return value;
  };
  capture::Change change;
  HW_ASSIGN(change.after, events_.read_row(read));
  for (const std::size_t cell : adjusted_cells_)
    if (const std::string_view text = cells[cell].value_or(""); text.starts_with("00") && !text.starts_with("0000"))
      report_adjusted_year(cell);
  for (const std::size_t cell : date_cells_)
    if (cells[cell].value_or("").starts_with("0000-00-00")) report_zero_date(cell);
  events_.append_events(std::move(change), source_.at(origin), origin.now_us, records);
  return {};
}

Result<std::string> Table::condition_for(const capture::KeyList& keys) const {
  const std::span<const capture::Column> columns = events_.key_columns();
  HW_ASSIGN(const std::vector<std::size_t> places, keys.places_of(columns));
  std::string condition;
  for (const std::vector<std::string>& key : keys.values) {
    for (std::size_t i = 0; i < columns.size(); ++i) {
      const auto literal = types_[columns[i].cell]->literal_from_signal(key[places[i]]);
      if (!literal) return in_column(columns[i].name, literal.error());
      condition += fmt::format("{}{} = {}",
                               condition.empty() ? ""
                               : i == 0          ? " OR "
                                                 : " AND ",
                               mysql::quote_name(columns[i].name), *literal);
    }
  }
  return condition;
}

std::string Table::key_select_list() const {
  return join_items(events_.key_columns(), ", ", [&](const capture::Column& column) {
    return types_[column.cell]->select_expression(mysql::quote_name(column.name));
  });
}

Result<void> Table::append_deletes(const capture::KeyList& keys,
                                   std::span<const std::vector<std::optional<std::string>>> existing,
                                   const Origin& origin, std::vector<Record>& records) const {
  const std::span<const capture::Column> columns = events_.key_columns();
  const auto part_of = [&](const capture::Column& column) {
    return static_cast<std::size_t>(std::ranges::find(columns, column.cell, &capture::Column::cell) - columns.begin());
  };
  HW_ASSIGN(const std::vector<std::size_t> places, keys.places_of(columns));
  std::unordered_set<Value, serde::ValueHash> found;
  for (const auto& row : existing) {
    HW_ASSIGN(Value key, events_.read_key([&](const capture::Column& column) {
      return types_[column.cell]->from_text(row[part_of(column)]);
    }));
    found.insert(std::move(key));
  }
  for (const std::vector<std::string>& texts : keys.values) {
    capture::Change change{.operation = 'd'};
    HW_ASSIGN(change.before, events_.read_row([&](const capture::Column& column) -> Result<Value> {
      const ColumnType& type = *types_[column.cell];
      if (const std::size_t part = part_of(column); part < columns.size()) return type.from_signal(texts[places[part]]);
      return column.field.schema.is_optional() ? Value() : type.zero();
    }));
    if (!options_->skips('d') && found.insert(change.before.key).second)
      events_.append_events(std::move(change), source_.at(origin), origin.now_us, records);
  }
  return {};
}

void Table::make_optional(std::size_t cell) {
  events_.admit_nulls([&](std::size_t required) { return required == cell; });
}

}  // namespace highwater::connect::mysql_source
