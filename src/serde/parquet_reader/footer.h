// What a reader needs of a Parquet file's footer (FileMetaData in parquet.thrift).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"

namespace highwater::parquet_reader {

// In the order of parquet.thrift, after `group`.
enum class StoredType : std::uint8_t { group, boolean, int32, int64, int96, float32, float64, byte_array, fixed };

// A node of the schema as the file states it: lists and maps are groups around a repeated node.
struct Element {
  std::string name;
  std::optional<std::int64_t> field_id;
  StoredType type = StoredType::group;
  std::size_t width = 0;  // bytes of a value; 0 for a boolean and a byte array
  bool is_optional = false;
  bool is_repeated = false;

  bool is_unsigned = false;
  bool is_date = false;
  std::int64_t units_per_second = 0;  // of a time or timestamp
  std::optional<std::int64_t> scale;  // of a decimal

  // The levels of a value in which this node is present, and of its further repetitions.
  std::uint32_t definition = 0;
  std::uint32_t repetition = 0;
  // Its leaves are the columns first_column to end_column - 1. There is at least one.
  std::size_t first_column = 0;
  std::size_t end_column = 0;
  std::vector<Element> children;
};

// It lies within the file.
struct ChunkLocation {
  std::int64_t offset = 0;
  std::int64_t size = 0;
  std::int64_t cells = 0;  // values and nulls
  std::int64_t codec = 0;
};

struct RowGroupLocation {
  std::int64_t rows = 0;
  std::vector<ChunkLocation> chunks;  // one for each column
};

struct Footer {
  static constexpr std::size_t max_bytes = 64 << 20;
  static constexpr std::size_t max_elements = 100'000;
  static constexpr std::size_t max_depth = 200;

  Element root;
  std::vector<RowGroupLocation> row_groups;

  static Result<Footer> parse(std::string_view bytes, std::int64_t file_size);
};

}  // namespace highwater::parquet_reader
