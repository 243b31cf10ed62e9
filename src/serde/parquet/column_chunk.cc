#include "serde/parquet/column_chunk.h"

#include <zlib.h>

#include <algorithm>
#include <bit>
#include <utility>

namespace highwater::serde::parquet {
namespace {

// With Writer::max_row_bytes, this keeps the sizes of a page within 31 bits whatever the options say.
constexpr std::size_t max_page_bytes = 256 << 20;

void append_levels(std::string& page, const std::vector<std::uint8_t>& levels, std::uint8_t max_level) {
  if (max_level == 0) return;
  std::string runs;
  append_hybrid(runs, levels, std::bit_width(max_level));
  append_plain(page, runs, 0);
}

}  // namespace

ColumnChunk::ColumnChunk(const Column& column, const WriterOptions& options)
    : column_(column),
      options_(options),
      dictionary_(column.width),
      uses_dictionary_(options.dictionary_bytes > 0 && column.type != PhysicalType::boolean) {}

void ColumnChunk::add(const Cell& cell, std::string_view value) {
  Statistics& statistics = summary_.statistics;
  ++statistics.values;
  ++page_cells_;
  if (column_.max_repetition > 0) repetitions_.push_back(cell.repetition);
  if (column_.max_definition > 0) definitions_.push_back(cell.definition);
  if (cell.definition < column_.max_definition) {
    ++statistics.nulls;
    return;
  }
  bool is_new = true;
  if (uses_dictionary_) {
    const std::size_t known = dictionary_.size();
    is_new = indexes_.emplace_back(dictionary_.insert(value)) == known;
  } else {
    append_plain(plain_, value, column_.width);
  }
  if (is_nan(column_, value)) {
    ++statistics.nans;
  } else if (is_new) {
    statistics.widen(column_, value, options_.bound_bytes);
  }
}

void ColumnChunk::end_row() {
  ++page_rows_;
  if (uses_dictionary_ && dictionary_.plain().size() >= std::min(options_.dictionary_bytes, max_page_bytes))
    end_dictionary();
  if (page_rows_ >= options_.page_rows || open_page_bytes() >= std::min(options_.page_bytes, max_page_bytes))
    end_page();
}

int ColumnChunk::index_bits() const {
  return static_cast<int>(std::bit_width(std::max<std::size_t>(dictionary_.size(), 2) - 1));
}

std::size_t ColumnChunk::open_page_bytes() const {
  return repetitions_.size() + definitions_.size() + indexes_.size() * sizeof(std::uint32_t) + plain_.size();
}

void ColumnChunk::end_page() {
  page_rows_ = 0;
  if (page_cells_ == 0) return;
  std::string page;
  append_levels(page, repetitions_, column_.max_repetition);
  append_levels(page, definitions_, column_.max_definition);
  const bool has_indexes = uses_dictionary_ && dictionary_.size() > 0;
  if (has_indexes) {
    page += static_cast<char>(index_bits());
    append_hybrid(page, indexes_, index_bits());
  } else if (column_.type == PhysicalType::boolean) {
    append_booleans(page, plain_);
  } else {
    page += plain_;
  }
  ++(has_indexes ? summary_.indexed_pages : summary_.plain_pages);
  const PageHeader header{.content = has_indexes ? PageContent::indexes : PageContent::plain, .values = page_cells_};
  pages_.push_back(encode_page(header, std::move(page)));
  repetitions_.clear();
  definitions_.clear();
  indexes_.clear();
  plain_.clear();
  page_cells_ = 0;
}

// A dictionary that only the open page uses is dropped unless it saves space.
void ColumnChunk::end_dictionary() {
  const std::size_t indexed_bytes =
      dictionary_.plain().size() + indexes_.size() * static_cast<std::size_t>(index_bits()) / 8;
  std::size_t plain_bytes = column_.width == 0 ? indexes_.size() * sizeof(std::uint32_t) : 0;
  for (const std::uint32_t index : indexes_) plain_bytes += dictionary_.at(index).size();
  if (summary_.indexed_pages == 0 && plain_bytes <= indexed_bytes) {
    for (const std::uint32_t index : indexes_) append_plain(plain_, dictionary_.at(index), column_.width);
  } else {
    end_page();
    dictionary_page_ =
        encode_page({.content = PageContent::dictionary, .values = dictionary_.size()}, dictionary_.plain());
  }
  uses_dictionary_ = false;
  indexes_ = std::vector<std::uint32_t>();
  // Assigning an empty string would keep the memory.
  const Dictionary released = std::exchange(dictionary_, Dictionary(column_.width));
}

std::string ColumnChunk::encode_page(PageHeader header, std::string content) {
  header.uncompressed_bytes = content.size();
  const std::string stored = compress_page(std::move(content), options_.codec, options_.compression_level);
  header.stored_bytes = stored.size();
  header.crc = static_cast<std::uint32_t>(crc32_z(0, reinterpret_cast<const Bytef*>(stored.data()), stored.size()));
  std::string page;
  append_page_header(page, header);
  summary_.uncompressed_bytes += static_cast<std::int64_t>(page.size() + header.uncompressed_bytes);
  page += stored;
  summary_.stored_bytes += static_cast<std::int64_t>(page.size());
  return page;
}

ChunkSummary ColumnChunk::finish(std::string& out) {
  if (uses_dictionary_) end_dictionary();
  end_page();
  summary_.dictionary_bytes = static_cast<std::int64_t>(dictionary_page_.size());
  out += dictionary_page_;
  for (const std::string& page : std::exchange(pages_, {})) out += page;
  return std::move(summary_);
}

std::size_t ColumnChunk::memory_bytes() const {
  return sizeof(*this) + dictionary_.memory_bytes() + static_cast<std::size_t>(summary_.stored_bytes) +
         pages_.capacity() * sizeof(std::string) + repetitions_.capacity() + definitions_.capacity() +
         indexes_.capacity() * sizeof(std::uint32_t) + plain_.capacity() + summary_.statistics.min.capacity() +
         summary_.statistics.max.capacity();
}

std::size_t ColumnChunk::estimated_file_bytes() const {
  return static_cast<std::size_t>(summary_.stored_bytes) + dictionary_.plain().size() + plain_.size() +
         (indexes_.size() * static_cast<std::size_t>(index_bits()) + repetitions_.size() + definitions_.size()) / 8;
}

}  // namespace highwater::serde::parquet
