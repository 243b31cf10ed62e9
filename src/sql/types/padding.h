// Rows hold a char(n) without its trailing spaces, because those do not count in comparisons. A choice among several
// lengths has no one length to restore, so its values keep their own padding, and are trimmed where they are used.
#pragma once

#include <cstdint>

#include "sql/types/type.h"

namespace highwater::sql {

// It exceeds any length that PostgreSQL allows.
inline constexpr std::uint32_t mixed_lengths = UINT32_MAX;
inline DatabaseType own_padding() { return {DatabaseType::Kind::padded, mixed_lengths}; }
inline bool has_own_padding(const Type& type) {
  return type.is(TypeKind::string) && type.database_type() == own_padding();
}
inline bool is_padded_text(const Type& type) {
  return type.is(TypeKind::string) && type.database_type().kind == DatabaseType::Kind::padded;
}

// Both work at any depth.
bool has_padding(const Type& type);
// Returns the value as the database shows it.
Value with_padding(Value value, const Type& type);

}  // namespace highwater::sql
