#include "sql/execution/insert.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "sql/expression/binder.h"

namespace highwater::sql {
namespace {

Scope constant_scope(const Catalog& catalog) {
  return {.types = catalog.custom_types(), .functions = &catalog.functions};
}

SqlResult<void> check_takes_values(const Source& target, Position position) {
  if (target.has_envelope)
    return invalid(
        fmt::format("Cannot insert values into {}: its rows come from a database.", quote_identifier(target.name)),
        position);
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
    HW_ASSIGN(const Value time, evaluate_as(expr, TypeKind::bigint, constant_scope(catalog)));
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
            evaluate_as(expr, column->type, constant_scope(catalog)));
  return {};
}

// The keys that the condition of a DELETE lists. In the rows, NULL marks a column that has no value yet.
class KeyCondition {
 public:
  KeyCondition(const Source& table, const Catalog& catalog)
      : table_(table), columns_(table.columns_of(RecordPart::key)), scope_(constant_scope(catalog)) {}

  SqlResult<std::vector<Row>> complete_keys(const Expr& condition) const {
    HW_ASSIGN(const std::vector<Row> keys, keys_of(condition));
    for (const Row& key : keys)
      if (std::ranges::any_of(key, &Value::is_null)) return refuse(condition);
    const std::set<Row> distinct(keys.begin(), keys.end());
    return std::vector(distinct.begin(), distinct.end());
  }

 private:
  std::unexpected<Error> refuse(const Expr& expr) const {
    std::string names;
    for (const Column& column : columns_) names += (names.empty() ? "" : ", ") + quote_identifier(column.name);
    return invalid(
        fmt::format("DELETE must compare each primary key column ({}) once with = or IN, and no other column.", names),
        expr.position);
  }

  static SqlResult<void> check_count(std::size_t count, const Expr& expr) {
    if (count <= max_deleted_keys) return {};
    return invalid(fmt::format("A DELETE may name at most {} keys.", max_deleted_keys), expr.position);
  }

  SqlResult<std::vector<Row>> keys_of(const Expr& expr) const {
    const std::span<const ExprPtr> args = expr.args;
    if (expr.kind == ExprKind::in_list) return values_of(*args[0], args.subspan(1));
    if (expr.kind == ExprKind::comparison && expr.text == "=")
      return args[0]->kind == ExprKind::column ? values_of(*args[0], args.last(1)) : values_of(*args[1], args.first(1));
    if (expr.kind != ExprKind::logical_and && expr.kind != ExprKind::logical_or) return refuse(expr);
    HW_ASSIGN(std::vector<Row> left, keys_of(*args[0]));
    HW_ASSIGN(const std::vector<Row> right, keys_of(*args[1]));
    if (expr.kind == ExprKind::logical_and) return product(left, right, expr);
    HW_TRY(check_count(left.size() + right.size(), expr));
    left.insert(left.end(), right.begin(), right.end());
    return left;
  }

  SqlResult<std::vector<Row>> values_of(const Expr& name, std::span<const ExprPtr> values) const {
    const auto column = std::ranges::find(columns_, name.text, &Column::name);
    if (name.kind != ExprKind::column || column == columns_.end() ||
        (!name.qualifier.empty() && name.qualifier != table_.name))
      return refuse(name);
    HW_TRY(check_count(values.size(), name));
    std::vector<Row> keys;
    for (const ExprPtr& expr : values) {
      Value& value = keys.emplace_back(columns_.size())[static_cast<std::size_t>(column - columns_.begin())];
      HW_ASSIGN(value, evaluate_as(*expr, column->type, scope_));
      if (value.is_null()) return invalid("A key cannot be compared with NULL.", expr->position);
    }
    return keys;
  }

  SqlResult<std::vector<Row>> product(const std::vector<Row>& left, const std::vector<Row>& right,
                                      const Expr& expr) const {
    HW_TRY(check_count(left.size() * right.size(), expr));
    std::vector<Row> keys;
    for (const Row& first : left) {
      for (const Row& second : right) {
        Row& key = keys.emplace_back(first);
        for (std::size_t i = 0; i < key.size(); ++i) {
          if (second[i].is_null()) continue;
          if (!key[i].is_null()) return refuse(*expr.args[1]);
          key[i] = second[i];
        }
      }
    }
    return keys;
  }

  const Source& table_;
  Columns columns_;
  Scope scope_;
};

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

SqlResult<std::vector<InsertedRow>> evaluate_insert(const Statement& statement, const Catalog& catalog) {
  HW_ASSIGN(const SourcePtr target, catalog.require_source(statement.name, statement.position));
  HW_TRY(check_takes_values(*target, statement.position));
  const std::vector<ColumnDefinition> columns = inserted_columns(statement, *target);
  std::set<std::string_view> seen;
  for (const ColumnDefinition& column : columns)
    if (!seen.insert(column.name).second) return invalid("This column is listed twice.", column.position);
  std::vector<InsertedRow> rows;
  for (const std::vector<ExprPtr>& values : statement.rows) {
    if (columns.size() != values.size())
      return invalid(fmt::format("Expected {} values, but got {}.", columns.size(), values.size()),
                     rows.empty() ? statement.position : values[0]->position);
    rows.push_back({target, Row(target->columns.size())});
    for (std::size_t i = 0; i < columns.size(); ++i)
      HW_TRY(assign_column(columns[i], *values[i], catalog, rows.back()));
  }
  for (const Column& key : target->columns_of(RecordPart::key)) {
    if (target->kind == SourceKind::stream || seen.contains(key.name)) continue;
    return invalid(fmt::format("The primary key column {} needs a value.", quote_identifier(key.name)),
                   statement.position);
  }
  return rows;
}

SqlResult<std::vector<InsertedRecord>> encode_insert(const Statement& statement, const Catalog& catalog,
                                                     const RegistryPtr& registry) {
  HW_ASSIGN(const std::vector<InsertedRow> rows, evaluate_insert(statement, catalog));
  HW_ASSIGN(RowInserter inserter, RowInserter::open(rows[0].target, registry));
  std::vector<InsertedRecord> records;
  for (const InsertedRow& inserted : rows) {
    HW_ASSIGN(records.emplace_back(), inserter.encode(inserted.row));
    records.back().timestamp = inserted.timestamp;
  }
  return records;
}

SqlResult<DeletedKeys> evaluate_delete(const Statement& statement, const Catalog& catalog) {
  HW_ASSIGN(const SourcePtr table, catalog.require_source(statement.name, statement.position));
  const auto refuse = [&](std::string_view why) {
    return invalid(fmt::format("Cannot delete from {}: {}.", quote_identifier(table->name), why), statement.position);
  };
  if (table->kind == SourceKind::stream) return refuse("it is a stream, whose records never change");
  if (table->read_only) return refuse("it is read-only");
  if (table->has_envelope) return refuse("its rows come from a database");
  if (table->window) return refuse("it is windowed");
  // The row would stay in the state of the query.
  if (table->derived) return refuse("it is the result of a query. Delete from the query's source");
  HW_ASSIGN(std::vector<Row> keys, KeyCondition(*table, catalog).complete_keys(*statement.body));
  return DeletedKeys{table, std::move(keys)};
}

SqlResult<std::vector<InsertedRecord>> encode_delete(const DeletedKeys& deleted, const RegistryPtr& registry) {
  const std::unique_ptr<streams::Codec> codec = topic_format(*deleted.table, registry).key->clone();
  std::vector<InsertedRecord> tombstones;
  for (const Row& key : deleted.keys) {
    HW_ASSIGN(tombstones.emplace_back(deleted.table->topic).key, encode_part(*codec, key));
  }
  return tombstones;
}

}  // namespace highwater::sql
