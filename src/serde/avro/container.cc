#include "serde/avro/container.h"

#include <snappy.h>
#include <xxhash.h>
#include <zlib.h>
#include <zstd.h>

#include <utility>

#include "common/foundation/base/check.h"
#include "serde/avro/binary.h"

namespace highwater::serde::avro {
namespace {

constexpr std::size_t block_bytes = 64 << 10;
constexpr std::string_view codec_names[] = {"null", "deflate", "snappy", "zstandard"};

const Bytef* zlib_bytes(std::string_view bytes) { return reinterpret_cast<const Bytef*>(bytes.data()); }

std::string deflated(std::string_view block) {
  uLongf size = compressBound(block.size());
  std::string out(size, '\0');
  const int status = compress(reinterpret_cast<Bytef*>(out.data()), &size, zlib_bytes(block), block.size());
  HW_CHECK(status == Z_OK);
  // Avro stores the stream without zlib's header of 2 bytes and checksum of 4.
  return out.substr(2, size - 6);
}

std::string snappy_compressed(std::string_view block) {
  std::string out;
  snappy::Compress(block.data(), block.size(), &out);
  const uLong checksum = crc32_z(0, zlib_bytes(block), block.size());
  for (int shift = 24; shift >= 0; shift -= 8) out += static_cast<char>(checksum >> shift);
  return out;
}

std::string zstd_compressed(std::string_view block) {
  std::string out(ZSTD_compressBound(block.size()), '\0');
  const std::size_t size = ZSTD_compress(out.data(), out.size(), block.data(), block.size(), ZSTD_CLEVEL_DEFAULT);
  HW_CHECK(ZSTD_isError(size) == 0);
  out.resize(size);
  return out;
}

}  // namespace

std::optional<FileCodec> parse_file_codec(std::string_view name) {
  for (const FileCodec codec : {FileCodec::null, FileCodec::deflate, FileCodec::snappy, FileCodec::zstandard}) {
    if (name == codec_names[std::to_underlying(codec)]) return codec;
  }
  return std::nullopt;
}

Result<ContainerWriter> ContainerWriter::create(const Schema& schema, FileCodec codec,
                                                const TranslationOptions& translation) {
  const auto parsed = AvroSchema::from_model(schema, translation);
  if (!parsed) return std::unexpected(parsed.error());
  auto encoder = (*parsed)->encoder(schema, {});
  if (!encoder) return std::unexpected(encoder.error());
  ContainerWriter writer = create_raw((*parsed)->canonical(), codec, {});
  writer.encoder_ = std::move(*encoder);
  return writer;
}

ContainerWriter ContainerWriter::create_raw(std::string_view schema_json, FileCodec codec, const Parameters& metadata) {
  ContainerWriter writer;
  writer.codec_ = codec;
  std::string& header = writer.header_ = "Obj\1";
  write_count(header, 2 + metadata.size());
  write_bytes(header, "avro.schema");
  write_bytes(header, schema_json);
  write_bytes(header, "avro.codec");
  write_bytes(header, codec_names[std::to_underlying(codec)]);
  for (const auto& [key, value] : metadata) {
    write_bytes(header, key);
    write_bytes(header, value);
  }
  write_count(header, 0);
  const XXH128_hash_t marker = XXH3_128bits(header.data(), header.size());
  writer.sync_marker_.assign(reinterpret_cast<const char*>(&marker), sizeof marker);
  header += writer.sync_marker_;
  return writer;
}

Result<void> ContainerWriter::append(const Value& value, std::string& out) {
  const std::size_t size = block_.size();
  if (auto done = encoder_->encode(value, block_); !done) {
    block_.resize(size);
    return done;
  }
  append_encoded({}, out);
  return {};
}

void ContainerWriter::append_encoded(std::string_view record, std::string& out) {
  block_ += record;
  ++block_records_;
  out += std::exchange(header_, {});
  if (block_.size() >= block_bytes) flush(out);
}

void ContainerWriter::flush(std::string& out) {
  out += std::exchange(header_, {});
  if (block_records_ == 0) return;
  write_long(out, std::exchange(block_records_, 0));
  if (codec_ == FileCodec::deflate) block_ = deflated(block_);
  if (codec_ == FileCodec::snappy) block_ = snappy_compressed(block_);
  if (codec_ == FileCodec::zstandard) block_ = zstd_compressed(block_);
  write_bytes(out, block_);
  out += sync_marker_;
  block_.clear();
}

}  // namespace highwater::serde::avro
