#include "services/sql/execution/insert.h"

#include <fmt/core.h>

#include <set>

#include "services/sql/expression/binder.h"

namespace highwater::sql {
namespace {

SqlResult<void> check_takes_values(const Source& target, Position position) {
  if (!target.read_only && !target.window) return {};
  return invalid(fmt::format("Cannot insert values into {}: it is {}.", quote_identifier(target.name),
                             target.read_only ? "read-only" : "windowed"),
                 position);
}

SqlResult<std::optional<std::string>> encode_part(streams::Codec& codec, const Row& row) {
  std::string bytes;
  const streams::Result<bool> present = codec.encode(&row, bytes);
  if (present) return *present ? std::optional(std::move(bytes)) : std::nullopt;
  if (present.error().kind == streams::Error::Kind::unreachable) return unavailable(present.error().text);
  return invalid("The row cannot be serialized: " + present.error().text);
}

std::vector<ColumnDefinition> inserted_columns(const Statement& statement, const Source& target) {
  if (!statement.columns.empty()) return statement.columns;
  std::vector<ColumnDefinition> columns;
  for (const RecordPart part : {RecordPart::key, RecordPart::value}) {
    for (const Column& column : target.columns_of(part)) columns.push_back({column.name});
  }
  return columns;
}

SqlResult<void> assign_column(const ColumnDefinition& named, const Expr& expr, const Catalog& catalog,
                              InsertedRow& out) {
  if (named.name == "ROWTIME") {
    HW_ASSIGN(const Value time, evaluate_as(expr, TypeKind::bigint, catalog.custom_types()));
    if (time.is_null()) return {};
    if (time.as_int() < 0) return invalid("ROWTIME must not be negative.", expr.position);
    out.timestamp = time.as_int();
    return {};
  }
  const Source& target = *out.target;
  const Column* column = target.find(named.name);
  if (column == nullptr && !is_system_column(named.name)) {
    return invalid(fmt::format("{} has no column {}.{}", quote_identifier(target.name), quote_identifier(named.name),
                               suggest_column(named.name, target.columns)),
                   named.position);
  }
  if (column == nullptr || (column->role != ColumnRole::key && column->role != ColumnRole::value)) {
    return invalid(fmt::format("Column {} is read-only.", quote_identifier(named.name)), named.position);
  }
  HW_ASSIGN(out.row[static_cast<std::size_t>(column - target.columns.data())],
            evaluate_as(expr, column->type, catalog.custom_types()));
  return {};
}

}  // namespace

SqlResult<RowInserter> RowInserter::open(const SourcePtr& target, const RegistryPtr& registry) {
  HW_TRY(check_takes_values(*target, {}));
  const streams::Format format = topic_format(*target, registry);
  RowInserter inserter;
  inserter.target_ = target;
  inserter.keys_ = format.key->clone();
  inserter.values_ = format.value->clone();
  return inserter;
}

SqlResult<InsertedRecord> RowInserter::encode(const Row& row) {
  Row key;
  Row value;
  for (std::size_t i = 0; i < target_->columns.size(); ++i) {
    if (target_->columns[i].role == ColumnRole::key) key.push_back(row[i]);
    if (target_->columns[i].role == ColumnRole::value) value.push_back(row[i]);
  }
  InsertedRecord record{target_->topic};
  HW_ASSIGN(record.key, encode_part(*keys_, key));
  HW_ASSIGN(record.value, encode_part(*values_, value));
  return record;
}

SqlResult<InsertedRow> evaluate_insert(const Statement& statement, const Catalog& catalog) {
  HW_ASSIGN(const SourcePtr target, catalog.require_source(statement.name, statement.position));
  HW_TRY(check_takes_values(*target, statement.position));
  const std::vector<ColumnDefinition> columns = inserted_columns(statement, *target);
  if (columns.size() != statement.values.size()) {
    return invalid(fmt::format("Expected {} values, but got {}.", columns.size(), statement.values.size()),
                   statement.position);
  }
  InsertedRow inserted{target, Row(target->columns.size())};
  std::set<std::string_view> seen;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    if (!seen.insert(columns[i].name).second) return invalid("This column is listed twice.", columns[i].position);
    HW_TRY(assign_column(columns[i], *statement.values[i], catalog, inserted));
  }
  for (const Column& key : target->columns_of(RecordPart::key)) {
    if (target->kind == SourceKind::stream || seen.contains(key.name)) continue;
    return invalid(fmt::format("The primary key column {} needs a value.", quote_identifier(key.name)),
                   statement.position);
  }
  return inserted;
}

SqlResult<InsertedRecord> encode_insert(const Statement& statement, const Catalog& catalog,
                                        const RegistryPtr& registry) {
  HW_ASSIGN(const InsertedRow inserted, evaluate_insert(statement, catalog));
  HW_ASSIGN(RowInserter inserter, RowInserter::open(inserted.target, registry));
  HW_ASSIGN(InsertedRecord record, inserter.encode(inserted.row));
  record.timestamp = inserted.timestamp;
  return record;
}

}  // namespace highwater::sql
