#include <snappy.h>
#include <zlib.h>
#include <zstd.h>

#include <memory>

#include "serde/avro/binary.h"
#include "serde/avro/container.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::avro {
namespace {

constexpr std::size_t sync_marker_bytes = 16;
constexpr std::size_t step_bytes = 64 << 10;

// These return nothing if the block is damaged or too large.
std::optional<std::string> inflated(std::string_view block) {
  z_stream stream{};
  if (inflateInit2(&stream, -MAX_WBITS) != Z_OK) return std::nullopt;
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(block.data()));
  stream.avail_in = static_cast<uInt>(block.size());
  std::string out;
  int status = Z_OK;
  while (status == Z_OK && out.size() <= ContainerReader::max_block_bytes) {
    out.resize(out.size() + step_bytes);
    stream.next_out = reinterpret_cast<Bytef*>(out.data() + out.size() - step_bytes);
    stream.avail_out = step_bytes;
    status = inflate(&stream, Z_NO_FLUSH);
    out.resize(out.size() - stream.avail_out);
  }
  inflateEnd(&stream);
  return status == Z_STREAM_END ? std::optional(std::move(out)) : std::nullopt;
}

std::optional<std::string> snappy_decompressed(std::string_view block) {
  if (block.size() < 4) return std::nullopt;
  const std::size_t compressed = block.size() - 4;
  std::size_t size = 0;
  std::string out;
  if (!snappy::GetUncompressedLength(block.data(), compressed, &size) || size > ContainerReader::max_block_bytes ||
      !snappy::Uncompress(block.data(), compressed, &out))
    return std::nullopt;
  uLong checksum = 0;
  for (const char byte : block.substr(compressed)) checksum = checksum << 8 | static_cast<std::uint8_t>(byte);
  if (checksum != crc32_z(0, reinterpret_cast<const Bytef*>(out.data()), out.size())) return std::nullopt;
  return out;
}

std::optional<std::string> zstd_decompressed(std::string_view block) {
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(), ZSTD_freeDCtx);
  ZSTD_inBuffer input{block.data(), block.size(), 0};
  std::string out;
  while (context && out.size() <= ContainerReader::max_block_bytes) {
    out.resize(out.size() + step_bytes);
    ZSTD_outBuffer output{out.data(), out.size(), out.size() - step_bytes};
    const std::size_t missing = ZSTD_decompressStream(context.get(), &output, &input);
    out.resize(output.pos);
    if (missing == 0 && input.pos == input.size) return out;
    if (ZSTD_isError(missing) != 0 || (input.pos == input.size && output.pos < output.size)) break;
  }
  return std::nullopt;
}

std::optional<std::string> decompressed(FileCodec codec, std::string_view block) {
  if (block.size() > ContainerReader::max_block_bytes) return std::nullopt;
  if (codec == FileCodec::null) return std::string(block);
  if (codec == FileCodec::deflate) return inflated(block);
  return codec == FileCodec::snappy ? snappy_decompressed(block) : zstd_decompressed(block);
}

}  // namespace

Result<ContainerReader> ContainerReader::open(std::string_view file) {
  Reader in(file);
  if (in.read_fixed(4) != "Obj\1") return record_error("it is not an Avro file");
  ContainerReader reader;
  std::string_view codec_name = "null";
  for (std::size_t left = in.read_block(); left > 0 && !in.failed();) {
    const std::string_view key = in.read_bytes();
    const std::string_view value = in.read_bytes();
    if (key == "avro.schema") reader.schema_json_ = value;
    if (key == "avro.codec") codec_name = value;
    if (--left == 0) left = in.read_block();
  }
  reader.sync_marker_ = in.read_fixed(sync_marker_bytes);
  if (in.failed()) return record_error("its header is damaged");
  const auto codec = parse_file_codec(codec_name);
  if (!codec) return record_error("its codec is not null, deflate, snappy or zstandard");
  reader.codec_ = *codec;
  reader.rest_ = {in.position(), file.data() + file.size()};
  return reader;
}

Result<ContainerReader::Block> ContainerReader::next() {
  Reader in(rest_);
  const auto count = static_cast<std::size_t>(in.read_long());
  const std::string_view block = in.read_bytes();
  auto records = in.read_fixed(sync_marker_bytes) == sync_marker_ ? decompressed(codec_, block) : std::nullopt;
  if (!records || count > records->size())
    return record_error("a block is damaged or exceeds " + std::to_string(max_block_bytes >> 20) + " MiB");
  rest_ = {in.position(), rest_.data() + rest_.size()};
  return Block{count, std::move(*records)};
}

}  // namespace highwater::serde::avro
