#include "registry/compatibility/compatibility.h"

#include <fmt/format.h>

#include "registry/compatibility/json_comparison.h"
#include "registry/compatibility/protobuf_comparison.h"
#include "serde/avro/resolution.h"

namespace highwater::registry {

std::string Incompatibility::text() const {
  return fmt::format("{} at {}: {}", type, place.empty() ? "the top level" : place, reason);
}

Incompatibilities incompatibilities(const serde::ParsedSchema& reader, const serde::ParsedSchema& writer,
                                    Policy policy) {
  using serde::avro::AvroSchema;
  using serde::protobuf::ProtobufSchema;
  if (reader.format() != writer.format())
    return {{"SCHEMA_TYPE_CHANGED", "",
             fmt::format("{} cannot read {}", format_name(reader.format()), format_name(writer.format()))}};
  Incompatibilities found;
  switch (reader.format()) {
    case serde::Format::avro:
      for (const auto& one : serde::avro::incompatibilities(static_cast<const AvroSchema&>(reader),
                                                            static_cast<const AvroSchema&>(writer)))
        found.push_back({std::string(one.type), one.field, one.reason});
      break;
    case serde::Format::protobuf:
      found = compare_protobuf(static_cast<const ProtobufSchema&>(writer), static_cast<const ProtobufSchema&>(reader));
      break;
    case serde::Format::json_schema:
      found =
          JsonComparison(policy).run(static_cast<const JsonSchema&>(writer), static_cast<const JsonSchema&>(reader));
      break;
  }
  if (found.size() > max_incompatibilities) found.resize(max_incompatibilities);
  return found;
}

std::vector<std::string> backward_incompatibilities(const serde::ParsedSchema& next,
                                                    const serde::ParsedSchema& latest) {
  std::vector<std::string> texts;
  for (const Incompatibility& one : incompatibilities(next, latest)) texts.push_back(one.text());
  return texts;
}

}  // namespace highwater::registry
