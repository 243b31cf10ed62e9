// Reads the rows of a row event. One reader serves any number of events, and allocates only for compressed data and
// for a wider table than before.
#pragma once

#include <cstddef>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "connect/connectors/mysql/binlog/cell.h"
#include "connect/connectors/mysql/binlog/event.h"

namespace highwater::connect::mysql_binlog {

class RowReader {
 public:
  // The limit is for the decompressed bytes of an event, and for those of one row's compressed columns.
  explicit RowReader(std::size_t max_bytes = std::size_t{1} << 30) : max_bytes_(max_bytes) {}

  // The event's bytes and its table map must stay valid while its rows are read.
  Result<void> start(const Rows& rows) { return start(rows, rows.table->columns); }
  // With a copy of the table map's columns; see ColumnFormat::scale.
  Result<void> start(const Rows& rows, std::span<const ColumnFormat> columns);

  // False after the last row.
  Result<bool> next();
  // One cell for each column of the table map, valid until the next call. before() is empty for an insert, and after()
  // for a delete.
  std::span<const Cell> before() const { return before_; }
  std::span<const Cell> after() const { return after_; }
  // An update has not changed the columns that after() lacks, so this gives them the values of before().
  void fill_after();

 private:
  struct Image {
    std::string_view columns;
    std::size_t count = 0;  // of the bits in `columns`
  };
  Result<void> read_image(const Image& image, std::string_view partial_columns, std::vector<Cell>& cells);
  Result<void> finish_cell(std::size_t column, Cell& cell);
  Result<std::string_view> read_partial_columns();
  std::unexpected<Failure> damaged(std::string_view problem) const;

  std::size_t max_bytes_;
  Rows rows_;
  Image before_image_;
  Image after_image_;
  std::span<const ColumnFormat> columns_;
  std::string_view rest_;
  std::vector<Cell> before_;
  std::vector<Cell> after_;
  std::string inflated_event_;
  std::deque<std::string> inflated_cells_;
  std::size_t inflated_cell_bytes_ = 0;
};

}  // namespace highwater::connect::mysql_binlog
