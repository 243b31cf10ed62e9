#include "sql/pgwire/translate.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/foundation/base/text.h"
#include "sql/syntax/lexer.h"
#include "sql/syntax/parser.h"
#include "sql/types/conversion.h"

namespace highwater::sql::pg {
namespace {

std::string_view sqlstate_of(const Error& error) {
  switch (error.cause) {
    case ErrorCause::unknown_source:
      return sqlstate::undefined_table;
    case ErrorCause::unknown_column:
      return sqlstate::undefined_column;
    case ErrorCause::unknown_function:
      return sqlstate::undefined_function;
    case ErrorCause::duplicate_source:
      return sqlstate::duplicate_table;
    case ErrorCause::bad_value:
      return sqlstate::data_exception;
    case ErrorCause::unsupported:
      return sqlstate::not_supported;
    case ErrorCause::snapshot_too_old:
      return sqlstate::snapshot_too_old;
    case ErrorCause::serialization_failure:
      return sqlstate::serialization_failure;
    case ErrorCause::other:
      break;
  }
  switch (error.kind) {
    case ErrorKind::syntax:
      return sqlstate::syntax_error;
    case ErrorKind::not_implemented:
      return sqlstate::not_supported;
    case ErrorKind::unavailable:
      return sqlstate::system_error;
    case ErrorKind::denied:
      return sqlstate::insufficient_privilege;
    case ErrorKind::too_large:
      return sqlstate::program_limit;
    case ErrorKind::too_many:
      return sqlstate::configured_limit;
    case ErrorKind::invalid:
      break;
  }
  return sqlstate::rule_violation;
}

Type engine_type(Oid type, const Value& value) {
  if (const PgType* element = find_element(type)) return Type::array(engine_type(element->oid, {}));
  if (type != oids::numeric) return kind_of(type);
  const serde::Decimal number = value.is_null() ? serde::Decimal() : value.as_decimal();
  return Type::decimal(std::max(number.precision(), number.scale()), number.scale());
}

std::string constant_text(const Value& value, Oid oid);

std::string list_text(const Value& array, Oid element) {
  std::string text;
  for (const Value& item : array.items())
    if (text.size() <= max_statement_bytes) text += (text.empty() ? "" : ", ") + constant_text(item, element);
  return text;
}

// Never a bare number, which ORDER BY would take for a position.
std::string constant_text(const Value& value, Oid oid) {
  const Type type = engine_type(oid, value);
  const std::string name = oid == oids::timestamptz ? "TIMESTAMPTZ" : oid == oids::float4 ? "REAL" : type.text();
  // The engine reads such text, or refuses it.
  const bool is_read = oid == oids::json || oid == oids::jsonb || (has_binary_text(oid) && oid != oids::uuid);
  if (value.is_null()) return fmt::format("CAST(NULL AS {})", is_read ? type_text(oid) : name);
  if (const PgType* element = find_element(oid)) {
    if (value.size() > 0) return fmt::format("ARRAY[{}]", list_text(value, element->oid));
    return fmt::format("FILTER(ARRAY[{}], X => FALSE)", constant_text({}, element->oid));  // ARRAY[] has no type
  }
  const bool is_text = value.type() == serde::Type::string;  // also a timestamp with microseconds
  const std::string text = quote_string(is_text ? std::string(value.as_string())
                                                : value_text(value, type) + (oid == oids::timestamptz ? "Z" : ""));
  if (is_read) return fmt::format("CAST({} AS {})", text, type_text(oid));
  if (type.is(TypeKind::string)) return fmt::format("({})", text);
  if (type.is(TypeKind::bytes)) return fmt::format("TO_BYTES({}, 'base64')", text);
  return fmt::format("CAST({} AS {})", text, name);
}

PgResult<Value> widened_value(const Value& value, Oid from, Oid to) {
  const PgType* element = find_element(to);
  if ((element != nullptr ? element->oid : to) != oids::uuid || value.is_null()) return value;
  std::string text;
  HW_TRY(encode_value(text, value, from, Format::text));
  return decode_value(text, to, Format::text);
}

std::string with_own_type(const std::string& constant, Oid type) {
  return fmt::format("CAST({} AS {})", constant, type_text(type));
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

Position advanced(Position position, std::string_view text) {
  for (const char byte : text) {
    position.column += static_cast<std::uint32_t>(count_characters({&byte, 1}));
    if (byte == '\n') position = {position.line + 1, 1};
  }
  return position;
}

bool precedes(Position left, Position right) {
  return std::pair(left.line, left.column) < std::pair(right.line, right.column);
}

// An operator may have the position of its first operand.
std::string column_name_of(const ExprPtr& expr, const Translation& translation) {
  const std::string name = implicit_name(expr);
  const auto constant =
      std::ranges::upper_bound(translation.constants, expr->position, precedes, &Translation::Constant::end);
  const bool is_constant = constant != translation.constants.end() && !precedes(expr->position, constant->start);
  return is_constant && (name != "?COLUMN?" || (expr->kind != ExprKind::logical_and &&
                                                expr->kind != ExprKind::logical_or && expr->names.empty()))
             ? constant->name
             : name;
}

class Translator {
 public:
  // With `inferred`, which is `types`, it writes placeholders.
  Translator(TokenList in, std::span<const Oid> types, std::span<const Parameter> values, std::span<Oid> inferred,
             TimeZone zone)
      : in_(std::move(in)), types_(types), values_(values), inferred_(inferred), zone_(std::move(zone)) {
    is_query_ = in_.peek().is_any({"select", "with", "("}) || in_.peek(1).is_any({"materialized", "view"}) ||
                in_.peek(3).is_any({"materialized", "view"});
    for (std::size_t i = 0; in_.peek(i).kind != end; ++i) {
      has_with_ = has_with_ || in_.peek(i).is("with");
      if (at_dotted_name(i) && !in_.peek(i + 3).is("."))
        qualified_.emplace(in_.peek(i).value(), in_.peek(i + 2).value());
    }
    // These name connectors, their settings and topics.
    keeps_case_ = in_.peek().is("assert") || (in_.peek().is_any({"drop", "describe"}) && in_.peek(1).is("connector")) ||
                  (in_.peek().is("create") && in_.peek(1).is_any({"source", "sink"}) && in_.peek(2).is("connector"));
  }

  void open_parameters() { opens_parameters_ = true; }

  PgResult<Translation> run() {
    for (std::size_t copied = 0; !in_.at_end();) {
      const std::size_t offset = in_.peek().offset_in(in_.statement());
      const std::string_view gap = in_.statement().substr(copied, offset - copied);
      out_.text += gap.contains("/*") ? " " : gap;  // the engine's comments do not nest
      out_.offsets.emplace_back(out_.text.size(), offset);
      const std::size_t first = in_.position();
      const bool is_value = in_.peek().kind == parameter, is_string = in_.peek().kind == string;
      const std::size_t open = out_.open.size();
      const PgResult<std::string> text = next();
      if (!text) return pg_error(text.error().code, text.error().text, offset);
      if (out_.open.size() == open) note_written_values(first);
      if (is_value || (is_string && in_.position() > first + 1)) note_constant(first, *text);
      out_.text += *text;
      if (out_.text.size() >= max_statement_bytes)
        return pg_error(
            sqlstate::program_limit,
            fmt::format("With its parameters, the statement is longer than {} bytes.", max_statement_bytes));
      in_.seek(in_.position() - 1);
      const bool is_name = previous_.is_any({".", "as"}) && row_count_depth_ < 0;
      previous_ = in_.take();
      if (!is_name) note_row_count();
      if (opens_parameters_) note_clause(is_name);
      copied = previous_.offset_in(in_.statement()) + previous_.text.size();
    }
    out_.text += ';';
    return std::move(out_);
  }

 private:
  using enum TokenKind;

  struct Constant {
    Oid type;
    Value value;
  };

  // Before `text` is written for the tokens from `first` on, which may end with a cast.
  void note_constant(std::size_t first, std::string_view text) {
    const std::size_t after = in_.position();
    in_.seek(first + 1);
    const Oid cast = after > first + 1 ? take_cast().value_or(0) : 0;
    in_.seek(after);
    const PgType* type = find_element(cast) != nullptr ? find_element(cast) : find_scalar(cast);
    const Position start = advanced(out_.constants.empty() ? Position{1, 1} : out_.constants.back().end,
                                    std::string_view(out_.text).substr(constants_end_));
    out_.constants.push_back({start, advanced(start, text), type != nullptr ? upper_case(type->name) : "?COLUMN?"});
    constants_end_ = out_.text.size() + text.size();
  }

  void note_written_values(std::size_t first) {
    const std::size_t after = in_.position();
    for (in_.seek(first); in_.position() < after; in_.take())
      if (in_.peek().kind == parameter) out_.written.insert(in_.peek().parameter_index());
  }

  // It only guesses, since the planner refuses a parameter that is not in the condition of a scan.
  void note_clause(bool is_name) {
    if (previous_.is("(")) in_where_.push_back(in_where_.back());
    if (previous_.is(")") && in_where_.size() > 1) in_where_.pop_back();
    if (!is_name && previous_.is_any({"where", "select", "group", "having", "by", "limit", "offset", "on"}))
      in_where_.back() = previous_.is("where");
  }

  // Follows the expression after LIMIT, OFFSET or FETCH FIRST, in which the parser accepts only constants.
  void note_row_count() {
    const bool continues =
        previous_.is_number() || previous_.kind == parameter || previous_.kind == string ||
        previous_.is_any({"(",       ")",        "+",       "-",        "*",        "/",    "::",   "cast",
                          "as",      "int",      "integer", "bigint",   "smallint", "int2", "int4", "int8",
                          "numeric", "coalesce", "nullif",  "greatest", "least",    "null", "case"}) ||
        (row_count_depth_ > 0 && previous_.is_any({",", "when", "then", "else", "end", "and", "or", "not", "is", "true",
                                                   "false", "=", "<>", "!=", "<", "<=", ">", ">="}));
    // Only LIMIT is reserved; the others may be columns.
    if (previous_.is("limit") || (previous_.is_any({"offset", "first", "next"}) && in_.peek().kind == parameter) ||
        (previous_.is("offset") && (in_.peek().is_number() || in_.peek().is_any({"(", "case", "cast", "coalesce"})))) {
      row_count_depth_ = 0;
    } else if (!continues || row_count_depth_ < 0) {
      row_count_depth_ = -1;
    } else if (previous_.is_any({"(", ")", "case", "end"})) {
      row_count_depth_ += previous_.is_any({"(", "case"}) ? 1 : -1;
    }
  }

  // The engine would take these words for a name or an alias.
  std::optional<std::string> take_keyword() {
    if (!is_query_) return std::nullopt;
    const auto is_plain_name = [](const Token& token) {
      return token.kind == quoted_identifier || (token.kind == word && !is_reserved(upper_case(token.value())));
    };
    const bool follows_operand = is_plain_name(previous_) || previous_.kind == string || previous_.is_number() ||
                                 previous_.kind == parameter || previous_.is_any({")", "]", "null", "end"});
    if (follows_operand && in_.peek().is_any({"isnull", "notnull"}))
      return in_.take().is("isnull") ? "IS NULL" : "IS NOT NULL";
    if (in_.accept_all({"exists", "(", "select", "from"})) return "EXISTS (SELECT 1 FROM";
    // These two change nothing.
    const Token& next = in_.peek(1);
    const bool precedes_name =
        is_plain_name(next) && !next.is_any({"emit", "order", "offset", "union", "intersect", "except"});
    if (previous_.is_any({"from", "join"}) && precedes_name && in_.accept("only")) return " ";
    const bool precedes_value = precedes_name || next.is_number() || next.kind == string || next.is("*");
    if (previous_.is_any({"select", "("}) && precedes_value && in_.accept("all")) return " ";
    return std::nullopt;
  }

  // Takes at least one token.
  PgResult<std::string> next() {
    if (std::optional<std::string> rest = take_qualifiers()) return *rest;
    if (at_schema()) {
      in_.seek(in_.position() + 2);
      return " ";
    }
    if (in_.accept_all({"limit", "all"})) return " ";
    if (std::optional<std::string> clause = take_collation()) return *clause;
    if (in_.peek(5).is(")") && in_.accept_all({"operator", "(", "pg_catalog", "."})) {
      const std::string op(in_.take().text);
      in_.take();
      return ' ' + op + ' ';
    }
    if (std::optional<std::string> text = take_keyword()) return *text;
    if (at_reserved_name()) return quote_identifier(upper_case(in_.take().value()));
    if (at_array_comparison()) return array_comparison();
    if (in_.peek().kind == parameter && previous_.is_any({"escape", "to", "both", "leading", "trailing"}))
      return bare_string();
    if (in_.peek().kind == parameter) return row_count_depth_ >= 0 ? row_count() : operand();
    if (in_.peek().kind == string) return string_literal();
    if (!brackets_.empty() && in_.accept("]")) {
      const bool is_list = brackets_.back();
      brackets_.pop_back();
      return is_list ? "" : "]";
    }
    if (const std::size_t last = doubled_subquery_end(); last > 0)
      needless_.insert({in_.position() + 1, in_.position() + last});
    if (needless_.erase(in_.position()) > 0) {
      in_.take();
      return " ";
    }
    const Token& token = in_.take();
    if (token.is_any({"(", ")", "select"})) is_in_list_ = token.is("(") && previous_.is("in");
    if (token.is("[")) brackets_.push_back(false);
    if (token.is("@>")) return " @>";  // the engine's names may end with @
    if (token.text.starts_with('"') && !keeps_case_) return swap_case(token.text);
    return std::string(token.text);
  }

  // The engine would take `IN ((SELECT ...))` for a list of one value. Returns the distance of the inner closing
  // parenthesis, or 0.
  std::size_t doubled_subquery_end() const {
    if (!previous_.is("in") || !in_.peek().is("(") || !in_.peek(1).is("(") || !in_.peek(2).is_any({"select", "with"}))
      return 0;
    std::size_t ahead = 2;
    for (std::size_t depth = 1; depth > 0; ++ahead) {
      if (depth > max_nesting || in_.peek(ahead).kind == end) return 0;
      if (in_.peek(ahead).is("(")) ++depth;
      if (in_.peek(ahead).is(")")) --depth;
    }
    return in_.peek(ahead).is(")") ? ahead - 1 : 0;
  }

  bool at_dotted_name(std::size_t ahead) const {
    return in_.peek(ahead).is_name() && in_.peek(ahead + 1).is(".") && in_.peek(ahead + 2).is_name();
  }

  // Takes `[database.]public.`, and the database and schema before the table of a column.
  std::optional<std::string> take_qualifiers() {
    if (keeps_case_ || previous_.is(".") || !at_dotted_name(0)) return std::nullopt;
    for (const std::size_t schema : {0U, 2U}) {
      if (!at_dotted_name(schema)) break;
      const std::string name = in_.peek(schema).value();
      const Token& after = in_.peek(schema + 3);
      if (name != "public" && !(after.is(".") && qualified_.contains({name, in_.peek(schema + 2).value()}))) continue;
      // Without its schema, the name could be one that WITH defines.
      const bool stays = has_with_ && previous_.is_any({"from", "join", "only", ",", "("}) && !after.is_any({".", "("});
      in_.seek(in_.position() + schema + 2);
      return stays ? " PUBLIC." : " ";
    }
    return std::nullopt;
  }

  // Only a system table keeps the schema of the system.
  bool at_schema() const {
    const Token& name = in_.peek();
    if (keeps_case_ || !name.is_name() || !in_.peek(1).is(".") || !in_.peek(2).is_name()) return false;
    const bool may_be_table = !in_.peek(3).is_any({".", "("});
    if (name.value() == "information_schema") return !may_be_table;
    return name.value() == "pg_catalog" && !(may_be_table && in_.peek(2).value().starts_with("pg_"));
  }

  // The name keeps its case.
  std::optional<std::string> take_collation() {
    if (!in_.peek().is("collate") || previous_.is_any({".", "as"})) return std::nullopt;
    const std::size_t at = in_.peek(1).is_name() && in_.peek(2).is(".") ? 3 : 1;
    if (!in_.peek(at).is_name()) return std::nullopt;
    const std::string name = in_.peek(at).value();
    // psql writes that after its patterns, which must stay literals.
    const bool is_needless = name == "default" && previous_.kind == string;
    in_.seek(in_.position() + at + 1);
    return is_needless ? " " : " COLLATE " + quote_string(name) + ' ';
  }

  // After a dot, and as the alias of a column, PostgreSQL takes any word for a name.
  bool at_reserved_name() const {
    if (keeps_case_ || in_.peek().kind != word || !previous_.is_any({".", "as"}) ||
        !is_reserved(upper_case(in_.peek().value())))
      return false;
    return previous_.is(".") || in_.peek(1).kind == end || in_.peek(1).is_any({",", ")", "from"});
  }

  std::optional<Oid> take_cast() {
    const std::size_t start = in_.position();
    const std::optional<Oid> type = in_.accept("::") ? take_type_name(in_) : std::nullopt;
    if (!type) in_.seek(start);
    return type;
  }

  // The engine looks up their names.
  static bool has_objects(Oid type) {
    return names_object(find_element(type) != nullptr ? find_element(type)->oid : type);
  }

  static bool has_intervals(Oid type) {
    return (find_element(type) != nullptr ? find_element(type)->oid : type) == oids::interval;
  }

  // ARRAY[...] after ELSE gives the column its name, which a cast does not.
  bool would_name_case(Oid type) const { return is_query_ && previous_.is("else") && find_element(type) != nullptr; }

  // Drivers that write values into the statement use casts that the engine lacks or reads differently.
  PgResult<std::string> string_literal() {
    const Token& token = in_.take();
    // In DATE '2024-09-08'::timestamptz, the cast applies to the date.
    if (previous_.is_any({"date", "time", "timestamp", "timestamptz", "interval", "zone"}))
      return ' ' + quote_string(token.value());
    const bool has_unit = token.value().find_first_not_of(" +-.0123456789") != std::string::npos;
    if (has_unit && !in_.peek(2).is("[") && in_.accept_all({"::", "interval"}))
      return " INTERVAL " + quote_string(token.value()) + ' ';
    // The engine would cast the result of the arrow.
    if (trimmed(out_.text).ends_with("->") || trimmed(out_.text).ends_with("->>")) in_.accept_all({"::", "text"});
    const std::size_t after = in_.position();
    if (const std::optional<Oid> type = take_cast();
        type && type != oids::text && !has_objects(*type) && !has_intervals(*type) && !would_name_case(*type)) {
      const PgResult<Value> value = decode_value(token.value(), *type, Format::text, zone_);
      if (value) return ' ' + operand_text({*type, *value}, true);
      if (!Type(kind_of(*type)).is_temporal()) return std::unexpected(value.error());
    }
    in_.seek(after);
    // Two strings in a row must not become one.
    return (out_.text.ends_with('\'') ? " " : "") + quote_string(token.value());
  }

  // After a parameter: whether it is all of one side, and a literal without a type all of the other.
  bool at_comparison_with_literal() const {
    return previous_.is_any({"(", "where", "on", "when", "and", "or", "not"}) && in_.peek().is_any({"=", "<>", "!="}) &&
           in_.peek(1).kind == string && in_.peek(2).is_any({")", "then", "and", "or"});
  }

  // Also takes a cast that changes nothing.
  PgResult<Constant> take_parameter(Oid fallback = oids::unspecified) {
    const std::size_t index = in_.take().parameter_index();
    if (index >= types_.size()) return pg_error(sqlstate::undefined_parameter, "There is no such parameter.");
    const std::size_t after = in_.position();
    std::optional<Oid> cast = take_cast();
    // As in PostgreSQL, `$1 = '' OR id = $1::uuid` makes it a text, whose cast fails only if a row reaches it.
    if (const bool is_first = seen_.insert(index).second; is_first && !cast && at_comparison_with_literal()) {
      texts_.insert(index);
      if (fallback == oids::unspecified) fallback = oids::text;
    } else if (cast && texts_.contains(index) && types_[index] == oids::text) {
      in_.seek(after);
      cast.reset();
    }
    if (!inferred_.empty() && types_[index] == oids::unspecified)
      inferred_[index] = cast && has_objects(*cast) ? oids::text : cast.value_or(fallback);
    Constant constant{types_[index], {}};
    if (cast && !is_widening(constant.type, *cast) && fallback == oids::unspecified) in_.seek(after);
    const PgType* scalar = find_scalar(constant.type);
    if (scalar != nullptr ? scalar->array == 0 : inferred_.empty() && kind_of(constant.type) == TypeKind::null)
      return pg_error(sqlstate::not_supported,
                      fmt::format("The type with the OID {} is not supported.", constant.type));
    if (index < values_.size() && values_[index].bytes) {
      HW_ASSIGN(constant.value, decode_value(*values_[index].bytes, constant.type, values_[index].format, zone_));
    }
    return cast && is_widening(constant.type, *cast) ? widened(constant, *cast) : constant;
  }

  static PgResult<Constant> widened(const Constant& constant, Oid type) {
    HW_ASSIGN(const Value value, widened_value(constant.value, constant.type, type));
    return Constant{type, value};
  }

  static bool is_widening(Oid from, Oid to) {
    if (has_objects(to) || (find_scalar(to) != nullptr && find_scalar(to)->array == 0)) return false;
    if (find_element(from) != nullptr && find_element(to) != nullptr)
      return kind_of(find_element(from)->oid) == kind_of(find_element(to)->oid) ||
             is_widening(find_element(from)->oid, find_element(to)->oid);
    // These casts change values.
    if (from != to && (kind_of(to) == TypeKind::timestamp || to == oids::interval || to == oids::float4)) return false;
    return kind_of(from) == kind_of(to) || (kind_of(from) == TypeKind::integer && to == oids::int8);
  }

  PgResult<std::string> interval_parameter() {
    const std::size_t index = in_.take().parameter_index();
    if (in_.accept_all({"::", "interval"}) && in_.peek().is_any({"year", "month", "day", "hour", "minute", "second"}))
      return pg_error(sqlstate::not_supported, "A parameter of a type such as INTERVAL DAY is not supported.");
    if (!inferred_.empty()) inferred_[index] = oids::interval;
    if (index < values_.size() && !values_[index].bytes) return " CAST(NULL AS INTERVAL)";
    HW_ASSIGN(const std::string text, interval_text(index < values_.size() ? values_[index] : Parameter{"1 ms"}));
    return fmt::format(" (INTERVAL {})", quote_string(text));
  }

  bool at_interval_parameter() const {
    const std::size_t index = in_.peek().parameter_index();
    return index < types_.size() &&
           (types_[index] == oids::interval ||
            (types_[index] == oids::unspecified && in_.peek(1).is("::") && in_.peek(2).is("interval")));
  }

  PgResult<std::string> operand() {
    if (at_interval_parameter()) return interval_parameter();
    const std::size_t number = in_.peek().parameter_index() + 1;
    if (const Parameter* value = number <= std::min(values_.size(), types_.size()) ? &values_[number - 1] : nullptr;
        value != nullptr && value->bytes) {
      const Oid type = types_[number - 1];
      if (const int sign = sign_of_infinite_time(*value->bytes, type, value->format)) {
        in_.take();
        if (const std::size_t after = in_.position(); !Type(kind_of(take_cast().value_or(0))).is_temporal())
          in_.seek(after);
        return fmt::format(" CAST('{}infinity' AS {})", sign < 0 ? "-" : "", type_text(type));
      }
    }
    const std::size_t start = in_.position();
    HW_ASSIGN(const Constant constant, take_parameter());
    if (constant.type == oids::unspecified) return fmt::format(" `${}` ", number);
    const bool has_cast = in_.position() > start + 1;
    if (!opens_parameters_ || !in_where_.back() || !may_stay_open(constant.type))
      return ' ' + operand_text(constant, has_cast);
    out_.open.push_back({number - 1, constant.type, keeps_type(constant.type, has_cast)});
    return fmt::format(" {}({}, {})", quote_identifier(parameter_function), out_.open.size() - 1,
                       operand_text({constant.type, {}}, has_cast));
  }

  // The type of a number with a scale, and the form of an array, depend on the value.
  static bool may_stay_open(Oid type) { return type != oids::numeric && kind_of(type) != TypeKind::array; }

  // Drivers send any small number as a smallint, which must not make arithmetic overflow. A compared value takes the
  // type of the other one, so that it can find a key.
  bool keeps_type(Oid type, bool has_cast) const {
    const bool is_compared = is_in_list_ || previous_.is_any({"=", "<>", "!="});
    return (type == oids::uuid || (type == oids::int2 && has_cast)) && !is_compared;
  }

  std::string operand_text(const Constant& constant, bool has_cast) const {
    const std::string text = constant_text(constant.value, constant.type);
    return keeps_type(constant.type, has_cast) ? with_own_type(text, constant.type) : text;
  }

  // Where the engine's grammar has only a literal, as after ESCAPE and SIMILAR TO.
  PgResult<std::string> bare_string() {
    HW_ASSIGN(const Constant text, take_parameter(oids::text));
    if (kind_of(text.type) != TypeKind::string || (!values_.empty() && text.value.is_null()))
      return pg_error(sqlstate::not_supported, "This parameter must be a non-NULL text value.");
    return fmt::format(" {} ", quote_string(values_.empty() ? "x" : text.value.as_string()));
  }

  PgResult<std::string> row_count() {
    if (previous_.is_any({"when", "and", "or", "not"}) && in_.peek(1).is_any({"then", "and", "or"})) {
      HW_ASSIGN(const Constant truth, take_parameter(oids::boolean));
      if (truth.type != oids::boolean) return pg_error(sqlstate::type_mismatch, "A condition must be a boolean.");
      return truth.value.is_null() ? " NULL " : truth.value.as_bool() ? " TRUE " : " FALSE ";
    }
    const bool is_whole_count = previous_.is_any({"limit", "offset", "first", "next"});
    HW_ASSIGN(const Constant count, take_parameter(oids::int8));
    const TypeKind kind = kind_of(count.type);
    if ((kind != TypeKind::integer && kind != TypeKind::bigint) || (is_whole_count && count.value.as_int() < 0))
      return pg_error(sqlstate::invalid_parameter_value, "A number of rows must be an integer that is not negative.");
    if (values_.empty()) return " 1 ";
    if (count.value.is_null() && !is_whole_count) return " NULL ";
    // NULL is no limit. An offset can still be added to this.
    const std::int64_t unlimited = previous_.is("offset") ? 0 : INT64_MAX / 2;
    return fmt::format(" {} ", count.value.is_null() ? unlimited : count.value.as_int());
  }

  // With a list, or with a value that has no cast or one that changes nothing. The engine computes other arrays.
  bool at_array_comparison() {
    const bool compares =
        (in_.peek().is("=") && in_.peek(1).is("any")) || (in_.peek().is_any({"<>", "!="}) && in_.peek(1).is("all"));
    if (!compares || !in_.peek(2).is("(")) return false;
    if (in_.peek(3).is("array") && in_.peek(4).is("[")) {
      std::size_t after = 5;
      for (int depth = 1; depth > 0 && in_.peek(after).kind != end && !in_.peek(after).is_any({"any", "all"}); ++after)
        depth += in_.peek(after).is("[") ? 1 : in_.peek(after).is("]") ? -1 : 0;
      return after > 6 && in_.peek(after - 1).is("]") && in_.peek(after).is(")");
    }
    const Token& value = in_.peek(3);
    if (value.kind != parameter && value.kind != string) return false;
    const std::size_t start = in_.position();
    in_.seek(start + 4);
    const std::optional<Oid> cast = take_cast();
    const bool is_closed = in_.peek().is(")");
    in_.seek(start);
    if (!is_closed || (cast && has_objects(*cast))) return false;
    const Oid own =
        value.kind == parameter && value.parameter_index() < types_.size() ? types_[value.parameter_index()] : 0;
    return !cast || own == oids::unspecified || is_widening(own, *cast);
  }

  PgResult<Constant> take_array_literal() {
    const std::string text = in_.take().value();
    const Oid type = take_cast().value_or(oids::text_array);
    HW_ASSIGN(const Value value, decode_value(text, type, Format::text, zone_));
    return Constant{type, value};
  }

  // `= ANY(array)` becomes IN, so that it looks up keys. The closing parenthesis is left.
  PgResult<std::string> array_comparison() {
    const bool is_any = in_.peek().is("=");
    const std::string start = is_any ? " IN (" : " NOT IN (";
    in_.seek(in_.position() + 3);
    if (in_.accept_all({"array", "["})) {
      brackets_.push_back(true);
      return start;
    }
    const std::size_t number = in_.peek().parameter_index() + 1;
    HW_ASSIGN(const Constant array, in_.peek().kind == string ? take_array_literal() : take_parameter());
    if (array.type == oids::unspecified) return fmt::format("{}`${}[]`", start, number);
    const PgType* element = find_element(array.type);
    if (element == nullptr || !in_.peek().is(")"))
      return pg_error(sqlstate::type_mismatch, "ANY and ALL need one array.");
    if (array.value.size() > 0) return start + list_text(array.value, element->oid);
    if (array.value.is_null()) return start + constant_text({}, element->oid);
    return is_any ? " = ANY(ARRAY[]" : " <> ALL(ARRAY[]";
  }

  TokenList in_;
  std::span<const Oid> types_;
  std::span<const Parameter> values_;
  std::span<Oid> inferred_;
  TimeZone zone_;
  bool opens_parameters_ = false;
  std::vector<bool> in_where_ = {false};  // outside all parentheses, and in each open one
  bool keeps_case_ = false;
  bool has_with_ = false;
  std::set<std::pair<std::string, std::string>> qualified_;  // the last two parts of each name
  bool is_query_ = false;                                    // or a view
  bool is_in_list_ = false;                                  // directly within IN (...)
  Token previous_;
  int row_count_depth_ = -1;        // the open parentheses and CASEs of such a count; -1 outside one
  std::vector<bool> brackets_;      // for each open one: whether it has become the list of IN
  std::set<std::size_t> seen_;      // parameters
  std::set<std::size_t> texts_;     // those that were first compared with a literal
  std::size_t constants_end_ = 0;   // in the text
  std::set<std::size_t> needless_;  // the positions of parentheses that are left out
  Translation out_;
};

}  // namespace

PgError Translation::error_of(const Error& error) const {
  PgError converted{sqlstate_of(error), error.text};
  // As over HTTP, a syntax error does not quote what may be a connector's password.
  if (error.quote_bytes > 0 && upper_case(text.substr(0, text.find('('))).contains("CONNECTOR"))
    converted.text.replace(converted.text.size() - error.quote_bytes, error.quote_bytes, ".");
  Position position{1, 1};
  std::size_t at = 0;
  for (const auto& [here, original] : offsets) {
    position = advanced(position, std::string_view(text).substr(at, here - at));
    at = here;
    if (precedes(error.position, position)) break;
    converted.offset = original;
  }
  return converted;
}

PgResult<Translation> translate(TokenList in, std::span<const Oid> types, std::span<const Parameter> values,
                                const TimeZone& zone) {
  return Translator(std::move(in), types, values, {}, zone).run();
}

PgResult<Translation> translate_for_reuse(TokenList in, std::span<const Oid> types, std::span<const Parameter> values,
                                          const TimeZone& zone) {
  Translator translator(std::move(in), types, values, {}, zone);
  translator.open_parameters();
  return translator.run();
}

ExprPtr parameter_node(const Translation::OpenParameter& open, Oid declared, const Parameter& parameter,
                       const TimeZone& zone) {
  PgResult<Value> value = parameter.bytes ? decode_value(*parameter.bytes, declared, parameter.format, zone) : Value();
  if (value && open.type != declared) value = widened_value(*value, declared, open.type);
  if (!value) return nullptr;
  // A text needs no parser.
  if (!value->is_null() && !open.keeps_type && (open.type == oids::text || open.type == oids::varchar))
    return value->as_string().size() < max_statement_bytes
               ? make_literal(ExprKind::string_literal, std::string(value->as_string()))
               : nullptr;
  const std::string text = constant_text(*value, open.type);
  return parse_expression(open.keeps_type ? with_own_type(text, open.type) : text).value_or(nullptr);
}

PgResult<Translation> translate_with_placeholders(TokenList in, std::span<Oid> types) {
  return Translator(std::move(in), types, {}, types, {}).run();
}

std::vector<PgColumn> result_columns(const Query& query, const Columns& columns, const Translation& translation) {
  const bool has_items =
      query.select.size() == columns.size() && std::ranges::all_of(query.select, [](const SelectItem& item) {
        return item.kind == SelectItem::Kind::expression;
      });
  std::vector<PgColumn> result;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const Type& type = columns[i].type;
    const bool is_unnamed = has_items && query.select[i].alias.empty();
    const std::string name = is_unnamed ? column_name_of(query.select[i].expr, translation) : columns[i].name;
    result.push_back({swap_case(name.substr(0, name.find(repeated_name_mark))), oid_of(type), modifier_of(type), type});
  }
  return result;
}

}  // namespace highwater::sql::pg
