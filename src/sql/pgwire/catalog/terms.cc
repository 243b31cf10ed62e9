#include "sql/pgwire/catalog/terms.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "sql/syntax/lexer.h"

namespace highwater::sql::pg {
namespace {

constexpr std::size_t max_query_steps = 100'000'000;
constexpr std::size_t max_query_bytes = std::size_t{512} << 20;
constexpr std::size_t steps_between_checks = 10'000;
constexpr std::size_t bytes_per_step = 64;

bool names_object(Oid type) { return type == oids::regclass || type == oids::regtype || type == oids::regnamespace; }
bool is_whole(Oid type) { return kind_of(type) == TypeKind::integer || kind_of(type) == TypeKind::bigint; }

bool are_alike(Oid left, Oid right) {
  if (find_element(left) != nullptr && find_element(right) != nullptr)
    return are_alike(find_element(left)->oid, find_element(right)->oid);
  return kind_of(left) == kind_of(right) || (is_whole(left) && is_whole(right));
}

// No column with rows has the others, and their values would lose precision or need checks.
bool is_supported(Oid type) {
  if (const PgType* element = find_element(type)) return is_supported(element->oid) && !names_object(element->oid);
  return is_whole(type) || type == oids::boolean || type == oids::character ||
         (find_scalar(type) != nullptr && find_scalar(type)->category == 'S');
}

Value cast_value(Evaluation& run, const Value& value, Oid from, Oid to) {
  if (value.is_null()) return value;
  if (!is_supported(to))
    return run.fail(sqlstate::not_supported,
                    fmt::format("A query of the catalog cannot use the type {}.", type_text(to)));
  const bool is_text = value.type() == serde::Type::string;
  if (is_text && !run.step(value.as_string().size() / bytes_per_step)) return {};
  if (kind_of(to) == TypeKind::string) {
    if (is_text) return to == oids::character ? Value::string(value.as_string().substr(0, 1)) : value;
    if (names_object(from)) return run.object_name(from, value);
    if (from == oids::boolean) return Value::string(value.as_bool() ? "true" : "false");
  }
  if (is_text && names_object(to) && !whole_number<Oid>(value.as_string())) {
    if (Value oid = run.find_object(to, value.as_string()); !oid.is_null()) return oid;
    return run.fail(to == oids::regclass ? sqlstate::undefined_table : sqlstate::undefined_object,
                    fmt::format("{} does not exist.", value.as_string().substr(0, 200)));
  }
  if (is_text) return run.checked(decode_value(value.as_string(), to, Format::text));
  if (from == to || (is_whole(from) && to == oids::int8)) return value;
  std::string text;
  if (!encode_value(text, value, from, Format::text))
    return run.fail(sqlstate::not_supported, "This cast is not supported.");
  if (value.size() > 0 && !run.hold(text.size())) return {};
  return run.checked(decode_value(text, to, Format::text));
}

}  // namespace

Value Evaluation::fail(std::string_view code, std::string text) { return checked(pg_error(code, std::move(text))); }

Value Evaluation::checked(PgResult<Value> result) {
  if (!result && !error_) error_ = result.error();
  return std::move(result).value_or(Value());
}

bool Evaluation::step(std::size_t count) {
  steps_ += count;
  if (error_ || steps_ < next_check_) return !error_;
  next_check_ = steps_ + steps_between_checks;
  if (steps_ > max_query_steps || bytes_ > max_query_bytes) {
    fail(sqlstate::program_limit, "The query of the catalog needs too much work or memory.");
  } else if (const auto allowed = request_.check ? request_.check(bytes_) : PgResult<void>(); !allowed) {
    error_ = allowed.error();
  }
  return !error_;
}

bool Evaluation::hold(std::size_t bytes) {
  bytes_ += bytes;
  return step(1 + bytes / bytes_per_step);
}

Value Evaluation::search(std::string_view text, const std::string& pattern) {
  if (!patterns_.contains(pattern)) {
    const Result<Regex> compiled = Regex::compile(pattern);
    if (!compiled) return fail(sqlstate::invalid_regex, "The pattern is invalid: " + compiled.error().text);
    patterns_.emplace(pattern, *compiled);
    hold(1024 + 8 * pattern.size());
  }
  step(text.size() + pattern.size());
  const auto match = patterns_.at(pattern).search(text);
  return match ? Value::boolean(match->has_value()) : fail(sqlstate::invalid_regex, match.error().text);
}

const std::map<Oid, std::string>& Evaluation::names_of(Oid type) {
  if (!names_.contains(type)) names_[type] = object_names(type, request_.snapshot);
  return names_.at(type);
}

Value Evaluation::find_object(Oid type, std::string_view name) {
  PgResult<PgTokens> in = PgTokens::read(name, 10);
  if (!in) return {};
  if (type == oids::regtype) {
    const std::optional<Oid> found = take_type_name(*in);
    if (name.contains('(')) return fail(sqlstate::not_supported, "Name the type without a length or precision.");
    return found && in->at_end() ? Value::int64(*found) : Value();
  }
  const std::string schema = in->peek(1).is(".") ? in->take().value : "";
  in->accept(".");
  const std::string& wanted = in->take().value;
  for (const auto& [oid, known] : names_of(type)) {
    if (!step() || known != wanted || !in->at_end()) continue;
    if (schema.empty() || schema == (request_.snapshot.relations.contains(oid) ? "public" : "pg_catalog"))
      return Value::int64(oid);
  }
  return {};
}

Value Evaluation::object_name(Oid type, const Value& oid) {
  const auto id = static_cast<Oid>(oid.as_int());
  if (id == 0 || (type == oids::regtype && kind_of(id) != TypeKind::null)) return Value::string(type_text(id));
  const bool is_known = type != oids::regtype && names_of(type).contains(id);
  return Value::string(is_known ? quote_name(names_of(type).at(id)) : std::to_string(id));
}

Term::Term(Evaluation& run, Oid type, std::function<Value()> compute)
    : run_(&run), type_(type), compute_(std::make_shared<std::function<Value()>>(std::move(compute))) {
  run.hold(256);
}

Term Term::constant(Evaluation& run, Oid type, const Value& value) {
  return {run, type, [value] { return value; }};
}

Term Term::invalid(Evaluation& run, std::string_view code, std::string text) {
  return constant(run, oids::unknown, run.fail(code, std::move(text)));
}

Term Term::parameter(Evaluation& run, std::size_t index) {
  const CatalogRequest& request = run.request();
  if (index >= request.parameter_types.size())
    return invalid(run, sqlstate::undefined_parameter, "There is no such parameter.");
  const Oid type = request.parameter_types[index];
  if (type != oids::unspecified && !is_supported(type))
    return invalid(run, sqlstate::not_supported, "A query of the catalog takes only integers, strings and booleans.");
  Value value;
  if (type != oids::unspecified && index < request.parameters.size() && request.parameters[index].bytes && !run.error())
    value = run.checked(decode_value(*request.parameters[index].bytes, type, request.parameters[index].format));
  run.hold(value.memory_bytes());
  Term term = constant(run, type == oids::unspecified ? oids::unknown : type, value);
  if (type == oids::unspecified) term.parameter_ = index;
  return term;
}

Term Term::cast(Oid to) const {
  if (parameter_) {
    Oid& inferred = run_->request().parameter_types[*parameter_];
    if (inferred == oids::unspecified) inferred = names_object(to) || kind_of(to) == TypeKind::string ? oids::text : to;
    return parameter(*run_, *parameter_).cast(to);
  }
  if (to == type_) return *this;
  return {*run_, to, [from = *this, to] { return cast_value(*from.run_, from(), from.type_, to); }};
}

Term Term::coerce(Oid to) const {
  if (type_ == oids::unknown || are_alike(type_, to)) return cast(to);
  return invalid(*run_, sqlstate::type_mismatch,
                 fmt::format("A value is {} where {} is needed.", type_text(type_), type_text(to)));
}

Term Term::for_client() const {
  if (const PgType* element = find_element(type_); element != nullptr && names_object(element->oid))
    return invalid(*run_, sqlstate::not_supported, "Cast the elements of the array to text.");
  return names_object(type_) ? cast(oids::text) : typed();
}

Oid unify(Terms& terms) {
  Oid type = oids::unknown;
  for (const Term& term : terms) {
    if (type == oids::unknown) type = term.type();
    if (term.type() == type || term.type() == oids::unknown) continue;
    if (is_whole(type)) type = oids::int8;
    if (kind_of(type) == TypeKind::string) type = oids::text;
  }
  if (type == oids::unknown) type = oids::text;
  for (Term& term : terms) term = term.coerce(type);
  return type;
}

Oid array_type(Evaluation& run, Oid element) {
  if (const PgType* scalar = find_scalar(element)) return scalar->array;
  run.fail(sqlstate::not_supported, "Arrays of arrays are not supported.");
  return oids::text_array;
}

Oid element_type(Evaluation& run, Oid array) {
  if (const PgType* element = find_element(array)) return element->oid;
  run.fail(sqlstate::type_mismatch, "An array is needed.");
  return oids::text;
}

Value compare(std::string_view op, const Value& left, const Value& right) {
  if (left.is_null() || right.is_null()) return {};
  const auto order = left <=> right;
  if (order == 0) return Value::boolean(op.contains('='));
  return Value::boolean(op.contains(order < 0 ? '<' : '>'));
}

std::string quote_name(std::string_view name) {
  const bool is_plain = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz_0123456789") == std::string_view::npos;
  if (is_plain && !name.empty() && name[0] > '9' && !is_reserved(upper_case(name))) return std::string(name);
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

}  // namespace highwater::sql::pg
