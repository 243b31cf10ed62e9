#include "sql/pgwire/catalog/query.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "sql/pgwire/catalog/select.h"
#include "sql/pgwire/catalog/syntax.h"

namespace highwater::sql::pg {
namespace {

constexpr std::size_t max_result_columns = 1664;

// A SELECT while its names are resolved.
struct NameScope {
  BoundSelect& select;
  NameScope* outer;
  bool is_after_grouping = false;  // in the items, HAVING or ORDER BY, and outside aggregates
  bool allows_row_number = false;
  std::size_t inputs_needed = 0;         // by the terms that were bound since it was reset
  std::set<const PgColumn*> loose = {};  // the columns that are used after grouping
};

std::vector<PgColumn> columns_of(const BoundSelect& select) {
  std::vector<PgColumn> columns;
  for (std::size_t i = 0; i < select.items.size(); ++i) columns.push_back({select.names[i], select.items[i].type()});
  return columns;
}

Value reduce(std::string_view aggregate, const Value& all) {
  Tuple values(all.items().begin(), all.items().end());
  std::erase(values, Value());
  if (aggregate == "count") return Value::int64(std::ssize(values));
  if (values.empty()) return {};
  if (aggregate == "string_agg") return all;
  return aggregate == "min" || aggregate == "bool_and" ? *std::ranges::min_element(values)
                                                       : *std::ranges::max_element(values);
}

// Owns what the terms refer to.
class CatalogBinder {
 public:
  explicit CatalogBinder(Evaluation& run) : run_(run) {}

  BoundSelect& bind_query(const Compound& query, NameScope* outer) {
    BoundSelect& select =
        query.selects.size() == 1 ? bind_select(query.selects[0], query.order, outer) : bind_union(query, outer);
    for (Term& item : select.items) item = item.typed();
    NameScope empty{selects_.emplace_back(run_), outer};
    if (query.limit) select.limit = bind(*query.limit, empty).coerce(oids::int8);
    if (query.offset) select.offset = bind(*query.offset, empty).coerce(oids::int8);
    return select;
  }

 private:
  using Kind = Node::Kind;

  Term refuse(std::string_view code, std::string text) { return Term::invalid(run_, code, std::move(text)); }

  BoundSelect& bind_union(const Compound& query, NameScope* outer) {
    std::vector<BoundSelect*> parts;
    for (const Select& part : query.selects)
      if (parts.push_back(&bind_select(part, {}, outer)); parts.back()->items.size() != parts[0]->items.size())
        refuse(sqlstate::syntax_error, "The parts of a UNION need the same number of columns.");
    for (std::size_t column = 0; column < parts[0]->items.size() && !run_.error(); ++column) {
      Terms terms;
      for (const BoundSelect* part : parts) terms.push_back(part->items[column]);
      unify(terms);
      for (std::size_t i = 0; i < parts.size(); ++i) parts[i]->items[column] = terms[i];
    }
    NameScope scope{selects_.emplace_back(run_), outer};
    Input& input = scope.select.inputs.emplace_back();
    input.columns = columns_of(*parts[0]);
    input.compute = [this, &query, parts] {
      std::vector<Tuple> all;
      for (std::size_t i = 0; i < parts.size() && run_.step(all.size()); ++i) {
        std::ranges::move(parts[i]->rows(), std::back_inserter(all));
        if (query.selects[i].removes_duplicates) remove_duplicates(all);
      }
      return all;
    };
    add_star("", scope);
    bind_result_order(query.order, scope);
    return scope.select;
  }

  BoundSelect& bind_select(const Select& written, const std::vector<Ordering>& order, NameScope* outer) {
    BoundSelect& select = selects_.emplace_back(run_);
    NameScope scope{select, outer};
    for (const FromItem& item : written.from) add_input(item, scope);
    if (written.from.empty()) select.inputs.emplace_back().compute = [] { return std::vector<Tuple>(1); };
    if (written.where) add_condition(*written.where, nullptr, scope);
    select.is_distinct = written.is_distinct;
    select.is_grouped = !written.group_by.empty() || written.having;
    scope.is_after_grouping = true;
    for (const Node& key : written.group_by) {
      const bool has_star = std::ranges::count(written.items, Kind::star, &Node::kind) > 0;
      const std::size_t position = has_star ? SIZE_MAX : position_of(key);
      const Node& column = position < written.items.size() ? written.items[position] : key;
      select.group_by.push_back(
          column.kind == Kind::column
              ? bind(column, scope)
              : refuse(sqlstate::not_supported, "A query of the catalog can group only by columns."));
    }
    const std::size_t grouped = scope.loose.size();
    if (written.having) select.having.push_back(bind(*written.having, scope).coerce(oids::boolean));
    scope.allows_row_number = true;
    for (std::size_t i = 0; i < written.items.size(); ++i) {
      const Node& item = written.items[i];
      item.kind == Kind::star ? add_star(item.qualifier, scope) : add_item(written.names[i], bind(item, scope), select);
    }
    bind_result_order(order, scope);
    if (select.is_grouped && scope.loose.size() > grouped)
      refuse(sqlstate::grouping_error, "A column is neither in GROUP BY nor in an aggregate.");
    return select;
  }

  void add_item(const std::string& name, const Term& term, BoundSelect& select) {
    if (select.items.size() == max_result_columns) refuse(sqlstate::program_limit, "The query has too many columns.");
    run_.hold(2 * name.size());
    select.names.push_back(name);
    select.items.push_back(term);
  }

  void add_star(const std::string& qualifier, NameScope& scope) {
    const std::size_t before = scope.select.items.size();
    for (std::size_t level = 0; level < scope.select.inputs.size(); ++level) {
      const Input& input = scope.select.inputs[level];
      for (std::size_t i = 0;
           i < input.columns.size() && (qualifier.empty() || qualifier == input.alias) && !run_.error(); ++i)
        add_item(input.columns[i].name, column_term(scope, level, i), scope.select);
    }
    if (scope.select.items.size() == before) refuse(sqlstate::undefined_table, "* refers to no table.");
  }

  static std::size_t position_of(const Node& key) {
    return key.kind == Kind::constant && key.type == oids::int4 ? static_cast<std::size_t>(key.value.as_int()) - 1
                                                                : SIZE_MAX;
  }

  void bind_result_order(const std::vector<Ordering>& order, NameScope& scope) {
    BoundSelect& select = scope.select;
    for (const auto& [key, descends, nulls_first] : order) {
      std::size_t position = position_of(key);
      if (key.kind == Kind::column && key.qualifier.empty())
        position = static_cast<std::size_t>(std::ranges::find(select.names, key.name) - select.names.begin());
      const bool is_item = position < select.items.size();
      if (!is_item && key.kind == Kind::constant)
        refuse(sqlstate::syntax_error, "ORDER BY names no column of the result.");
      select.order.push_back({(is_item ? select.items[position] : bind(key, scope)).typed(), descends, nulls_first});
    }
  }

  std::vector<SortKey> bind_order(const std::vector<Ordering>& order, NameScope& scope) {
    std::vector<SortKey> keys;
    for (const auto& [key, descends, nulls_first] : order)
      keys.push_back({bind(key, scope).typed(), descends, nulls_first});
    return keys;
  }

  const Table& table(const std::string& name) {
    if (tables_.contains(name) || run_.error()) return tables_[name];
    std::optional<Table> found = system_table(name, run_.request().snapshot);
    if (!found)
      refuse(sqlstate::undefined_table,
             fmt::format("The catalog has no table {}. Its queries cannot read streams, tables or views.",
                         name.substr(0, 200)));
    if (found) run_.hold(found->rows.size() * (found->columns.size() + 4) * sizeof(Value));
    return tables_[name] = std::move(found).value_or(Table());
  }

  void bind_table_function(const Node& call, NameScope& scope, Input& input) {
    const Terms args = bind_all(call.args, scope);
    input.is_lateral = true;
    if (call.name == "unnest" && args.size() == 1) {
      input.columns = {{input.alias, element_type(run_, args[0].type())}};
      input.compute = [this, args] {
        std::vector<Tuple> rows;
        for (const Value array = args[0](); const Value& item : array.items())
          if (run_.hold(64)) rows.push_back({item});
        return rows;
      };
    } else if (call.name == "generate_series" && args.size() == 2) {
      input.columns = {{input.alias, oids::int4}};
      input.compute = [this, from = args[0].coerce(oids::int4), to = args[1].coerce(oids::int4)] {
        std::vector<Tuple> rows;
        for (Value next = from(), last = to(); compare("<=", next, last).as_bool() && run_.hold(64);
             next = Value::int64(next.as_int() + 1))
          rows.push_back({next});
        return rows;
      };
    } else {
      refuse(sqlstate::undefined_function,
             fmt::format("A query of the catalog cannot read from {}.", call.name.substr(0, 200)));
    }
  }

  void add_input(const FromItem& item, NameScope& scope) {
    Input input;
    input.alias = item.alias;
    input.is_optional = item.is_optional;
    if (item.query) {
      BoundSelect& inner = bind_query(*item.query, scope.outer);
      input.columns = columns_of(inner);
      input.compute = [&inner] { return inner.rows(); };
    } else if (item.function) {
      bind_table_function(*item.function, scope, input);
    } else {
      input.columns = table(item.table).columns;
      input.rows = &table(item.table).rows;
    }
    for (std::size_t i = 0; i < std::min(item.column_aliases.size(), input.columns.size()); ++i)
      input.columns[i].name = item.column_aliases[i];
    Input& added = scope.select.inputs.emplace_back(std::move(input));
    if (item.condition) add_condition(*item.condition, &added, scope);
  }

  // A conjunct of WHERE is tested as early as possible. `joined` is null for WHERE.
  void add_condition(const Node& node, Input* joined, NameScope& scope) {
    if (node.kind == Kind::call && node.name == "AND") {
      for (const Node& part : node.args) add_condition(part, joined, scope);
      return;
    }
    const bool is_equality = node.kind == Kind::call && node.name == "=" && node.args.size() == 2;
    Terms sides;
    std::vector<std::size_t> needs;
    for (const Node& side : is_equality ? std::span(node.args) : std::span(&node, 1)) {
      scope.inputs_needed = 0;
      sides.push_back(bind(side, scope));
      needs.push_back(scope.inputs_needed);
    }
    const std::size_t count =
        joined != nullptr ? scope.select.inputs.size() : std::max<std::size_t>(std::ranges::max(needs), 1);
    Input& input = scope.select.inputs[count - 1];
    (joined != nullptr ? input.on : input.where)
        .push_back(is_equality ? bind_function(run_, "=", sides) : sides[0].coerce(oids::boolean));
    if (!is_equality || input.key || (joined == nullptr && input.is_optional)) return;
    unify(sides);
    for (const std::size_t own : {0U, 1U}) {
      if (node.args[own].kind != Kind::column || needs[own] != count || needs[1 - own] == count) continue;
      input.key = sides[own];
      input.probe = sides[1 - own];
    }
  }

  Term column_term(NameScope& scope, std::size_t level, std::size_t index) {
    const Input& input = scope.select.inputs[level];
    scope.inputs_needed = std::max(scope.inputs_needed, level + 1);
    if (scope.is_after_grouping) scope.loose.insert(&input.columns[index]);
    return {run_, input.columns[index].type,
            [&input, index] { return input.current != nullptr ? (*input.current)[index] : Value(); }};
  }

  Term bind_column(const Node& node, NameScope& scope) {
    Terms found;
    bool has_table = false;
    for (std::size_t level = 0; level < scope.select.inputs.size(); ++level) {
      const Input& input = scope.select.inputs[level];
      if (!node.qualifier.empty() && node.qualifier != input.alias) continue;
      has_table = !node.qualifier.empty();
      for (std::size_t i = 0; i < input.columns.size() && run_.step(); ++i)
        if (input.columns[i].name == node.name) found.push_back(column_term(scope, level, i));
    }
    if (found.size() == 1) return found[0];
    if (!found.empty())
      return refuse(sqlstate::ambiguous_column, fmt::format("The column {} is ambiguous.", node.name.substr(0, 200)));
    if (scope.outer != nullptr && !has_table) return bind_column(node, *scope.outer);
    return refuse(sqlstate::undefined_column,
                  fmt::format("The catalog has no column {} here.", node.name.substr(0, 200)));
  }

  Terms bind_all(const std::vector<Node>& all, NameScope& scope) {
    Terms terms;
    for (const Node& node : all) terms.push_back(bind(node, scope));
    return terms;
  }

  Term bind(const Node& node, NameScope& scope) {
    switch (node.kind) {
      case Kind::constant:
        return Term::constant(run_, node.type, node.value);
      case Kind::parameter:
        return Term::parameter(run_, static_cast<std::size_t>(node.value.as_int()));
      case Kind::column:
        return bind_column(node, scope);
      case Kind::call:
        return bind_call(node, scope);
      case Kind::cast:
        return bind(node.args[0], scope).cast(node.type);
      case Kind::any:
      case Kind::all:
        return bind_quantified(node, scope);
      case Kind::searched_case:
      case Kind::simple_case:
        return bind_case(node, scope);
      case Kind::array:
        return bind_array(bind_all(node.args, scope));
      case Kind::subquery:
        return bind_subquery(node, scope);
      case Kind::row_number:
        return bind_row_number(node, scope);
      case Kind::star:
        break;
    }
    return refuse(sqlstate::not_supported, "* cannot stand in an expression.");
  }

  Term bind_call(const Node& node, NameScope& scope) {
    constexpr std::string_view aggregates[] = {"array_agg", "bool_and", "bool_or", "count", "max", "min", "string_agg"};
    const std::string& name = node.name;
    if (std::ranges::count(aggregates, name) == 0) return bind_function(run_, name, bind_all(node.args, scope));
    if (!scope.is_after_grouping || node.args.size() != (name == "string_agg" ? 2 : 1))
      return refuse(sqlstate::grouping_error, fmt::format("The aggregate {} cannot be used in this way.", name));
    BoundSelect& select = scope.select;
    select.is_grouped = true;
    NameScope inner{select, nullptr};
    Term value = bind(node.args[0], inner).typed();
    if (name.starts_with("bool")) value = value.coerce(oids::boolean);
    const auto collect = [&select, value, order = bind_order(node.order, inner)] {
      return select.collect(value, order);
    };
    if (name == "array_agg") return {run_, array_type(run_, value.type()), collect};
    const auto reduced = [name, collect] { return reduce(name, collect()); };
    if (name != "string_agg") return {run_, name == "count" ? oids::int8 : value.type(), reduced};
    const Term separator = bind_function(
        run_, "coalesce", {bind(node.args[1], scope), Term::constant(run_, oids::text, Value::string(""))});
    return bind_function(run_, "array_to_string",
                         {Term(run_, array_type(run_, value.type()), reduced).coerce(oids::text_array), separator});
  }

  Term bind_row_number(const Node& node, NameScope& scope) {
    if (!std::exchange(scope.allows_row_number, false))
      return refuse(sqlstate::grouping_error, "row_number() cannot stand here.");
    BoundSelect& select = scope.select;
    select.numberings.push_back({bind_all(node.args, scope), bind_order(node.order, scope)});
    scope.allows_row_number = true;
    return {run_, oids::int8, [&select, &numbering = select.numberings.back()] { return select.number_in(numbering); }};
  }

  Term bind_array(Terms items) {
    const Oid type = array_type(run_, unify(items));
    return {run_, type, [this, items] {
              Tuple values;
              // Short values are freed at once, and an IN list is built for each row.
              for (const Term& item : items)
                if (const std::size_t bytes = values.emplace_back(item()).memory_bytes(); bytes > 256) run_.hold(bytes);
              return Value::array(std::move(values));
            }};
  }

  Term bind_quantified(const Node& node, NameScope& scope) {
    const bool is_list = node.args[1].kind == Kind::array;
    Terms terms = is_list ? bind_all(node.args[1].args, scope) : Terms{bind(node.args[1], scope)};
    terms.push_back(bind(node.args[0], scope));
    if (is_list) {
      unify(terms);
      terms = {bind_array({terms.begin(), terms.end() - 1}), terms.back()};
    }
    const Term array =
        terms[0].type() == oids::unknown ? terms[0].cast(array_type(run_, terms[1].typed().type())) : terms[0];
    terms[0] = Term::constant(run_, element_type(run_, array.type()), {});
    unify(terms);
    const Value decisive = Value::boolean(node.kind == Kind::any);
    return {run_, oids::boolean, [this, &node, left = terms[1], array, decisive] {
              const Value value = left(), items = array();
              Value result = items.is_null() ? Value() : Value::boolean(!decisive.as_bool());
              run_.step(items.size());
              for (const Value& item : items.items()) {
                const Value truth = compare(node.name, value, item);
                if (truth == decisive) return decisive;
                if (truth.is_null()) result = {};
              }
              return result;
            }};
  }

  Term bind_case(const Node& node, NameScope& scope) {
    Terms all = bind_all(node.args, scope);
    if (node.kind == Kind::searched_case)
      all.insert(all.begin(), Term::constant(run_, oids::boolean, Value::boolean(true)));
    Terms tests{all[0]}, results{all.back()};
    for (std::size_t i = 1; i + 1 < all.size(); ++i) (i % 2 == 1 ? tests : results).push_back(all[i]);
    unify(tests);
    const Oid type = unify(results);
    return {run_, type, [tests, results] {
              const Value operand = tests[0]();
              for (std::size_t i = 1; i < tests.size(); ++i)
                if (compare("=", operand, tests[i]()).as_bool()) return results[i]();
              return results[0]();
            }};
  }

  Term bind_subquery(const Node& node, NameScope& scope) {
    BoundSelect& inner = bind_query(*node.query, &scope);
    if (node.name == "exists") return {run_, oids::boolean, [&inner] { return Value::boolean(!inner.rows().empty()); }};
    if (inner.items.size() != 1) return refuse(sqlstate::syntax_error, "The subquery must have one column.");
    const bool is_array = node.name == "array";
    const Oid type = inner.items[0].type();
    return {run_, is_array ? array_type(run_, type) : type, [this, &inner, is_array] {
              Tuple values;
              for (const Tuple& row : inner.rows()) values.push_back(row[0]);
              if (is_array) return Value::array(std::move(values));
              if (values.size() > 1)
                return run_.fail(sqlstate::cardinality_violation, "The subquery has more than one row.");
              return values.empty() ? Value() : values[0];
            }};
  }

  Evaluation& run_;
  std::map<std::string, Table> tables_;
  std::deque<BoundSelect> selects_;
};

}  // namespace

bool is_catalog_query(const PgTokens& in, const Catalog& catalog) {
  if (!in.peek().is_any({"select", "with", "("})) return false;
  bool has_from = false;
  bool asks_session = false;
  for (std::size_t i = 1; in.peek(i).kind != PgToken::Kind::end; ++i) {
    const PgToken& token = in.peek(i);
    const PgToken& before = in.peek(i - 1);
    has_from = has_from || token.is("from");
    if (!token.is_name() || before.is("as")) continue;
    const bool is_system = token.value.starts_with("pg_") || token.value == "information_schema";
    const std::string own = is_system ? swap_case(token.value) : "";
    if (is_system && (catalog.sources.contains(own) || catalog.functions.contains(own))) continue;
    // A column may follow FROM too, as in EXTRACT.
    if (is_system && before.is_any({"from", "join"}) && (in.peek(i + 1).is(".") || system_table(token.value, {})))
      return true;
    asks_session = asks_session || is_system ||
                   token.is_any({"version", "current_catalog", "current_database", "current_schema", "current_schemas",
                                 "current_setting", "current_user", "session_user", "format_type", "regclass",
                                 "regtype", "to_regclass", "to_regtype"});
  }
  return asks_session && !has_from;
}

PgResult<Table> run_catalog_query(PgTokens in, const CatalogRequest& request) {
  HW_ASSIGN(const auto query, parse_catalog_query(std::move(in)));
  Evaluation run(request);
  CatalogBinder binder(run);
  BoundSelect& select = binder.bind_query(*query, nullptr);
  for (Term& item : select.items) item = item.for_client();
  std::ranges::replace(request.parameter_types, oids::unspecified, oids::text);
  Table result{columns_of(select), request.only_describes || run.error() ? std::vector<Tuple>() : select.rows()};
  if (run.error()) return std::unexpected(*run.error());
  return result;
}

}  // namespace highwater::sql::pg
