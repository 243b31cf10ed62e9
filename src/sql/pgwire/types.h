// PostgreSQL's types, and how they correspond to the engine's.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "sql/pgwire/error.h"
#include "sql/syntax/token_list.h"
#include "sql/types/postgres_output.h"  // IWYU pragma: export
#include "sql/types/system_type.h"

namespace highwater::sql::pg {

struct PgType {
  Oid oid;
  Oid array;  // 0 if there is none
  std::string_view name;
  std::string_view sql_name;
  std::int16_t size;  // -1 if it varies
  char category;      // pg_type.typcategory
  TypeKind kind;      // of its values here
};

std::span<const PgType> scalar_types();
// Both return null for any other type.
const PgType* find_scalar(Oid type);
const PgType* find_element(Oid array);
// TypeKind::null if the type is not known.
TypeKind kind_of(Oid type);

// Whether the binary format of its strings is not their text.
inline bool has_binary_text(Oid type) {
  return type == oids::uuid || type == oids::inet || type == oids::cidr || type == oids::tsvector;
}

// With its database type. Not for numeric and arrays.
Type scalar_type_of(Oid type);
// An array of scalars is an array. Other nested types are json.
Oid oid_of(const Type& type);
// The precision and scale of a decimal as in pg_attribute.atttypmod, or -1.
std::int32_t modifier_of(const Type& type);
// As format_type().
std::string type_text(Oid type, std::int64_t modifier = -1);
PgResult<TokenList> read_tokens(std::string_view statement, std::size_t max_tokens);
// Takes nothing unless the name is that of a known type without a length or precision.
std::optional<Oid> take_type_name(TokenList& in);

}  // namespace highwater::sql::pg
