#include "sql/engine/compatibility.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>

#include "sql/plan/final_group.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {
namespace {

// The other formats find a field by its position.
bool has_field_names(FormatKind format) {
  return format == FormatKind::json || format == FormatKind::json_sr || format == FormatKind::avro;
}

// No other database type changes stored rows.
DatabaseType padding_of(const Type& type) {
  return type.database_type().kind == DatabaseType::Kind::padded ? type.database_type() : DatabaseType();
}

bool has_other_labels(const Type& before, const Type& after) {
  return has_labels(scalar_of(after)) && scalar_of(before).database_type() != scalar_of(after).database_type();
}

// A sum has 38 digits whatever its scale, and does not use the first ones. A rebuild replaces the stored rows.
bool is_sum_with_larger_scale(const Type& before, const Type& after) {
  constexpr int sum_digits = 38;
  return before.is(TypeKind::decimal) && after.is(TypeKind::decimal) && before.precision() == sum_digits &&
         after.precision() >= sum_digits && after.scale() > before.scale();
}

// A query must write each key with the same bytes as before, or its table would have the row twice.
bool is_same_key(const Column& before, const Column& after, const Source& source) {
  const FormatKind format = source.key_format.kind;
  if (source.has_envelope && is_finer(before.type, after.type)) return before.name == after.name;
  const bool may_widen = before.type.is(TypeKind::integer) && !(source.derived && uses_registry(format));
  return before.name == after.name &&
         (may_widen ? is_readable_as(before.type, after.type, format) : before.type.has_form_of(after.type));
}

// The leading steps that pass the records of a stream to an aggregate, which stores nothing of them but its results.
std::size_t count_unstored_steps(const Plan& plan) {
  const auto stored =
      std::ranges::find_if_not(plan.steps, is_any<ReadStep, FilterStep, ProjectStep, WindowsStep, ExchangeStep>);
  const auto* group = stored == plan.steps.end() ? nullptr : std::get_if<GroupStep>(&stored->operation);
  const auto is_distinct = [](const GroupCall& call) { return call.distinct_set.has_value(); };
  if (group == nullptr || std::ranges::any_of(group->calls, is_distinct) ||
      std::ranges::count_if(plan.steps.begin(), stored, is_any<ReadStep>) > 1)
    return 0;
  return static_cast<std::size_t>(stored - plan.steps.begin());
}

std::string with_wide_integers(std::string schema) {
  constexpr std::string_view narrow = " INTEGER";
  for (std::size_t at = schema.find(narrow); at != std::string::npos; at = schema.find(narrow, at))
    schema.replace(at, narrow.size(), " BIGINT");
  return schema;
}

// For each key column of the result, its constant or its index in the row of the last stateful step.
std::optional<std::vector<std::variant<std::size_t, Value>>> key_origins(const Plan& plan) {
  std::vector<std::variant<std::size_t, Value>> origins;
  for (std::size_t i = 0; i < plan.steps.back().key_width; ++i) origins.emplace_back(i);
  for (std::size_t index = plan.steps.size() - 1; index > last_stateful_step(plan); --index) {
    const auto* project = std::get_if<ProjectStep>(&plan.steps[index].operation);
    for (auto& origin : origins) {
      if (project == nullptr || !std::holds_alternative<std::size_t>(origin)) continue;
      const BoundExpr& expr = project->columns[std::get<std::size_t>(origin)];
      if (const auto column = expr.column()) {
        origin = *column;
      } else if (expr.constant() != nullptr) {
        origin = *expr.constant();
      } else {
        return std::nullopt;
      }
    }
  }
  return origins;
}

}  // namespace

bool is_readable_as(const Type& before, const Type& after, FormatKind format) {
  if (before.has_form_of(after)) return true;
  if (format == FormatKind::kafka) return false;
  if (before.is(TypeKind::integer) && after.is(TypeKind::bigint)) return true;
  if (before.kind() != after.kind()) return false;
  if (before.is(TypeKind::decimal))
    return after.scale() >= before.scale() && after.precision() - after.scale() >= before.precision() - before.scale();
  for (std::size_t i = 0; i < before.fields().size(); ++i) {
    const Type::Field& field = before.fields()[i];
    const std::optional<std::size_t> index = before.is(TypeKind::structure) ? after.field_index(field.name) : i;
    if (!index || (*index != i && !has_field_names(format)) ||
        !is_readable_as(field.type, after.fields()[*index].type, format))
      return false;
  }
  return true;
}

SqlResult<void> check_compatible_columns(const Source& existing, const Source& replacement) {
  const Columns keys = existing.columns_of(RecordPart::key);
  if (!std::ranges::equal(keys, replacement.columns_of(RecordPart::key),
                          [&](const Column& a, const Column& b) { return is_same_key(a, b, existing); }))
    return invalid(fmt::format("its key must stay ({}) to match the records in its topic", schema_text(keys)));
  const FormatKind format = existing.value_format.kind;
  const bool may_move = has_field_names(format) && !existing.value_format.unwrapped;
  for (std::size_t i = 0; i < existing.columns.size(); ++i) {
    const Column& before = existing.columns[i];
    const Column* after = replacement.find(before.name);
    if (after == nullptr && may_move && existing.is_view) continue;
    // INSERT ... VALUES and the stores of ksqlDB's queries go by position.
    if (after == nullptr || after->role != before.role || after->header_key != before.header_key ||
        (static_cast<std::size_t>(after - replacement.columns.data()) != i && !(may_move && existing.is_view)))
      return invalid("only value columns may be added, after the existing columns " + schema_text(existing.columns));
    if (existing.has_envelope && is_finer(before.type, after->type)) continue;
    if (existing.is_view && existing.kind == SourceKind::table && is_sum_with_larger_scale(before.type, after->type))
      continue;
    if (before.role != ColumnRole::key && !is_readable_as(before.type, after->type, format))
      return invalid(fmt::format("its topic has {} as {}, which cannot be read as {}{}", quote_identifier(before.name),
                                 before.type.text(), after->type.text(),
                                 existing.derived ? ". CAST it to the earlier type, or choose another name"
                                                  : ". Declare the columns with a type that fits both"));
  }
  return {};
}

bool has_wider_number(const Type& before, const Type& after) {
  if (!before.is_nested() || before.kind() != after.kind()) return !before.has_form_of(after);
  for (std::size_t i = 0; i < before.fields().size(); ++i) {
    const Type::Field& field = before.fields()[i];
    const std::optional<std::size_t> index = before.is(TypeKind::structure) ? after.field_index(field.name) : i;
    if (index && has_wider_number(field.type, after.fields()[*index].type)) return true;
  }
  return false;
}

bool follows_type(const Plan& plan, const Type& before, const Type& after) {
  if (is_finer(before, after)) return false;
  return has_wider_number(before, after) ||
         (plan.rules.expressions.has_ordered_enum && has_other_labels(before, after));
}

bool orders_by_earlier_labels(const Plan& plan, const Source& current) {
  const auto& has_ordered = plan.rules.expressions.has_ordered_enum;
  return has_ordered && std::ranges::any_of(columns_read(plan, current.name), [&](const Column& column) {
           const Column* now = current.find(column.name);
           // The plan may also have ordered it as text.
           return now != nullptr && has_other_labels(column.type, now->type) &&
                  (*has_ordered || !has_labels(scalar_of(column.type)));
         });
}

Columns columns_read(const Plan& plan, const std::string& source) {
  Columns all;
  for (const Step& step : plan.steps) {
    const auto* read = std::get_if<ReadStep>(&step.operation);
    if (read == nullptr || read->source->name != source) continue;
    for (const Column& column : read->source->columns)
      if (column.role == ColumnRole::key || std::ranges::count(read->columns, column.name, &Column::name) > 0)
        all.push_back(column);
  }
  return all;
}

std::string widened_column(const Plan& plan, const Source& current) {
  for (const Column& column : columns_read(plan, current.name))
    if (const Column* now = current.find(column.name); now != nullptr && follows_type(plan, column.type, now->type))
      return column.name;
  return {};
}

std::string inexact_column(const Plan& plan, const Source& current) {
  for (const Step& step : plan.steps) {
    const auto* read = std::get_if<ReadStep>(&step.operation);
    if (read == nullptr || read->source->name != current.name) continue;
    for (const Column& column : read->columns | std::views::reverse)
      if (const Column* now = current.find(column.name);
          current.has_envelope && now != nullptr && is_finer(column.type, now->type))
        return column.name;
  }
  for (const Column& column : plan.rules.is_view ? columns_read(plan, current.name) : Columns())
    if (const Column* now = current.find(column.name); now != nullptr && column.type.contains(TypeKind::string) &&
                                                       (now->type.collation() != column.type.collation() ||
                                                        (plan.rules.layout.has_utf16_order && is_citext(now->type))))
      return column.name;
  return {};
}

bool reads_changed_type(const Plan& plan, const Source& current) {
  if (orders_by_earlier_labels(plan, current)) return true;
  return std::ranges::any_of(columns_read(plan, current.name), [&](const Column& column) {
    const Column* now = current.find(column.name);
    return now != nullptr && (now->type != column.type || padding_of(now->type) != padding_of(column.type) ||
                              !is_same_column(*now, column) || now->role != column.role);
  });
}

bool stores_shorter_rows(const Plan& plan, const Source& current) {
  const Source& read = *plan.analysis.sources[0].source;
  return !plan.is_relational && plan.analysis.joins.empty() && plan.analysis.query.group_by.empty() &&
         read.kind == SourceKind::table && read.name == current.name &&
         schema_text(read.columns) != schema_text(current.columns);
}

bool keeps_state(const Plan& running, const Plan& replacement) {
  if (!running.is_relational || !replacement.is_relational) return false;
  const std::size_t last = last_stateful_step(running);
  if (last != last_stateful_step(replacement)) return false;
  const std::size_t unstored = count_unstored_steps(running);
  // The keys of a table are stored even if no step lists them.
  const auto has_other_type = [&](const AliasedSource& read) {
    return read.source->kind == SourceKind::table && reads_changed_type(running, *read.source);
  };
  if (std::ranges::any_of(replacement.analysis.sources, has_other_type)) return false;
  for (std::size_t i = 0; i <= last; ++i) {
    const Step& before = running.steps[i];
    const Step& after = replacement.steps[i];
    const bool has_same_rows = i < unstored ? with_wide_integers(before.schema) == with_wide_integers(after.schema)
                                            : before.schema == after.schema;
    if (!has_same_rows || before.operation.index() != after.operation.index() || before.detail != after.detail ||
        before.inputs != after.inputs || running.state_text(before) != replacement.state_text(after))
      return false;
  }
  if (running.analysis.kind == SourceKind::stream) return true;
  // Each group is emitted again, and must replace its stored row. That can be read with more columns, but not fewer.
  const auto key = key_origins(running);
  return final_group(running) && key && key == key_origins(replacement) &&
         running.steps.back().width <= replacement.steps.back().width;
}

}  // namespace highwater::sql
