#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/text.h"
#include "sql/pgwire/catalog/terms.h"

namespace highwater::sql::pg {
namespace {

// The arguments of a call. None is NULL.
struct Given {
  Evaluation& run;
  Tuple values;

  std::string_view text(std::size_t index) const { return values[index].as_string(); }
  std::int64_t number(std::size_t index) const { return values[index].as_int(); }
  const Snapshot& snapshot() const { return run.request().snapshot; }
  const Snapshot::Entry* relation() const { return snapshot().find(values[0]); }
  Value setting(const std::string& name) const {
    if (snapshot().settings.contains(name)) return Value::string(snapshot().settings.at(name));
    return run.fail(sqlstate::undefined_object, fmt::format("There is no setting {}.", name.substr(0, 200)));
  }
};
using In = const Given&;

Value match_like(In in, std::string pattern) {
  if (in.text(2).size() > 1) return in.run.fail(sqlstate::not_supported, "ESCAPE takes one ASCII character.");
  bool is_escaped = false;
  for (const char c : in.text(1)) {
    const bool is_literal = std::exchange(is_escaped, !is_escaped && in.text(2).contains(c));
    if (is_escaped) continue;
    if (!is_literal && (c == '%' || c == '_')) {
      pattern += c == '%' ? ".*" : ".";
    } else {
      pattern.append(std::string_view("\\^$.|?*+()[]{}").contains(c) ? 1 : 0, '\\') += c;
    }
  }
  if (is_escaped) return in.run.fail(sqlstate::data_exception, "The pattern ends with its escape character.");
  return in.run.search(in.text(0), pattern + "\\z");
}

Value match_regex(In in, std::string_view flags) {
  // PostgreSQL and our library read these differently.
  for (const std::string_view syntax : {"[:", "\\b", "\\B", "&&"})
    if (in.text(1).contains(syntax))
      return in.run.fail(sqlstate::not_supported, fmt::format("{} is not supported in a pattern.", syntax));
  return in.run.search(in.text(0), fmt::format("{}{}", flags, in.text(1)));
}

Value replace_text(In in) {
  std::string result;
  std::string_view rest = in.text(0);
  for (std::size_t at = 0; !in.text(1).empty() && (at = rest.find(in.text(1))) != std::string_view::npos &&
                           in.run.hold(in.text(2).size());) {
    result.append(rest.substr(0, at)).append(in.text(2));
    rest.remove_prefix(at + in.text(1).size());
  }
  return Value::string(result.append(rest));
}

Value join_array(In in) {
  std::string result;
  std::string_view separator;
  for (const Value& item : in.values[0].items())
    if (!item.is_null() && in.run.hold(item.as_string().size() + separator.size()))
      result.append(std::exchange(separator, in.text(1))).append(item.as_string());
  return Value::string(result);
}

Value add_numbers(In in, int sign) {
  if (!std::in_range<std::int32_t>(in.number(0)) || !std::in_range<std::int32_t>(in.number(1)))
    return in.run.fail(sqlstate::out_of_range, "The number is too large for a query of the catalog.");
  return Value::int64(in.number(0) + sign * in.number(1));
}

Value array_size(In in) {
  return in.values[0].size() == 0 || in.number(1) != 1 ? Value() : Value::int64(std::ssize(in.values[0].items()));
}

Value role_name(In in) {
  const auto found = in.snapshot().roles.find(static_cast<Oid>(in.number(0)));
  return Value::string(found != in.snapshot().roles.end() ? found->second
                                                          : fmt::format("unknown (OID={})", in.number(0)));
}

Value no_value(In) { return {}; }

struct CatalogFunction {
  std::string_view name;
  Oid result;
  // text, number, relation, boolean, array. After '|' they are optional, and '*' is any number of any type.
  std::string_view parameters;
  // Null for those that clients call only on the rows of empty tables.
  Value (*compute)(In) = nullptr;
};

constexpr CatalogFunction catalog_functions[] = {
    {"NOT", oids::boolean, "b", [](In in) { return Value::boolean(!in.values[0].as_bool()); }},
    {"LIKE", oids::boolean, "ttt", [](In in) { return match_like(in, "(?s)^"); }},
    {"ILIKE", oids::boolean, "ttt", [](In in) { return match_like(in, "(?si)^"); }},
    {"~", oids::boolean, "tt", [](In in) { return match_regex(in, "(?s)"); }},
    {"~*", oids::boolean, "tt", [](In in) { return match_regex(in, "(?si)"); }},
    {"+", oids::int8, "nn", [](In in) { return add_numbers(in, 1); }},
    {"-", oids::int8, "nn", [](In in) { return add_numbers(in, -1); }},
    {"||", oids::text, "tt",
     [](In in) {
       return in.run.hold(in.text(0).size() + in.text(1).size())
                  ? Value::string(std::string(in.text(0)).append(in.text(1)))
                  : Value();
     }},
    {"array_length", oids::int4, "an", array_size},
    {"array_to_string", oids::text, "at", join_array},
    {"array_upper", oids::int4, "an", array_size},
    {"col_description", oids::text, "nn", no_value},
    {"current_catalog", oids::name, "", [](In in) { return in.setting("database"); }},
    {"current_database", oids::name, "", [](In in) { return in.setting("database"); }},
    {"current_schema", oids::name, "", [](In) { return Value::string("public"); }},
    {"current_schemas", oids::text_array, "b",
     [](In in) {
       return in.values[0].as_bool() ? Value::array({Value::string("pg_catalog"), Value::string("public")})
                                     : Value::array({Value::string("public")});
     }},
    {"current_setting", oids::text, "t", [](In in) { return in.setting(lower_case(in.text(0))); }},
    {"current_user", oids::name, "", [](In in) { return in.setting("session_authorization"); }},
    {"format_type", oids::text, "nn",
     [](In in) { return Value::string(type_text(static_cast<Oid>(in.number(0)), in.number(1))); }},
    {"length", oids::int4, "t",
     [](In in) { return Value::int64(static_cast<std::int64_t>(count_characters(in.text(0)))); }},
    {"lower", oids::text, "t", [](In in) { return Value::string(lower_case(in.text(0))); }},
    {"obj_description", oids::text, "n|t",
     [](In in) { return in.relation() != nullptr ? Value::string(in.relation()->description()) : Value(); }},
    {"pg_encoding_to_char", oids::name, "n", [](In in) { return Value::string(in.number(0) == 6 ? "UTF8" : ""); }},
    {"pg_get_userbyid", oids::name, "n", role_name},
    {"pg_get_viewdef", oids::text, "r|b",
     [](In in) {
       return in.relation() != nullptr && in.relation()->source->is_view
                  ? Value::string(in.relation()->source->statement)
                  : Value();
     }},
    {"pg_is_in_recovery", oids::boolean, "", [](In) { return Value::boolean(false); }},
    {"pg_relation_is_publishable", oids::boolean, "r", [](In) { return Value::boolean(false); }},
    {"pg_table_is_visible", oids::boolean, "n",
     [](In in) { return in.relation() != nullptr ? Value::boolean(true) : Value(); }},
    {"pg_table_size", oids::int8, "r", no_value},
    {"pg_type_is_visible", oids::boolean, "n", [](In) { return Value::boolean(true); }},
    {"quote_ident", oids::text, "t",
     [](In in) { return in.run.hold(2 * in.text(0).size()) ? Value::string(quote_name(in.text(0))) : Value(); }},
    {"replace", oids::text, "ttt", replace_text},
    {"session_user", oids::name, "", [](In in) { return in.setting("session_authorization"); }},
    {"to_regclass", oids::regclass, "t", [](In in) { return in.run.find_object(oids::regclass, in.text(0)); }},
    {"to_regtype", oids::regtype, "t", [](In in) { return in.run.find_object(oids::regtype, in.text(0)); }},
    {"upper", oids::text, "t", [](In in) { return Value::string(upper_case(in.text(0))); }},
    {"version", oids::text, "",
     [](In in) {
       return Value::string(fmt::format("PostgreSQL {} (Highwater)", in.setting("server_version").as_string()));
     }},
    {".", oids::int4, "*"},
    {"_pg_expandarray", oids::text, "*"},
    {"generate_subscripts", oids::int4, "*"},
    {"json_build_object", oids::json, "*"},
    {"pg_collation_is_visible", oids::boolean, "n"},
    {"pg_get_constraintdef", oids::text, "n|b"},
    {"pg_get_expr", oids::text, "tn|b"},
    {"pg_get_indexdef", oids::text, "n|nb"},
    {"pg_get_ruledef", oids::text, "n|b"},
    {"pg_get_serial_sequence", oids::text, "tt"},
    {"pg_get_statisticsobjdef_columns", oids::text, "n"},
    {"pg_size_pretty", oids::text, "n"},
    {"rtrim", oids::text, "t|t"},
    {"unnest", oids::int8, "*"}};

std::string unsupported_text(std::string_view name) {
  return fmt::format("A query of the catalog cannot use {} in this way.", name.substr(0, 200));
}

bool coerce_arguments(std::string parameters, Terms& args) {
  if (parameters == "*") return true;
  const std::size_t required = std::min(parameters.find('|'), parameters.size());
  std::erase(parameters, '|');
  if (args.size() < required || args.size() > parameters.size()) return false;
  constexpr Oid types[] = {oids::text, oids::int8, oids::regclass, oids::boolean, oids::text_array};
  for (std::size_t i = 0; i < args.size(); ++i) {
    const Oid type = types[std::string_view("tnrba").find(parameters[i])];
    const bool converts =
        type == oids::regclass || (type == oids::text_array && kind_of(args[i].type()) == TypeKind::array);
    args[i] = converts ? args[i].cast(type) : args[i].coerce(type);
  }
  return true;
}

Term bind_listed(Evaluation& run, const std::string& name, Terms args) {
  const CatalogFunction* function = std::ranges::find(catalog_functions, name, &CatalogFunction::name);
  if (function == std::end(catalog_functions) || !coerce_arguments(std::string(function->parameters), args))
    return Term::invalid(run, sqlstate::undefined_function, unsupported_text(name));
  if (name == "format_type")
    args[1] = bind_function(run, "coalesce", {args[1], Term::constant(run, oids::int8, Value::int64(-1))});
  return {run, function->result, [&run, function, args] {
            Given in{run, {}};
            for (std::size_t i = 0; i < args.size() && function->parameters != "*"; ++i)
              if (in.values.emplace_back(args[i]()).is_null() || !run.step(in.values.back().memory_bytes() / 64))
                return Value();
            return function->compute != nullptr ? function->compute(in)
                                                : run.fail(sqlstate::not_supported, unsupported_text(function->name));
          }};
}

Term bind_connective(Evaluation& run, const Value& decisive, Terms args) {
  for (Term& arg : args) arg = arg.coerce(oids::boolean);
  return {run, oids::boolean, [decisive, args] {
            Value result = Value::boolean(!decisive.as_bool());
            for (const Term& arg : args) {
              const Value value = arg();
              if (value == decisive) return decisive;
              if (value.is_null()) result = {};
            }
            return result;
          }};
}

Term bind_subscript(Evaluation& run, const Term& array, const Term& index) {
  return {run, element_type(run, array.type()), [array, index] {
            const Value items = array();
            const std::size_t at = static_cast<std::size_t>(index().as_int()) - 1;
            return at < items.size() ? items[at] : Value();
          }};
}

// For operands of one type, which may be NULL.
Value compute_pair(std::string_view name, const Value& left, const Value& right) {
  if (name == "IS") return Value::boolean(left == right);
  if (name == "nullif") return left == right ? Value() : left;
  if (name != "||") return compare(name, left, right);
  if (left.is_null()) return right;
  Tuple items(left.items().begin(), left.items().end());
  items.insert(items.end(), right.items().begin(), right.items().end());
  return Value::array(std::move(items));
}

}  // namespace

Term bind_function(Evaluation& run, const std::string& name, Terms args) {
  if (name == "AND" || name == "OR") return bind_connective(run, Value::boolean(name == "OR"), std::move(args));
  if (name == "coalesce") {
    const Oid type = unify(args);
    return {run, type, [args] {
              for (const Term& arg : args)
                if (Value value = arg(); !value.is_null()) return value;
              return Value();
            }};
  }
  if (args.size() != 2) return bind_listed(run, name, std::move(args));
  if (name == "[]") return bind_subscript(run, args[0], args[1].coerce(oids::int8));
  constexpr std::string_view tests[] = {"=", "<>", "<", "<=", ">", ">=", "IS"};
  const bool is_test = std::ranges::count(tests, name) > 0;
  if (!is_test && name != "nullif" && (name != "||" || kind_of(args[0].type()) != TypeKind::array))
    return bind_listed(run, name, std::move(args));
  const Oid type = unify(args);
  return {run, is_test ? oids::boolean : type, [&run, name, args] {
            Value result = compute_pair(name, args[0](), args[1]());
            run.hold(result.size() * sizeof(Value));
            return result;
          }};
}

}  // namespace highwater::sql::pg
