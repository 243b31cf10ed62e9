// Notices that a table was emptied and filled again, or restored, so that new rows lie below the offset. A table keeps
// no identity across a rebuild, and the same one in a copy of the server's files, so the contents of the first and of
// the last row stand for it. No I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace highwater::connect::jdbc_source {

struct RowSamples {
  static constexpr std::size_t max_columns = 8;
  // Hashes of a column's name and type, and of its value.
  using Row = std::map<std::uint32_t, std::uint32_t>;

  std::int64_t table_id = 0;         // InnoDB's, which TRUNCATE and a rebuild change; 0 without the PROCESS privilege
  std::map<std::int64_t, Row> rows;  // by id

  // Empty for any text that to_text() does not give.
  static RowSamples from_text(std::string_view text);
  std::string to_text() const;
  // Each row of a query's result has an id, and then a hash for each of the columns.
  static RowSamples from_rows(const auto& result, const auto& columns) {
    RowSamples samples;
    for (int row = 0; row < result.size(); ++row) {
      Row& sample = samples.rows[result.integer(row, 0)];
      for (int index = 1; const std::uint32_t column : columns)
        sample[column] = static_cast<std::uint32_t>(result.integer(row, index++));
    }
    return samples;
  }

  // Whether `now`, which has the rows with these ids if they exist, differs in one of them.
  bool differs_from(const RowSamples& now) const;
  // Why `now`, which also has the current first and last row, is not the same table. `first_id` is the highest id
  // that a new table may begin with.
  std::optional<std::string> evidence_of_refill(const RowSamples& now, std::int64_t first_id) const;
  // The same after the server has started again, perhaps with older files.
  std::optional<std::string> evidence_of_restore(const RowSamples& now) const;
  // The same where the writers choose the ids. `now` also has the last row up to the offset.
  std::optional<std::string> evidence_of_low_ids(const RowSamples& now, std::int64_t offset) const;

  bool operator==(const RowSamples&) const = default;
};

}  // namespace highwater::connect::jdbc_source
