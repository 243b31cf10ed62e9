// Avro object container files. Equal records give equal bytes, so a file can be written again after a failure.
#pragma once

#include <highwater/serde/parsed_schema.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace highwater::serde::avro {

enum class FileCodec : std::uint8_t { null, deflate, snappy, zstandard };
std::optional<FileCodec> parse_file_codec(std::string_view name);

class ContainerWriter {
 public:
  static Result<ContainerWriter> create(const Schema& schema, FileCodec codec,
                                        const TranslationOptions& translation = {});
  // For append_encoded(). `metadata` has further keys of the header.
  static ContainerWriter create_raw(std::string_view schema_json, FileCodec codec, const Parameters& metadata);

  // Appends the header and each completed block of about 64 KiB to `out`. An error leaves the file as it was.
  Result<void> append(const Value& value, std::string& out);
  void append_encoded(std::string_view record, std::string& out);
  // Appends what is buffered. The file is then complete, and may still grow.
  void flush(std::string& out);
  std::size_t buffered_bytes() const { return header_.size() + block_.size(); }

 private:
  EncoderPtr encoder_;
  FileCodec codec_ = FileCodec::null;
  std::string header_;
  std::string sync_marker_;
  std::string block_;
  std::int64_t block_records_ = 0;
};

// Reads a file block by block. The file must outlive it.
class ContainerReader {
 public:
  static constexpr std::size_t max_block_bytes = 64 << 20;  // after decompression
  struct Block {
    std::size_t count = 0;  // not more than the bytes of `records`
    std::string records;
  };

  static Result<ContainerReader> open(std::string_view file);

  std::string_view schema_json() const { return schema_json_; }
  bool at_end() const { return rest_.empty(); }
  Result<Block> next();

 private:
  std::string_view schema_json_;
  FileCodec codec_ = FileCodec::null;
  std::string_view sync_marker_;
  std::string_view rest_;
};

}  // namespace highwater::serde::avro
