// Avro as Iceberg uses it: each field of a record has an id, and is found by that instead of its name.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "connect/connectors/iceberg/table/schema.h"
#include "serde/avro/container.h"
#include "serde/avro/schema.h"

namespace highwater::connect::iceberg {

// Parts of a schema.
Json required_field(std::int32_t id, std::string_view name, Json type);
Json optional_field(std::int32_t id, std::string_view name, Json type);
Json record_type(std::string_view name, Json fields);
Json list_type(std::int32_t element_id, Json element);

// The value of an optional_field().
void write_optional_bytes(std::string& out, const std::optional<std::string>& bytes);
void write_optional_long(std::string& out, std::optional<std::int64_t> number);

class RecordReader {
 public:
  // The file must outlive the reader.
  static Result<RecordReader> open(std::string_view file);

  std::string_view schema_json() const { return container_.schema_json(); }
  // Records are maps from field id to value. Null after the last one.
  Result<Value> next();
  // The bytes of the last field of the record that next() returned.
  std::string_view last_field() const {
    return std::string_view(block_.records).substr(last_field_, end_ - last_field_);
  }

 private:
  serde::avro::ContainerReader container_;
  std::shared_ptr<const serde::avro::AvroSchema> schema_;
  serde::avro::ContainerReader::Block block_;  // its count is that of the unread records
  std::size_t last_field_ = 0;
  std::size_t end_ = 0;  // of the last record in the block
};

// Null if the record lacks the field.
const Value& field_of(const Value& record, std::int32_t id);

}  // namespace highwater::connect::iceberg
