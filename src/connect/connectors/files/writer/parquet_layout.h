// A Connect schema as Parquet columns, in the layout of Confluent's sinks, which write through Avro. What they cannot
// write becomes a JSON column: a struct without fields, and a value without a schema, such as a recursive one.
#pragma once

#include <highwater/serde/parsed_schema.h>

#include <memory>

#include "connect/api/record.h"
#include "serde/parquet/writer.h"

namespace highwater::connect::storage {

struct ParquetSettings {
  serde::parquet::Codec codec = serde::parquet::Codec::snappy;
  serde::TranslationOptions translation = {};
  bool allows_optional_map_keys = false;  // a map with optional string keys still is a MAP
};

class ParquetLayout {
 public:
  static Result<std::shared_ptr<const ParquetLayout>> create(const Schema& schema, const ParquetSettings& settings);

  const Schema& schema() const { return schema_; }
  serde::parquet::Writer open_writer() const { return {columns_, options_}; }
  // The row for a value of schema().
  Value row_of(const Value& value) const;

 private:
  Schema schema_;
  std::shared_ptr<const serde::parquet::FileSchema> columns_;
  std::shared_ptr<const serde::parquet::WriterOptions> options_;
  bool reshapes_values_ = false;
};

}  // namespace highwater::connect::storage
