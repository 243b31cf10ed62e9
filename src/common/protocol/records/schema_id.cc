#include "common/protocol/records/schema_id.h"

#include <fmt/core.h>

namespace highwater::records {

std::string SchemaId::text() const {
  if (kind != Kind::guid) return std::to_string(static_cast<std::int32_t>(low));
  return fmt::format("{:08x}-{:04x}-{:04x}-{:04x}-{:012x}", high >> 32, high >> 16 & 0xFFFF, high & 0xFFFF, low >> 48,
                     low & 0xFFFF'FFFF'FFFF);
}

void RecordSchemaIds::on_header_key(ByteView name) {
  const std::string_view text(reinterpret_cast<const char*>(name.data()), name.size());
  header_ = text == "__value_schema_id" ? HeaderOf::value : text == "__key_schema_id" ? HeaderOf::key : HeaderOf::other;
}

void RecordSchemaIds::on_header_value(const Nullable& value) {
  if (header_ != HeaderOf::other) (header_ == HeaderOf::key ? key_ : value_).header = SchemaId::of(value);
}

}  // namespace highwater::records
