#include "connect/connectors/mysql/binlog/compression.h"

#include <fmt/core.h>
#include <zlib.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/binlog/cursor.h"
#include "connect/connectors/mysql/binlog/event.h"

namespace highwater::connect::mysql_binlog {
namespace {

constexpr std::size_t growth_step = std::size_t{256} << 10;
constexpr std::size_t max_kept_bytes = std::size_t{4} << 20;

std::unexpected<Failure> too_large(std::uint64_t size, std::size_t limit) {
  return failure(fmt::format("compressed data expands to {} bytes, and the limit is {}", size, limit));
}

}  // namespace

void reset_buffer(std::string& buffer) {
  buffer.clear();
  if (buffer.capacity() > max_kept_bytes) buffer.shrink_to_fit();
}

Result<void> inflate_into(std::string& out, std::string_view compressed, std::size_t max_bytes) {
  constexpr unsigned zlib_method = 8;
  constexpr unsigned lacks_wrapper = 8;
  Cursor in(compressed);
  const unsigned header = in.u8();
  const std::uint64_t size = in.big(header & 7U);
  if (in.failed() || header >> 4U != zlib_method) return failure("the compression method is unknown");
  if (size > max_bytes) return too_large(size, max_bytes);
  z_stream stream{};
  if (inflateInit2(&stream, (header & lacks_wrapper) != 0 ? -MAX_WBITS : MAX_WBITS) != Z_OK)
    return failure("zlib is out of memory");
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(in.rest().data()));
  stream.avail_in = static_cast<uInt>(in.rest().size());
  reset_buffer(out);
  int state = Z_OK;
  while (state == Z_OK && stream.total_out <= size) {
    // One byte more shows data beyond the stated size.
    out.resize(std::min<std::size_t>(size + 1, stream.total_out + growth_step));
    stream.next_out = reinterpret_cast<Bytef*>(out.data() + stream.total_out);
    stream.avail_out = static_cast<uInt>(out.size() - stream.total_out);
    state = inflate(&stream, Z_NO_FLUSH);
  }
  out.resize(stream.total_out);
  inflateEnd(&stream);
  if (state != Z_STREAM_END || out.size() != size) return failure("compressed data is damaged");
  return {};
}

Result<void> PayloadReader::start(std::string_view body) {
  constexpr std::uint64_t method_field = 2;
  constexpr std::uint64_t zstd = 0;
  constexpr std::uint64_t uncompressed = 255;
  Cursor in(body);
  std::uint64_t method = uncompressed;
  while (const std::uint64_t field = in.packed()) {
    Cursor value(in.packed_text());
    if (field == method_field) method = value.packed();
  }
  if (in.failed() || in.empty()) return failure("the compressed transaction is damaged");
  if (method != zstd && method != uncompressed)
    return failure(fmt::format("the transaction has the unknown compression method {}", method));
  rest_ = in.rest();
  is_compressed_ = method == zstd;
  if (is_compressed_ && !context_) context_.reset(ZSTD_createDCtx());
  if (is_compressed_ && !context_) return failure("zstd is out of memory");
  return {};
}

Result<void> PayloadReader::fill(std::size_t size) {
  if (!is_compressed_) {
    const std::string_view part = rest_.substr(0, size - event_.size());
    event_ += part;
    rest_.remove_prefix(part.size());
    return {};
  }
  while (event_.size() < size && (is_in_frame_ || !rest_.empty())) {
    const std::size_t filled = event_.size();
    event_.resize(std::min(size, filled + growth_step));
    ZSTD_inBuffer input{rest_.data(), rest_.size(), 0};
    ZSTD_outBuffer output{event_.data(), event_.size(), filled};
    const std::size_t state = ZSTD_decompressStream(context_.get(), &output, &input);
    if (ZSTD_isError(state) != 0)
      return failure(fmt::format("the compressed transaction is damaged: {}", ZSTD_getErrorName(state)));
    event_.resize(output.pos);
    // MySQL flushes its frame but need not end it.
    is_in_frame_ = state != 0 && (output.pos > filled || input.pos > 0);
    rest_.remove_prefix(input.pos);
  }
  return {};
}

Result<std::string_view> PayloadReader::next() {
  constexpr std::size_t size_field = 9;
  const auto cut_short = [] { return failure("the compressed transaction ends within an event"); };
  reset_buffer(event_);
  HW_TRY(fill(Header::bytes));
  if (event_.empty()) {
    if (context_ && ZSTD_sizeof_DCtx(context_.get()) > max_kept_bytes) context_.reset();
    if (context_) ZSTD_DCtx_reset(context_.get(), ZSTD_reset_session_only);
    return {};
  }
  if (event_.size() < Header::bytes) return cut_short();
  const std::uint32_t size = Cursor(std::string_view(event_).substr(size_field)).u32();
  if (size > max_event_bytes_) return too_large(size, max_event_bytes_);
  if (size > Header::bytes) HW_TRY(fill(size));
  if (event_.size() != size) return cut_short();
  return event_;
}

}  // namespace highwater::connect::mysql_binlog
