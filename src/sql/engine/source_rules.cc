#include "sql/engine/source_rules.h"

#include <fmt/core.h>

#include <algorithm>

#include "sql/engine/compatibility.h"
#include "sql/execution/source_reader.h"
#include "sql/formats/schemas.h"
#include "sql/plan/final_group.h"

namespace highwater::sql {
namespace {

bool is_header(const Column& column) { return column.role == ColumnRole::header || column.role == ColumnRole::headers; }

SqlResult<void> check_header_columns(const Columns& columns) {
  std::set<std::string_view> keys;
  const auto count = std::ranges::count_if(columns, is_header);
  for (const Column& column : columns) {
    if (!is_header(column)) continue;
    const bool all = column.role == ColumnRole::headers;
    const std::string_view wanted = all ? "ARRAY<STRUCT<`KEY` STRING, `VALUE` BYTES>>" : "BYTES";
    if (column.type.text() != wanted)
      return invalid(fmt::format("Header column {} must have the type {}.", quote_identifier(column.name), wanted));
    if ((all && count > 1) || !keys.insert(column.header_key).second) {
      return invalid("A source may have one HEADERS column, or HEADER columns with different keys.");
    }
  }
  return {};
}

SqlResult<void> check_columns(const Columns& columns) {
  if (columns.size() > max_columns) return invalid(fmt::format("A source may have at most {} columns.", max_columns));
  std::set<std::string_view> names;
  for (const Column& column : columns) {
    if (!names.insert(column.name).second)
      return invalid(fmt::format("Two columns are named {}.", quote_identifier(column.name)));
    if (column.role == ColumnRole::key) HW_TRY(check_key_type(column.type, *make_column({}, column.name)));
  }
  return check_header_columns(columns);
}

bool same_encoding(DataFormat left, const DataFormat& right) {
  left.schema_id = right.schema_id;
  left.schema_name = right.schema_name;
  return left == right;
}

// Without qualifiers, so that a changed alias makes no difference.
ExprPtr unqualified(const ExprPtr& expr) {
  Expr copy = *expr;
  copy.qualifier.clear();
  for (ExprPtr& arg : copy.args) arg = unqualified(arg);
  return make_expr(std::move(copy));
}

bool same_expressions(const std::vector<ExprPtr>& left, const std::vector<ExprPtr>& right) {
  return std::ranges::equal(
      left, right, [](const ExprPtr& a, const ExprPtr& b) { return same_expr(*unqualified(a), *unqualified(b)); });
}

bool calls_any(const std::vector<ExprPtr>& expressions, const std::set<std::string>& functions) {
  return std::ranges::any_of(expressions, [&](const ExprPtr& expr) {
    return (expr->kind == ExprKind::call && functions.contains(expr->text)) || calls_any(expr->args, functions);
  });
}

// An extended query that only filters and projects the rows of a table, and keeps their key.
bool only_filters_table(const Plan& plan) {
  return plan.is_relational && plan.analysis.kind == SourceKind::table && !plan.analysis.sources[0].source->window &&
         std::ranges::all_of(plan.steps,
                             is_any<ReadStep, RepartitionStep, ChangesStep, FilterStep, ProjectStep, ResultStep>);
}

std::string text_without_filters(const Plan& plan) {
  std::string text;
  for (const Step& step : plan.steps)
    if (!is_any<FilterStep>(step)) text += fmt::format("{} {} {}\n", step.name(), step.detail, step.schema);
  return text;
}

}  // namespace

SqlResult<void> check_source(const Source& source) {
  HW_TRY(check_columns(source.columns));
  if (source.columns_of(RecordPart::key).empty()) {
    if (source.kind == SourceKind::table) return invalid("A table needs a PRIMARY KEY column.");
    if (source.window) return invalid("A windowed stream needs a KEY column.");
  }
  for (const RecordPart part : {RecordPart::key, RecordPart::value}) HW_TRY(check_format(source, part));
  HW_TRY(timestamp_extractor(source, source.columns_of(RecordPart::value)));
  return {};
}

SqlResult<void> check_replacement(const Source& existing, const Source& replacement, FollowsTables follows) {
  const bool follows_tables = follows == FollowsTables::yes;
  const auto refuse = [&](std::string_view why) {
    return invalid(fmt::format("Cannot change {}: {}.", quote_identifier(existing.name), why));
  };
  if (existing.read_only && !replacement.read_only) return refuse("it is read-only");
  if (existing.has_envelope != replacement.has_envelope) return refuse("its ENVELOPE must stay the same");
  if (existing.is_view != replacement.is_view)
    return refuse("a materialized view and an ordinary stream or table cannot replace each other");
  if (existing.kind != replacement.kind) return refuse("a stream and a table cannot replace each other");
  // A view moves to a new topic if a migration has changed its types.
  if (follows_tables && existing.is_view && existing.topic != replacement.topic) return {};
  if (existing.topic != replacement.topic) return refuse("its topic must stay " + quote_string(existing.topic));
  if (!same_encoding(existing.key_format, replacement.key_format) || existing.window != replacement.window ||
      !same_encoding(existing.value_format, replacement.value_format)) {
    return refuse("its formats and window must stay the same");
  }
  if (follows_tables && existing.has_envelope) return {};
  if (existing.timestamp_column != replacement.timestamp_column ||
      existing.timestamp_format != replacement.timestamp_format) {
    return refuse("its timestamp column must stay the same");
  }
  // The source has sent its rows in the form of its definition.
  if (!replacement.described.empty()) return {};
  if (const auto fits = check_compatible_columns(existing, replacement); !fits) return refuse(fits.error().text);
  return {};
}

SqlResult<void> check_upgrade(const Plan& running, const Plan& replacement, const std::set<std::string>& redefined) {
  const Analysis& before = running.analysis;
  const Analysis& after = replacement.analysis;
  if (running.rules.expressions.is_postgres && !running.is_stateless() &&
      running.rules.expressions.zone.id() != replacement.rules.expressions.zone.id())
    return invalid(
        fmt::format("The running query cannot be changed in place, because it computes in the time zone {}. Use that "
                    "zone, or drop the query and create it again.",
                    running.rules.expressions.zone.id()));
  const bool has_other_types = std::ranges::any_of(
      after.sources, [&](const AliasedSource& read) { return reads_changed_type(running, *read.source); });
  if (redefined.empty() && !has_other_types && to_sql(before.query) == to_sql(after.query) &&
      running.text() == replacement.text())
    return {};
  if (redefined.empty() && running.rules.is_view && keeps_state(running, replacement)) return {};
  const auto refuse = [](std::string_view why) {
    return invalid(
        fmt::format("The running query cannot be changed in place, because {}. Drop it and create it again.", why));
  };
  if (has_other_types && !running.is_stateless())
    return refuse("a column's type has changed, and the query's state has values of the earlier type");
  const Source& source = *before.sources[0].source;
  if (only_filters_table(running) && only_filters_table(replacement)) {
    if (text_without_filters(running) == text_without_filters(replacement)) return {};
    return refuse(
        "the running query's state has only the columns that it reads, so WHERE may change only if the new query reads "
        "the same columns");
  }
  if ((running.is_relational || replacement.is_relational) && !(running.is_stateless() && replacement.is_stateless()))
    return refuse("it has state, and uses SQL features beyond ksqlDB's dialect");
  if (!before.joins.empty() || !after.joins.empty()) return refuse("it has a join");
  if (before.query.window || after.query.window) return refuse("it has a window");
  if (!replacement.reads(source.name)) return refuse("its source differs");
  if (source.kind == SourceKind::table && !before.query.group_by.empty()) return refuse("it aggregates a table");
  if (!same_expressions(before.query.group_by, after.query.group_by) ||
      !same_expressions(before.query.partition_by, after.query.partition_by)) {
    return refuse("its key differs");
  }
  if (!same_expressions(before.aggregates, after.aggregates)) return refuse("its aggregate functions differ");
  for (const auto* stored : {&before.query.group_by, &before.query.partition_by, &before.aggregates})
    if (calls_any(*stored, redefined)) return refuse("its key or aggregates use a function that was redefined");
  return {};
}

bool changes_stored_results(const Plan& running, const Plan& replacement, const std::set<std::string>& redefined) {
  if (only_filters_table(running) || final_group(running))
    return running.text() != replacement.text() || !redefined.empty();
  if (running.analysis.kind != SourceKind::table || running.is_relational) return false;
  const auto after_store = [](const Analysis& analysis) {
    std::vector<ExprPtr> all{analysis.query.group_by.empty() ? analysis.query.where : analysis.query.having};
    std::erase(all, nullptr);
    for (const ResultColumn& column : analysis.columns) all.push_back(column.expr);
    return all;
  };
  const std::vector<ExprPtr> after = after_store(replacement.analysis);
  return !same_expressions(after_store(running.analysis), after) || calls_any(after, redefined);
}

SqlResult<void> check_insert_target(const Source& target) {
  const std::string name = quote_identifier(target.name);
  if (target.kind == SourceKind::table)
    return invalid(fmt::format("INSERT INTO ... SELECT needs a stream, but {} is a table.", name));
  if (target.read_only) return invalid(fmt::format("Cannot insert into {}: it is read-only.", name));
  if (target.is_view) return invalid(fmt::format("Cannot insert into {}: it is a materialized view.", name));
  if (std::ranges::any_of(target.columns, is_header))
    return invalid(fmt::format("Cannot insert into {}: it has header columns.", name));
  return {};
}

SqlResult<void> check_sink(const Plan& plan, const Source& sink) {
  const std::string name = quote_identifier(sink.name);
  if (plan.analysis.kind != sink.kind) {
    return invalid(fmt::format("The query produces a {0}. Use CREATE {0} ... AS SELECT.", to_sql(plan.analysis.kind)));
  }
  if (plan.reads(sink.name)) return invalid(fmt::format("The query would read its own output in {}.", name));
  if (plan.window != sink.window) return invalid(fmt::format("The query and {} have different windows.", name));
  for (const ColumnRole role : {ColumnRole::key, ColumnRole::value}) {
    if (schema_text(with_role(plan.columns, role)) == schema_text(with_role(sink.columns, role))) continue;
    return invalid(fmt::format("The query produces ({}), but {} has ({}).", schema_text(plan.columns), name,
                               schema_text(sink.columns)));
  }
  return {};
}

SqlResult<void> check_topic_deletion(const Source& source, const Catalog& catalog) {
  if (source.read_only) return invalid("The topic of a read-only source cannot be deleted. Leave out DELETE TOPIC.");
  for (const auto& [name, other] : catalog.sources) {
    if (name == source.name || other->topic != source.topic) continue;
    return invalid(fmt::format("Cannot delete topic '{}': {} uses it too.", source.topic, quote_identifier(name)));
  }
  return {};
}

SqlResult<SourcePtr> require_source_of_kind(const Statement& statement, const Catalog& catalog) {
  HW_ASSIGN(SourcePtr source, catalog.require_source(statement.name, statement.position));
  if (statement.is_view ? source->is_view : source->kind == statement.source_kind) return source;
  return invalid(fmt::format("{} is a {}, not a {}.", quote_identifier(source->name), to_sql(source->kind),
                             statement.is_view ? "MATERIALIZED VIEW" : to_sql(statement.source_kind)));
}

}  // namespace highwater::sql
