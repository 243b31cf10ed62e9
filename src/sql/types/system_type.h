// The OIDs of PostgreSQL's types, and the types that only its catalog has. Those are integers and strings with a
// database type, which decides how they are sent.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "sql/types/type.h"

namespace highwater::sql {

using Oid = std::uint32_t;

namespace oids {
inline constexpr Oid unspecified = 0, boolean = 16, bytea = 17, character = 18, name = 19, int8 = 20, int2 = 21,
                     int2vector = 22, int4 = 23, regproc = 24, text = 25, oid = 26, oidvector = 30, json = 114,
                     cidr = 650, inet = 869, tsvector = 3614, float4 = 700, float8 = 701, unknown = 705,
                     int2_array = 1005, text_array = 1009, bpchar = 1042, varchar = 1043, date = 1082, time = 1083,
                     timestamp = 1114, timestamptz = 1184, interval = 1186, numeric = 1700, regclass = 2205,
                     regtype = 2206, no_result = 2278, trigger = 2279, uuid = 2950, jsonb = 3802, regnamespace = 4089,
                     regrole = 4096;
}  // namespace oids

// For an ARRAY, its elements get the type.
inline Type system_type(const Type& values, Oid oid) {
  return values.with_database_type({.kind = DatabaseType::Kind::system, .oid = oid});
}
inline bool is_system_type(const Type& type) { return type.database_type().kind == DatabaseType::Kind::system; }

// An int2vector or oidvector: an ARRAY whose subscripts start at 0.
Type vector_type(Oid oid);
inline bool is_vector(const Type& type) { return type.database_type().kind == DatabaseType::Kind::vector; }

// A value of such a type is an OID, and its text is the name of that object.
inline bool names_object(Oid type) {
  return type == oids::regclass || type == oids::regtype || type == oids::regnamespace || type == oids::regproc ||
         type == oids::regrole;
}
// That type of a value or of an array's elements, if it has one.
std::optional<Oid> object_type_of(const Type& type);

// The target of a cast, such as "REGCLASS".
std::optional<Type> find_system_type(std::string_view name);

}  // namespace highwater::sql
