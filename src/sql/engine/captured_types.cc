#include "sql/engine/captured_types.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>

#include "sql/engine/compatibility.h"
#include "sql/plan/change_events.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"
#include "sql/types/sort_keys.h"

namespace highwater::sql {
namespace {

// For the columns that pass the test. Nothing if there are none.
template <class Test>
void add_column_warning(std::vector<std::string>& warnings, const Source& table, const Columns& columns,
                        const Test& test, std::string_view difference) {
  std::string names;
  for (const Column& column : columns)
    if (test(column.type)) names += (names.empty() ? "" : ", ") + quote_identifier(column.name);
  if (!names.empty()) warnings.push_back(fmt::format("{} of {}: {}", names, quote_identifier(table.name), difference));
}

void add_unknown_columns(std::vector<std::string>& warnings, const Source& table, const Columns& columns) {
  const auto is_unknown = [](const Type& it) { return it.database_type().kind == DatabaseType::Kind::unknown; };
  add_column_warning(warnings, table, columns, is_unknown,
                     "no change event has shown the database type yet, so comparisons may differ. Once the topic has "
                     "an event, declare the table again with CREATE OR REPLACE.");
}

// Whether the enum has each of these labels, in the same order.
bool orders_all_labels(const Type& type, std::string_view labels) {
  if (labels == type.database_type().labels) return true;
  std::string previous;
  for (const auto label : std::views::split(labels, ',')) {
    const auto key = enum_sort_key({label.begin(), label.end()}, type.database_type().labels);
    if (!key || *key < previous) return false;
    previous = *key;
  }
  return true;
}

}  // namespace

SqlResult<void> add_database_types(Source& table, const Source* existing, Environment& environment) {
  for (Column& column : table.columns)
    if (const Column* before = existing != nullptr ? existing->find(column.name) : nullptr;
        before != nullptr && !column.type.database_type().is_computable())
      column.type = column.type.with_database_type(before->type.database_type());
  // A time that has had microseconds keeps them.
  for (Column& column : table.columns)
    if (const Column* before = existing != nullptr ? existing->find(column.name) : nullptr;
        before != nullptr && (is_precise_time(before->type) || contains_microseconds(before->type)) &&
        with_microseconds(before->type) == with_microseconds(column.type))
      column.type = with_microseconds(before->type);
  HW_ASSIGN(const std::optional<Columns> sampled, environment.captured_columns(table));
  table.columns = sampled.value_or(table.columns);
  for (Column& column : table.columns)
    if (!sampled) column.type = with_microseconds(column.type);
  for (Column& column : table.columns)
    if (!sampled && column.type.contains(TypeKind::string) &&
        (existing == nullptr || existing->find(column.name) == nullptr))
      column.type = column.type.with_database_type({DatabaseType::Kind::unknown});
  return {};
}

void add_declared_types(Source& table, const std::vector<ColumnDefinition>& declared, const Catalog& catalog) {
  using Kind = DatabaseType::Kind;
  for (const ColumnDefinition& definition : declared) {
    const std::optional<Type> type = captured_type_named(definition.type.name);
    const auto column = std::ranges::find(table.columns, definition.name, &Column::name);
    if (!type || catalog.types.contains(definition.type.name) || column == table.columns.end()) continue;
    const Kind shown = column->type.database_type().kind;
    if (shown == Kind::none || shown == Kind::unknown || (shown == Kind::json && is_jsonb(*type)))
      column->type = type->with_collation(column->type.collation());
  }
}

std::optional<Source> with_new_types(const Source& table, const Columns& sampled) {
  std::optional<Source> changed;
  for (std::size_t i = 0; i < table.columns.size(); ++i) {
    const Column& column = table.columns[i];
    const auto now = std::ranges::find(sampled, column.name, &Column::name);
    if (now == sampled.end()) continue;
    const Type &known = scalar_of(column.type), &shown = scalar_of(now->type);
    const bool has_new_labels =
        has_labels(known) && has_labels(shown) && !orders_all_labels(known, shown.database_type().labels);
    // The store of a SOURCE TABLE has its columns' types.
    const bool has_new_type = has_new_labels || (!table.read_only && is_finer(column.type, now->type));
    const Collation& collation = (now->type.collation().name.empty() ? column : *now).type.collation();
    if (!has_new_type && collation == column.type.collation()) continue;
    if (!changed) changed = table;
    changed->columns[i].type = (has_new_type ? *now : column).type.with_collation(collation);
  }
  return changed;
}

std::string rounded_keys(const Source& table) {
  std::string names;
  for (const Column& key : table.columns_of(RecordPart::key))
    if (has_varying_scale(key.type)) names += (names.empty() ? "" : ", ") + quote_identifier(key.name);
  return names;
}

std::vector<std::string> captured_table_warnings(const Source& table) {
  using Kind = DatabaseType::Kind;
  std::vector<std::string> warnings;
  add_unknown_columns(warnings, table, table.columns);
  const auto has_type = [&](TypeKind kind) {
    return std::ranges::any_of(table.columns, [&](const Column& column) {
      return column.type.contains(kind) && !is_precise_time(column.type) && !is_interval_text(column.type);
    });
  };
  const auto count = [&](Kind kind) {
    return std::ranges::count(table.columns, kind, [](const Column& it) {
      return it.type.database_type().is_computable() ? Kind::none : it.type.database_type().kind;
    });
  };
  const auto has_collation = [](const Column& it) { return !it.type.collation().name.empty(); };
  if (has_type(TypeKind::string) && std::ranges::none_of(table.columns, has_collation)) {
    warnings.emplace_back(
        "The events name no collation, so text is ordered as in \"C\". If the database has another one, declare the "
        "columns with COLLATE.");
    if (count(Kind::none) == std::ssize(table.columns))
      warnings.back() += " If Debezium wrote the last event, a char(n) keeps its padding: use RTRIM().";
  }

  if (const std::string keys = rounded_keys(table); !keys.empty())
    warnings.push_back(
        fmt::format("A row is skipped if its key has more digits than {} can hold. To keep such rows, declare that "
                    "column as STRING.",
                    keys));
  return warnings;
}

std::vector<std::string> captured_input_warnings(const Plan& plan) {
  std::vector<std::string> warnings;
  for (const auto& [alias, source] : plan.analysis.sources) {
    Columns columns = source->columns;
    const Columns read = columns_read(plan, source->name);
    std::erase_if(columns, [&](const Column& it) { return std::ranges::count(read, it.name, &Column::name) == 0; });
    add_unknown_columns(warnings, *source, columns);
    const auto is_compared_as_text = [&rules = plan.rules.expressions](const Type& it) {
      return rules.has_utf16_order && it.is_own_type() &&
             (is_citext(it) || type_under_rules(it, rules).database_type() != it.database_type());
    };
    add_column_warning(warnings, *source, columns, is_compared_as_text,
                       "the state of this query compares these values as text. To compare them as the database does, "
                       "create a new materialized view.");
    if (!source->has_envelope && reads_change_events(plan, *source))
      warnings.push_back(
          fmt::format("{} uses the column types of the change events, so char(n) padding is significant. To use the "
                      "database's types, declare it with ENVELOPE='DEBEZIUM'.",
                      quote_identifier(source->name)));
  }
  return warnings;
}

}  // namespace highwater::sql
