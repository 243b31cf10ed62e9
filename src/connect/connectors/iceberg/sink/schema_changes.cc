#include "connect/connectors/iceberg/sink/schema_changes.h"

#include <fmt/core.h>

#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/message.h"
#include "connect/connectors/iceberg/table/evolution.h"
#include "connect/connectors/iceberg/table/key_columns.h"
#include "connect/connectors/iceberg/table/name_mapping.h"

namespace highwater::connect::iceberg {
namespace {

// All records with a schema have the same fields.
std::unexpected<RowError> field_error(std::string text, const TypedValue& value) {
  return std::unexpected(RowError{std::move(text), value.value.type() == Type::structure});
}

// The column, and the structs that hold it.
std::vector<Field*> fields_to(Field& root, std::int32_t id) {
  std::vector<Field*> fields;
  for (const std::size_t index : path_to(root, id))
    fields.push_back(&(fields.empty() ? root : *fields.back()).children[index]);
  return fields;
}

// JSON has times only as text. Keys and partitions need exact numbers, whatever the type for other numbers is.
void retype_special_columns(Field& root, const TypedValue& value, const std::vector<std::string>& key_names,
                            const TableOptions& options) {
  std::vector<PartitionTerm> terms = options.partition_by;
  for (const std::string& name : key_names) terms.push_back({.column = name});
  for (const PartitionTerm& term : terms) {
    const Field* found = find_field(root, term.column);
    if (found == nullptr) continue;
    Field& column = *fields_to(root, found->id).back();
    if (column.kind == Kind::string && term.transform.is_temporal()) column.kind = Kind::timestamptz;
    const auto member = find_member(value.value, value.schema, term.column);
    if (member && !member->schema && serde::is_integer(member->value.type()))
      column = {.id = column.id, .name = column.name, .kind = Kind::int64};
  }
}

// Null in JSON has no type. Text is the last choice, since it can hold any value.
void add_null_partition_columns(TableSchema& schema, const TypedValue& value, std::span<const Record> later,
                                const TableOptions& options) {
  for (const PartitionTerm& term : options.partition_by) {
    if (value.schema || find_field(schema.root, term.column) != nullptr) continue;
    std::optional<TypedValue> sample = find_member(value.value, {}, term.column);
    for (const Record& record : later) {
      if (sample && !sample->value.is_null()) break;
      const auto change =
          options.changes ? table_copy::read_event(record, *options.changes) : cdc::Event{.row = record.value};
      if (auto member = change ? find_member(change->row.value, {}, term.column) : std::nullopt)
        sample = std::move(member);
    }
    if (!sample) continue;
    Value field = sample->value.is_null() || term.transform.is_temporal() ? Value::string("") : sample->value;
    const auto names = http::split_list(term.column, '.');
    for (auto name = names.rbegin(); name != names.rend(); ++name) field = Value::map({Value::string(*name), field});
    RowOptions exact = options.rows;
    exact.number_type.reset();
    evolve(schema, {{}, field}, exact);
  }
}

Result<void> set_identifier_fields(TableSchema& schema, const std::vector<std::string>& names,
                                   const TableOptions& options) {
  const auto key = KeyColumns::create(schema.root, names, options.rows);
  if (!key) return options.changes ? failure(key.error().text) : Result<void>();
  for (const std::int32_t id : key->ids()) {
    for (Field* field : fields_to(schema.root, id)) {
      if (!options.changes && !field->is_required) return {};
      field->is_required = true;
    }
  }
  schema.identifier_ids = key->ids();
  return {};
}

}  // namespace

Result<void, RowError> check_schema(const TableSchema& schema, const PartitionSpec& spec, const RowOptions& options,
                                    const TypedValue& value, Omissions* omissions) {
  if (const auto parquet = serde::parquet::FileSchema::create(to_parquet(schema.root)); !parquet)
    return field_error(parquet.error().text, value);
  if (const auto names = check_names(schema.root); !names) return field_error(names.error().text, value);
  for (const PartitionField& field : spec.fields) {
    const Field* namesake = find_field(schema.root, field.result.name);
    if (namesake != nullptr && namesake->id == no_id)
      return field_error(fmt::format("the field {} has the name of a partition field", printable(field.result.name)),
                         value);
  }
  HW_TRY(RowConverter(schema.root, options).convert(value, omissions));
  return {};
}

Result<Json, RowError> creation_request(const TypedValue& value, const std::vector<std::string>& key_names,
                                        const TableOptions& options, std::span<const Record> later) {
  TableSchema schema{.root = columns_for(value, options.rows)};
  add_null_partition_columns(schema, value, later, options);
  if (schema.root.children.empty())
    return std::unexpected(RowError{"it has no field from which a column could be created"});
  if (const auto names = check_names(schema.root); !names) return field_error(names.error().text, value);
  std::int32_t last_id = 0;
  assign_ids(schema.root, last_id);
  retype_special_columns(schema.root, value, key_names, options);
  if (const auto identified = set_identifier_fields(schema, key_names, options); !identified)
    return field_error(identified.error().text, value);
  HW_TRY(check_schema(schema, {}, options.rows, value));
  const auto spec = PartitionSpec::create(options.partition_by, schema);
  if (!spec) return std::unexpected(RowError{spec.error().text, true});
  return Json::object({{"schema", schema.to_json()},
                       {"partition-spec", Json::object({{"spec-id", 0}, {"fields", spec->fields_json()}})},
                       {"properties", json_object(options.create_properties)}});
}

std::optional<std::string> remedy_for(const RowError& error, const TypedValue& value, const TableOptions& options,
                                      Omissions* omissions) {
  const Field own = columns_for(value, options.rows);
  if (!value.schema || !RowConverter(own, options.rows).convert(value, omissions)) return std::nullopt;
  const Field* column = error.column.empty() ? nullptr : find_field(own, error.column);
  if (column == nullptr || !column->is_primitive()) return "Correct the table, and restart the task";
  const std::string type = column->kind == Kind::timestamptz ? "timestamp"
                           : column->kind == Kind::timestamp ? "timestamp_ntz"
                                                             : column->type_name();
  return fmt::format(
      "Iceberg cannot change a column to that type, so replace it, as in Spark with ALTER TABLE {0} ADD COLUMN {1}_new "
      "{2}; UPDATE {0} SET {1}_new = CAST({1} AS {2}); ALTER TABLE {0} DROP COLUMN {1}; ALTER TABLE {0} RENAME COLUMN "
      "{1}_new TO {3}. Then restart the task",
      options.name, error.column, type, column->name);
}

TableUpdate schema_update(const TableMetadata& table, TableSchema schema) {
  TableUpdate update{.requirements = Json::array(
                         {Json::object({{"type", "assert-table-uuid"}, {"uuid", table.uuid}}),
                          Json::object({{"type", "assert-current-schema-id"}, {"current-schema-id", table.schema.id}}),
                          Json::object({{"type", "assert-last-assigned-field-id"},
                                        {"last-assigned-field-id", table.last_column_id}})})};
  std::int32_t last_id = table.last_column_id;
  assign_ids(schema.root, last_id);
  // A catalog does not add a schema that it has, and then does not know which one is meant by -1.
  const std::optional<std::int32_t> known = last_id == table.last_column_id ? table.id_of(schema) : std::nullopt;
  schema.id = table.last_schema_id + 1;
  if (!known)
    update.updates.push(
        Json::object({{"action", "add-schema"}, {"schema", schema.to_json()}, {"last-column-id", last_id}}));
  update.updates.push(Json::object({{"action", "set-current-schema"}, {"schema-id", known.value_or(-1)}}));
  const auto mapping =
      extend_name_mapping(trimmed_value(table.properties, name_mapping_key), schema.root, table.last_column_id);
  if (mapping && last_id > table.last_column_id)
    update.updates.push(Json::object(
        {{"action", "set-properties"}, {"updates", json_object({{std::string(name_mapping_key), *mapping}})}}));
  return update;
}

}  // namespace highwater::connect::iceberg
