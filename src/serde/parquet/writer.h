// Writes one Parquet file, with version 1 data pages, which every reader understands. The caller stores what is
// appended to `out`, in order. Equal calls give equal bytes. A writer holds its current row group, encoded and mostly
// compressed, and the footer. Between row groups it holds no buffers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "serde/parquet/schema.h"

namespace highwater::serde::parquet {

// The values are those of parquet.thrift.
enum class Codec : std::uint8_t { uncompressed = 0, snappy = 1, gzip = 2, zstd = 6 };

struct WriterOptions {
  Codec codec = Codec::snappy;
  std::optional<int> compression_level = {};  // of gzip and zstd; brought into the codec's range
  // Each limit is checked after a row, so one row may exceed it.
  std::size_t row_group_bytes = 128 << 20;  // of buffered_bytes()
  std::size_t page_bytes = 1 << 20;         // before compression
  std::size_t page_rows = 20'000;
  std::size_t dictionary_bytes = 1 << 20;  // of a column in a row group; 0 for no dictionaries
  // Longer bounds of strings and binary values are shortened.
  std::size_t bound_bytes = 64;
  std::vector<std::pair<std::string, std::string>> metadata = {};  // the footer's keys and values
};

struct ColumnMetrics {
  const Column* column = nullptr;  // lives as long as the FileSchema
  std::int64_t bytes = 0;          // in the file
  std::int64_t values = 0;         // with nulls and NaNs
  std::int64_t nulls = 0;          // a null or empty parent counts as one
  std::int64_t nans = 0;
  // In Iceberg's single-value serialization: numbers little-endian, decimals big-endian in the fewest bytes. NaN is
  // left out, and -0.0 is less than 0.0. A shortened bound still is a bound, and UTF-8 if the column is. Nothing if
  // there is no value, no upper bound within bound_bytes, or more than one distinct UUID.
  std::optional<std::string> lower = {};
  std::optional<std::string> upper = {};
};

struct FileMetrics {
  std::int64_t rows = 0;
  std::int64_t bytes = 0;
  std::vector<std::int64_t> row_group_offsets = {};
  std::vector<ColumnMetrics> columns = {};  // in the order of FileSchema::columns()
};

class Writer {
 public:
  // Of a row's values and levels, so that a page stays below the format's 2 GiB.
  static constexpr std::size_t max_row_bytes = 256 << 20;

  // The options are shared for the same reason as the schema: their metadata may be large.
  Writer(std::shared_ptr<const FileSchema> schema, std::shared_ptr<const WriterOptions> options);
  Writer(Writer&& other) noexcept;
  Writer& operator=(Writer&& other) noexcept;
  ~Writer();

  // Appends to `out` when a row group is full. An error names the field and leaves the file as it was.
  Result<void> append(const Value& row, std::string& out);
  // Ends the row group, if it has rows, and releases its memory.
  void flush(std::string& out);
  // Appends the rest of the file. No other call may follow.
  FileMetrics finish(std::string& out);

  // These take constant time.
  std::int64_t rows() const;
  // The memory that flush() would release.
  std::size_t buffered_bytes() const;
  // The memory that only finish() releases: about 100 bytes for each column of each row group.
  std::size_t footer_bytes() const;
  // The size of the file if it ended now. Open pages count as uncompressed.
  std::int64_t estimated_file_bytes() const;

 private:
  class State;
  std::unique_ptr<State> state_;
};

// A bound of at most `max_bytes` for a value of a string or binary column. Text is cut between code points.
std::string shortened_lower_bound(const Column& column, std::string value, std::size_t max_bytes);
std::optional<std::string> shortened_upper_bound(const Column& column, std::string value, std::size_t max_bytes);

}  // namespace highwater::serde::parquet
