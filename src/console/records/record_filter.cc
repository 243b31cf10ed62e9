#include "console/records/record_filter.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "common/foundation/base/try.h"
#include "sql/functions/registry.h"
#include "sql/syntax/parser.h"

namespace highwater::console {
namespace {

// Splits a condition into the operands of its logical operators, and rejects what is wrong for any record.
struct ConditionParts {
  sql::SqlResult<void> add_operands(const sql::ExprPtr& expr) {
    using enum sql::ExprKind;
    if (expr->kind == logical_and || expr->kind == logical_or || expr->kind == logical_not) {
      for (const sql::ExprPtr& arg : expr->args) HW_TRY(add_operands(arg));
      return {};
    }
    std::map<const sql::Expr*, std::size_t> fields;
    HW_TRY(add_fields(*expr, fields));
    if (fields.empty()) HW_TRY(sql::bind_predicate(*expr, {}, "A condition"));
    slots[expr.get()] = operands.size();
    operands.emplace_back(expr, fields);
    return {};
  }

  sql::SqlResult<void> add_fields(const sql::Expr& expr, std::map<const sql::Expr*, std::size_t>& fields) {
    if (auto path = field_path(expr)) {
      const auto index = static_cast<std::size_t>(std::ranges::find(paths, *path) - paths.begin());
      if (index == condition_fields_max)
        return sql::invalid(fmt::format("A condition may name at most {} fields.", index), expr.position);
      fields[&expr] = index;
      if (index < paths.size()) return {};
      paths.push_back(std::move(*path));
      names.push_back(sql::to_sql(expr));
      return {};
    }
    if (expr.kind == sql::ExprKind::call) {
      HW_TRY(sql::find_function(expr.text, expr.position));
      if (sql::function_kind(expr.text) != sql::FunctionKind::scalar)
        return sql::invalid(expr.text + " is not a scalar function and cannot be used here.", expr.position);
    }
    const auto is_null = [](const sql::ExprPtr& arg) { return arg->kind == sql::ExprKind::null_literal; };
    if (expr.kind == sql::ExprKind::comparison && std::ranges::any_of(expr.args, is_null))
      return sql::invalid("Nothing can be compared with NULL. Use IS NULL or IS NOT NULL.", expr.position);
    for (const sql::ExprPtr& arg : expr.args) HW_TRY(add_fields(*arg, fields));
    return {};
  }

  sql::SqlResult<sql::BoundExpr> parse(std::string_view condition) {
    HW_ASSIGN(const sql::ExprPtr expr, sql::parse_expression(condition));
    HW_TRY(add_operands(expr));
    const auto find = [this](const sql::Expr& node) -> std::optional<sql::Slot> {
      const auto found = slots.find(&node);
      if (found == slots.end()) return std::nullopt;
      return sql::Slot{found->second, sql::TypeKind::boolean};
    };
    return sql::bind_predicate(*expr, {.find = find}, "A condition");
  }

  std::vector<UntypedCondition> operands;
  std::map<const sql::Expr*, std::size_t> slots;  // of the operands
  std::vector<FieldPath> paths;
  std::vector<std::string> names;  // by path
};

// Whether a part is undecoded although nothing may be wrong with it.
bool lacks_registry(const kafka::Received& record, decoding::RecordDecoder& decoder) {
  if (decoder.registry_failure().empty()) return false;
  return std::ranges::any_of(std::array{serde::RecordPart::value, serde::RecordPart::key}, [&](serde::RecordPart part) {
    if (decoder.format(part) != "auto" || !decoding::names_schema(record, part)) return false;
    const decoding::OptionalField field = decoder.decode(record, part);
    return field && !field->schema_id;
  });
}

std::string registry_problem(const decoding::RecordDecoder& decoder) {
  return "The record's schema could not be looked up: " + decoder.registry_failure();
}

}  // namespace

Result<RecordFilter> RecordFilter::compile(std::string_view text, std::string_view condition) {
  RecordFilter filter;
  filter.search_ = decoding::TextSearch(text);
  if (condition.find_first_not_of(" \t\r\n") == std::string_view::npos) return filter;
  if (condition.size() > condition_bytes_max)
    return failure(fmt::format("A condition may have at most {} bytes.", condition_bytes_max));
  ConditionParts parts;
  auto logic = parts.parse(condition);
  if (!logic) return failure("Invalid condition, " + logic.error().message());
  filter.logic_ = std::move(*logic);
  filter.operands_ = std::move(parts.operands);
  filter.results_.resize(filter.operands_.size());
  filter.reader_.emplace(std::move(parts.paths));
  for (std::string& name : parts.names) filter.fields_.push_back({std::move(name)});
  return filter;
}

bool RecordFilter::matches(const kafka::Received& record, decoding::RecordDecoder& decoder) {
  if (search_.matches(record, decoder)) return !logic_ || satisfies_condition(record, decoder);
  if (lacks_registry(record, decoder)) leave_out(record, registry_problem(decoder));
  return false;
}

void RecordFilter::leave_out(const kafka::Received& record, std::string_view problem) {
  if (unevaluated_++ == 0)
    first_problem_ = fmt::format("Partition {}, offset {}: {}", record.partition, record.offset, problem);
}

bool RecordFilter::satisfies_condition(const kafka::Received& record, decoding::RecordDecoder& decoder) {
  std::string problem;
  const auto values = reader_->read(record, decoder, problem);
  // Its fields are unknown, not null.
  if (!problem.empty() && lacks_registry(record, decoder)) {
    leave_out(record, registry_problem(decoder));
    return false;
  }
  ++evaluated_;
  for (std::size_t i = 0; i < values.size(); ++i)
    if (!values[i].is_null()) fields_[i].was_seen = true;
  for (std::size_t i = 0; i < operands_.size(); ++i)
    results_[i] = operands_[i].evaluate(values, reader_->texts(), problem);
  if (logic_.test(results_, problem)) return true;
  if (!problem.empty()) leave_out(record, problem);
  return false;
}

Json RecordFilter::report() const {
  Json absent = Json::array();
  for (const Field& field : fields_)
    if (evaluated_ > 0 && !field.was_seen) absent.push(field.text);
  return Json::object({{"unevaluated", unevaluated_}, {"problem", first_problem_}, {"absent", absent}});
}

}  // namespace highwater::console
