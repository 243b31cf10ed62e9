#include "connect/connectors/capture/table.h"

#include <fmt/core.h>
#include <highwater/serde/codec.h>

#include <cctype>
#include <map>
#include <set>

#include "common/foundation/base/utf8.h"
#include "connect/api/change_headers.h"
#include "connect/connectors/capture/gaps.h"
#include "serde/cdc/column_types.h"
#include "serde/cdc/headers.h"
#include "serde/plain/envelope_schema.h"

namespace highwater::connect::capture {
namespace {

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

Schema keeping_null(const Schema& field) {
  if (!field.is_optional() || field.default_value().is_null()) return field;
  const Schema plain = field.with_default({});
  std::string text;
  if (!serde::json_encoder(plain, {.decimals_as_base64 = true})->encode(field.default_value(), text)) return plain;
  return plain.with_parameter(std::string(default_parameter), text);
}

bool is_shown_whole(const Column& column) { return column.mask.is_null() && column.max_length == SIZE_MAX; }

std::string collation_entry(std::string_view name) {
  std::string entry = "collate:";
  for (const char letter : name) {
    const bool is_plain = letter > 0 && (std::isalnum(letter) != 0 || std::string_view("_.@=;+-").contains(letter));
    entry += is_plain ? letter : '_';
  }
  return entry;
}

// Of the columns that the events have or that `stated` names.
void add_id_entries(std::vector<cdc::ColumnType>& stated, const std::set<std::string>& fields, const cdc::OtherIds& ids,
                    std::string_view mode) {
  for (const auto& [name, id] : ids) {
    const std::string field = adjusted_name(name, mode, false);
    const std::string_view first_name = cdc::first_name_of(id);
    const std::string adjusted = adjusted_name(first_name, mode, false) + id.substr(first_name.size());
    if (adjusted != field && (fields.contains(field) || std::ranges::count(stated, field, &cdc::ColumnType::field) > 0))
      stated.push_back(cdc::column_id_entry(field, adjusted));
  }
}

}  // namespace

std::string schema_name(std::string_view name, const Options& options) {
  return adjusted_name(name, options.schema_name_mode, true);
}

std::string form_of(const Schema& field) {
  if (field.type() == Type::array) return "array " + form_of(field.element());
  // An enum and JSON are text, but a time with a zone is not.
  if (field.type() == Type::string && !field.name().starts_with("io.debezium.time.")) return "text";
  const bool is_integer = serde::is_integer(field.type());
  return fmt::format("{} {} {}", serde::type_name(is_integer ? Type::int64 : field.type()), field.name(),
                     field.scale());
}

std::string form_of_key(const Schema& key) {
  return key ? serde::to_envelope_schema(key.with_name(""), {.decimals_as_base64 = true}).dump() : "";
}

std::string describe_shared_key(const std::string& table) {
  return fmt::format(
      "No unique index of {} is within its message.key.columns, so rows with the same key would replace each other in "
      "a copy; add the columns of a unique index to that setting, or create such an index",
      table);
}

Table::Table(std::string name, Schema source_schema, const Options& options)
    : options_(&options),
      name_(std::move(name)),
      topic_(options.topic_of(name_)),
      source_schema_(std::move(source_schema)) {}

Result<Table> Table::create(std::string name, std::span<const ColumnInfo> columns, Schema source_schema,
                            const Options& options, const Logger& log, std::string_view database_collation,
                            const cdc::OtherIds& ids) {
  Table made(std::move(name), std::move(source_schema), options);
  std::map<int, Column> keys;
  std::set<std::string> field_names;
  std::vector<cdc::ColumnType> stated;
  for (std::size_t cell = 0; cell < columns.size(); ++cell) {
    const ColumnInfo& info = columns[cell];
    const bool is_included = options.columns.admits(made.name_ + "." + info.name);
    if (!is_included && !info.key_position) continue;
    if (!info.schema) {
      if (info.key_position)
        return failure(fmt::format("the key's column {}.{} is of the unknown type {}; see include.unknown.datatypes",
                                   made.name_, info.name, info.type_name));
      const std::string field = adjusted_name(info.name, options.field_name_mode, false);
      // A masked or truncated input would give another result.
      const bool is_computable =
          info.stated_type.starts_with("generated:") && options.masks.empty() && options.truncations.empty();
      stated.push_back({field, is_computable ? info.stated_type : "absent"});
      if (!info.collation.empty()) stated.push_back({field, collation_entry(info.collation)});
      // A column that the database does not send has no type.
      if (!info.type_name.empty())
        log.warn("Leaving out the column {}.{} of type {}; see include.unknown.datatypes", made.name_, info.name,
                 info.type_name);
      continue;
    }
    Column column{info.name, cell, {adjusted_name(info.name, options.field_name_mode, false), *info.schema}};
    if (!field_names.insert(column.field.name).second)
      return failure(
          fmt::format("two columns of {} map to the same field name {}; set field.name.adjustment.mode=avro_unicode",
                      made.name_, column.field.name));
    if (info.key_position)
      keys.emplace(*info.key_position, column).first->second.field.schema = info.key_schema.value_or(*info.schema);
    // Release 1.3.0 reads a field's first entry, and knows no names of enums.
    if (info.stated_type.starts_with("enum:")) stated.push_back({column.field.name, "enum"});
    if (!info.stated_type.empty()) stated.push_back({column.field.name, info.stated_type});
    if (!info.collation.empty()) stated.push_back({column.field.name, collation_entry(info.collation)});
    made.shorten(column, info, log);
    if (info.key_position && (!is_included || !is_shown_whole(column)))
      return failure(fmt::format(
          "the key of {} has the column {}, which the connector's settings mask, truncate or exclude, and every "
          "record's "
          "key would show it. Name other unique columns in message.key.columns, or do not hide that column, or leave "
          "the table out",
          made.name_, info.name));
    if (options.is_copy) column.field.schema = keeping_null(column.field.schema);
    made.value_columns_.push_back(std::move(column));
  }
  for (auto& [position, column] : keys) made.key_columns_.push_back(std::move(column));
  if (!database_collation.empty()) stated.push_back({"", collation_entry(database_collation)});
  add_id_entries(stated, field_names, ids, options.field_name_mode);
  if (!stated.empty()) made.stated_types_ = {Type::string, Value::string(cdc::column_types_text(stated))};
  made.make_schemas();
  return made;
}

void Table::shorten(Column& column, const ColumnInfo& info, const Logger& log) const {
  const std::string name = full_name() + "." + column.name;
  const auto applies = [&](const LengthRule& rule) { return rule.columns.matches(name); };
  Schema& field = column.field.schema;
  if (const auto mask = std::ranges::find_if(options_->masks, applies); mask != options_->masks.end()) {
    column.mask = Value::string(std::string(mask->length, '*'));
    if (!info.is_plain || field.type() != Type::string) field = Schema(Type::string).with_optional(field.is_optional());
    field = field.with_parameter("masked", "true");
  } else if (const auto cut = std::ranges::find_if(options_->truncations, applies);
             cut != options_->truncations.end()) {
    if (!info.is_plain)
      return log.warn("The column {} is not truncated, because it is of type {}", name, info.type_name);
    column.max_length = cut->length;
    field = field.with_parameter("truncateLength", std::to_string(cut->length));
  }
}

void Table::make_schemas() {
  required_cells_.clear();
  const std::string base = schema_name(topic_, *options_);
  const auto structure = [&](const std::vector<Column>& columns, const char* suffix) {
    std::vector<serde::Field> fields;
    for (const Column& column : columns) {
      fields.push_back(column.field);
      if (!column.field.schema.is_optional() && column.mask.is_null()) required_cells_.push_back(column.cell);
    }
    return Schema::structure(std::move(fields)).with_name(base + suffix);
  };
  if (!key_columns_.empty()) key_schema_ = structure(key_columns_, ".Key");
  envelope_schema_ = envelope_schema(base, structure(value_columns_, ".Value").optional(), source_schema_);
}

bool Table::uses(std::size_t cell) const {
  const auto reads = [&](const Column& column) { return column.cell == cell && column.mask.is_null(); };
  return std::ranges::any_of(key_columns_, reads) || std::ranges::any_of(value_columns_, reads);
}

bool Table::shows_whole(std::string_view column) const {
  const auto found = std::ranges::find(value_columns_, column, &Column::name);
  return found != value_columns_.end() && is_shown_whole(*found);
}

void Table::make_optional(std::size_t cell) {
  for (std::vector<Column>* columns : {&key_columns_, &value_columns_})
    for (Column& column : *columns)
      if (column.cell == cell && column.mask.is_null())
        column.field.schema = column.field.schema.optional().with_default({});
  make_schemas();
}

void Table::truncate(Value& value, std::size_t length) {
  if (value.is_null()) return;
  const std::string_view text = value.as_string();
  if (text.size() <= length) return;
  if (value.type() == Type::bytes) {
    value = Value::bytes(text.substr(0, length));
    return;
  }
  std::size_t end = 0;
  for (; length > 0 && end < text.size(); --length)
    end += first_code_point(text.substr(end)).value_or(CodePoint{0, 1}).bytes;
  value = Value::string(text.substr(0, end));
}

void Table::append_record(std::vector<Record>& records, Value key, Value value, std::vector<Header> headers) const {
  const bool is_tombstone = value.is_null();
  if (is_tombstone && !options_->writes_tombstones) return;
  if (!stated_types_.value.is_null()) headers.push_back({std::string(cdc::column_types_header), stated_types_});
  records.push_back({.topic = topic_,
                     .key = {key.is_null() ? Schema() : key_schema_, std::move(key)},
                     .value = {is_tombstone ? Schema() : envelope_schema_, std::move(value)},
                     .headers = std::move(headers)});
}

void Table::append_events(Change change, Value source, std::int64_t now_us, std::vector<Record>& records) const {
  // A poll reads the clock once, but sinks order the events of two tables by their times.
  now_us += std::ssize(records);
  auto& [operation, before, after, is_before_partial] = change;
  if (operation == 'u' && !before.key.is_null() && before.key != after.key) {
    const auto sends = [&](char part) { return !options_->skips_parts_of_updates || !options_->skips(part); };
    if (sends('d')) {
      const std::vector<Header> moved{{std::string(cdc::new_key_header), {key_schema_, after.key}}};
      append_record(records, before.key, envelope('d', std::move(before.value), {}, source, now_us), moved);
      append_record(records, before.key, {}, moved);
    }
    if (sends('c'))
      append_record(records, after.key, envelope('c', {}, std::move(after.value), std::move(source), now_us),
                    {{std::string(cdc::old_key_header), {key_schema_, before.key}}});
    return;
  }
  if (operation == 'u' && options_->skips_parts_of_updates && options_->skips('u')) return;
  if (operation == 'u' && is_before_partial) before.value = {};
  if (operation == 'u' && options_->skips_unchanged_rows && before.value == after.value) return;
  append_record(records, operation == 'd' ? before.key : std::move(after.key),
                envelope(operation, std::move(before.value), std::move(after.value), std::move(source), now_us));
  if (operation == 'd') append_record(records, std::move(before.key), {});
  // The worker takes it out again. It needs it for a compacted topic.
  if (operation == 't') records.back().key.schema = key_schema_;
}

void Table::keep_schemas_only(Record& truncate) const {
  if (!key_columns_.empty()) {
    std::vector<serde::Field> fields;
    for (const Column& key : key_columns_) fields.push_back({key.field.name, key.field.schema.optional()});
    truncate.key = {Schema::structure(std::move(fields)).with_name(std::string(key_schema_.name())),
                    Value::container(Type::structure, key_columns_.size())};
  }
  const std::string types(stated_types_.value.is_null() ? "types:" : stated_types_.value.as_string());
  truncate.value.schema = envelope_schema_.with_parameter(std::string(cdc::column_types_header), types);
  truncate.headers = {{std::string(schemas_only_header), {Type::string, Value::string("")}}};
}

std::shared_ptr<const TableShape> Table::shape(std::string schema, std::string table, Record truncate) const {
  if (!key_columns_.empty()) truncate.key = {key_schema_, Value::container(Type::structure, key_columns_.size())};
  return std::make_shared<const TableShape>(TableShape{std::move(schema), std::move(table), std::move(truncate)});
}

TaskResult<> reject_row(const std::string& table, const std::string& reason, Gaps& gaps, SourceContext& context) {
  if (gaps.options().skips_bad_changes) {
    context.log().warn("Skipping {}", reason);
  } else {
    HW_TRY(context.reject(reason));
  }
  gaps.on_unsent(table, "The connector has skipped " + reason);
  return {};
}

}  // namespace highwater::connect::capture
