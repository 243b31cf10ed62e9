// Reads the rows that a table has now.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "connect/connectors/iceberg/scan/table_files.h"
#include "connect/connectors/iceberg/sink/catalog.h"
#include "connect/connectors/iceberg/table/schema.h"

namespace highwater::connect::iceberg {

// The scan knows only one kind of error, so the real one is kept.
class ScannedFiles final : public iceberg_scan::TableFiles {
 public:
  explicit ScannedFiles(CatalogTable& table) : table_(table) {}

  template <class T>
  Result<T> noted(TaskResult<T> result) {
    if (!result) error_ = result.error();
    return or_failure(std::move(result));
  }
  Result<std::string> read(const std::string& location) override { return noted(table_.read_file(location)); }
  Result<std::string> read_range(const std::string& location, std::int64_t offset, std::size_t size) override {
    return noted(table_.read_range(location, offset, size));
  }
  std::unexpected<TaskError> error_or(std::string text) const {
    return error_ ? std::unexpected(*error_) : fatal(std::move(text));
  }

 private:
  CatalogTable& table_;
  std::optional<TaskError> error_;
};

// Files are skipped if their bounds exclude all these values of a column.
struct WantedValues {
  Field column;
  std::set<Value> values;
  // Nothing is visited if the remaining data files have more rows, or the table more equality deletes.
  std::int64_t max_rows = INT64_MAX;
  std::int64_t max_deletes = INT64_MAX;
};

// Visits at least the wanted rows; what it says of others is unreliable. Each is a row of `schema`, in which only the
// given top-level columns have values. The error is retriable if the table has changed one of them. Returns the
// snapshot that it has read, if any. `on_file` gets the manifest of each data file before its rows.
TaskResult<std::optional<std::int64_t>> read_stored_rows(CatalogTable& table, const std::string& branch,
                                                         const TableSchema& schema,
                                                         std::span<const std::size_t> columns,
                                                         const WantedValues& wanted,
                                                         const std::function<void(const Value&)>& visit,
                                                         const std::function<void(const std::string&)>& on_file = {});

}  // namespace highwater::connect::iceberg
