#include "serde/protobuf/versions.h"

#include "serde/protobuf/known_types.h"

namespace highwater::serde::protobuf {
namespace {

bool is_numbered_by_position(const pb::Descriptor& message) {
  for (int i = 0; i < message.field_count(); ++i)
    if (message.field(i)->number() != i + 1) return false;
  return message.reserved_range_count() == 0;
}

// As after a column was dropped from the middle of a table: fields have other numbers, but the same order.
bool has_shifted_fields(const pb::Descriptor& reader, const pb::Descriptor& writer) {
  bool is_shifted = false;
  int last = 0;
  for (int i = 0; i < reader.field_count(); ++i) {
    const pb::FieldDescriptor* written = writer.FindFieldByName(reader.field(i)->name());
    if (written == nullptr) continue;
    if (written->number() < last) return false;
    last = written->number();
    is_shifted = is_shifted || last != reader.field(i)->number();
  }
  return is_shifted;
}

bool is_zigzag(const pb::FieldDescriptor& field) {
  return field.type() == pb::FieldDescriptor::TYPE_SINT32 || field.type() == pb::FieldDescriptor::TYPE_SINT64;
}

}  // namespace

bool have_stable_numbers(const pb::Descriptor& reader, const pb::Descriptor& writer) {
  if (reader.name().starts_with("ConnectDefault") || writer.name().starts_with("ConnectDefault")) return false;
  return !is_numbered_by_position(reader) || !is_numbered_by_position(writer) || !has_shifted_fields(reader, writer);
}

const pb::FieldDescriptor& field_to_read(const pb::FieldDescriptor& reader, const pb::FieldDescriptor& writer) {
  using enum pb::FieldDescriptor::Type;
  const bool may_be_packed = writer.is_packable() && !reader.is_repeated();
  if (wire_type_of(reader) != wire_type_of(writer) || is_zigzag(reader) != is_zigzag(writer) || may_be_packed)
    return writer;
  const auto differs_in = [&](pb::FieldDescriptor::Type type) {
    return (reader.type() == type) != (writer.type() == type);
  };
  const bool has_other_form = reader.is_repeated() != writer.is_repeated() || differs_in(TYPE_BOOL) ||
                              differs_in(TYPE_ENUM) || differs_in(TYPE_MESSAGE);
  return has_other_form ? reader : writer;
}

}  // namespace highwater::serde::protobuf
