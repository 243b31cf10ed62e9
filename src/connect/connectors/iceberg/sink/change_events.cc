#include "connect/connectors/iceberg/sink/change_events.h"

#include <algorithm>
#include <string_view>

namespace highwater::connect::iceberg {
namespace {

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

}  // namespace

bool is_change_mode(const Config& config) {
  return config.flag("iceberg.tables.upsert-mode-enabled") || !config.text("iceberg.tables.cdc-field").empty();
}

table_copy::RecordFormat record_format(const Config& config) {
  return {.envelopes = table_copy::RecordFormat::Envelopes::by_name_or_members,
          .operation_field = config.text("iceberg.tables.cdc-field"),
          .placeholder = config.text("unavailable.value.placeholder")};
}

bool has_debezium_key(const Record& record) { return record.key.schema.name().ends_with(".Key"); }

bool is_from_debezium(const Record& record) {
  return has_debezium_key(record) || cdc::is_envelope(record.value) ||
         !cdc::member_named(cdc::member_named(record.value, "_cdc"), "op").value.is_null();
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

}  // namespace highwater::connect::iceberg
