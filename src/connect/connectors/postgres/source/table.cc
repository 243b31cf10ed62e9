#include "connect/connectors/postgres/source/table.h"

#include <fmt/core.h>

#include <algorithm>
#include <unordered_set>

#include "common/foundation/base/text.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "serde/cdc/capture_status.h"
#include "serde/cdc/placeholder.h"

namespace highwater::connect::postgres_source {
namespace {

enum OwnSourceField : std::uint8_t {
  schema_field = capture::source_field::first_own,
  table_field,
  tx_id_field,
  lsn_field
};

Schema source_schema() {
  const Schema number = Schema(Type::int64).optional();
  return capture::source_schema(
      "postgresql",
      {{"schema", Type::string}, {"table", Type::string}, {"txId", number}, {"lsn", number}, {"xmin", number}});
}

std::optional<ColumnType> find_type(const ColumnInfo& info, KeyFormat format, const Options& options) {
  if (options.text_types.matches(info.type.full_name())) return ColumnType::verbatim(info.type, Type::string);
  TypeOptions types = options.types;
  types.includes_unknown = types.includes_unknown || info.key_position;  // a part of a key must not be lost
  types.knows_extensions = !info.key_position || format != KeyFormat::first;
  types.keeps_scales = options.is_copy && !info.key_position;  // a row must have one key
  auto found = ColumnType::find(info.type, types);
  if (!found && options.has_unknown_types_as_text) return ColumnType::verbatim(info.type, Type::string);
  return found;
}

void set_schemas(const std::string& table, const ColumnInfo& info, const ColumnType& type, KeyFormat format,
                 const Options& options, capture::ColumnInfo& field) {
  const bool is_described = options.describes(table, info.name, info.type.full_name());
  const auto described = [&](const Schema& schema) {
    if (!is_described) return schema;
    return with_source_type(schema, info.type).with_parameter("__debezium.source.column.name", info.name);
  };
  const Schema plain = type.schema().with_optional(!info.is_required);
  field.key_schema = plain.with_default(type.default_value(info.default_expression));
  // A converter replaces null with the default, which Debezium does not show for a domain.
  field.schema = described(info.type.is_domain ? plain : *field.key_schema);
  if (format == KeyFormat::first)
    field.key_schema = described(plain.with_default(type.first_key_default(info.default_expression)));
}

std::size_t padded_length_of(const TypeInfo& type) {
  constexpr std::int32_t header_bytes = 4;
  const bool is_padded = type.name == "bpchar" && type.modifier > header_bytes;
  return is_padded ? static_cast<std::size_t>(type.modifier - header_bytes) : 0;
}

std::string stated_type_of(const ColumnInfo& info) {
  constexpr std::string_view others[] = {
      "citext", "uuid",  "money",     "interval",  "timetz",   "inet",      "cidr",    "macaddr",   "macaddr8", "jsonb",
      "hstore", "ltree", "int4range", "int8range", "numrange", "daterange", "tsrange", "tstzrange", "tsvector"};
  const TypeInfo& type = info.type;
  if (info.ignores_spelling) return "nondeterministic";
  if (type.is_enum) {
    const bool is_plain =
        lower_case(type.name).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string::npos;
    return is_plain ? "enum:" + type.name : "enum";
  }
  if (type.name == "bpchar") return fmt::format("char({})", padded_length_of(type));
  if (std::ranges::count(others, type.name) > 0) return type.name;
  return ColumnType::find(type, {}) ? "" : "opaque";
}

std::string padded_to(std::string text, std::size_t length) {
  const auto characters =
      static_cast<std::size_t>(std::ranges::count_if(text, [](char byte) { return (byte & 0xc0) != 0x80; }));
  text.append(length - std::min(length, characters), ' ');
  return text;
}

std::string describe_loss(const std::string& table, const std::string& column, const std::string& type) {
  if (type == "interval" || type == "_interval")
    return fmt::format("Events of {} lack the months of the intervals in the column {}. {}", table, printable(column),
                       cdc::exact_intervals_remedy);
  return fmt::format(
      "Events of {} lack part of the values in the column {} (depending on its type: the months of an interval, "
      "the time zone of a time, or the leading zeros of a bit string); to send the exact values as text, list {} "
      "in highwater.text.types",
      table, printable(column), type);
}

// An unchanged value is in the old row, if that is complete.
const Cell& current_cell(const Tuple& tuple, const Tuple* previous, std::size_t cell) {
  const bool takes_previous =
      tuple[cell].kind == Cell::Kind::unchanged && previous != nullptr && (*previous)[cell].kind == Cell::Kind::text;
  return takes_previous ? (*previous)[cell] : tuple[cell];
}

}  // namespace

Result<Table> Table::create(const std::string& schema, const std::string& name, const std::vector<ColumnInfo>& columns,
                            KeyFormat format, const Options& options, const Logger& log,
                            std::string_view database_collation, std::span<const capture::ColumnInfo> unpublished,
                            const cdc::OtherIds& ids) {
  const std::string full_name = schema + "." + name;
  std::vector<CellType> cells;
  std::vector<capture::ColumnInfo> fields;
  for (const ColumnInfo& info : columns) {
    const auto type = find_type(info, format, options);
    cells.push_back({type, info.type.full_name(), info.is_identity,
                     info.type.is_array ? 0 : padded_length_of(info.type), info.name});
    fields.push_back({.name = info.name,
                      .type_name = info.type.name,
                      .key_position = info.key_position,
                      .is_plain = type && type->is_plain(),
                      .stated_type = stated_type_of(info),
                      .collation = info.collation});
    if (type) set_schemas(full_name, info, *type, format, options, fields.back());
  }
  fields.insert(fields.end(), unpublished.begin(), unpublished.end());
  const Schema block_schema = source_schema();
  HW_ASSIGN(capture::Table events,
            capture::Table::create(full_name, fields, block_schema, options, log, database_collation, ids));
  Value source = capture::source_block(block_schema, "postgresql", options.prefix, options.database);
  source.mutable_items()[schema_field] = Value::string(schema);
  source.mutable_items()[table_field] = Value::string(name);
  Table table(std::move(events), std::move(cells), std::move(source), options);
  for (const capture::Column& key : table.events_.key_columns()) table.cells_[key.cell].column.clear();
  for (std::size_t cell = 0; options.is_copy && cell < columns.size(); ++cell)
    if (const auto& type = table.cells_[cell].type; type && type->may_lose() && table.uses(cell))
      table.lossy_columns_.emplace_back(cell, columns[cell].name);
  for (std::size_t cell = 0; cell < columns.size(); ++cell)
    if (const TypeInfo& type = columns[cell].type; type.is_enum && !type.is_array && table.uses(cell))
      table.enum_labels_.emplace_back(cell, type.labels);
  return table;
}

Result<Value> Table::read_cell(const capture::Column& column, const Cell& cell) const {
  const Schema& field = column.field.schema;
  const CellType& known = cells_[column.cell];
  if (cell.kind == Cell::Kind::null) {
    // After admit_nulls(), only a partial old row lacks a required value.
    if (field.is_optional()) return Value();
    return field.default_value().is_null() ? known.type->zero() : field.default_value();
  }
  if (cell.kind == Cell::Kind::unchanged) {
    const std::string& placeholder = options_->types.placeholder;
    if (known.type->is_hstore_text()) return cdc::unavailable_hstore(placeholder);
    if (Value marker = cdc::unavailable_value(field, placeholder); !marker.is_null()) return marker;
  } else if (auto value = known.type->parse(cell.text)) {
    return std::move(*value);
  }
  return failure(
      fmt::format("the value of the column {} does not fit {}; set highwater.text.types={} to send the value as text",
                  printable(column.name), field.with_optional(false).to_string(), known.name));
}

Result<Value> Table::read_value(const Tuple* tuple, const Tuple* previous) const {
  if (tuple == nullptr) return Value();
  const auto cell = [&](const capture::Column& column) -> const Cell& {
    return current_cell(*tuple, previous, column.cell);
  };
  return events_.read_value([&](const capture::Column& column) { return read_cell(column, cell(column)); },
                            [&](const capture::Column& column) { return cell(column).kind != Cell::Kind::text; });
}

Result<Value> Table::read_key(const Tuple* tuple, const Tuple* previous) const {
  if (tuple == nullptr) return Value();
  return events_.read_key(
      [&](const capture::Column& column) { return read_cell(column, current_cell(*tuple, previous, column.cell)); });
}

// The old and the new key; null where there is none.
Result<std::pair<Value, Value>> Table::read_keys(const Change& change) const {
  const Tuple* before = change.before;
  for (const capture::Column& column : events_.key_columns()) {
    const bool is_unknown = change.is_before_partial && !cells_[column.cell].is_identity;
    if (is_unknown) before = nullptr;
    const bool is_missing = change.after == nullptr ? is_unknown
                                                    : (*change.after)[column.cell].kind == Cell::Kind::unchanged &&
                                                          (change.before == nullptr || is_unknown);
    if (is_missing)
      return failure(fmt::format("PostgreSQL did not send the key's column {}; set REPLICA IDENTITY FULL",
                                 printable(column.name)));
  }
  HW_ASSIGN(Value old_key, read_key(before, nullptr));
  HW_ASSIGN(Value new_key, read_key(change.after, change.before));
  return std::pair(std::move(old_key), std::move(new_key));
}

bool Table::lacks_key(const Change& change) const {
  return change.operation == 'd' && change.is_before_partial &&
         std::ranges::any_of(events_.key_columns(),
                             [&](const capture::Column& column) { return !cells_[column.cell].is_identity; });
}

Value Table::source_block(const Origin& origin) const {
  Value source = source_;
  const auto fields = source.mutable_items();
  capture::set_source_time(fields, origin.time_us);
  if (origin.is_incremental) fields[capture::source_field::snapshot] = Value::string("incremental");
  fields[capture::source_field::sequence] =
      Value::string(origin.last_commit == 0 ? fmt::format(R"([null,"{}"])", origin.lsn)
                                            : fmt::format(R"(["{}","{}"])", origin.last_commit, origin.lsn));
  if (origin.transaction != 0) fields[tx_id_field] = Value::int64(origin.transaction);
  fields[lsn_field] = Value::int64(origin.lsn);
  return source;
}

// As in Debezium, an update of the key counts as a delete and a create.
bool Table::is_skipped(const Change& change) const {
  if (!options_->skips(change.operation)) return false;
  if (change.operation != 'u' || change.before == nullptr) return true;
  const auto keys = read_keys(change);
  return keys && (keys->first.is_null() || keys->first == keys->second);
}

Result<void> Table::append_deletes(const capture::KeyList& keys, const postgres::Rows& existing, const Origin& origin,
                                   std::vector<Record>& records) const {
  const std::span<const capture::Column> columns = events_.key_columns();
  HW_ASSIGN(const std::vector<std::size_t> places, keys.places_of(columns));
  Tuple tuple(cells_.size());
  std::unordered_set<Value, serde::ValueHash> found;
  for (int row = 0; row < existing.size(); ++row) {
    for (int part = 0; const capture::Column& column : columns)
      tuple[column.cell] = {Cell::Kind::text, PQgetvalue(existing.native(), row, part++)};
    HW_ASSIGN(Value key, read_key(&tuple, nullptr));
    found.insert(std::move(key));
  }
  // Returns whether the key was not known.
  const auto append_delete = [&](const std::vector<std::string>& texts) -> Result<bool> {
    for (std::size_t part = 0; part < columns.size(); ++part)
      tuple[columns[part].cell] = {Cell::Kind::text, texts[places[part]]};
    capture::Change change{.operation = 'd'};
    HW_ASSIGN(change.before.key, read_key(&tuple, nullptr));
    HW_ASSIGN(change.before.value, read_value(&tuple, nullptr));
    if (options_->skips('d') || !found.insert(change.before.key).second) return false;
    events_.append_events(std::move(change), source_block(origin), origin.now_us, records);
    return true;
  };
  for (const std::vector<std::string>& texts : keys.values) {
    // Rows and their events have a char(N) with its spaces. A copy's column of text may have either spelling.
    std::vector<std::string> padded = texts;
    for (std::size_t part = 0; part < columns.size(); ++part)
      padded[places[part]] = padded_to(texts[places[part]], cells_[columns[part].cell].padded_length);
    HW_ASSIGN(const bool is_missing, append_delete(padded));
    if (is_missing && padded != texts) HW_TRY(append_delete(texts));
  }
  return {};
}

void Table::append_truncate(const Origin& origin, std::vector<Record>& records) const {
  events_.append_events({.operation = 't'}, source_block(origin), origin.now_us, records);
}

// Null in a key would give different rows the same one.
Tuple Table::without_bad_values(const Tuple* tuple) const {
  Tuple cells = tuple == nullptr ? Tuple() : *tuple;
  for (std::size_t cell = 0; cell < cells.size(); ++cell)
    if (cells[cell].kind == Cell::Kind::text && cells_[cell].type && !cells_[cell].type->parse(cells[cell].text) &&
        std::ranges::count(events_.key_columns(), cell, &capture::Column::cell) == 0)
      cells[cell] = {};
  return cells;
}

Result<void> Table::append_events(const Change& change, const Origin& origin, std::vector<Record>& records) {
  for (const Tuple* tuple : {change.before, change.after})
    if (tuple != nullptr && tuple->size() != cells_.size()) return failure("the row does not have the table's columns");
  if (is_skipped(change)) return {};
  Result<void> converted = convert(change, origin, records);
  for (const auto& [cell, column] : lossy_columns_)
    if (converted && !losses_.contains(cells_[cell].column) && change.after != nullptr &&
        (*change.after)[cell].kind == Cell::Kind::text && cells_[cell].type->loses((*change.after)[cell].text))
      losses_[cells_[cell].column] = describe_loss(full_name(), column, cells_[cell].name);
  if (converted || !options_->substitutes_values) return converted;
  const Tuple before = without_bad_values(change.before);
  const Tuple after = without_bad_values(change.after);
  const Result<void> repeated = convert({change.operation, change.before == nullptr ? nullptr : &before,
                                         change.after == nullptr ? nullptr : &after, change.is_before_partial},
                                        origin, records);
  if (!repeated) {
    losses_[""] = fmt::format("No event was sent for a row of {}, because {}", full_name(), repeated.error().text);
    return {};
  }
  for (const auto& [given, sent] : {std::pair(change.before, &before), std::pair(change.after, &after)})
    for (const capture::Column& column : events_.value_columns())
      if (given != nullptr && (*given)[column.cell].kind != (*sent)[column.cell].kind)
        if (const Result<Value> value = read_cell(column, (*given)[column.cell]); !value)
          losses_[cells_[column.cell].column] =
              fmt::format("An event of {} has null in place of a value, because {}", full_name(), value.error().text);
  return {};
}

Table::Losses Table::take_losses() {
  for (const auto& [column, problem] : losses_) taken_losses_.insert(column);
  return std::exchange(losses_, {});
}

bool Table::has_new_loss() const {
  return std::ranges::any_of(losses_, [&](const auto& loss) { return !taken_losses_.contains(loss.first); });
}

Result<void> Table::convert(const Change& change, const Origin& origin, std::vector<Record>& records) {
  const auto& [operation, before, after, is_before_partial] = change;
  // NOT NULL comes from today's catalog, and the row may be older than the constraint.
  for (const Tuple* tuple : {is_before_partial ? nullptr : before, after})
    if (tuple != nullptr)
      events_.admit_nulls([&](std::size_t cell) { return (*tuple)[cell].kind == Cell::Kind::null; });
  HW_ASSIGN(Value old_row, read_value(before, nullptr));
  HW_ASSIGN(Value new_row, read_value(after, before));
  HW_ASSIGN(auto keys, read_keys(change));
  events_.append_events({operation,
                         {std::move(keys.first), std::move(old_row)},
                         {std::move(keys.second), std::move(new_row)},
                         is_before_partial},
                        source_block(origin), origin.now_us, records);
  return {};
}

}  // namespace highwater::connect::postgres_source
