#include "connect/connectors/table_copy/row_change.h"

#include <algorithm>

#include "connect/api/change_headers.h"
#include "connect/api/config.h"
#include "connect/api/value_text.h"

namespace highwater::connect::table_copy {
namespace {

constexpr std::size_t max_row_schemas = 1000;
constexpr std::string_view deleted_field = "__deleted";

bool has_envelope(const Record& record, const RecordFormat& format) {
  using enum RecordFormat::Envelopes;
  return format.envelopes == by_name ? cdc::is_envelope_name(record.value.schema.name())
                                     : format.envelopes == by_name_or_members && cdc::is_envelope(record.value);
}

}  // namespace

Result<cdc::Event, Refusal> read_event(const Record& record, const RecordFormat& format) {
  const cdc::Key key = origins::key_change_of(record);
  // See TableSinkContext::keep_change_events().
  if (origins::header_text(record, operation_header) == "t") return cdc::Event{.operation = cdc::Operation::truncate};
  if (record.value.value.is_null() || has_envelope(record, format)) {
    auto event = cdc::read_envelope(record.value, key);
    if (!event) return std::unexpected(Refusal{.reason = event.error().text});
    return std::move(*event);
  }
  std::string code;
  if (!format.operation_field.empty()) {
    const auto field = cdc::find_member(record.value.value, record.value.schema, format.operation_field);
    if (!field && record.value.schema.type() == Type::structure)
      return std::unexpected(
          Refusal{.reason = "it lacks the cdc-field " + format.operation_field, .cause = Refusal::Cause::table});
    if (field && !field->value.is_null()) append_java_text(code, field->value, field->schema);
  }
  cdc::Event event = cdc::read_row(record.value, trim(code), key);
  if (const auto before = std::ranges::find(record.headers, old_row_header, &Header::key);
      before != record.headers.end())
    event.before = before->value;
  return event;
}

char operation_of(const Record& record) {
  if (!record.value.value.is_null() && cdc::is_envelope_name(record.value.schema.name()))
    return cdc::operation_code(record.value);
  if (const std::string_view code = origins::header_text(record, operation_header); code.size() == 1) return code[0];
  return record.key.value.is_null() && cdc::operation_code(record.value) == 't' && cdc::is_envelope(record.value)
             ? 't'
             : '\0';
}

bool is_change_event(const Record& record) {
  return is_captured_schema(record.value.schema.name()) ||
         std::ranges::count(record.headers, source_block_header, &Header::key) > 0;
}

bool is_row_without_key(const Record& record) {
  return record.key.value.is_null() && !record.value.value.is_null() && is_change_event(record) &&
         operation_of(record) != 't';
}

std::optional<std::size_t> delete_mark_of(const TypedValue& row) {
  const auto index = row.value.type() == Type::structure ? row.schema.field_index(deleted_field) : std::nullopt;
  return index && row.value[*index] == Value::string("true") ? index : std::nullopt;
}

Result<RowChange, Refusal> ChangeReader::read(const Record& record) {
  HW_ASSIGN(cdc::Event event, read_event(record, format_));
  RowChange change{.record = &record, .event = std::move(event)};
  if (!record.value.value.is_null() && record.value.schema && has_envelope(record, format_))
    change.row_field = record.value.schema.field_index(change.removes() ? "before" : "after");
  // The user has asked a repair to delete that row, whoever wrote it.
  if (change.event.operation != cdc::Operation::remove || !origins::is_from_repair(record))
    change.origin = origins::origin_of(record);
  if (change.removes() || !change.event.may_have_placeholders) return change;
  if (placeholders_.size() > max_row_schemas) placeholders_.clear();
  const TypedValue& row = change.event.row;
  change.missing = placeholders_.try_emplace(row.schema, format_.placeholder).first->second.find(row);
  return change;
}

Record completed_record(const RowChange& change, const RowChange& earlier) {
  Record record = *change.record;
  Value& row = change.row_field ? record.value.value.mutable_items()[*change.row_field] : record.value.value;
  const auto& [known_schema, known_row] = earlier.event.row;
  for (const std::size_t index : change.missing) {
    const serde::Field& field = change.event.row.schema.fields()[index];
    const auto known = earlier.removes() ? std::nullopt : known_schema.field_index(field.name);
    if (known && known_schema.fields()[*known].schema.same_type(field.schema) &&
        !std::ranges::binary_search(earlier.missing, *known))
      row.mutable_items()[index] = known_row[*known];
  }
  return record;
}

}  // namespace highwater::connect::table_copy
