// The structs of parquet.thrift: page headers, row groups and the footer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "serde/parquet/statistics.h"

namespace highwater::serde::parquet {

enum class PageContent : std::uint8_t { dictionary, indexes, plain };

struct PageHeader {
  PageContent content = PageContent::plain;
  std::size_t values = 0;  // with nulls
  std::size_t uncompressed_bytes = 0;
  std::size_t stored_bytes = 0;
  std::uint32_t crc = 0;  // of the stored bytes
};

// Sizes include the page headers.
struct ChunkSummary {
  Statistics statistics;
  std::int64_t uncompressed_bytes = 0;
  std::int64_t stored_bytes = 0;
  std::int64_t dictionary_bytes = 0;  // stored; 0 without a dictionary page
  std::int64_t indexed_pages = 0;
  std::int64_t plain_pages = 0;
};

struct RowGroupSummary {
  std::int64_t offset = 0;  // the chunks follow each other from here
  std::int64_t rows = 0;
  std::span<const ChunkSummary> chunks;
};

void append_page_header(std::string& out, const PageHeader& header);
void append_row_group(std::string& out, const FileSchema& schema, const WriterOptions& options,
                      const RowGroupSummary& group);
// FileMetaData. `row_groups` is the output of append_row_group() for each of `file.row_group_offsets`.
void append_file_metadata(std::string& out, const FileSchema& schema, const WriterOptions& options,
                          const FileMetrics& file, std::string_view row_groups);

}  // namespace highwater::serde::parquet
