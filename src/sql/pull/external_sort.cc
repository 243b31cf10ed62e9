#include "sql/pull/external_sort.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

using SpilledSize = std::uint32_t;  // precedes each row

}  // namespace

SqlResult<void> ExternalSort::add(RowView row) {
  width_ = row.size();
  rows_.add(row);
  return rows_.bytes() < run_bytes_ ? SqlResult<void>() : write_run();
}

SqlResult<void> ExternalSort::write_run() {
  if (runs_.size() == max_sorted_runs)
    return invalid(fmt::format("The rows to sort exceed {} MiB. Select fewer with LIMIT or WHERE.",
                               max_sorted_runs * run_bytes_ >> 20));
  if (!file_) {
    HW_ASSIGN(file_, open_());
  }
  Run& run = runs_.emplace_back(Run{.offset = file_bytes_});
  const std::vector<Row> rows = rows_.take();
  std::string bytes;
  for (const Row& row : rows) {
    const std::size_t start = bytes.size();
    encode_internal(row, bytes.append(sizeof(SpilledSize), '\0'));
    const auto size = static_cast<SpilledSize>(bytes.size() - start - sizeof(SpilledSize));
    std::memcpy(&bytes[start], &size, sizeof size);
    if (bytes.size() < buffer_bytes() && &row != &rows.back()) continue;
    HW_TRY(file_->append(bytes));
    file_bytes_ += bytes.size();
    bytes.clear();
  }
  run.end = file_bytes_;
  return {};
}

SqlResult<std::string_view> ExternalSort::take(Run& run, std::size_t size) {
  if (const std::size_t kept = run.buffer.size() - run.position; kept < size) {
    const std::uint64_t more = std::min<std::uint64_t>(std::max(size - kept, buffer_bytes()), run.end - run.offset);
    if (kept + more < size) return unavailable("A temporary sort file is corrupt.");
    run.buffer.erase(0, std::exchange(run.position, 0)).resize(kept + more);
    HW_TRY(file_->read(run.offset, std::span(run.buffer).subspan(kept)));
    run.offset += more;
  }
  run.position += size;
  return std::string_view(run.buffer).substr(run.position - size, size);
}

SqlResult<bool> ExternalSort::advance(Run& run) {
  if (run.offset == run.end && run.position == run.buffer.size()) return false;
  SpilledSize size = 0;
  HW_ASSIGN(const std::string_view header, take(run, sizeof size));
  std::memcpy(&size, header.data(), sizeof size);
  HW_ASSIGN(const std::string_view bytes, take(run, size));
  if (!decode_internal(bytes, width_, run.row)) return unavailable("A temporary sort file is corrupt.");
  return true;
}

SqlResult<void> ExternalSort::visit_all(const std::function<bool(RowView)>& visit) {
  if (runs_.empty()) {
    for (const Row& row : rows_.take())
      if (!visit(row)) break;
    return {};
  }
  if (rows_.bytes() > 0) HW_TRY(write_run());
  std::vector<Run> runs = std::exchange(runs_, {});
  std::vector<Run*> heap;  // with the first row on top
  for (Run& run : runs) {
    HW_TRY(advance(run));
    heap.push_back(&run);
  }
  const auto follows = [this](const Run* a, const Run* b) { return row_precedes(keys_, b->row, a->row); };
  std::ranges::make_heap(heap, follows);
  while (!heap.empty() && visit(heap.front()->row)) {
    std::ranges::pop_heap(heap, follows);
    HW_ASSIGN(const bool has_more, advance(*heap.back()));
    if (has_more) {
      std::ranges::push_heap(heap, follows);
    } else {
      heap.pop_back();
    }
  }
  return {};
}

}  // namespace highwater::sql
