// Reads a file of records: an export, or what a person or another program wrote. See docs/dev/formats/record-export.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/result.h"

namespace highwater::decoding {

inline constexpr std::size_t import_records_max = 1'000'000;

enum class ImportFormat : std::uint8_t { jsonl, csv, lines };

struct ImportedField {
  enum class Kind : std::uint8_t {
    bytes,         // written as they are
    text,          // encoded with the topic's schema, if it has one
    needs_schema,  // JSON that was decoded by a schema
  };

  Kind kind = Kind::bytes;
  std::string content;
  bool is_nested = false;             // it was a JSON value other than a string
  std::string decoded_checksum = {};  // with bytes that a schema had decoded: text_checksum() of the result
};

struct ImportedRecord {
  std::size_t line = 0;
  bool has_offset = false;  // as in an export
  std::optional<std::int32_t> partition;
  std::optional<std::int64_t> timestamp;
  std::optional<ImportedField> key;
  std::optional<ImportedField> value;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;
};

// One line of JSON Lines. `other_format` is the advice for a line that is no record. An error has no final period.
Result<ImportedRecord> read_json_record(std::string_view line, std::string_view other_format);

// Whether a timestamp that a person wrote is in the years 1970 to 1973 as milliseconds.
bool has_time_in_seconds(const ImportedRecord& record);

// An estimate of the memory for read_records().
std::size_t import_memory_bytes(std::string_view file, ImportFormat format);

// All records or none. An error names the line.
Result<std::vector<ImportedRecord>> read_records(std::string_view file, ImportFormat format);

}  // namespace highwater::decoding
