#include "connect/connectors/mysql/binlog/row_reader.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "connect/connectors/mysql/binlog/cell_reader.h"
#include "connect/connectors/mysql/binlog/compression.h"
#include "connect/connectors/mysql/binlog/cursor.h"

namespace highwater::connect::mysql_binlog {

std::unexpected<Failure> RowReader::damaged(std::string_view problem) const {
  return failure(fmt::format("a row of {}.{} in the binlog cannot be read: {}", printable(rows_.table->database),
                             printable(rows_.table->table), problem));
}

Result<void> RowReader::start(const Rows& rows, std::span<const ColumnFormat> columns) {
  rows_ = rows;
  columns_ = columns;
  rest_ = {};
  if (!rows.table->problem.empty()) return damaged(rows.table->problem);
  const auto image_of = [&](std::string_view bitmap, std::vector<Cell>& cells) {
    Image image{bitmap};
    cells.resize(bitmap.empty() ? 0 : columns.size());
    for (std::size_t column = 0; column < cells.size(); ++column) image.count += bit_at(bitmap, column) ? 1 : 0;
    return image;
  };
  before_image_ = image_of(rows.before_columns, before_);
  after_image_ = image_of(rows.after_columns, after_);
  // Such rows would take no bytes.
  if (before_image_.count + after_image_.count == 0) return damaged("it has no columns");
  reset_buffer(inflated_event_);
  if (rows.is_compressed)
    if (const auto done = inflate_into(inflated_event_, rows.images, max_bytes_); !done)
      return damaged(done.error().text);
  rest_ = rows.is_compressed ? inflated_event_ : rows.images;
  return {};
}

Result<bool> RowReader::next() {
  if (!inflated_cells_.empty()) inflated_cells_.clear();
  inflated_cell_bytes_ = 0;
  if (rest_.empty()) return false;
  if (!before_.empty()) HW_TRY(read_image(before_image_, {}, before_));
  if (after_.empty()) return true;
  std::string_view partial_columns;
  if (rows_.has_partial_json) {
    HW_ASSIGN(partial_columns, read_partial_columns());
  }
  HW_TRY(read_image(after_image_, partial_columns, after_));
  return true;
}

void RowReader::fill_after() {
  if (after_image_.count == after_.size() || before_.empty()) return;
  for (std::size_t column = 0; column < after_.size(); ++column)
    if (std::holds_alternative<Absent>(after_[column])) after_[column] = before_[column];
}

// One bit for each JSON column of the table, whether or not the image has it.
Result<std::string_view> RowReader::read_partial_columns() {
  Cursor in(rest_);
  const std::uint64_t options = in.packed();
  const auto count = static_cast<std::size_t>(std::ranges::count(columns_, ColumnType::json, &ColumnFormat::type));
  const std::string_view bitmap = in.take(options == 0 ? 0 : bitmap_bytes(count));
  if (in.failed() || options > 1) return damaged("its value options are unknown");
  rest_ = in.rest();
  return bitmap;
}

Result<void> RowReader::read_image(const Image& image, std::string_view partial_columns, std::vector<Cell>& cells) {
  Cursor in(rest_);
  const std::string_view nulls = in.take(bitmap_bytes(image.count));
  if (in.failed()) return damaged("it is truncated");
  for (std::size_t column = 0, present = 0, documents = 0; column < columns_.size(); ++column) {
    const ColumnType type = columns_[column].type;
    const bool is_partial =
        type == ColumnType::json && !partial_columns.empty() && bit_at(partial_columns, documents++);
    if (!bit_at(image.columns, column)) {
      cells[column] = Absent{};
    } else if (bit_at(nulls, present++)) {
      cells[column] = Null{};
    } else {
      cells[column] = read_cell(in, columns_[column]);
      if (in.failed()) return damaged(fmt::format("column {} has no valid value", column + 1));
      if (is_partial || type == ColumnType::compressed_blob || type == ColumnType::compressed_varchar)
        HW_TRY(finish_cell(column, cells[column]));
    }
  }
  rest_ = in.rest();
  return {};
}

Result<void> RowReader::finish_cell(std::size_t column, Cell& cell) {
  if (auto* const json = std::get_if<BinaryJson>(&cell)) {
    const auto* const old = std::get_if<BinaryJson>(&before_[column]);
    if (old == nullptr)
      return damaged(
          fmt::format("column {} has a partial JSON update, but not its old value. Set "
                      "binlog_row_image=FULL or clear binlog_row_value_options",
                      column + 1));
    *json = {old->binary, json->binary};
    return {};
  }
  std::string_view& bytes = std::get<String>(cell).bytes;
  if (bytes.empty()) return {};
  if (bytes[0] == 0) {  // too short to compress
    bytes.remove_prefix(1);
    return {};
  }
  std::string& inflated = inflated_cells_.emplace_back();
  if (const auto done = inflate_into(inflated, bytes, max_bytes_ - inflated_cell_bytes_); !done)
    return damaged(fmt::format("column {}: {}", column + 1, done.error().text));
  inflated_cell_bytes_ += inflated.size();
  bytes = inflated;
  return {};
}

}  // namespace highwater::connect::mysql_binlog
