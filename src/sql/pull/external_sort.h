// Sorts more rows than fit into memory: its owner writes them to a file as sorted runs, and reading merges those.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/pull/sorted_rows.h"

namespace highwater::sql {

// Its content ends with the object.
class SpillFile {
 public:
  virtual ~SpillFile() = default;
  virtual SqlResult<void> append(std::string_view bytes) = 0;
  // Fills `out` with bytes that were appended.
  virtual SqlResult<void> read(std::uint64_t offset, std::span<char> out) = 0;
};
using SpillFilePtr = std::unique_ptr<SpillFile>;
using SpillOpener = std::function<SqlResult<SpillFilePtr>()>;

// A merge holds one buffer and one row of each.
inline constexpr std::size_t max_sorted_runs = 512;

class ExternalSort {
 public:
  // The keys must outlive the object. Rows that take `run_bytes` of memory become a run.
  ExternalSort(std::span<const SortKey> keys, std::optional<std::int64_t> limit, std::size_t run_bytes,
               SpillOpener open)
      : keys_(keys), rows_(keys, limit), run_bytes_(run_bytes), open_(std::move(open)) {}

  SqlResult<void> add(RowView row);
  // In memory, also during visit_all().
  std::size_t bytes() const { return rows_.bytes() + runs_.size() * buffer_bytes(); }
  // In order, until `visit` returns false. It may go on beyond the limit. Leaves no rows.
  SqlResult<void> visit_all(const std::function<bool(RowView)>& visit);

 private:
  struct Run {
    std::uint64_t offset = 0;  // of the bytes that are not in `buffer` yet
    std::uint64_t end = 0;
    std::string buffer;
    std::size_t position = 0;  // in `buffer`
    Row row;
  };

  std::size_t buffer_bytes() const { return run_bytes_ / max_sorted_runs; }
  SqlResult<void> write_run();
  SqlResult<std::string_view> take(Run& run, std::size_t size);
  // Returns false at the run's end.
  SqlResult<bool> advance(Run& run);

  std::span<const SortKey> keys_;
  SortedRows rows_;
  std::size_t run_bytes_;
  SpillOpener open_;
  SpillFilePtr file_;
  std::uint64_t file_bytes_ = 0;
  std::size_t width_ = 0;
  std::vector<Run> runs_;
};

}  // namespace highwater::sql
