#include "sql/pgwire/call.h"

namespace highwater::sql::pg {
namespace {

constexpr std::size_t max_call_properties = 1000;

PgResult<std::vector<Format>> read_formats(FieldReader& in) {
  std::vector<Format> formats;
  for (std::size_t left = in.uint16(); left > 0 && !in.has_failed(); --left) {
    const std::uint16_t code = in.uint16();
    if (code > 1) return pg_error(sqlstate::invalid_parameter_value, "A format code must be 0 or 1.");
    formats.push_back(static_cast<Format>(code));
  }
  return formats;
}

void write_oids(MessageWriter& out, std::span<const Oid> types) {
  out.int16(std::ssize(types));
  for (const Oid type : types) out.int32(type);
}

}  // namespace

void SettingChange::append_to(std::string& out) const {
  MessageWriter(out, setting_message).text(name).text(value).int16(is_local ? 1 : 0);
}

SettingChange SettingChange::read(FieldReader& in) {
  return {std::string(in.text()), std::string(in.text()), in.uint16() != 0};
}

PgResult<Arguments> Arguments::parse(std::string_view bytes) {
  Arguments all;
  if (bytes.empty()) return all;
  FieldReader in(bytes);
  HW_ASSIGN(const std::vector<Format> formats, read_formats(in));
  const std::size_t count = in.uint16();
  for (std::size_t i = 0; i < count && !in.has_failed(); ++i)
    all.parameters.push_back(
        {std::optional<std::string>(in.sized()), formats.empty() ? Format::text : formats[i % formats.size()]});
  HW_ASSIGN(all.result_formats, read_formats(in));
  if (in.is_complete() && (formats.size() <= 1 || formats.size() == count)) return all;
  return pg_error(sqlstate::protocol_violation, "The Bind message is malformed.");
}

std::string Arguments::encode() const {
  std::string bytes;
  {
    MessageWriter out(bytes, 'B');
    out.int16(std::ssize(parameters));
    for (const Parameter& parameter : parameters) out.int16(static_cast<int>(parameter.format));
    out.int16(std::ssize(parameters));
    for (const Parameter& parameter : parameters) out.sized(parameter.bytes);
    out.int16(std::ssize(result_formats));
    for (const Format format : result_formats) out.int16(static_cast<int>(format));
  }
  return bytes.substr(message_header_bytes);
}

void write_properties(MessageWriter& out, const Properties& properties) {
  for (const auto& [name, value] : properties) out.text(name).text(value);
  out.text("");
}

Properties read_properties(FieldReader& in) {
  Properties properties;
  for (std::string_view name = in.text(); !name.empty() && properties.size() < max_call_properties; name = in.text())
    properties[std::string(name)] = in.text();
  return properties;
}

void append_parameter_description(std::string& out, std::span<const Oid> types) {
  MessageWriter message(out, 't');
  write_oids(message, types);
}

std::vector<Oid> read_oids(FieldReader& in) {
  std::vector<Oid> types;
  for (std::size_t left = in.uint16(); left > 0 && !in.has_failed(); --left) types.push_back(in.uint32());
  return types;
}

std::string column_signature(std::string_view description) {
  std::string signature;
  for (const PgColumn& column : read_row_description(description)) {
    signature.append(column.name) += '\0';
    append_integer(signature, column.type, 4);
  }
  return signature;
}

}  // namespace highwater::sql::pg
