#include "serde/parquet_reader/column_reader.h"

#include <fmt/core.h>
#include <zlib.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "serde/parquet_reader/page_codecs.h"
#include "serde/parquet_reader/thrift_reader.h"

namespace highwater::parquet_reader {

struct ColumnReader::PageHeader {
  static constexpr std::int64_t data = 0, dictionary = 2, data_v2 = 3;

  std::int64_t type = -1;
  std::size_t size = 0;
  std::size_t stored_size = 0;
  std::optional<std::uint32_t> crc;
  std::int64_t cells = 0;
  PageEncoding encoding = PageEncoding::plain;
  // Version 1.
  PageEncoding definition_encoding = PageEncoding::rle;
  PageEncoding repetition_encoding = PageEncoding::rle;
  // Version 2. The levels are never compressed.
  std::size_t definition_bytes = 0;
  std::size_t repetition_bytes = 0;
  bool is_compressed = true;

  void read_details(std::int64_t member, std::int64_t id, ThriftValue& value) {
    const bool is_v1 = member == 5;
    const bool is_v2 = member == 8;
    if (id == 1) cells = value.integer();
    if (id == (is_v2 ? 4 : 2)) encoding = PageEncoding{value.integer()};
    if (is_v1 && id == 3) definition_encoding = PageEncoding{value.integer()};
    if (is_v1 && id == 4) repetition_encoding = PageEncoding{value.integer()};
    if (is_v2 && id == 5) definition_bytes = static_cast<std::uint32_t>(value.integer());
    if (is_v2 && id == 6) repetition_bytes = static_cast<std::uint32_t>(value.integer());
    if (is_v2 && id == 7) is_compressed = value.boolean();
  }

  void read(Cursor& in) {
    ThriftValue(in).fields([&](std::int64_t member, ThriftValue& value) {
      if (member == 1) type = value.integer();
      if (member == 2) size = static_cast<std::size_t>(value.integer());
      if (member == 3) stored_size = static_cast<std::size_t>(value.integer());
      if (member == 4) crc = static_cast<std::uint32_t>(value.integer());
      if (member == 5 || member == 7 || member == 8)
        value.fields([&](std::int64_t id, ThriftValue& detail) { read_details(member, id, detail); });
    });
  }
};

ColumnReader::ColumnReader(const ReadRange& read, const Element& leaf, const ChunkLocation& chunk,
                           std::optional<Failure>& error)
    : read_(read),
      leaf_(leaf),
      error_(error),
      codec_(chunk.codec),
      offset_(chunk.offset),
      unread_(static_cast<std::size_t>(chunk.size)),
      cells_(chunk.cells) {
  read_levels();
}

void ColumnReader::fail(std::string reason) {
  if (!error_) error_ = Failure{fmt::format("column {}: {}", printable(leaf_.name), std::move(reason))};
  cells_ = definition_ = repetition_ = 0;
}

Result<std::string_view> ColumnReader::peek(std::size_t size) {
  constexpr std::size_t min_read = 1 << 20;
  constexpr std::size_t max_read = 32 << 20;
  while (window_.size() - consumed_ < size && unread_ > 0) {
    window_.erase(0, std::exchange(consumed_, 0));
    const std::size_t count = std::min(std::clamp(size - window_.size(), min_read, max_read), unread_);
    HW_ASSIGN(const std::string bytes, read_(offset_, count));
    window_ += bytes;
    offset_ += static_cast<std::int64_t>(count);
    unread_ -= count;
  }
  return std::string_view(window_).substr(consumed_);
}

Result<ColumnReader::PageHeader> ColumnReader::read_header() {
  // Its size is not stated, and its statistics may hold whole values.
  for (const std::size_t size : {1U << 10, 1U << 20, 64U << 20}) {
    HW_ASSIGN(const std::string_view bytes, peek(size));
    Cursor in(bytes);
    PageHeader header;
    header.read(in);
    if (in.failed()) continue;
    consumed_ += bytes.size() - in.rest().size();
    if (std::max(header.size, header.stored_size) > max_page_bytes)
      return failure(fmt::format("a page is larger than {} MiB", max_page_bytes >> 20));
    if (header.cells >= 0 &&
        header.definition_bytes + header.repetition_bytes <= std::min(header.size, header.stored_size))
      return header;
    break;
  }
  return failure("a page header is damaged or missing");
}

Result<void> ColumnReader::read_dictionary(const PageHeader& header) {
  if (std::cmp_greater(header.cells, max_dictionary_values))
    return failure(fmt::format("its dictionary has more than {} values", max_dictionary_values));
  dictionary_.clear();
  ValueDecoder plain(PageEncoding::plain, leaf_, page_, {});
  for (std::int64_t index = 0; index < header.cells && !plain.failed(); ++index) dictionary_.push_back(plain.next());
  if (plain.failed()) return failure("its dictionary is damaged");
  return {};
}

Result<void> ColumnReader::begin_data(const PageHeader& header) {
  Cursor in(page_);
  const auto levels = [&](std::uint32_t max_level, std::size_t size, PageEncoding encoding) {
    if (header.type == PageHeader::data && max_level > 0) size = in.little_endian<std::uint32_t>();
    if (max_level > 0 && encoding != PageEncoding::rle) in.fail();
    return HybridDecoder(in.take(size), static_cast<std::size_t>(std::bit_width(max_level)));
  };
  repetitions_ = levels(leaf_.repetition, header.repetition_bytes, header.repetition_encoding);
  definitions_ = levels(leaf_.definition, header.definition_bytes, header.definition_encoding);
  values_ = ValueDecoder(header.encoding, leaf_, in.rest(), dictionary_);
  if (in.failed() || values_.failed() || header.cells > cells_)
    return failure("a page is damaged, or has an encoding that is not supported");
  page_cells_ = header.cells;
  return {};
}

Result<void> ColumnReader::read_page() {
  HW_ASSIGN(const PageHeader header, read_header());
  HW_ASSIGN(std::string_view stored, peek(header.stored_size));
  if (stored.size() < header.stored_size) return failure("a page is truncated");
  stored = stored.substr(0, header.stored_size);
  consumed_ += stored.size();
  if (header.crc && *header.crc != crc32_z(0, reinterpret_cast<const Bytef*>(stored.data()), stored.size()))
    return failure("a page has a wrong checksum");
  const std::size_t levels = header.definition_bytes + header.repetition_bytes;
  page_ = stored.substr(0, levels);
  HW_TRY(decompress_page(header.is_compressed ? codec_ : 0, stored.substr(levels), header.size - levels, page_));
  if (header.type == PageHeader::dictionary) return read_dictionary(header);
  if (header.type == PageHeader::data || header.type == PageHeader::data_v2) return begin_data(header);
  return {};
}

void ColumnReader::read_levels() {
  definition_ = repetition_ = 0;
  if (error_) cells_ = 0;
  if (cells_ == 0) return;
  while (page_cells_ == 0)
    if (Result<void> page = read_page(); !page) return fail(std::move(page.error().text));
  if (leaf_.definition > 0) definition_ = definitions_.next();
  if (leaf_.repetition > 0) repetition_ = repetitions_.next();
  if (definitions_.failed() || repetitions_.failed() || definition_ > leaf_.definition ||
      repetition_ > leaf_.repetition)
    fail("its definition or repetition levels are damaged");
}

Value ColumnReader::take() {
  Value value = !at_end() && definition_ == leaf_.definition ? values_.next() : Value();
  if (at_end() || values_.failed()) {
    fail("its values are damaged, or it has fewer values than rows");
    return {};
  }
  --cells_;
  --page_cells_;
  read_levels();
  return value;
}

}  // namespace highwater::parquet_reader
