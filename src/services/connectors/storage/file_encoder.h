// The bytes of one file: JSON Lines, Avro, text or raw values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "serde/avro/container.h"
#include "services/connect/api/config.h"
#include "services/connect/api/record.h"

namespace highwater::connect::storage {

struct FileFormat {
  enum class Kind : std::uint8_t { json, avro, text, bytes };

  explicit FileFormat(const Config& config);
  // Without its first dot.
  std::string extension() const;

  Kind kind;
  bool is_gzip;
  std::string compatibility;  // schema.compatibility
  std::string bytes_extension, bytes_separator;
  serde::avro::FileCodec codec;
  serde::TranslationOptions translation;
  serde::CodecOptions json;
};

class FileEncoder {
 public:
  // The format must outlive the encoder.
  static Result<FileEncoder> create(const FileFormat& format, const Schema& schema);

  // An Avro file has one schema.
  bool accepts(const Schema& schema) const { return !avro_ || schema == schema_ || projects(schema); }
  // An error leaves the file as it was.
  Result<void> append(const TypedValue& value);
  // Moves what is pending to output().
  void flush();
  // The caller removes what it has stored.
  std::string& output() { return output_; }
  std::size_t memory_bytes() const { return output_.size() + lines_.size() + (avro_ ? avro_->buffered_bytes() : 0); }

 private:
  // Whether values of this other schema are written in the form of schema_.
  bool projects(const Schema& schema) const;
  Result<void> append_line(const Schema& schema, const Value& value, std::string& out);

  const FileFormat* format_ = nullptr;
  Schema schema_;
  mutable Schema projected_;  // the last schema for which projects() was true
  std::optional<serde::avro::ContainerWriter> avro_;
  serde::EncoderPtr json_;
  std::string lines_;  // not yet compressed
  std::string output_;
};

}  // namespace highwater::connect::storage
