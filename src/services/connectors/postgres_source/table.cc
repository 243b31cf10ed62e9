#include "services/connectors/postgres_source/table.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <set>

#include "foundation/base/try.h"
#include "foundation/base/utf8.h"
#include "services/connectors/postgres/placeholder.h"

namespace highwater::connect::postgres_source {
namespace {

// The release whose events these equal.
constexpr std::string_view debezium_release = "3.2.0.Final";

enum SourceField : std::uint8_t {
  release,
  connector,
  server,
  ts_ms,
  snapshot,
  db,
  sequence,
  ts_us,
  ts_ns,
  schema,
  table,
  tx_id,
  lsn,
  xmin,
  source_fields
};

Schema source_schema() {
  const Schema number = Schema(Type::int64).optional();
  const Schema phase =
      Schema(Type::string)
          .optional()
          .with_name("io.debezium.data.Enum")
          .with_version(1)
          .with_parameter("allowed",
                          "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental")
          .with_default(Value::string("false"));
  return Schema::structure({{"version", Type::string},
                            {"connector", Type::string},
                            {"name", Type::string},
                            {"ts_ms", Type::int64},
                            {"snapshot", phase},
                            {"db", Type::string},
                            {"sequence", Schema(Type::string).optional()},
                            {"ts_us", number},
                            {"ts_ns", number},
                            {"schema", Type::string},
                            {"table", Type::string},
                            {"txId", number},
                            {"lsn", number},
                            {"xmin", number}})
      .with_name("io.debezium.connector.postgresql.Source")
      .with_version(1);
}

Schema envelope_schema(const std::string& name, const Schema& row) {
  const Schema number = Schema(Type::int64).optional();
  const Schema transaction =
      Schema::structure({{"id", Type::string}, {"total_order", Type::int64}, {"data_collection_order", Type::int64}})
          .optional()
          .with_name("event.block")
          .with_version(1);
  return Schema::structure({{"before", row},
                            {"after", row},
                            {"source", source_schema()},
                            {"transaction", transaction},
                            {"op", Type::string},
                            {"ts_ms", number},
                            {"ts_us", number},
                            {"ts_ns", number}})
      .with_name(name + ".Envelope")
      .with_version(2);
}

// Debezium's *.name.adjustment.mode. Dots separate the parts of a schema's name.
std::string adjusted_name(std::string_view name, std::string_view mode, bool keeps_dots) {
  if (mode == "none") return std::string(name);
  const bool escapes = mode == "avro_unicode";
  std::string adjusted;
  for (bool is_first = true; !name.empty(); is_first = adjusted.ends_with('.')) {
    const CodePoint point = first_code_point(name).value_or(CodePoint{0xfffd, 1});
    const bool is_digit = point.value >= '0' && point.value <= '9';
    const bool is_letter = point.value < 0x80 && std::isalpha(name.front()) != 0;
    if (is_letter || (is_digit && !is_first) || (keeps_dots && point.value == '.')) {
      adjusted += name.front();
    } else {
      adjusted += escapes ? fmt::format("_u{:04x}", point.value) : is_digit ? std::string{'_', name.front()} : "_";
    }
    name.remove_prefix(point.bytes);
  }
  return adjusted;
}

Value truncated(const Value& value, std::size_t length) {
  const std::string_view text = value.as_string();
  if (value.type() == Type::bytes) return Value::bytes(text.substr(0, length));
  std::size_t end = 0;
  for (; length > 0 && end < text.size(); --length)
    end += first_code_point(text.substr(end)).value_or(CodePoint{0, 1}).bytes;
  return Value::string(text.substr(0, end));
}

std::int64_t nanoseconds(std::int64_t time_us) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(time_us) * 1000);
}

}  // namespace

Table::Table(std::string schema, std::string name, std::size_t cell_count, const Options& options)
    : options_(&options),
      schema_name_(std::move(schema)),
      name_(std::move(name)),
      topic_(topic_name(options.prefix + "." + full_name())),
      cell_count_(cell_count),
      source_(Value::container(Type::structure, source_fields)) {
  const auto source = source_.mutable_items();
  source[release] = Value::string(debezium_release);
  source[connector] = Value::string("postgresql");
  source[server] = Value::string(options.prefix);
  source[db] = Value::string(options.database);
  source[SourceField::schema] = Value::string(schema_name_);
  source[table] = Value::string(name_);
}

Result<Table> Table::create(std::string schema, std::string name, const std::vector<ColumnInfo>& columns,
                            const Options& options, const Logger& log) {
  Table made(std::move(schema), std::move(name), columns.size(), options);
  std::map<int, Column> keys;
  std::set<std::string> field_names;
  for (std::size_t cell = 0; cell < columns.size(); ++cell) {
    const ColumnInfo& info = columns[cell];
    const bool is_included = options.columns.admits(made.full_name() + "." + info.name);
    if (!is_included && !info.key_position) continue;
    auto column = made.make_column(info, cell);
    if (!column) {
      log.warn("Leaving out the column {}.{} of type {}; see include.unknown.datatypes", made.full_name(), info.name,
               info.type.name);
      continue;
    }
    if (!field_names.insert(column->field.name).second)
      return failure(fmt::format("two columns of {} become the field {}; set field.name.adjustment.mode=avro_unicode",
                                 made.full_name(), column->field.name));
    if (info.key_position) keys.emplace(*info.key_position, *column);
    made.shorten(*column, log);
    if (is_included) made.value_columns_.push_back(std::move(*column));
  }
  for (auto& [position, column] : keys) made.key_columns_.push_back(std::move(column));
  made.make_schemas();
  return made;
}

std::optional<Table::Column> Table::make_column(const ColumnInfo& info, std::size_t cell) const {
  TypeOptions types = options_->types;
  types.includes_unknown = types.includes_unknown || info.key_position;  // a part of a key must not be lost
  const std::string type_name = info.type.full_name();
  const auto type = options_->text_types.matches(type_name) ? ColumnType::verbatim(info.type, Type::string)
                                                            : ColumnType::find(info.type, types);
  if (!type) return std::nullopt;
  Schema field =
      type->schema().with_optional(!info.is_required).with_default(type->default_value(info.default_expression));
  if (options_->described_columns.matches(full_name() + "." + info.name) ||
      options_->described_types.matches(full_name() + "." + type_name))
    field = with_source_type(field, info.type).with_parameter("__debezium.source.column.name", info.name);
  return Column{info.name,        type_name, cell,
                info.is_identity, *type,     {adjusted_name(info.name, options_->field_name_mode, false), field}};
}

// As in Debezium, a key keeps the column's value.
void Table::shorten(Column& column, const Logger& log) const {
  const std::string name = full_name() + "." + column.name;
  const auto applies = [&](const LengthRule& rule) { return rule.columns.matches(name); };
  Schema& field = column.field.schema;
  if (const auto mask = std::ranges::find_if(options_->masks, applies); mask != options_->masks.end()) {
    column.mask = Value::string(std::string(mask->length, '*'));
    if (!column.type.is_plain_text()) field = Schema(Type::string).with_optional(field.is_optional());
    field = field.with_parameter("masked", "true");
  } else if (const auto cut = std::ranges::find_if(options_->truncations, applies);
             cut != options_->truncations.end()) {
    if (!column.type.is_plain_text() && !column.type.is_plain_bytes())
      return log.warn("The column {} is not truncated, because it is of type {}", name, column.type_name);
    column.max_length = cut->length;
    field = field.with_parameter("truncateLength", std::to_string(cut->length));
  }
}

void Table::make_schemas() {
  required_cells_.clear();
  const std::string base = adjusted_name(topic_, options_->schema_name_mode, true);
  const auto structure = [&](const Columns& columns, const char* suffix) {
    std::vector<serde::Field> fields;
    for (const Column& column : columns) {
      fields.push_back(column.field);
      if (!column.field.schema.is_optional() && column.mask.is_null()) required_cells_.push_back(column.cell);
    }
    return Schema::structure(std::move(fields)).with_name(base + suffix);
  };
  if (!key_columns_.empty()) key_schema_ = structure(key_columns_, ".Key");
  envelope_schema_ = envelope_schema(base, structure(value_columns_, ".Value").optional());
}

bool Table::uses(std::size_t cell) const {
  const auto reads = [&](const Column& column) { return column.cell == cell && column.mask.is_null(); };
  return std::ranges::any_of(key_columns_, reads) || std::ranges::any_of(value_columns_, reads);
}

// NOT NULL comes from today's catalog, and the row may be older than the constraint.
void Table::admit_nulls(const Tuple& tuple) {
  const auto is_null = [&](std::size_t cell) { return tuple[cell].kind == Cell::Kind::null; };
  if (std::ranges::none_of(required_cells_, is_null)) return;
  for (Columns* columns : {&key_columns_, &value_columns_})
    for (Column& column : *columns)
      if (is_null(column.cell) && !column.field.schema.is_optional() && column.mask.is_null())
        column.field.schema = column.field.schema.optional().with_default({});
  make_schemas();
}

Result<Value> Table::read_cell(const Column& column, const Cell& cell) const {
  if (!column.mask.is_null()) return column.mask;
  const Schema& field = column.field.schema;
  if (cell.kind == Cell::Kind::null) {
    // After admit_nulls(), only a partial old row lacks a required value.
    if (field.is_optional()) return Value();
    return field.default_value().is_null() ? column.type.zero() : field.default_value();
  }
  if (cell.kind == Cell::Kind::unchanged) {
    if (Value marker = postgres::unavailable_value(field, options_->types.placeholder); !marker.is_null())
      return marker;
  } else if (auto value = column.type.parse(cell.text)) {
    return column.max_length == SIZE_MAX ? std::move(*value) : truncated(*value, column.max_length);
  }
  return failure(fmt::format("the value of the column {} does not fit {}; highwater.text.types={} would send its text",
                             printable(column.name), field.to_string(), column.type_name));
}

Result<Value> Table::read_row(const Columns& columns, const Tuple* tuple, const Tuple* previous) const {
  if (tuple == nullptr) return Value();
  Value row = Value::container(Type::structure, columns.size());
  Value* field = row.mutable_items().data();
  for (const Column& column : columns) {
    const Cell& cell = (*tuple)[column.cell];
    const bool takes_previous =
        cell.kind == Cell::Kind::unchanged && previous != nullptr && (*previous)[column.cell].kind == Cell::Kind::text;
    HW_ASSIGN(*field++, read_cell(column, takes_previous ? (*previous)[column.cell] : cell));
  }
  return row;
}

// The old and the new key; null where there is none.
Result<std::pair<Value, Value>> Table::read_keys(const Change& change) const {
  if (key_columns_.empty()) return {};
  const Tuple* before = change.before;
  for (const Column& column : key_columns_) {
    const bool is_unknown = change.is_before_partial && !column.is_identity;
    if (is_unknown) before = nullptr;
    const bool is_missing = change.after == nullptr ? is_unknown
                                                    : (*change.after)[column.cell].kind == Cell::Kind::unchanged &&
                                                          (change.before == nullptr || is_unknown);
    if (is_missing)
      return failure(fmt::format("PostgreSQL did not send the key's column {}; set REPLICA IDENTITY FULL",
                                 printable(column.name)));
  }
  HW_ASSIGN(Value old_key, read_row(key_columns_, before, nullptr));
  HW_ASSIGN(Value new_key, read_row(key_columns_, change.after, change.before));
  return std::pair(std::move(old_key), std::move(new_key));
}

Value Table::envelope(char operation, Value before, Value after, const Origin& origin) const {
  Value source = source_;
  const auto fields = source.mutable_items();
  fields[ts_ms] = Value::int64(origin.time_us / 1000);
  fields[ts_us] = Value::int64(origin.time_us);
  fields[ts_ns] = Value::int64(nanoseconds(origin.time_us));
  if (!origin.snapshot.empty()) fields[snapshot] = Value::string(origin.snapshot);
  fields[sequence] =
      Value::string(origin.last_commit == 0 ? fmt::format(R"([null,"{}"])", origin.lsn)
                                            : fmt::format(R"(["{}","{}"])", origin.last_commit, origin.lsn));
  if (origin.transaction != 0) fields[tx_id] = Value::int64(origin.transaction);
  fields[lsn] = Value::int64(origin.lsn);

  Value event = Value::container(Type::structure, envelope_schema_.fields().size());
  const auto parts = event.mutable_items();
  parts[0] = std::move(before);
  parts[1] = std::move(after);
  parts[2] = std::move(source);
  parts[4] = Value::string({&operation, 1});
  parts[5] = Value::int64(origin.now_us / 1000);
  parts[6] = Value::int64(origin.now_us);
  parts[7] = Value::int64(nanoseconds(origin.now_us));
  return event;
}

void Table::append_record(std::vector<Record>& records, const Value& key, Value value,
                          std::vector<Header> headers) const {
  const bool is_tombstone = value.is_null();
  if (is_tombstone && !options_->writes_tombstones) return;
  records.push_back({.topic = topic_,
                     .key = {key.is_null() ? Schema() : key_schema_, key},
                     .value = {is_tombstone ? Schema() : envelope_schema_, std::move(value)},
                     .headers = std::move(headers)});
}

Result<void> Table::append_events(const Change& change, const Origin& origin, std::vector<Record>& records) {
  const auto& [operation, before, after, is_before_partial] = change;
  if ((before != nullptr && before->size() != cell_count_) || (after != nullptr && after->size() != cell_count_))
    return failure("the row does not have the table's columns");
  if (before != nullptr && !is_before_partial) admit_nulls(*before);
  if (after != nullptr) admit_nulls(*after);
  HW_ASSIGN(Value old_row, read_row(value_columns_, before, nullptr));
  HW_ASSIGN(Value new_row, read_row(value_columns_, after, before));
  HW_ASSIGN(const auto keys, read_keys(change));
  const auto& [old_key, new_key] = keys;

  if (operation == 'u' && !old_key.is_null() && old_key != new_key) {
    const std::vector<Header> moved{{"__debezium.newkey", {key_schema_, new_key}}};
    append_record(records, old_key, envelope('d', std::move(old_row), {}, origin), moved);
    append_record(records, old_key, {}, moved);
    append_record(records, new_key, envelope('c', {}, std::move(new_row), origin),
                  {{"__debezium.oldkey", {key_schema_, old_key}}});
    return {};
  }
  if (operation == 'u' && is_before_partial) old_row = {};
  if (operation == 'u' && options_->skips_unchanged_rows && old_row == new_row) return {};
  append_record(records, operation == 'd' ? old_key : new_key,
                envelope(operation, std::move(old_row), std::move(new_row), origin));
  if (operation == 'd') append_record(records, old_key, {});
  return {};
}

TaskResult<> reject_row(const Options& options, SourceContext& context, const std::string& reason) {
  if (!options.skips_bad_changes) return context.reject(reason);
  context.log().warn("Skipping {}", reason);
  return {};
}

}  // namespace highwater::connect::postgres_source
