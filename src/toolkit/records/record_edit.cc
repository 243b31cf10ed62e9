#include "toolkit/records/record_edit.h"

#include "common/foundation/base/try.h"
#include "serde/avro/readable_json.h"
#include "serde/protobuf/edited_json.h"
#include "serde/registry/framing.h"

namespace highwater::decoding {

serde::Result<std::string> edit_by_schema(const RecordDecoder::Writer& writer, std::string_view bytes,
                                          std::string_view text) {
  const serde::ParsedSchema& schema = *writer.schema.schema;
  const std::string_view payload = bytes.substr(writer.prefix_bytes);
  std::string edited(bytes.substr(0, writer.prefix_bytes));
  if (schema.format() == serde::Format::protobuf) {
    const auto& protobuf = static_cast<const serde::protobuf::ProtobufSchema&>(schema);
    HW_TRY(serde::protobuf::from_edited_json(protobuf, writer.message, payload, text, edited));
    return edited;
  }
  // A string has no parts, and may lack its quotes.
  if (const auto* root = avro_root_of(schema); root != nullptr && root->value_type != serde::Type::string) {
    HW_TRY(serde::avro::from_edited_json(*root, payload, text, edited));
    return edited;
  }
  HW_ASSIGN(const std::string framed, encode_by_schema(writer.schema, text));
  std::string_view whole = framed;
  HW_TRY(serde::take_schema_identifier(whole));
  return edited.append(whole);
}

}  // namespace highwater::decoding
