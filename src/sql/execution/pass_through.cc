#include "sql/execution/pass_through.h"

#include <algorithm>
#include <set>

#include "sql/plan/name_scope.h"

namespace highwater::sql {
namespace {

// Whether the plan reads one stream, filters or rekeys it, and then selects exactly `columns`.
bool selects_unchanged(const Plan& plan, const Columns& columns) {
  const auto* read = std::get_if<ReadStep>(&plan.steps.front().operation);
  const auto* project = std::get_if<ProjectStep>(&plan.steps.back().operation);
  if (read == nullptr || project == nullptr || read->source->kind != SourceKind::stream) return false;
  const auto keeps_rows = [](const Step& step) {
    return std::holds_alternative<FilterStep>(step.operation) || std::holds_alternative<RekeyStep>(step.operation);
  };
  const auto is_column = [&](const BoundExpr& selected, const Column& column) {
    return selected && selected.column() && read->columns[*selected.column()].name == column.name;
  };
  return std::all_of(plan.steps.begin() + 1, plan.steps.end() - 1, keeps_rows) &&
         std::ranges::equal(project->columns, columns, is_column);
}

}  // namespace

std::optional<PassThrough> find_pass_through(const Plan& plan, const Source& target) {
  if (plan.is_relational || plan.analysis.sources.size() != 1 || target.kind != SourceKind::stream) return std::nullopt;
  const Source& source = *plan.analysis.sources[0].source;
  PassThrough passed{source.columns_of(RecordPart::value)};
  if (passed.columns.empty() || !selects_unchanged(plan, passed.columns) || !supports_pass_through(source) ||
      !supports_pass_through(target) ||
      schema_text(passed.columns) != schema_text(target.columns_of(RecordPart::value)))
    return std::nullopt;
  std::vector<ExprPtr> evaluated = plan.analysis.query.partition_by;
  if (plan.analysis.query.where) evaluated.push_back(plan.analysis.query.where);
  std::set<std::string> names{source.timestamp_column, target.timestamp_column};
  for (const ExprPtr& column : columns_in(evaluated)) names.insert(column->text);
  for (const Column& column : passed.columns) passed.is_read.push_back(names.contains(column.name));
  // In a BYTES column, the record could not be told from a value.
  for (; passed.carrier < passed.columns.size(); ++passed.carrier) {
    if (!passed.is_read[passed.carrier] && !passed.columns[passed.carrier].type.is(TypeKind::bytes)) return passed;
  }
  return std::nullopt;
}

}  // namespace highwater::sql
