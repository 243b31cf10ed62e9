// The planner needs the types of parameters, so they are found before it runs. It checks the result.
#include <algorithm>
#include <map>

#include "common/foundation/base/whole_number.h"
#include "sql/expression/binder.h"
#include "sql/functions/registry.h"
#include "sql/functions/system_functions.h"
#include "sql/pgwire/parameters.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"

namespace highwater::sql::pg {
namespace {

// The columns that the expressions of a query can name.
struct Visible {
  std::vector<std::pair<std::string, Columns>> relations;
  const Visible* outer = nullptr;

  const Type* find(const Expr& name) const {
    for (const auto& [alias, columns] : relations) {
      auto found = std::ranges::find(columns, name.text, &Column::name);
      if (found == columns.end())
        found = std::ranges::find(columns, upper_case(name.text), [](const Column& it) { return upper_case(it.name); });
      if (found != columns.end() && (name.qualifier.empty() || name.qualifier == alias)) return &found->type;
    }
    return outer != nullptr ? outer->find(name) : nullptr;
  }
};

// An unknown type is TypeKind::null.
class TypeFinder {
 public:
  TypeFinder(const Catalog& catalog, const ExpressionRules& rules, std::span<Oid> types)
      : catalog_(catalog), rules_(rules), types_(types) {}

  void visit(const Statement& statement) {
    if (statement.inner) visit(*statement.inner);
    if (statement.query) columns_of(*statement.query, nullptr);
    const SourcePtr target = catalog_.find_source(statement.name);
    if (!target || (statement.kind != StatementKind::insert_values && statement.kind != StatementKind::delete_rows))
      return;
    if (statement.body) visit(*statement.body, {{{target->name, target->columns}}});
    Columns columns = target->columns_of(RecordPart::key);
    for (const Column& column : target->columns_of(RecordPart::value)) columns.push_back(column);
    if (!statement.columns.empty()) columns.clear();
    for (const ColumnDefinition& named : statement.columns) {
      const Column* column = target->find(named.name);
      columns.push_back(column != nullptr ? *column : Column{"ROWTIME", TypeKind::bigint});
    }
    for (const std::vector<ExprPtr>& values : statement.rows) {
      for (std::size_t i = 0; i < std::min(columns.size(), values.size()); ++i) {
        expect(*values[i], columns[i].type);
        visit(*values[i], {});
      }
    }
  }

 private:
  Oid* placeholder(const Expr& expr) const {
    if (expr.kind != ExprKind::column || !expr.text.starts_with('$')) return nullptr;
    const std::size_t number = whole_number<std::size_t>(expr.text.substr(1, expr.text.find('[') - 1)).value_or(0);
    return number > 0 && number <= types_.size() ? &types_[number - 1] : nullptr;
  }

  bool has_placeholder(const std::vector<ExprPtr>& operands) const {
    return std::ranges::any_of(operands, [this](const ExprPtr& it) { return placeholder(*it) != nullptr; });
  }

  void expect(const Expr& expr, const Type& type) {
    if (Oid* oid = placeholder(expr); oid != nullptr && *oid == oids::unspecified && !type.is(TypeKind::null))
      *oid = object_type_of(type) ? oids::text : oid_of(expr.text.ends_with(']') ? Type::array(type) : type);
    if (expr.kind == ExprKind::sign) expect(*expr.args[0], type);
    if (expr.kind == ExprKind::make_array && type.is(TypeKind::array))
      for (const ExprPtr& item : expr.args) expect(*item, type.element());
    if (expr.kind == ExprKind::make_map && type.is(TypeKind::map))
      for (std::size_t i = 0; i < expr.args.size(); ++i) expect(*expr.args[i], type.fields()[i % 2].type);
    if (expr.kind == ExprKind::make_struct && type.is(TypeKind::structure))
      for (std::size_t i = 0; i < expr.args.size(); ++i)
        if (const auto field = type.field_index(expr.names[i])) expect(*expr.args[i], type.fields()[*field].type);
  }

  Type type_of(const Expr& expr, const Visible& visible) const {
    Scope scope{
        .types = catalog_.custom_types(), .functions = &catalog_.functions, .rules = rules_, .system = catalog_.system};
    scope.find = [&](const Expr& part) -> std::optional<Slot> {
      if (const Oid* oid = placeholder(part)) {
        if (*oid == oids::numeric) return Slot{0, Type::decimal(38, 9)};
        return find_scalar(*oid) != nullptr ? std::optional(Slot{0, scalar_type_of(*oid)}) : std::nullopt;
      }
      if (const Type* type = part.kind == ExprKind::column ? visible.find(part) : nullptr) return Slot{0, *type};
      if (const auto found = known_.find(&part); found != known_.end()) return Slot{0, found->second};
      const ExprPtr over = is_over(part) ? split_over(part).call : nullptr;
      const Expr& call = over ? *over : part;
      if (call.kind == ExprKind::aggregate_call ||
          (call.kind == ExprKind::call && function_kind(call.text) == FunctionKind::aggregate)) {
        if (call.text == "COUNT") return Slot{0, TypeKind::bigint};
        const auto bound = bind_aggregate(call, scope);
        return Slot{0, bound ? bound->function->type() : Type()};
      }
      if (over) return Slot{0, call.args.empty() ? TypeKind::bigint : type_of(*call.args[0], visible)};
      return std::nullopt;
    };
    const SqlResult<BoundExpr> bound = bind_expression(expr, scope);
    return bound ? bound->type() : Type();
  }

  // The parameters among them get the type of the first other one.
  void unify(const std::vector<ExprPtr>& operands, const Visible& visible) {
    if (!has_placeholder(operands)) return;
    Type type;
    for (const ExprPtr& operand : operands)
      if (type.is(TypeKind::null)) type = type_of(*operand, visible);
    for (const ExprPtr& operand : operands) expect(*operand, type);
  }

  void visit_call(const Expr& call, const Visible& visible) {
    std::vector<Argument> arguments;
    for (const ExprPtr& arg : call.args)
      arguments.push_back({type_of(*arg, visible), nullptr, arg->kind == ExprKind::interval_unit});
    const bool is_system = catalog_.system != nullptr && !catalog_.system->find(call.text).empty();
    SqlResult<ResolvedFunction> resolved =
        is_system ? resolve_system_function(call, arguments, *catalog_.system) : resolve_function(call, arguments);
    if (!resolved) resolved = resolve_postgres_function(call, arguments);
    if (!resolved) return;
    // A driver would cut the fraction off a number that is taken for an integer.
    for (std::size_t i = 0; i < call.args.size(); ++i)
      expect(*call.args[i],
             resolved->match.parameters[i] == "NUMBER" ||
                     (i == 0 && !is_system && resolved->match.types[i].is_numeric() &&
                      resolved->match.result.is_numeric() && !is_calendar_interval(resolved->match.result))
                 ? TypeKind::float64
                 : resolved->match.types[i]);
  }

  // These operators have other meanings for other types.
  void visit_json_operator(const Expr& expr, const Visible& visible) {
    const bool is_call = expr.kind == ExprKind::call;
    if (expr.args.size() != 2 || (!is_call && expr.kind != ExprKind::arithmetic)) return;
    for (const std::size_t side : {0U, 1U}) {
      const Type other = type_of(*expr.args[1 - side], visible);
      if (!is_call && is_jsonb(other)) expect(*expr.args[side], TypeKind::string);
      if (is_call &&
          (expr.text.starts_with("JSONB_CONTAIN") || expr.text == "ARRAYS_OVERLAP" ||
           (expr.text == "CONCAT" && !expr.names.empty())) &&
          (is_jsonb(other) || other.is(TypeKind::array)))
        expect(*expr.args[side], other);
    }
  }

  void visit_case(const Expr& expr, const Visible& visible) {
    const std::size_t first = expr.kind == ExprKind::simple_case ? 1 : 0;
    std::vector<ExprPtr> tests, results;
    for (std::size_t i = 0; i < expr.args.size(); ++i)
      (i < first || (i % 2 == first && i + 1 < expr.args.size()) ? tests : results).push_back(expr.args[i]);
    if (first == 0)
      for (const ExprPtr& test : tests) expect(*test, TypeKind::boolean);
    unify(tests, visible);
    unify(results, visible);
  }

  void visit(const Expr& expr, const Visible& visible) {
    using enum ExprKind;
    for (const ExprPtr& arg : expr.args) visit(*arg, visible);
    const ExprKind kind = expr.kind;
    if (const Columns columns = expr.query ? columns_of(*expr.query, &visible) : Columns(); !columns.empty()) {
      if (expr.args.empty()) known_[&expr] = kind == exists_query ? TypeKind::boolean : columns[0].type;
      for (const ExprPtr& arg : expr.args) expect(*arg, columns[0].type);
    }
    if (kind == arithmetic && (expr.text == "*" || expr.text == "/") && has_placeholder(expr.args))
      for (const std::size_t side : {0U, 1U})
        if (is_interval_type(type_of(*expr.args[side], visible))) expect(*expr.args[1 - side], TypeKind::float64);
    if (const Expr* right = kind == comparison ? expr.args[1].get() : nullptr;
        right != nullptr && right->kind == call &&
        (right->text == "ANY" || right->text == "SOME" || right->text == "ALL") && has_placeholder(right->args))
      if (const Type element = type_of(*expr.args[0], visible); !element.is(TypeKind::null) && !element.is_nested())
        expect(*right->args[0], Type::array(element));
    if (has_placeholder(expr.args)) visit_json_operator(expr, visible);
    constexpr std::string_view of_one_type[] = {"COALESCE", "IFNULL", "NULLIF", "GREATEST", "LEAST"};
    if (kind == arithmetic || kind == comparison || kind == is_distinct || kind == between || kind == in_list ||
        kind == make_array || (kind == call && std::ranges::count(of_one_type, expr.text) > 0))
      unify(expr.args, visible);
    if (kind == call && has_placeholder(expr.args)) visit_call(expr, visible);
    if (kind == over_call && expr.text == "NTILE" && !expr.args.empty()) expect(*expr.args[0], TypeKind::integer);
    if (kind == searched_case || kind == simple_case) visit_case(expr, visible);
    if (kind == cast && placeholder(*expr.args[0]) != nullptr) {
      Expr of_null = expr;
      of_null.args = {make_expr({})};
      expect(*expr.args[0], type_of(of_null, visible));
    }
    if (kind == logical_and || kind == logical_or || kind == logical_not)
      for (const ExprPtr& arg : expr.args) expect(*arg, TypeKind::boolean);
  }

  void add_relation(const Relation& relation, Visible& visible) {
    Columns columns;
    if (relation.query) {
      columns = columns_of(*relation.query, &visible);
    } else if (relation.unnest) {
      for (const ExprPtr& written : relation.unnested_arrays()) {
        const Type array = type_of(*written, visible);
        columns.push_back({"", array.is(TypeKind::array) ? array.element() : Type()});
      }
      if (!relation.ordinality.empty()) columns.push_back({relation.ordinality, TypeKind::bigint});
    } else if (const SourcePtr source = relation.is_source() ? catalog_.find_source(relation.name) : nullptr) {
      columns = source->readable_columns();
    }
    for (std::size_t i = 0; i < std::min(columns.size(), relation.column_names.size()); ++i)
      columns[i].name = relation.column_names[i];
    if (relation.window)
      for (const char* name : {"WINDOW_START", "WINDOW_END", "WINDOW_TIME"})
        columns.push_back({name, TypeKind::timestamp});
    visible.relations.emplace_back(relation.alias, std::move(columns));
  }

  Columns columns_of(const Query& query, const Visible* outer) {
    Visible visible{{}, outer};
    add_relation(query.from, visible);
    for (const Join& join : query.joins) add_relation(join.right, visible);
    for (const ExprPtr& condition : {query.where, query.having})
      if (condition) expect(*condition, TypeKind::boolean);
    for (const ExprPtr& expr : own_expressions(query)) visit(*expr, visible);
    for (const auto& other : query.union_all) columns_of(*other, outer);
    Columns result;
    for (const SelectItem& item : query.select) {
      if (item.kind == SelectItem::Kind::expression)
        result.push_back({item.alias.empty() ? item.expr->text : item.alias, type_of(*item.expr, visible)});
      for (const auto& [alias, columns] : visible.relations)
        if (item.kind == SelectItem::Kind::all_columns && (item.qualifier.empty() || item.qualifier == alias) &&
            result.size() < max_columns)
          result.insert(result.end(), columns.begin(), columns.end());
    }
    return result;
  }

  const Catalog& catalog_;
  const ExpressionRules& rules_;
  std::span<Oid> types_;
  std::map<const Expr*, Type> known_;  // of subqueries
};

}  // namespace

void infer_parameter_types(const Statement& statement, const Catalog& catalog, const ExpressionRules& rules,
                           std::span<Oid> types) {
  TypeFinder(catalog, rules, types).visit(statement);
  std::ranges::replace(types, oids::unspecified, oids::text);
}

}  // namespace highwater::sql::pg
