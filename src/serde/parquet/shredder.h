// Splits a row into the values of its columns, with their repetition and definition levels. Every check of a row
// happens here, before a column changes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "serde/parquet/schema.h"

namespace highwater::serde::parquet {

struct Cell {
  std::uint16_t column = 0;
  std::uint8_t repetition = 0;
  std::uint8_t definition = 0;
  std::uint32_t size = 0;  // of its value; 0 for a null
};

struct ShreddedRow {
  std::vector<Cell> cells;
  std::string values;  // of the cells in order: PLAIN without lengths, and a byte for a boolean
};

Result<ShreddedRow> shred(const FileSchema& schema, const Value& row);

}  // namespace highwater::serde::parquet
