#include "serde/cdc/members.h"

namespace highwater::cdc {

bool has_members(const Value& value, const Schema& schema) {
  if (value.type() == Type::structure)
    return schema.type() == Type::structure && schema.fields().size() == value.size();
  if (value.type() != Type::map) return false;
  for (std::size_t index = 0; index < value.size(); ++index)
    if (value.key(index).type() != Type::string) return false;
  return true;
}

Member member_of(const Value& value, const Schema& schema, std::size_t index) {
  if (value.type() == Type::map) return {value.key(index).as_string(), value.value(index), item_schema(schema, 1)};
  return {schema.fields()[index].name, value[index], schema.fields()[index].schema};
}

const Schema& item_schema(const Schema& schema, std::size_t index) {
  static const Schema none;
  if (schema.type() == Type::map) return index % 2 == 0 ? schema.key() : schema.value();
  return schema.type() == Type::array ? schema.element() : none;
}

std::optional<TypedValue> find_member(const Value& value, const Schema& schema, std::string_view path) {
  const std::size_t dot = path.find('.');
  for (std::size_t index = has_members(value, schema) ? value.size() : 0; index-- > 0;) {
    const Member member = member_of(value, schema, index);
    if (member.name != path.substr(0, dot)) continue;
    if (dot == std::string_view::npos || member.value.is_null()) return TypedValue{member.schema, member.value};
    return find_member(member.value, member.schema, path.substr(dot + 1));
  }
  return std::nullopt;
}

TypedValue member_named(const TypedValue& parent, std::string_view name) {
  if (parent.value.type() == Type::map) {
    const Value* found = parent.value.find(name);
    return found != nullptr ? TypedValue{{}, *found} : TypedValue();
  }
  const auto index = parent.value.type() == Type::structure ? parent.schema.field_index(name) : std::nullopt;
  if (!index || *index >= parent.value.size()) return {};
  return {parent.schema.fields()[*index].schema, parent.value[*index]};
}

}  // namespace highwater::cdc
