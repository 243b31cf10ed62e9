#include "connect/connectors/iceberg/sink/change_events.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>

#include "common/foundation/crypto/base64.h"
#include "common/http/message.h"
#include "connect/api/change_headers.h"
#include "connect/api/value_text.h"
#include "connect/connectors/postgres/client/placeholder.h"

namespace highwater::connect::iceberg {
namespace {

TypedValue member_or_null(const TypedValue& parent, std::string_view path) {
  return find_member(parent.value, parent.schema, path).value_or(TypedValue());
}

const TypedValue* header_value(const Record& record, std::string_view key) {
  const auto found = std::ranges::find(record.headers, key, &Header::key);
  return found != record.headers.end() ? &found->value : nullptr;
}

// A transform may have renamed its schema.
bool is_envelope(const TypedValue& value) {
  if (value.schema.name().ends_with(".Envelope")) return true;
  const auto source = member_or_null(value, "source");
  return member_or_null(value, "op").value.type() == Type::string && has_members(source.value, source.schema) &&
         (find_member(value.value, value.schema, "after") || find_member(value.value, value.schema, "before") ||
          find_member(source.value, source.schema, "connector"));
}

// A change of the key is a delete and an insert.
bool is_moved(const Record& record) { return header_value(record, "__debezium.oldkey") != nullptr; }

// A required field of the other types may have its zero in any form.
bool may_be_filler(const Member& member) {
  const Value& value = member.value;
  if (value.is_null() || (member.schema && value == member.schema.default_value())) return true;
  if (member.schema && member.schema.is_optional()) return false;
  if (serde::is_integer(value.type())) return value.as_int() == 0;
  if (value.type() != Type::string) return value != Value::boolean(true);
  const std::string_view text = value.as_string();
  return text.find_first_not_of("0-:.{}Z") == std::string_view::npos || text.starts_with("1970-01-01") ||
         text == "AA==";
}

Result<ChangeEvent, RowError> read_envelope(const Record& record) {
  const TypedValue operation = member_or_null(record.value, "op");
  const std::string_view code = operation.value.type() == Type::string ? operation.value.as_string() : "";
  if (code == "t") return ChangeEvent{.operation = Operation::truncate};
  if (code == "d") return ChangeEvent{.operation = Operation::remove, .row = member_or_null(record.value, "before")};
  ChangeEvent event{.row = member_or_null(record.value, "after"),
                    .before = member_or_null(record.value, "before"),
                    .may_have_placeholders = code == "u" || is_moved(record)};
  if (event.row.value.is_null()) return std::unexpected(RowError{"the change event has no new row"});
  return event;
}

}  // namespace

bool is_change_mode(const Config& config) {
  return config.flag("iceberg.tables.upsert-mode-enabled") || !config.text("iceberg.tables.cdc-field").empty();
}

ChangeOptions ChangeOptions::of(const Config& config) {
  return {.cdc_field = config.text("iceberg.tables.cdc-field"),
          .placeholder = config.text("unavailable.value.placeholder"),
          .skips_truncates = config.text("highwater.iceberg.truncate.events") == "skip"};
}

Result<ChangeEvent, RowError> read_change(const Record& record, const ChangeOptions& options) {
  if (record.value.value.is_null()) return ChangeEvent{.operation = Operation::remove};
  if (is_envelope(record.value)) return read_envelope(record);
  ChangeEvent event{.row = record.value};
  if (const TypedValue* before = header_value(record, old_row_header)) event.before = *before;
  if (options.cdc_field.empty()) return event;
  const auto field = find_member(record.value.value, record.value.schema, options.cdc_field);
  if (!field && record.value.schema.type() == Type::structure)
    return std::unexpected(RowError{fmt::format("it lacks the cdc-field {}", options.cdc_field), true});
  std::string text;
  if (field && !field->value.is_null()) append_java_text(text, field->value, field->schema);
  const std::string code = http::to_lower(trim(text));
  // "true" is the __deleted of ExtractNewRecordState.
  if (code.starts_with('d') || code == "true") event.operation = Operation::remove;
  if (code == "t" || code == "truncate") event.operation = Operation::truncate;
  event.may_have_placeholders = (code != "i" && code != "c" && code != "r") || is_moved(record);
  return event;
}

bool has_debezium_key(const Record& record) { return record.key.schema.name().ends_with(".Key"); }

bool is_from_debezium(const Record& record) {
  return has_debezium_key(record) || is_envelope(record.value) ||
         !member_or_null(record.value, "_cdc.op").value.is_null();
}

std::vector<std::string> key_field_names(const Record& record) {
  const auto& [schema, value] = record.key;
  std::vector<std::string> names(has_members(value, schema) ? value.size() : 0);
  for (std::size_t index = 0; index < names.size(); ++index) names[index] = member_of(value, schema, index).name;
  return names;
}

// The fields that transforms add begin with an underscore.
bool has_only_key(const Record& record, const TypedValue& row) {
  if (!has_members(row.value, row.schema)) return false;
  const std::vector<std::string> key = key_field_names(record);
  for (std::size_t index = 0; index < row.value.size(); ++index) {
    const Member member = member_of(row.value, row.schema, index);
    if (std::ranges::count(key, member.name) == 0 && !member.name.starts_with('_') && !may_be_filler(member))
      return false;
  }
  return !key.empty();
}

Placeholders::Placeholders(const std::string& text) : text_(text) {
  const Value encoded = Value::string(crypto::encode_base64(text));
  const Value zero = Value::int64(0);
  untyped_ = {encoded, Value::array({encoded}), postgres::unavailable_hstore(text),
              Value::map({Value::string("wkb"), encoded, Value::string("srid"), zero}),
              Value::map({Value::string("scale"), zero, Value::string("value"), encoded})};
  const Schema uuids = Schema::array(Schema(Type::string).with_name("io.debezium.data.Uuid"));
  for (const Schema& schema :
       {Schema(Type::string), Schema(Type::float64), Schema::array(Type::string), Schema::array(Type::int64),
        Schema::array(Type::float64), Schema::array(Type::boolean), Schema::map(Type::string, Type::string), uuids})
    untyped_.push_back(postgres::unavailable_value(schema, text));
}

std::vector<std::size_t> Placeholders::find(const TypedValue& row) {
  std::vector<std::size_t> found;
  if (text_.empty() || !has_members(row.value, row.schema)) return found;
  const bool is_typed = row.value.type() == Type::structure;
  if (is_typed && row.schema != schema_) {
    schema_ = row.schema;
    typed_.clear();
    for (const serde::Field& field : schema_.fields())
      typed_.push_back(postgres::unavailable_forms(field.schema, text_));
  }
  for (std::size_t index = 0; index < row.value.size(); ++index) {
    if (is_typed ? std::ranges::count(typed_[index], row.value[index]) > 0
                 : std::ranges::count(untyped_, row.value.value(index)) > 0)
      found.push_back(index);
  }
  return found;
}

}  // namespace highwater::connect::iceberg
