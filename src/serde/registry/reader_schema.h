// For a reader that has its own list of fields, such as a SQL source, and reads records of several versions of a
// schema.
#pragma once

#include <highwater/serde/registry.h>

#include <cstdint>
#include <optional>
#include <string>

namespace highwater::serde {

struct ReaderSearch {
  std::string subject;
  Format format = Format::avro;
  std::optional<std::int32_t> id;  // of the schema from which the fields were taken, if that is known
  Schema fields;                   // a struct, whose names may differ in case
  TranslationOptions translation;
};

inline constexpr int max_searched_versions = 20;

// The schema for DeserializerOptions::reader: that with the id, or else the newest of the subject's last versions that
// has the most of the fields. Null if there is none. It fails only while the registry is unreachable.
Result<ParsedSchemaPtr> find_reader_schema(Registry& registry, const ReaderSearch& search);

// Whether this part of a schema's model is Protobuf's uint64 or fixed64, whose upper half an int64 cannot hold.
bool is_unsigned_64_bits(const Schema& model);

}  // namespace highwater::serde
