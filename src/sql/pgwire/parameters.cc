#include "sql/pgwire/parameters.h"

#include <fmt/core.h>

#include <algorithm>

#include "sql/pgwire/constants.h"
#include "sql/pgwire/results.h"

namespace highwater::sql::pg {
namespace {

constexpr std::string_view no_column_name = "?column?";
constexpr std::size_t counted_bytes_per_value = 8;  // towards max_statement_bytes, beside its own
constexpr std::size_t memory_per_value = 1024;      // of its nodes

struct Constant {
  Oid type;
  Value value;
};

PgResult<Value> widened_value(const Value& value, Oid from, Oid to) {
  const PgType* element = find_element(to);
  if ((element != nullptr ? element->oid : to) != oids::uuid || value.is_null()) return value;
  std::string text;
  HW_TRY(encode_value(text, value, from, Format::text));
  return decode_value(text, to, Format::text);
}

// The value is not NULL.
PgResult<std::string> interval_text(const Parameter& value) {
  if (value.format == Format::text) {
    HW_TRY(decode_value(*value.bytes, oids::text, Format::text));
    return *value.bytes;
  }
  FieldReader in(*value.bytes);
  const std::int64_t microseconds = in.integer(8);
  const std::int64_t days = in.integer(4);
  const std::int64_t months = in.integer(4);
  if (!in.is_complete()) return pg_error(sqlstate::invalid_binary, "An interval in binary format must have 16 bytes.");
  const bool is_precise = microseconds % 1000 != 0;
  return fmt::format("{} months {} days {} {}", months, days, microseconds / (is_precise ? 1 : 1000),
                     is_precise ? "us" : "ms");
}

Oid scalar_of(Oid type) { return find_element(type) != nullptr ? find_element(type)->oid : type; }

// The engine looks up their names.
bool has_objects(Oid type) { return names_object(scalar_of(type)); }

bool is_widening(Oid from, Oid to) {
  if (has_objects(to) || (find_scalar(to) != nullptr && find_scalar(to)->array == 0)) return false;
  if (find_element(from) != nullptr && find_element(to) != nullptr)
    return kind_of(find_element(from)->oid) == kind_of(find_element(to)->oid) ||
           is_widening(find_element(from)->oid, find_element(to)->oid);
  // These casts change values.
  if (from != to && (kind_of(to) == TypeKind::timestamp || to == oids::interval || to == oids::float4)) return false;
  return kind_of(from) == kind_of(to) || (kind_of(from) == TypeKind::integer && to == oids::int8);
}

// The type of a number with a scale, and the form of an array, depend on the value.
bool may_stay_open(Oid type) { return type != oids::numeric && kind_of(type) != TypeKind::array; }

// Drivers send any small number as a smallint, which must not make arithmetic overflow. A compared value takes the type
// of the other one, so that it can find a key.
bool keeps_type(Oid type, bool has_cast, bool is_compared) {
  return (type == oids::uuid || (type == oids::int2 && has_cast)) && !is_compared;
}

bool is_compared_at(const TokenList& in, ValuePlace place) {
  return place == ValuePlace::in_list || in.behind().is_any({"=", "<>", "!="});
}

std::optional<Oid> take_cast(TokenList& in) {
  const std::size_t start = in.position();
  const std::optional<Oid> type = in.accept("::") ? take_type_name(in) : std::nullopt;
  if (!type) in.seek(start);
  return type;
}

// After a parameter: whether it is all of one side, and a literal without a type all of the other.
bool at_comparison_with_literal(const TokenList& in) {
  return in.behind(2).is_any({"(", "where", "on", "when", "and", "or", "not"}) && in.peek().is_any({"=", "<>", "!="}) &&
         in.peek(1).kind == TokenKind::string && in.peek(2).is_any({")", "then", "and", "or"});
}

// The name of a column that has only the value which was taken from `first` on.
std::string_view value_name(TokenList& in, std::size_t first) {
  const std::size_t after = in.position();
  in.seek(first + 1);
  const PgType* type = after > first + 1 ? find_scalar(scalar_of(take_cast(in).value_or(0))) : nullptr;
  in.seek(after);
  return type != nullptr ? type->name : no_column_name;
}

std::size_t bytes_of(const Value& value) {
  const bool has_bytes = value.type() == serde::Type::string || value.type() == serde::Type::bytes;
  return has_bytes ? value.as_string().size() : 0;
}

class ValueReader final : public ClientValues {
 public:
  ValueReader(const Binding& binding, const ParseOptions& options, std::size_t statement_bytes, ParsedStatement& out)
      : values_(options.parameters == Parameters::placeholders ? std::span<const Parameter>() : binding.values),
        zone_(binding.zone),
        options_(options),
        out_(out),
        bytes_(statement_bytes) {}

  // Set if this reader has caused the cursor's error.
  const std::optional<PgError>& error() const { return error_; }

  ExprPtr parameter(TokenCursor& in, Clause clause, ValuePlace place) override {
    TokenList& tokens = in.tokens();
    const std::size_t first = tokens.position();
    const std::size_t index = tokens.peek().parameter_index();
    const std::size_t open = out_.open.size();
    const bool is_interval = clause != Clause::row_count && at_interval(tokens);
    std::string spelling;
    const PgResult<ExprPtr> constant = clause == Clause::row_count ? row_count(tokens)
                                       : is_interval               ? interval(tokens, spelling)
                                                                   : operand(tokens, clause, place);
    if (!constant) return fail(in, first, constant.error());
    if (out_.open.size() == open) out_.bound.insert(index);
    return finish(in, first, *constant, std::move(spelling));
  }

  std::string text(TokenCursor& in) override {
    const std::size_t first = in.tokens().position();
    out_.bound.insert(in.peek().parameter_index());
    PgResult<Constant> text = take_parameter(in.tokens(), oids::text);
    if (text && (kind_of(text->type) != TypeKind::string || (!values_.empty() && text->value.is_null())))
      text = pg_error(sqlstate::not_supported, "This parameter must be a non-NULL text value.");
    if (const PgResult<void> fits = text ? count(text->value) : std::unexpected(text.error()); !fits)
      return fail(in, first, fits.error())->text;
    const std::string value(values_.empty() ? "x" : text->value.as_string());
    in.postgres()->spell(in.tokens(), first, quote_string(value));
    return value;
  }

  // Drivers that write values into the statement use casts that the engine lacks or reads differently.
  ExprPtr typed_string(TokenCursor& in, ValuePlace place) override {
    TokenList& tokens = in.tokens();
    const std::size_t first = tokens.position();
    const bool is_compared = is_compared_at(tokens, place);
    // A command's ARRAY[...] after ELSE would give the column its name, which a cast does not.
    const bool follows_else = tokens.behind().is("else");
    const Token& token = tokens.take();
    if (const std::optional<Oid> type = take_cast(tokens); type && type != oids::text && !has_objects(*type) &&
                                                           scalar_of(*type) != oids::interval &&
                                                           !(follows_else && find_element(*type) != nullptr)) {
      const PgResult<Value> value = decode_value(token.value(), *type, Format::text, zone_);
      const PgResult<ExprPtr> constant =
          value ? node_of({*type, *value}, token.position, keeps_type(*type, true, is_compared))
                : std::unexpected(value.error());
      if (constant) return finish(in, first, *constant);
      if (value || !Type(kind_of(*type)).is_temporal()) return fail(in, first, constant.error());
    }
    tokens.seek(first);
    return nullptr;
  }

  std::optional<std::vector<ExprPtr>> elements(TokenCursor& in) override {
    const std::size_t first = in.tokens().position();
    if (!at_constant_array(in.tokens())) return std::nullopt;
    PgResult<std::vector<ExprPtr>> items = take_elements(in.tokens());
    return items ? std::move(*items) : std::vector{fail(in, first, items.error())};
  }

 private:
  ExprPtr fail(TokenCursor& in, std::size_t first, const PgError& error) {
    const Token& token = in.tokens().all()[first];
    if (!in.error()) error_ = {error.code, error.text, token.offset_in(in.tokens().statement())};
    in.fail(error.text, token.position);
    return make_expr({});
  }

  static ExprPtr finish(TokenCursor& in, std::size_t first, const ExprPtr& constant, std::string spelling = {}) {
    Expr named = *constant;
    named.position = in.tokens().all()[first].position;
    named.value_name = value_name(in.tokens(), first);
    // In parentheses, it would be the argument of a call.
    if (constant->kind == ExprKind::string_literal && first > 0 &&
        in.tokens().all()[first - 1].is_any({"both", "leading", "trailing"}))
      spelling = quote_string(constant->text);
    std::vector<ExprPtr> spelled = spelling.empty() ? std::vector{constant} : std::vector<ExprPtr>();
    in.postgres()->spell(in.tokens(), first, std::move(spelling), std::move(spelled));
    return make_expr(std::move(named));
  }

  // A parameter may be used many times, so the length of the message does not bound the tree.
  PgResult<void> count(const Value& value) {
    const bool is_array = value.type() == serde::Type::array;
    const std::size_t count = is_array ? value.size() : 1;
    std::size_t bytes = bytes_of(value);
    for (std::size_t i = 0; is_array && i < count; ++i) bytes += bytes_of(value.items()[i]);
    bytes_ += bytes + (count * counted_bytes_per_value);
    if (bytes_ >= max_statement_bytes)
      return pg_error(sqlstate::program_limit,
                      fmt::format("With its parameters, the statement is longer than {} bytes.", max_statement_bytes));
    if (!options_.reserve) return {};
    const SqlResult<void> fits = options_.reserve((4 * bytes) + (count * memory_per_value));
    return fits ? PgResult<void>() : std::unexpected(error_in({}, fits.error()));
  }

  PgResult<ExprPtr> node_of(const Constant& constant, Position at, bool has_own_type, Clause clause = Clause::other) {
    HW_TRY(count(constant.value));
    const ExprPtr node =
        (clause == Clause::where ? make_tested_constant : make_constant)(constant.value, constant.type, at);
    return has_own_type ? with_own_type(node, constant.type) : node;
  }

  bool infers() const { return options_.parameters == Parameters::placeholders; }
  Oid declared_type(const Token& token) const {
    const bool is_known = token.kind == TokenKind::parameter && token.parameter_index() < out_.types.size();
    return is_known ? out_.types[token.parameter_index()] : oids::unspecified;
  }
  // Null while the statement is only described.
  const Parameter* value_of(std::size_t index) const { return index < values_.size() ? &values_[index] : nullptr; }

  // Also takes a cast that changes nothing.
  PgResult<Constant> take_parameter(TokenList& in, Oid fallback = oids::unspecified) {
    const std::size_t index = in.take().parameter_index();
    if (index >= out_.types.size()) return pg_error(sqlstate::undefined_parameter, "There is no such parameter.");
    Oid& type = out_.types[index];
    const std::size_t after = in.position();
    std::optional<Oid> cast = take_cast(in);
    // As in PostgreSQL, `$1 = '' OR id = $1::uuid` makes it a text, whose cast fails only if a row reaches it.
    if (const bool is_first = seen_.insert(index).second; is_first && !cast && at_comparison_with_literal(in)) {
      texts_.insert(index);
      if (fallback == oids::unspecified) fallback = oids::text;
    } else if (cast && texts_.contains(index) && type == oids::text) {
      in.seek(after);
      cast.reset();
    }
    if (infers() && type == oids::unspecified) type = cast && has_objects(*cast) ? oids::text : cast.value_or(fallback);
    const bool widens = cast && is_widening(type, *cast);
    if (cast && !widens && fallback == oids::unspecified) in.seek(after);
    const PgType* scalar = find_scalar(type);
    if (scalar != nullptr ? scalar->array == 0 : !infers() && kind_of(type) == TypeKind::null)
      return pg_error(sqlstate::not_supported, fmt::format("The type with the OID {} is not supported.", type));
    Value value;
    if (const Parameter* given = value_of(index); given != nullptr && given->bytes) {
      HW_ASSIGN(value, decode_value(*given->bytes, type, given->format, zone_));
    }
    if (!widens) return Constant{type, value};
    HW_ASSIGN(value, widened_value(value, type, *cast));
    return Constant{*cast, value};
  }

  bool at_interval(const TokenList& in) const {
    if (in.peek().parameter_index() >= out_.types.size()) return false;
    const Oid type = declared_type(in.peek());
    return type == oids::interval || (type == oids::unspecified && in.peek(1).is("::") && in.peek(2).is("interval"));
  }

  // The tree's own text would not tell days from hours.
  PgResult<ExprPtr> interval(TokenList& in, std::string& spelling) {
    const std::size_t index = in.take().parameter_index();
    if (in.accept_all({"::", "interval"}) && in.peek().is_any({"year", "month", "day", "hour", "minute", "second"}))
      return pg_error(sqlstate::not_supported, "A parameter of a type such as INTERVAL DAY is not supported.");
    out_.types[index] = oids::interval;
    const Parameter* given = value_of(index);
    if (given != nullptr && !given->bytes) return with_own_type(make_expr({}), oids::interval);
    HW_ASSIGN(const std::string text, interval_text(given != nullptr ? *given : Parameter{"1 ms"}));
    HW_TRY(count(Value::string(text)));
    spelling = fmt::format("(INTERVAL {})", quote_string(text));
    const SqlResult<ExprPtr> literal = parse_expression(spelling);
    if (!literal) return std::unexpected(error_in({}, literal.error()));
    return *literal;
  }

  // Returns null for any other value.
  ExprPtr infinite_time(TokenList& in) const {
    const Parameter* given = value_of(in.peek().parameter_index());
    const Oid type = declared_type(in.peek());
    const int sign = given != nullptr && given->bytes ? sign_of_infinite_time(*given->bytes, type, given->format) : 0;
    if (sign == 0) return nullptr;
    in.take();
    if (const std::size_t after = in.position(); !Type(kind_of(take_cast(in).value_or(0))).is_temporal())
      in.seek(after);
    return with_own_type(make_literal(ExprKind::string_literal, sign < 0 ? "-infinity" : "infinity"), type);
  }

  PgResult<ExprPtr> operand(TokenList& in, Clause clause, ValuePlace place) {
    if (ExprPtr time = infinite_time(in)) return time;
    const Token& token = in.peek();
    const std::size_t first = in.position();
    const bool is_compared = is_compared_at(in, place);
    HW_ASSIGN(const Constant constant, take_parameter(in));
    if (constant.type == oids::unspecified) return make_column("", fmt::format("${}", token.parameter_index() + 1));
    const bool has_own_type = keeps_type(constant.type, in.position() > first + 1, is_compared);
    if (options_.parameters != Parameters::open || clause != Clause::where || !may_stay_open(constant.type))
      return node_of(constant, token.position, has_own_type, clause);
    HW_TRY(count(constant.value));
    HW_ASSIGN(const ExprPtr null, node_of({constant.type, {}}, token.position, has_own_type));
    out_.open.push_back({token.parameter_index(), constant.type, has_own_type});
    return make_call(parameter_function,
                     {make_literal(ExprKind::integer_literal, std::to_string(out_.open.size() - 1)), null});
  }

  // The parser computes a number of rows, from literals alone.
  PgResult<ExprPtr> row_count(TokenList& in) {
    if (in.behind().is_any({"when", "and", "or", "not"}) && in.peek(1).is_any({"then", "and", "or"})) {
      HW_ASSIGN(const Constant truth, take_parameter(in, oids::boolean));
      if (truth.type != oids::boolean) return pg_error(sqlstate::type_mismatch, "A condition must be a boolean.");
      if (truth.value.is_null()) return make_expr({});
      return make_literal(ExprKind::boolean_literal, truth.value.as_bool() ? "true" : "false");
    }
    const bool is_whole_count = in.behind().is_any({"limit", "offset", "first", "next"});
    const std::string_view code = in.behind().is("offset") ? sqlstate::invalid_offset : sqlstate::invalid_limit;
    HW_ASSIGN(const Constant count, take_parameter(in, oids::int8));
    const TypeKind kind = kind_of(count.type);
    if ((kind != TypeKind::integer && kind != TypeKind::bigint) || (is_whole_count && count.value.as_int() < 0))
      return pg_error(code, "A number of rows must be an integer that is not negative.");
    if (!values_.empty() && count.value.is_null()) return make_expr({});
    return make_literal(ExprKind::integer_literal, values_.empty() ? "1" : std::to_string(count.value.as_int()));
  }

  // It has no cast, or one that changes nothing. The engine computes other arrays.
  bool at_constant_array(TokenList& in) const {
    const Token& value = in.peek();
    if (value.kind != TokenKind::parameter && value.kind != TokenKind::string) return false;
    const std::size_t start = in.position();
    in.take();
    const std::optional<Oid> cast = take_cast(in);
    const bool is_closed = in.peek().is(")");
    in.seek(start);
    if (!is_closed || (cast && has_objects(*cast))) return false;
    return !cast || declared_type(value) == oids::unspecified || is_widening(declared_type(value), *cast);
  }

  PgResult<Constant> take_array_literal(TokenList& in) const {
    const std::string text = in.take().value();
    const Oid type = take_cast(in).value_or(oids::text_array);
    HW_ASSIGN(const Value value, decode_value(text, type, Format::text, zone_));
    return Constant{type, value};
  }

  PgResult<std::vector<ExprPtr>> take_elements(TokenList& in) {
    const Token& token = in.peek();
    if (token.kind == TokenKind::parameter) out_.bound.insert(token.parameter_index());
    HW_ASSIGN(const Constant array, token.kind == TokenKind::string ? take_array_literal(in) : take_parameter(in));
    if (array.type == oids::unspecified)
      return std::vector{make_column("", fmt::format("${}[]", token.parameter_index() + 1), token.position)};
    const PgType* element = find_element(array.type);
    if (element == nullptr || !in.peek().is(")"))
      return pg_error(sqlstate::type_mismatch, "ANY and ALL need one array.");
    HW_TRY(count(array.value));
    if (array.value.is_null()) return std::vector{make_constant({}, element->oid, token.position)};
    std::vector<ExprPtr> items;
    for (const Value& item : array.value.items()) items.push_back(make_constant(item, element->oid, token.position));
    return items;
  }

  std::span<const Parameter> values_;
  const TimeZone& zone_;
  const ParseOptions& options_;
  ParsedStatement& out_;
  std::size_t bytes_;
  std::set<std::size_t> seen_;   // parameters
  std::set<std::size_t> texts_;  // those that were first compared with a literal
  std::optional<PgError> error_;
};

ExprPtr constant_for(const OpenParameter& open, const Binding& binding) {
  if (open.index >= binding.values.size()) return nullptr;
  const Parameter& given = binding.values[open.index];
  const Oid declared = binding.types[open.index];
  if (given.bytes && given.bytes->size() >= max_statement_bytes) return nullptr;
  PgResult<Value> value = given.bytes ? decode_value(*given.bytes, declared, given.format, binding.zone) : Value();
  if (value && open.type != declared) value = widened_value(*value, declared, open.type);
  if (!value) return nullptr;
  const ExprPtr constant = make_tested_constant(*value, open.type, {});
  return open.keeps_type ? with_own_type(constant, open.type) : constant;
}

}  // namespace

PgResult<ParsedStatement> parse(TokenList tokens, const Binding& binding, const ParseOptions& options) {
  const std::string_view text = tokens.statement();
  ParsedStatement parsed{.statement = {}, .types = binding.types};
  ValueReader values(binding, options, text.size(), parsed);
  SqlResult<ClientStatement> read = parse_statement(std::move(tokens), values, options.views);
  if (!read) return std::unexpected(values.error().value_or(error_in(text, read.error())));
  parsed.statement = std::move(read->statement);
  parsed.places = std::move(read->places);
  return parsed;
}

std::optional<std::vector<ExprPtr>> constants_for(std::span<const OpenParameter> open, const Binding& binding) {
  std::vector<ExprPtr> constants;
  for (const OpenParameter& parameter : open)
    if (!constants.emplace_back(constant_for(parameter, binding))) return std::nullopt;
  return constants;
}

}  // namespace highwater::sql::pg
