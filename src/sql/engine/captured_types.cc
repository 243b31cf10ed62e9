#include "sql/engine/captured_types.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <ranges>

#include "serde/cdc/capture_status.h"
#include "sql/engine/compatibility.h"
#include "sql/expression/captured_operands.h"
#include "sql/plan/change_events.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"
#include "sql/types/sort_keys.h"

namespace highwater::sql {
namespace {

// Empty if the answers are the database's.
std::string_view difference_of(DatabaseType::Kind kind) {
  using enum DatabaseType::Kind;
  switch (kind) {
    case none:
    case padded:
    case uuid:
    case calendar_interval:
    case precise_instant:
    case precise_local_time:
    case instant:
    case local_time:
    case duration:
    case real:
    case varying_scale:
    case json:
    case jsonb:
    case typed_uuid:
    case smallint:
    case ordered_enum:
    case system:
    case vector:
    case sort_key:
      break;
    case unknown:
      return "no change event has shown the database type yet, so comparisons may differ. Once the topic has an event, "
             "declare the table again with CREATE OR REPLACE.";
    case caseless:
      return "the database ignores case or accents, but comparisons, joins and groups here do not. Use LOWER() on both "
             "sides.";
    case enumeration:
      return "the database orders an enum as it was declared, but the events lack that order. To get it, order by a "
             "CASE expression.";
    case money:
      return "the database rounds products and quotients of money to cents, but this server does not. To get the same "
             "results, use ROUND().";
    case interval: {
      static const std::string text = fmt::format(
          "the source sends only the length of an interval, without its months and days, so 36 hours are read as 1 day "
          "12 hours, and months as a fixed number of days. {}. Except in materialized views and in queries over "
          "PostgreSQL's protocol, an interval is a number of microseconds or a string.",
          cdc::exact_intervals_remedy);
      return text;
    }
    case opaque:
      return "the database compares these values by the rules of their data type, but this server only knows their "
             "text.";
    case mysql_text:
      return "MySQL's usual collations ignore case, accents and often trailing spaces, and order an ENUM as it was "
             "declared. Comparisons, joins and groups here do not. Use LOWER(RTRIM()) on both sides.";
  }
  return {};
}

std::vector<std::string> column_warnings(const Source& table, const Columns& columns) {
  std::map<std::string_view, std::string> names;
  for (const Column& column : columns) {
    const std::string& collation = column.type.collation().name;
    const bool is_collated = column.type.database_type().kind == DatabaseType::Kind::mysql_text
                                 ? !collation.empty()
                                 : ignores_spelling(collation);
    if (is_interval_text(column.type) || is_collated) continue;
    std::string_view difference = difference_of(column.type.database_type().kind);
    if (difference.empty()) continue;
    // The table has the type, and only the query's rules lack it.
    if (const Column* declared = table.find(column.name);
        declared != nullptr && is_captured_type(declared->type) && !is_captured_type(column.type))
      difference =
          "the database compares these values by their type, but this query compares them as text. To compare them as "
          "the database does, create a new materialized view.";
    names[difference] += ", " + quote_identifier(column.name);
  }
  std::vector<std::string> warnings;
  for (const auto& [difference, list] : names)
    warnings.push_back(fmt::format("{} of {}: {}", list.substr(2), quote_identifier(table.name), difference));
  return warnings;
}

// Whether the enum has each of these labels, in the same order.
bool orders_all_labels(const Type& type, std::string_view labels) {
  if (labels == type.database_type().labels) return true;
  std::string previous;
  for (const auto label : std::views::split(labels, ',')) {
    const auto key = sort_key_of(Value::string({label.begin(), label.end()}), type);
    if (!key || key->as_string() < previous) return false;
    previous = key->as_string();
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
  // Clients have read such a column as text or as an integer, so it stays one.
  for (Column& column : table.columns) {
    const Column* before = existing != nullptr ? existing->find(column.name) : nullptr;
    const Type plain = without_captured_type(column.type);
    if (before != nullptr && !is_captured_type(before->type) && !is_enum(column.type) && before->type == plain &&
        before->type.database_type() == plain.database_type())
      column.type = plain;
  }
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
    const bool has_new_labels =
        is_enum(column.type) && is_enum(now->type) && !orders_all_labels(column.type, now->type.database_type().labels);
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
  std::vector<std::string> warnings = column_warnings(table, table.columns);
  const auto has_type = [&](TypeKind kind) {
    return std::ranges::any_of(table.columns, [&](const Column& column) {
      return column.type.contains(kind) && !is_precise_time(column.type) && !is_interval_text(column.type);
    });
  };
  const auto count = [&](Kind kind) {
    return std::ranges::count(table.columns, kind, [](const Column& it) {
      const Type type = without_captured_type(it.type);
      return type.database_type().is_computable() ? Kind::none : type.database_type().kind;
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
  if (count(Kind::padded) > 0)
    warnings.emplace_back("A char(n) is returned and joined as if it were cast to text, without its padding.");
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
    const Columns read = columns_read(plan, source->name);
    Columns columns = source->columns;
    std::erase_if(columns, [&](const Column& it) { return std::ranges::count(read, it.name, &Column::name) == 0; });
    for (Column& column : columns) column.type = type_under_rules(column.type, plan.rules.expressions);
    std::ranges::move(column_warnings(*source, columns), std::back_inserter(warnings));
    if (!source->has_envelope && reads_change_events(plan, *source))
      warnings.push_back(
          fmt::format("{} uses the column types of the change events, so char(n) padding is significant. To use the "
                      "database's types, declare it with ENVELOPE='DEBEZIUM'.",
                      quote_identifier(source->name)));
  }
  return warnings;
}

}  // namespace highwater::sql
