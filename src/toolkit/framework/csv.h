// The CSV reader and writer of the tools (RFC 4180). The reader also accepts what spreadsheets and editors save: a byte
// order mark, any line ending, semicolons, tabs or bars, a "sep=" line, blank rows, and blanks around fields.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "toolkit/framework/refusal.h"

namespace highwater::tools {

inline constexpr std::size_t csv_field_bytes_max = 32'767;  // the longest string of Kafka's protocol

struct CsvRow {
  std::size_t line = 0;             // where the row starts, from 1
  std::vector<std::string> fields;  // without empty fields at the end; at least one
};

// Whether a row can be the first of the caller's table.
using CsvRowTest = bool (*)(const CsvRow& row);

// Without a "sep=" line, the separator is the one with which the earliest row passes `is_first`, and else the comma. So
// the cells of later rows have no say in it. `path` is for error messages.
Outcome<std::vector<CsvRow>> parse_csv(std::string_view bytes, std::string_view path, CsvRowTest is_first,
                                       std::size_t field_bytes_max = csv_field_bytes_max);
std::unexpected<Refusal> csv_error(std::string_view path, std::size_t line, std::string_view cause);

// One comma-separated row with its line ending.
std::string csv_line(const std::vector<std::string>& fields);

}  // namespace highwater::tools
