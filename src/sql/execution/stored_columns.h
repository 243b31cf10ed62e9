// Decodes some columns of a table from the entries of a store whose values are its rows in the internal format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/catalog/source.h"
#include "sql/formats/row.h"

namespace highwater::sql {

// Immutable, and usable by several threads at once.
class StoredColumns {
 public:
  // For all of the table's readable_columns(). `stored` are the columns of a value.
  StoredColumns(const Source& table, const Columns& stored);
  // For the store of a SharedRowStore.
  static StoredColumns of_shared_rows(const Source& table);

  // The indexes are those of readable_columns().
  StoredColumns only(std::span<const std::size_t> columns) const;
  // That of readable_columns().
  std::size_t width() const { return width_; }
  // The event's value is a streams::RawEntry. Sets only these columns of `row`, which has width().
  streams::Result<void> read(const streams::Event& event, Row& row) const;
  // After read(): replaces the values that have failed by NULL, and returns the cause of one with its place.
  std::string take_failure(const streams::Event& event, std::string_view topic, Row& row) const;

 private:
  enum class Part : std::uint8_t { key, timestamp, window_start, window_end };
  struct OtherColumn {
    std::size_t place = 0;
    Part part = Part::key;
    std::size_t key_index = 0;
  };

  StoredColumns() = default;

  std::size_t width_ = 0;
  std::size_t shared_width_ = 0;           // the columns of a shared row; 0 for other stores
  std::vector<std::size_t> value_places_;  // see decode_internal_columns()
  std::vector<OtherColumn> others_;
};

}  // namespace highwater::sql
