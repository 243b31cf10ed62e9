// The bytes of one file: JSON Lines, Avro, Parquet, text or raw values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "connect/api/config.h"
#include "connect/api/record.h"
#include "connect/connectors/files/writer/parquet_layout.h"
#include "serde/avro/container.h"

namespace highwater::connect::storage {

struct FileFormat {
  enum class Kind : std::uint8_t { json, avro, parquet, text, bytes };

  explicit FileFormat(const Config& config);
  // Without its first dot.
  std::string extension() const;

  Kind kind;
  bool is_gzip;
  bool is_for_hdfs;
  std::string compatibility;  // schema.compatibility
  std::string bytes_extension, bytes_separator;
  serde::avro::FileCodec codec;
  serde::TranslationOptions translation;
  serde::CodecOptions json;
  ParquetSettings parquet;
  // The latest one. The open files of one schema share it.
  mutable std::shared_ptr<const ParquetLayout> parquet_layout;
};

// Checks parquet.codec.
void validate_file_format(Config& config);

class FileEncoder {
 public:
  // The format must outlive the encoder.
  static Result<FileEncoder> create(const FileFormat& format, const Schema& schema);

  // An Avro or Parquet file has one schema.
  bool accepts(const Schema& schema) const { return (!avro_ && !layout_) || schema == schema_ || projects(schema); }
  // An error leaves the file as it was.
  Result<void> append(const TypedValue& value);
  // Moves the rest of the file to output(). No append() may follow.
  void finish();
  // The caller removes what it has stored.
  std::string& output() { return output_; }
  std::size_t memory_bytes() const;

 private:
  // Whether values of this other schema are written in the form of schema_.
  bool projects(const Schema& schema) const;
  Result<void> append_line(const Schema& schema, const Value& value, std::string& out);
  void compress_lines();

  const FileFormat* format_ = nullptr;
  Schema schema_;
  mutable Schema projected_;  // the last schema for which projects() was true
  std::optional<serde::avro::ContainerWriter> avro_;
  std::shared_ptr<const ParquetLayout> layout_;
  std::optional<serde::parquet::Writer> parquet_;  // until finish()
  serde::EncoderPtr json_;
  std::string lines_;  // not yet compressed
  std::string output_;
};

}  // namespace highwater::connect::storage
