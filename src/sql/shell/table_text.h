// Tables for a terminal. Cells are text from the server, so control characters are escaped. Nothing here prints.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"

namespace highwater::sql {

using Cells = std::vector<std::string>;

std::string cell_text(const Json& value);
// The terminal columns that the first `characters` of a UTF-8 text take.
std::size_t width_of(std::string_view text, std::size_t characters = SIZE_MAX);

// For rows that arrive over time: the first ones decide the widths. A longer cell shifts its line and loses nothing.
class TableText {
 public:
  explicit TableText(Cells header) : header_(std::move(header)) {}

  void add(Cells row) { rows_.push_back(std::move(row)); }
  std::size_t pending() const { return rows_.size(); }
  // The lines that were added since the last call, and the header the first time.
  std::string take();

 private:
  Cells header_;
  std::vector<Cells> rows_;
  std::vector<std::size_t> widths_;
};

// The latest row of each key, for drawing in place.
class LiveTable {
 public:
  LiveTable(Cells header, std::vector<std::size_t> key_columns)
      : header_(std::move(header)), key_columns_(std::move(key_columns)) {}

  void put(Cells row);
  void remove(const Cells& row);
  // At most `height` lines of less than `width` characters. If not all rows fit, it shows those that changed last.
  std::string frame(std::size_t width, std::size_t height) const;

 private:
  struct Entry {
    Cells row;
    std::uint64_t change = 0;
  };

  Cells key_of(const Cells& row) const;

  Cells header_;
  std::vector<std::size_t> key_columns_;
  std::map<Cells, Entry> rows_;
  std::map<std::uint64_t, Cells> keys_by_change_;
  std::uint64_t changes_ = 0;
};

}  // namespace highwater::sql
