#include "sql/types/system_type.h"

namespace highwater::sql {

Type vector_type(Oid oid) {
  const Type element =
      oid == oids::int2vector ? system_type(TypeKind::integer, oids::int2) : system_type(TypeKind::bigint, oids::oid);
  return Type::array(element).with_database_type({.kind = DatabaseType::Kind::vector, .oid = oid});
}

std::optional<Oid> object_type_of(const Type& type) {
  const Oid oid = (type.is(TypeKind::array) ? type.element() : type).database_type().oid;
  return names_object(oid) ? std::optional(oid) : std::nullopt;
}

std::optional<Type> find_system_type(std::string_view name) {
  struct Named {
    std::string_view name;
    TypeKind kind;
    Oid oid;
  };
  constexpr Named all[] = {
      {"CHAR", TypeKind::string, oids::character},    {"NAME", TypeKind::string, oids::name},
      {"INT2", TypeKind::integer, oids::int2},        {"OID", TypeKind::bigint, oids::oid},
      {"REGCLASS", TypeKind::bigint, oids::regclass}, {"REGNAMESPACE", TypeKind::bigint, oids::regnamespace},
      {"REGPROC", TypeKind::bigint, oids::regproc},   {"REGROLE", TypeKind::bigint, oids::regrole},
      {"REGTYPE", TypeKind::bigint, oids::regtype}};
  for (const Named& type : all)
    if (type.name == name) return system_type(type.kind, type.oid);
  return std::nullopt;
}

}  // namespace highwater::sql
