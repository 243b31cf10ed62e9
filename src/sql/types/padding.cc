#include "sql/types/padding.h"

#include <algorithm>
#include <string>

namespace highwater::sql {

bool has_padding(const Type& type) {
  return type.database_type().kind == DatabaseType::Kind::padded ||
         (type.is_nested() && std::ranges::any_of(type.fields(), has_padding, &Type::Field::type));
}

Value with_padding(Value value, const Type& type) {
  if (value.is_null() || !has_padding(type) || type.database_type() == own_padding()) return value;
  if (value.type() == serde::Type::string) {
    const std::size_t length = type.database_type().length;
    std::string text(value.as_string());
    const auto characters =
        static_cast<std::size_t>(std::ranges::count_if(text, [](char byte) { return (byte & 0xc0) != 0x80; }));
    return Value::string(text.append(length - std::min(length, characters), ' '));
  }
  if (!type.is_nested()) return value;
  // A captured array has the length of its elements.
  const bool has_length = type.database_type().kind == DatabaseType::Kind::padded;
  const std::span<Value> items = value.mutable_items();
  for (std::size_t i = 0; i < items.size(); ++i)
    items[i] = with_padding(std::move(items[i]), has_length ? type : type.fields()[i % type.fields().size()].type);
  return value;
}

}  // namespace highwater::sql
