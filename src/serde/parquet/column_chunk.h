// The pages of one column in one row group. Values go into a dictionary until that is full, and are PLAIN from then on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "serde/parquet/encodings.h"
#include "serde/parquet/metadata.h"
#include "serde/parquet/shredder.h"

namespace highwater::serde::parquet {

class ColumnChunk {
 public:
  // Both must outlive the chunk.
  ColumnChunk(const Column& column, const WriterOptions& options);

  void add(const Cell& cell, std::string_view value);
  // Pages end only between rows.
  void end_row();
  // Appends the chunk. No other call may follow.
  ChunkSummary finish(std::string& out);

  std::size_t memory_bytes() const;
  std::size_t estimated_file_bytes() const;

 private:
  int index_bits() const;
  std::size_t open_page_bytes() const;
  void end_page();
  void end_dictionary();
  std::string encode_page(PageHeader header, std::string content);

  const Column& column_;
  const WriterOptions& options_;
  Dictionary dictionary_;
  bool uses_dictionary_;
  std::string dictionary_page_;  // once the dictionary has ended, if a page refers to it
  std::vector<std::string> pages_;
  ChunkSummary summary_;  // its sizes are those of dictionary_page_ and pages_

  // The open page. It has indexes_ while uses_dictionary_, and otherwise plain_.
  std::vector<std::uint8_t> repetitions_;
  std::vector<std::uint8_t> definitions_;
  std::vector<std::uint32_t> indexes_;
  std::string plain_;
  std::size_t page_cells_ = 0;
  std::size_t page_rows_ = 0;
};

}  // namespace highwater::serde::parquet
