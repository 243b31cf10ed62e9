#include "sql/formats/change_event_format.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <cmath>

#include "common/foundation/base/whole_number.h"
#include "serde/avro/conventions.h"
#include "serde/cdc/column_types.h"
#include "serde/cdc/compaction.h"
#include "serde/cdc/headers.h"
#include "serde/cdc/placeholder.h"
#include "serde/cdc/types.h"
#include "serde/datetime/calendar.h"
#include "serde/plain/avro_logical_type.h"
#include "serde/plain/conversion.h"
#include "serde/plain/field_index.h"
#include "sql/catalog/keyless.h"
#include "sql/formats/model.h"
#include "sql/formats/written_record_reader.h"
#include "sql/formats/written_type.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

constexpr std::string_view unavailable_mark = "\xffhighwater.unavailable", failed_mark = "\xffhighwater.failed:";
constexpr std::string_view absent_column = "the event lacks it", padded_column = "the database type is now char(n)";
constexpr std::string_view misfit_remedy =
    ". If the database has widened the column, do the same with CREATE OR REPLACE TABLE";
// For a number without a declared scale.
constexpr int variable_precision = 64, variable_scale = 20;

// For the schema of a time in microseconds: that time in milliseconds.
std::optional<serde::Type> coarse_type_of(const serde::Schema& target) {
  const auto name =
      target.type() == serde::Type::int64 ? target.parameter(serde::avro_logical_type_parameter) : std::nullopt;
  if (!name) return std::nullopt;
  return name->contains("timestamp") ? serde::Type::timestamp : serde::Type::time;
}

// Those after the time's last whole millisecond.
int written_microseconds(const Value& value, const serde::Schema& written) {
  if (value.type() == serde::Type::string) return microseconds_in(value.as_string());
  const std::int64_t unit_ns = cdc::time_type_of(written).value_or(cdc::TimeType()).unit_ns;
  if (unit_ns <= 0 || unit_ns > 1000) return 0;
  return static_cast<int>(datetime::floor_mod(value.as_int(), 1'000'000 / unit_ns) * unit_ns / 1000);
}

bool is_mysql_envelope(const serde::Schema& envelope) {
  const auto origin = envelope.field_index("source");
  if (!origin) return false;
  const std::string_view connector = envelope.fields()[*origin].schema.name();
  return connector.contains(".mysql.") || connector.contains(".mariadb.");
}

bool has_whole_milliseconds(const serde::Schema& written) {
  if (written.type() == serde::Type::array) return has_whole_milliseconds(written.element());
  return serde::is_temporal(written.type()) || cdc::time_type_of(written).value_or(cdc::TimeType()).unit_ns > 1000;
}

serde::Result<Value> convert_captured(const Value& value, const serde::Schema& written, const serde::Schema& target) {
  const serde::CodecOptions options{.ignore_case = true, .lenient = true};
  if (value.is_null()) return value;
  if (value.type() == serde::Type::array && target.type() == serde::Type::array) {
    Row items;
    for (const Value& item : value.items()) {
      HW_ASSIGN(items.emplace_back(), convert_captured(item, cdc::item_schema(written, 0), target.element()));
    }
    return Value::array(std::move(items));
  }
  if (const std::optional<serde::Type> coarse = coarse_type_of(target)) {
    HW_ASSIGN(const Value time, convert_captured(value, written, *coarse));
    const auto exact = time_value(PreciseTime{time.as_int(), written_microseconds(value, written)}.total(),
                                  Type::in_microseconds(TypeKind::timestamp));
    return exact ? serde::Result<Value>(*exact) : serde::record_error("the time is out of range");
  }
  if (const auto time = serde::is_temporal(target.type()) ? cdc::time_type_of(written) : std::nullopt) {
    const std::optional<Value> converted = cdc::model_value(value, *time);
    if (!converted || converted->type() != target.type())
      return serde::record_error(fmt::format("a value of {} does not fit the column's type", written.name()));
    return *converted;
  }
  const auto column = serde::is_integer(target.type()) ? cdc::NumberColumn::integers : cdc::NumberColumn::fractions;
  const bool is_number =
      serde::is_integer(target.type()) || serde::is_float(target.type()) || target.type() == serde::Type::decimal;
  if (is_number && cdc::changes_as_number(value, column))
    return serde::record_error(
        "the value cannot be converted to the column's declared numeric type without being changed");
  if (!cdc::is_variable_decimal(written) || target.type() == serde::Type::structure)
    return serde::convert(value, written, target, options);
  std::optional<serde::Decimal> number = cdc::variable_decimal(value);
  if (number && target.type() == serde::Type::decimal)
    number = number->with_scale(target.scale(), serde::Rounding::half_up);
  if (!number) return serde::record_error("the number is malformed");
  return convert_captured(Value::decimal(*number), {}, target);
}

// Gives a numeric the scale that the event has.
void restore_scale(const Value& sent, const serde::Schema& schema, Value& value) {
  if (value.type() == serde::Type::array && sent.size() == value.size())
    for (std::size_t i = 0; i < sent.size(); ++i)
      restore_scale(sent[i], cdc::item_schema(schema, 0), value.mutable_items()[i]);
  if (value.type() != serde::Type::decimal) return;
  const std::optional<serde::Decimal> written =
      cdc::is_variable_decimal(schema) ? cdc::variable_decimal(sent) : sent.as_decimal();
  if (written && *written == value.as_decimal() && written->scale() < value.as_decimal().scale())
    value = Value::decimal(written->with_scale(std::max(written->scale(), 0)).value_or(*written));
}

bool would_be_rounded(const cdc::Member& member, const serde::Schema& target) {
  if (target.type() == serde::Type::decimal && cdc::is_variable_decimal(member.schema))
    return !cdc::variable_decimal(member.value).value_or(serde::Decimal()).with_scale(target.scale());
  return serde::is_temporal(target.type()) && cdc::time_type_of(member.schema) &&
         written_microseconds(member.value, member.schema) != 0;
}

serde::Result<Value> convert_precise(const cdc::Member& member, const Type& type) {
  HW_ASSIGN(const Value time, convert_captured(member.value, member.schema, to_schema(with_microseconds(type))));
  if (const std::optional<Value> value = time.is_null() ? time : precise_value(time_of(time), type)) return *value;
  return serde::record_error("the value is not a timestamp in microseconds from the year 0 to 9999");
}

// An exact match comes first.
std::optional<std::size_t> captured_member(const serde::TypedValue& row, std::string_view name) {
  std::optional<std::size_t> found;
  for (std::size_t i = 0; i < row.value.size(); ++i) {
    const std::string_view other = cdc::member_of(row.value, row.schema, i).name;
    if (other == name) return i;
    if (!found && serde::equal_ignoring_case(other, name)) found = i;
  }
  // A converter with scrub.invalid.names has changed it.
  if (found || serde::avro::is_valid_name(name)) return found;
  const std::string valid = serde::avro::scrubbed(name);
  return serde::avro::is_valid_name(valid) ? captured_member(row, valid) : std::nullopt;
}

constexpr std::string_view collation_prefix = "collate:";

// The entry without a field is the database's.
Collation stated_collation(std::span<const cdc::ColumnType> stated, std::string_view column) {
  Collation collation;
  for (const auto& [field, type] : stated) {
    if (!type.starts_with(collation_prefix)) continue;
    const std::string name = type.substr(collation_prefix.size());
    if (field == column) return {name, Collation::Origin::column};
    if (field.empty() || serde::equal_ignoring_case(field, column))
      collation =
          prevailing(collation, {name, field.empty() ? Collation::Origin::database : Collation::Origin::column});
  }
  return collation;
}

// As captured_member().
DatabaseType stated_type(std::span<const cdc::ColumnType> stated, std::string_view column) {
  auto found = std::ranges::find(stated, column, &cdc::ColumnType::field);
  if (found == stated.end())
    found = std::ranges::find_if(stated, [&](const auto& it) { return serde::equal_ignoring_case(it.field, column); });
  return found == stated.end() || found->type.starts_with(collation_prefix) || cdc::is_column_id(*found)
             ? DatabaseType()
             : parse_database_type(found->type);
}

// The name that the column has in an event with this header. Empty if another column has that name there.
std::string field_of(const Column& column, std::span<const cdc::ColumnType> stated) {
  bool is_taken = false;
  for (const cdc::ColumnType& entry : stated) {
    if (!cdc::is_column_id(entry)) continue;
    if (is_same_column(column, {.id = cdc::column_id({&entry, 1}, entry.field)})) return entry.field;
    is_taken = is_taken || entry.field == column.id;
  }
  if (column.id.empty()) return column.name;
  return is_taken ? "" : column.id;
}

// Nothing unless the entry is of a column that the events lack.
std::optional<Generation> stated_generation(std::string_view entry) {
  constexpr std::string_view prefix = "generated:";
  if (!entry.starts_with(prefix)) return entry == "absent" ? std::optional(Generation()) : std::nullopt;
  entry.remove_prefix(prefix.size());
  const std::size_t end = std::min(entry.find(':'), entry.size());
  Generation generation{.place = whole_number<std::size_t>(entry.substr(0, end)).value_or(0)};
  for (std::size_t at = end + 1; at + 2 <= entry.size(); at += 2) {
    unsigned char byte = 0;
    std::from_chars(&entry[at], entry.data() + at + 2, byte, 16);
    generation.expression += static_cast<char>(byte);
  }
  return generation;
}

std::string stated_enum_name(std::span<const cdc::ColumnType> stated, std::string_view column) {
  constexpr std::string_view prefix = "enum:";
  for (const auto& [field, type] : stated)
    if (type.starts_with(prefix) && serde::equal_ignoring_case(field, column)) return type.substr(prefix.size());
  return {};
}

// Which of PostgreSQL's types a field has, as far as its schema or else its value shows.
DatabaseType written_type(const cdc::Member& member, const Type& column) {
  using Kind = DatabaseType::Kind;
  const bool is_array = column.is(TypeKind::array);
  const serde::Schema& schema = is_array ? cdc::item_schema(member.schema, 0) : member.schema;
  const Type& type = is_array ? column.element() : column;
  const std::optional<cdc::TimeType> time = cdc::time_type_of(schema);
  if (type.is(TypeKind::timestamp) && time)
    return {time->kind == cdc::TimeType::Kind::zoned_timestamp ? Kind::instant : Kind::local_time};
  if (type.is(TypeKind::timestamp) && member.value.type() == serde::Type::string) return {Kind::instant};
  if (type.is(TypeKind::bigint) && time && time->kind == cdc::TimeType::Kind::duration) return {Kind::interval};
  if (type.is(TypeKind::string) && schema.name() == "io.debezium.time.Interval") return {Kind::interval};
  if (type.is(TypeKind::float64) && schema.type() == serde::Type::float32) return {Kind::real};
  const bool is_unscaled =
      cdc::is_variable_decimal(schema) && type == Type::decimal(variable_precision, variable_scale);
  return {is_unscaled ? Kind::varying_scale : Kind::none};
}

// `stated` is what the header and written_type() say. Without a header, a jsonb cannot be told from a json.
DatabaseType captured_type(const DatabaseType& stated, const serde::Schema& written, const Type& column) {
  using Kind = DatabaseType::Kind;
  const bool is_array = column.is(TypeKind::array);
  const serde::Schema& schema = is_array ? cdc::item_schema(written, 0) : written;
  const Type& type = is_array ? column.element() : column;
  if (type.is(TypeKind::integer) && schema.type() == serde::Type::int16) return {Kind::smallint};
  if (!type.is(TypeKind::string)) return stated.kind == Kind::jsonb ? DatabaseType{Kind::opaque} : stated;
  if (schema.name().ends_with(".data.Uuid")) return {Kind::uuid};
  if (stated.kind == Kind::none && schema.name().ends_with(".data.Json")) return {Kind::json};
  const auto labels = schema.name().ends_with(".data.Enum") ? schema.parameter("allowed") : std::nullopt;
  return labels ? DatabaseType{.kind = Kind::enumeration, .labels = std::string(*labels)} : stated;
}

// The empty text, which stands for an invalid value, is the first of an ENUM.
DatabaseType mysql_type(const DatabaseType& stated, const serde::Schema& written) {
  using Kind = DatabaseType::Kind;
  if (const auto labels =
          written && written.name().ends_with(".data.Enum") ? written.parameter("allowed") : std::nullopt)
    return {.kind = Kind::mysql_enum, .labels = fmt::format(",{}", *labels)};
  if (written && written.name().ends_with(".data.Uuid")) return {Kind::uuid};
  if (written && written.name().ends_with(".data.Json")) return {Kind::opaque};
  const bool is_set = written && written.name().ends_with(".data.EnumSet");
  return {is_set || stated.kind == Kind::enumeration ? Kind::mysql_enum : Kind::mysql_text};
}

Columns with_database_types(Columns columns, const serde::TypedValue& row, std::span<const cdc::ColumnType> stated,
                            bool is_mysql) {
  const bool has_row = !row.value.is_null() && cdc::has_members(row.value, row.schema);
  for (Column& column : columns) {
    DatabaseType type = stated_type(stated, column.name);
    serde::Schema written;
    if (const auto index = has_row ? captured_member(row, column.name) : std::nullopt) {
      const cdc::Member member = cdc::member_of(row.value, row.schema, *index);
      written = member.schema;
      if (!has_whole_milliseconds(member.schema)) column.type = with_microseconds(column.type);
      if (type == DatabaseType()) type = written_type(member, column.type);
      column.type = without_captured_type(column.type);
      if (!is_mysql) type = captured_type(type, member.schema, column.type);
      if (type.kind == DatabaseType::Kind::enumeration) type.name = stated_enum_name(stated, column.name);
    }
    if (type == DatabaseType() && column.type.database_type().is_computable()) continue;
    if (is_mysql && column.type.is(TypeKind::string)) type = mysql_type(type, written);
    column.type = column.type.with_database_type(type);
    // Its text has this collation, which also tells it from PostgreSQL's.
    if (is_mysql && is_uuid(column.type))
      column.type = column.type.with_collation({"ascii_general_ci", Collation::Origin::column});
  }
  for (const auto& [field, type] : stated)
    if (const std::optional<Generation> generation = stated_generation(type))
      columns.push_back({.name = upper_case(field), .generation = *generation});
  for (Column& column : columns)
    if (const Collation collation = stated_collation(stated, column.name); !collation.name.empty())
      column.type = column.type.with_collation(collation);
  return columns;
}

class ChangeEventCodec final : public RowCodec, public streams::HeaderCodec {
 public:
  ChangeEventCodec(const Source& source, RecordPart part, const Columns& columns, const RegistryPtr& registry,
                   FailedValues failed)
      : reader_(source, part, registry),
        part_(part),
        unwraps_(source.has_envelope),
        is_keyless_(is_keyless(source)),
        declared_ms_(source.described_ms) {
    for (const Column& column : source.columns) declared_.push_back(column.name);
    for (const Column& column : source.described) ids_.push_back(column.id);
    for (const Column& column : columns) {
      fields_.push_back({column.name, to_schema(column.type)});
      const bool is_of_event = source.value_format.schema_id || column.type.database_type().is_computable();
      columns_.push_back({.column = column, .field = field_of(column, {}), .fitted_at_first = is_of_event});
      // A record without its time is unreadable.
      columns_.back().marks_failure =
          failed == FailedValues::marked && part == RecordPart::value && column.name != source.timestamp_column;
    }
  }

  std::unique_ptr<Codec> clone() const override { return std::make_unique<ChangeEventCodec>(*this); }
  std::unique_ptr<Codec> clone_reading(const streams::HeaderSpan& current) const override {
    auto copy = std::make_unique<ChangeEventCodec>(*this);
    copy->headers_ = &current;
    return copy;
  }
  bool replaces_header(std::string_view) const override { return false; }
  streams::Result<bool> encode(const void*, std::string&) override {
    return bad_record("SQL cannot write change events");
  }

  streams::Result<bool> decode(std::string_view bytes, void* object) override {
    if (is_keyless_ && part_ == RecordPart::key) return false;  // the table may have had one earlier
    const streams::HeaderSpan headers = headers_ != nullptr ? *headers_ : streams::HeaderSpan();
    if (part_ == RecordPart::key && find_header(headers, cdc::no_key_header)) return false;
    const serde::Result<serde::TypedValue> record = reader_.read(bytes, headers);
    if (!record) return codec_error(record.error());
    if (record->value.is_null()) return false;
    if (!cdc::has_members(record->value, record->schema)) return bad_record("expected a struct");
    problem_.clear();
    if (unwraps_) read_stated_types(find_header(headers, cdc::column_types_header).value_or(""));
    Row& row = *static_cast<Row*>(object);
    return part_ == RecordPart::key ? read_key(*record, row) : read_event(*record, headers, row);
  }

 private:
  // What the codec knows about one of fields_.
  struct ReadColumn {
    Column column;
    std::string field;             // its name in the current event
    std::size_t place = 0;         // of that field in the last event
    bool is_padded = false;        // by the current event
    bool is_regenerated = false;   // the current event has another expression
    bool was_present = false;      // in an earlier event
    bool has_fitted = false;       // an earlier event had the column's type
    bool fitted_at_first = false;  // the declaration has taken that type from the events
    bool marks_failure = false;
  };

  void read_stated_types(std::string_view header) {
    if (header == stated_types_) return;
    stated_types_ = header;
    const std::vector<cdc::ColumnType> stated = cdc::parse_column_types(header);
    for (ReadColumn& read : columns_) {
      read.field = field_of(read.column, stated);
      read.is_padded = !read.field.empty() && stated_type(stated, read.field).kind == DatabaseType::Kind::padded;
      read.is_regenerated = std::ranges::any_of(stated, [&](const cdc::ColumnType& it) {
        const std::optional<Generation> now = stated_generation(it.type);
        return now && serde::equal_ignoring_case(it.field, read.field) &&
               now->expression != read.column.generation.expression;
      });
    }
  }

  // A table learns of a change from its source before it reads an event of the new shape.
  bool is_described(const ReadColumn& read) const { return !read.column.id.empty() && !stated_types_.empty(); }

  std::optional<std::size_t> find_field(ReadColumn& read, const serde::TypedValue& written) const {
    if (read.place < written.value.size() &&
        cdc::member_of(written.value, written.schema, read.place).name == read.field)
      return read.place;
    std::optional<std::size_t> index = read.field.empty() ? std::nullopt : captured_member(written, read.field);
    // A similar name may be that of another column, in an event from before this one was added.
    if (index && !read.column.id.empty()) {
      const std::string_view name = cdc::member_of(written.value, written.schema, *index).name;
      if (name != read.field && (name != serde::avro::scrubbed(read.field) || std::ranges::count(ids_, name) > 0))
        index.reset();
    }
    read.place = index.value_or(0);
    return index;
  }

  // The definition decides, since older events may lack the header, and one key must not have two forms.
  void remove_padding(std::size_t column, Value& value) {
    using Kind = DatabaseType::Kind;
    const Kind declared = columns_[column].column.type.database_type().kind;
    if (declared != Kind::padded && !columns_[column].is_padded) return;
    Value unpadded = canonical_value(value, {Kind::padded});
    if (declared == Kind::padded || declared == Kind::unknown) {
      value = std::move(unpadded);
    } else if (part_ == RecordPart::value && unpadded != value) {
      problem_ = fmt::format(
          "column {}: {}, but trailing spaces still count in comparisons. To ignore "
          "them, run CREATE OR REPLACE for the table and its views",
          fields_[column].name, padded_column);
    }
  }

  // With other columns than the events' own, different rows would have one key.
  streams::Result<bool> read_key(const serde::TypedValue& key, Row& row) {
    const auto is_there = [&](ReadColumn& read) { return find_field(read, key).has_value(); };
    if (key.value.size() != fields_.size() || !std::ranges::all_of(columns_, is_there))
      return bad_record(
          "the PRIMARY KEY columns are not the fields of the record's key. If the database has changed the key, "
          "create the table and its views again");
    row = convert_row(key, fields_, {});
    if (!problem_.empty()) return bad_record(problem_);
    return true;
  }

  streams::Result<bool> read_event(const serde::TypedValue& record, streams::HeaderSpan headers, Row& row) {
    const bool has_new_key = find_header(headers, cdc::old_key_header).has_value();
    Result<cdc::Event> event = cdc::Event{.may_have_placeholders = false};
    if (cdc::is_envelope(record)) {
      event = cdc::read_envelope(record, has_new_key ? cdc::Key::changed : cdc::Key::same);
    } else if (unwraps_) {
      return bad_record("the record is not a change event");
    }
    if (!event) return bad_record(event.error().text);
    row = event->operation == cdc::Operation::upsert ? columns_of(record, *event) : Row(fields_.size());
    if (is_keyless_) row.push_back(old_row_of(record, *event));
    row.push_back(Value::int32(std::to_underlying(event->operation)));
    // Only PostgreSQL omits values. Both events have the position of their update.
    const bool changes_key = has_new_key || find_header(headers, cdc::new_key_header);
    const auto position = changes_key ? cdc::find_member(record.value, record.schema, "source.lsn") : std::nullopt;
    row.push_back(position ? Value::bytes(serde::to_json(position->value)) : Value());
    row.push_back(problem_.empty() ? Value() : Value::string(problem_));
    return true;
  }

  Value old_row_of(const serde::TypedValue& record, const cdc::Event& event) {
    const char code = cdc::operation_code(record);
    if (code != 'u' && code != 'd') return {};
    const serde::TypedValue& old = code == 'd' ? event.row : event.before;
    if (old.value.is_null()) return Value::bytes(unavailable_mark);
    std::string of_new_row = std::exchange(problem_, {});
    Value row = Value::structure(convert_row(old, fields_, {}));
    problem_ = std::move(of_new_row);
    return row;
  }

  Row columns_of(const serde::TypedValue& record, const cdc::Event& event) {
    const auto omitted =
        event.may_have_placeholders && !is_keyless_ ? placeholders_.find(event.row) : std::vector<std::size_t>();
    if (unwraps_) {
      Row row = convert_row(event.row, fields_, omitted);
      if (problem_.empty()) note_changed_types(record, event.row, row);
      return row;
    }
    Row row;
    for (const serde::Field& field : fields_) {
      const bool is_new_row = field.name == "AFTER" && !event.row.value.is_null();
      row.push_back(is_new_row ? Value::structure(convert_row(event.row, field.schema.fields(), omitted))
                               : convert_row(record, {&field, 1}, {})[0]);
    }
    return row;
  }

  // A value that does not fit becomes NULL. Skipping the event would leave all columns outdated.
  Row convert_row(const serde::TypedValue& written, std::span<const serde::Field> fields,
                  std::span<const std::size_t> omitted) {
    Row row(fields.size());
    if (!cdc::has_members(written.value, written.schema)) {
      problem_ = "the row of the change event is not a struct";
      return row;
    }
    for (std::size_t i = 0; i < fields.size(); mark_failure(row, i++)) {
      const std::optional<std::size_t> index =
          unwraps_ ? find_field(columns_[i], written) : captured_member(written, fields[i].name);
      if (unwraps_ && !columns_[i].column.generation.expression.empty()) {
        if (!is_described(columns_[i]) && (index || columns_[i].is_regenerated))
          problem_ = fmt::format("column {}: its generation has changed. Create the table and its views again",
                                 fields_[i].name);
        continue;
      }
      if (unwraps_) note_presence(i, index.has_value(), written);
      if (!index) continue;
      const cdc::Member member = cdc::member_of(written.value, written.schema, *index);
      const Type& type = unwraps_ ? columns_[i].column.type : no_type_;
      const bool is_precise = part_ == RecordPart::key && is_precise_time(type);
      serde::Result<Value> value = std::ranges::count(omitted, *index) > 0 ? Value::bytes(unavailable_mark)
                                   : is_precise                            ? convert_precise(member, type)
                                                                           : convert_member(member, fields[i].schema);
      if (value && has_varying_scale(type) && part_ == RecordPart::value && would_be_rounded(member, fields[i].schema))
        value = serde::record_error(fmt::format("the number has more than {} places", variable_scale));
      if (!value)
        problem_ =
            fmt::format("column {}: {}{}", fields[i].name, value.error().text,
                        part_ == RecordPart::key || (unwraps_ && is_described(columns_[i])) ? "" : misfit_remedy);
      row[i] = std::move(value).value_or(Value());
      if (unwraps_ && part_ == RecordPart::value && contains_varying_scale(type))
        restore_scale(member.value, member.schema, row[i]);
      if (unwraps_) remove_padding(i, row[i]);
    }
    return row;
  }

  void mark_failure(Row& row, std::size_t column) {
    if (!problem_.empty() && unwraps_ && columns_[column].marks_failure)
      row[column] = failed_value(std::exchange(problem_, {}));
  }

  // Events from before a column was added lack it too. But they come first, and have no field in its place.
  void note_presence(std::size_t column, bool is_present, const serde::TypedValue& written) {
    if (is_present) {
      columns_[column].was_present = true;
    } else if (!is_described(columns_[column]) && (columns_[column].was_present || has_undeclared_field(written))) {
      problem_ = fmt::format("column {}: {}. If it was renamed or dropped, replace the table and its views",
                             fields_[column].name, absent_column);
    }
  }

  // A conversion that the events have always needed is no change, and neither is their type before the declaration.
  void note_changed_types(const serde::TypedValue& record, const serde::TypedValue& row, Row& converted) {
    if (!cdc::has_members(row.value, row.schema)) return;
    const auto is_later = [&] {
      const Value time = cdc::member_named(record, "ts_ms").value;
      return declared_ms_ != 0 && serde::is_integer(time.type()) && time.as_int() > declared_ms_;
    };
    for (ReadColumn& read : columns_) {
      const std::optional<std::size_t> index = is_described(read) ? std::nullopt : find_field(read, row);
      if (!index) continue;
      const cdc::Member member = cdc::member_of(row.value, row.schema, *index);
      const std::optional<WrittenType> written = type_in_event(member);
      if (!written) continue;
      if (stands_for(read.column.type, *written) && !reorders_labels(read.column.type, member.schema)) {
        read.has_fitted = true;
      } else if (read.has_fitted || (read.fitted_at_first && is_later())) {
        problem_ = fmt::format("column {}: the database has changed it to {}. Create the table and its views again",
                               read.column.name, written_type_name(*written));
        mark_failure(converted, static_cast<std::size_t>(&read - columns_.data()));
      }
    }
  }

  bool has_undeclared_field(const serde::TypedValue& written) const {
    for (std::size_t i = 0; i < written.value.size(); ++i) {
      const std::string_view name = cdc::member_of(written.value, written.schema, i).name;
      if (std::ranges::none_of(declared_, [&](const std::string& it) { return serde::equal_ignoring_case(it, name); }))
        return true;
    }
    return false;
  }

  serde::Result<Value> convert_member(const cdc::Member& member, const serde::Schema& target) const {
    const bool is_time =
        target.type() == serde::Type::timestamp || target.type() == serde::Type::time || coarse_type_of(target);
    if (unwraps_ && is_time && serde::is_integer(member.value.type()) && !cdc::time_type_of(member.schema))
      return serde::record_error(
          "the unit of this time value is unknown without a schema; declare the column as BIGINT");
    if (part_ == RecordPart::key && would_be_rounded(member, target))
      return serde::record_error("a key cannot be rounded to fit the column's type; declare the column as STRING");
    return convert_captured(member.value, member.schema, target);
  }

  WrittenRecordReader reader_;
  RecordPart part_;
  bool unwraps_;
  bool is_keyless_;
  std::int64_t declared_ms_;
  std::vector<serde::Field> fields_;
  std::vector<ReadColumn> columns_;    // for each of them
  Type no_type_;                       // of a field within an event without ENVELOPE
  std::string stated_types_;           // the last header
  std::vector<std::string> declared_;  // also the columns that are not read
  std::vector<std::string> ids_;       // of all columns of the database's table
  cdc::Placeholders placeholders_;
  const streams::HeaderSpan* headers_ = nullptr;  // of the record that is being decoded
  std::string problem_;                           // of that record
};

}  // namespace

bool is_interval_length(const Type& type) {
  return type.database_type().kind == DatabaseType::Kind::interval && !type.contains(TypeKind::string);
}

streams::Format change_event_format(const Source& source, const RegistryPtr& registry, const Columns& decoded,
                                    FailedValues failed) {
  const auto codec = [&](RecordPart part, const Columns& columns) {
    return streams::make_header_codec<ChangeEventCodec>(source, part, columns, registry, failed);
  };
  return {source.has_envelope ? codec(RecordPart::key, source.columns_of(RecordPart::key))
                              : topic_format(source, registry).key,
          codec(RecordPart::value, decoded)};
}

std::optional<Columns> columns_as_captured(const Source& source, const RegistryPtr& registry, std::string_view value,
                                           streams::HeaderSpan headers) {
  const auto event = WrittenRecordReader(source, RecordPart::value, registry).read(value, headers);
  if (!event || !cdc::is_envelope(*event)) return std::nullopt;
  const Value connector = cdc::member_named(cdc::member_named(*event, "source"), "connector").value;
  const bool is_mysql = connector == Value::string("mysql") || connector == Value::string("mariadb");
  const auto stated = cdc::parse_column_types(find_header(headers, cdc::column_types_header).value_or(""));
  serde::TypedValue row = cdc::member_named(*event, "after");
  if (row.value.is_null()) row = cdc::member_named(*event, "before");
  return with_database_types(source.columns, row, stated, is_mysql);
}

std::optional<Columns> columns_as_captured(const Source& source, const serde::Schema& envelope) {
  const auto after = envelope.field_index("after");
  if (!after || !envelope.field_index("source")) return std::nullopt;
  const std::optional<std::string_view> stated = envelope.parameter(cdc::column_types_header);
  Columns columns = columns_as_described(
      source.columns, {.connector = "", .envelope = envelope, .types = cdc::parse_column_types(stated.value_or(""))});
  for (Column& column : columns)
    if (!stated && column.type.contains(TypeKind::string))
      column.type = source.find(column.name)->type.database_type() == DatabaseType()
                        ? column.type.with_database_type({DatabaseType::Kind::unknown})
                        : source.find(column.name)->type;
  return columns;
}

Columns columns_as_described(Columns columns, const cdc::TableDefinition& table) {
  const auto after = table.envelope.field_index("after");
  if (!after) return columns;
  const serde::Schema& row = table.envelope.fields()[*after].schema;
  return with_database_types(std::move(columns), {row, Value::container(serde::Type::structure, row.fields().size())},
                             table.types, is_mysql_envelope(table.envelope));
}

std::string column_that_rounds(const Source& source, const RegistryPtr& registry, std::string_view key,
                               streams::HeaderSpan headers) {
  const auto written = WrittenRecordReader(source, RecordPart::key, registry).read(key, headers);
  if (!written || written->value.is_null() || !cdc::has_members(written->value, written->schema)) return {};
  for (const Column& column : source.columns_of(RecordPart::key)) {
    const std::optional<std::size_t> index = captured_member(*written, column.name);
    if (!index) continue;
    const cdc::Member member = cdc::member_of(written->value, written->schema, *index);
    if (would_be_rounded(member, to_schema(column.type))) return column.name;
  }
  return {};
}

std::vector<std::string> written_field_names(const Source& source, const RegistryPtr& registry, std::string_view value,
                                             streams::HeaderSpan headers) {
  const auto has_fields = [](const serde::TypedValue& it) {
    return !it.value.is_null() && cdc::has_members(it.value, it.schema);
  };
  auto row = WrittenRecordReader(source, RecordPart::value, registry).read(value, headers);
  if (row && has_fields(*row) && source.has_envelope) row = cdc::member_named(*row, "after");
  std::vector<std::string> names;
  for (std::size_t i = 0; row && has_fields(*row) && i < row->value.size(); ++i)
    names.emplace_back(cdc::member_of(row->value, row->schema, i).name);
  return names;
}

ChangeFacts ChangeFacts::of(const void* value) {
  if (value == nullptr) return {};
  const std::span<const Value> facts = std::span(row_at(value)).last(3);
  return {static_cast<cdc::Operation>(facts[0].as_int()), facts[1], facts[2]};
}

KeylessChange KeylessChange::of(const void* value) {
  const std::span<const Value> row = row_at(value);
  const std::size_t width = row.size() - 4;
  return {row.first(width), row[width]};
}

bool is_unavailable(const Value& value) {
  return value.type() == serde::Type::bytes && value.as_string() == unavailable_mark;
}

Value failed_value(std::string_view cause) { return Value::bytes(std::string(failed_mark).append(cause)); }

std::optional<std::string_view> cause_of_failed(const Value& value) {
  if (value.type() != serde::Type::bytes || !value.as_string().starts_with(failed_mark)) return std::nullopt;
  return value.as_string().substr(failed_mark.size());
}

serde::Schema with_logical_types(const serde::Schema& schema) {
  if (const auto time = cdc::time_type_of(schema)) return cdc::model_type(*time);
  if (cdc::is_variable_decimal(schema)) return serde::Schema::decimal(variable_precision, variable_scale);
  return schema.type() == serde::Type::array ? serde::Schema::array(with_logical_types(schema.element())) : schema;
}

std::optional<std::string_view> find_header(streams::HeaderSpan headers, std::string_view name) {
  const auto found = std::ranges::find(headers, name, &streams::Header::key);
  return found != headers.end() ? std::optional(found->value.value_or("")) : std::nullopt;
}

}  // namespace highwater::sql
