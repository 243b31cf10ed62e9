#include "sql/pgwire/types.h"

#include <fmt/core.h>

#include <algorithm>

#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"
#include "sql/types/padding.h"

namespace highwater::sql::pg {
namespace {

// The first of each kind is the type of a column.
constexpr PgType known_types[] = {
    {oids::text, oids::text_array, "text", "text", -1, 'S', TypeKind::string},
    {oids::int8, 1016, "int8", "bigint", 8, 'N', TypeKind::bigint},
    {oids::int4, 1007, "int4", "integer", 4, 'N', TypeKind::integer},
    {oids::boolean, 1000, "bool", "boolean", 1, 'B', TypeKind::boolean},
    {oids::float8, 1022, "float8", "double precision", 8, 'N', TypeKind::float64},
    {oids::numeric, 1231, "numeric", "numeric", -1, 'N', TypeKind::decimal},
    {oids::bytea, 1001, "bytea", "bytea", -1, 'U', TypeKind::bytes},
    {oids::date, 1182, "date", "date", 4, 'D', TypeKind::date},
    {oids::time, 1183, "time", "time without time zone", 8, 'D', TypeKind::time},
    {oids::timestamp, 1115, "timestamp", "timestamp without time zone", 8, 'D', TypeKind::timestamp},
    {oids::json, 199, "json", "json", -1, 'U', TypeKind::string},
    {oids::timestamptz, 1185, "timestamptz", "timestamp with time zone", 8, 'D', TypeKind::timestamp},
    {oids::interval, 1187, "interval", "interval", 16, 'T', TypeKind::bigint},
    {oids::int2, oids::int2_array, "int2", "smallint", 2, 'N', TypeKind::integer},
    {oids::float4, 1021, "float4", "real", 4, 'N', TypeKind::float64},
    {oids::varchar, 1015, "varchar", "character varying", -1, 'S', TypeKind::string},
    {oids::bpchar, 1014, "bpchar", "bpchar", -1, 'S', TypeKind::string},
    {oids::character, 1002, "char", "\"char\"", 1, 'Z', TypeKind::string},
    {oids::name, 1003, "name", "name", 64, 'S', TypeKind::string},
    {oids::jsonb, 3807, "jsonb", "jsonb", -1, 'U', TypeKind::string},
    {oids::uuid, 2951, "uuid", "uuid", 16, 'U', TypeKind::string},
    {oids::inet, 1041, "inet", "inet", -1, 'I', TypeKind::string},
    {oids::cidr, 651, "cidr", "cidr", -1, 'I', TypeKind::string},
    {oids::tsvector, 3643, "tsvector", "tsvector", -1, 'U', TypeKind::string},
    {oids::oid, 1028, "oid", "oid", 4, 'N', TypeKind::bigint},
    {oids::regclass, 2210, "regclass", "regclass", 4, 'N', TypeKind::bigint},
    {oids::regtype, 2211, "regtype", "regtype", 4, 'N', TypeKind::bigint},
    {oids::regnamespace, 4090, "regnamespace", "regnamespace", 4, 'N', TypeKind::bigint},
    {oids::regproc, 1008, "regproc", "regproc", 4, 'N', TypeKind::bigint},
    {oids::regrole, 4097, "regrole", "regrole", 4, 'N', TypeKind::bigint},
    {oids::int2vector, 0, "int2vector", "int2vector", -1, 'A', TypeKind::array},
    {oids::oidvector, 0, "oidvector", "oidvector", -1, 'A', TypeKind::array},
    // Only columns of the catalog that are always 0 or NULL have the next four.
    {28, 1011, "xid", "xid", 4, 'U', TypeKind::bigint},
    {194, 0, "pg_node_tree", "pg_node_tree", -1, 'Z', TypeKind::string},
    {1033, 1034, "aclitem", "aclitem", 12, 'U', TypeKind::string},
    {2277, 0, "anyarray", "anyarray", -1, 'P', TypeKind::string},
    {oids::no_result, 0, "void", "void", 4, 'P', TypeKind::string},
    {oids::trigger, 0, "trigger", "trigger", 4, 'P', TypeKind::string}};

const PgType* find_known(const auto& wanted, auto member) {
  const PgType* found = std::ranges::find(known_types, wanted, member);
  return found == std::end(known_types) ? nullptr : found;
}

const PgType* take_scalar_name(TokenList& in) {
  in.accept_all({"pg_catalog", "."});
  if (in.accept_all({"double", "precision"}) || in.accept("float")) return find_scalar(oids::float8);
  if (in.accept_all({"character", "varying"})) return find_scalar(oids::varchar);
  if (in.accept_all({"timestamp", "with", "time", "zone"})) return find_scalar(oids::timestamptz);
  if (in.accept("int")) return find_scalar(oids::int4);
  if (in.accept("decimal")) return find_scalar(oids::numeric);
  if (!in.peek().is_name()) return nullptr;
  const std::string name = in.take().value();
  if (name.starts_with("time")) in.accept_all({"without", "time", "zone"});
  const PgType* type = find_known(std::string_view(name), &PgType::name);
  return type != nullptr ? type : find_known(std::string_view(name), &PgType::sql_name);
}

}  // namespace

std::span<const PgType> scalar_types() { return known_types; }
const PgType* find_scalar(Oid type) { return find_known(type, &PgType::oid); }
const PgType* find_element(Oid array) { return array != 0 ? find_known(array, &PgType::array) : nullptr; }

TypeKind kind_of(Oid type) {
  if (const PgType* scalar = find_scalar(type)) return scalar->kind;
  return find_element(type) != nullptr ? TypeKind::array : TypeKind::null;
}

Type scalar_type_of(Oid type) {
  if (type == oids::timestamptz) return instant_type();
  if (type == oids::timestamp) return local_time_type();
  if (type == oids::json) return json_text_type();
  if (type == oids::jsonb) return jsonb_type();
  if (type == oids::uuid) return uuid_type();
  if (type == oids::inet || type == oids::cidr) return captured_type_named("INET").value_or(Type());
  if (type == oids::interval) return duration_type();
  return type == oids::float4 ? real_type() : kind_of(type);
}

Oid oid_of(const Type& type) {
  if (is_vector(type)) return type.database_type().oid;
  if (type.database_type().kind == DatabaseType::Kind::padded)
    return type.is_nested() ? find_scalar(oids::bpchar)->array : oids::bpchar;
  if (is_plain_array(type)) {
    const Oid array = find_scalar(has_interval_texts(type) ? oids::interval : oid_of(type.element()))->array;
    return array != 0 ? array : oids::text_array;
  }
  if (type.is_nested()) return oids::json;
  if (is_system_type(type)) return type.database_type().oid;
  if (is_instant(type)) return oids::timestamptz;
  if (is_precise_time(type)) return oid_of(with_milliseconds(type));
  if (is_interval_type(type) || is_captured_duration(type) || is_interval_text(type)) return oids::interval;
  if (is_real(type)) return oids::float4;
  if (is_json_text(type)) return is_jsonb(type) ? oids::jsonb : oids::json;
  if (is_uuid(type)) return oids::uuid;
  if (is_address(type)) return is_cidr(type) ? oids::cidr : oids::inet;
  if (has_kinds(type, TypeKind::string, DatabaseType::Kind::tsvector)) return oids::tsvector;
  if (is_smallint(type)) return oids::int2;
  const PgType* scalar = find_known(type.kind(), &PgType::kind);
  return scalar != nullptr ? scalar->oid : oids::text;
}

std::int32_t modifier_of(const Type& type) {
  if (const auto length = type.database_type().length; has_padding(type) && length > 0 && length != mixed_lengths)
    return static_cast<std::int32_t>(length) + 4;
  const Type& scalar = type.is(TypeKind::array) ? type.element() : type;
  return scalar.is(TypeKind::decimal) && !has_varying_scale(scalar) && !is_calendar_interval(scalar)
             ? (scalar.precision() << 16 | scalar.scale()) + 4
             : -1;
}

std::string type_text(Oid type, std::int64_t modifier) {
  if (const PgType* element = find_element(type)) return type_text(element->oid, modifier) + "[]";
  if (type == oids::bpchar && modifier >= 4) return fmt::format("character({})", modifier - 4);
  if (type == oids::numeric && modifier >= 4)
    return fmt::format("numeric({},{})", (modifier - 4) >> 16, (modifier - 4) & 0xFFFF);
  if (const PgType* scalar = find_scalar(type)) return std::string(scalar->sql_name);
  return type == oids::unspecified ? "-" : "???";
}

PgResult<TokenList> read_tokens(std::string_view statement, std::size_t max_tokens) {
  SqlResult<TokenList> tokens = TokenList::read(statement, max_tokens);
  if (tokens) return std::move(*tokens);
  if (tokens.error().kind == ErrorKind::too_large) return pg_error(sqlstate::program_limit, tokens.error().text);
  Lexer lexer(statement, Spelling::postgres);
  Token malformed = lexer.next();
  while (malformed.kind != TokenKind::unterminated) malformed = lexer.next();
  return pg_error(sqlstate::syntax_error, tokens.error().text, malformed.offset_in(statement));
}

std::optional<Oid> take_type_name(TokenList& in) {
  const std::size_t start = in.position();
  if (const PgType* type = take_scalar_name(in); type != nullptr && !in.peek().is("("))
    return type->array != 0 && in.accept_all({"[", "]"}) ? type->array : type->oid;
  in.seek(start);
  return std::nullopt;
}

}  // namespace highwater::sql::pg
