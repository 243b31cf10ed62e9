#include "serde/parquet/writer.h"

#include <string_view>

#include "common/foundation/base/try.h"
#include "serde/parquet/column_chunk.h"

namespace highwater::serde::parquet {
namespace {

constexpr std::string_view magic = "PAR1";

struct ColumnTotals {
  Statistics statistics;
  std::int64_t bytes = 0;
};

}  // namespace

class Writer::State {
 public:
  std::shared_ptr<const FileSchema> schema;
  std::shared_ptr<const WriterOptions> options;

  // The open row group. It has a chunk for each column, or no rows and no chunks.
  std::vector<ColumnChunk> chunks;
  std::int64_t open_rows = 0;
  std::size_t open_memory_bytes = 0;
  std::size_t open_file_bytes = 0;

  // What has been appended to the caller's output.
  FileMetrics file;  // without columns
  std::vector<ColumnTotals> totals;
  std::string row_groups;  // their part of the footer

  void begin_file(std::string& out) {
    if (file.bytes > 0) return;
    out += magic;
    file.bytes = magic.size();
    totals.resize(schema->columns().size());
  }
};

Writer::Writer(std::shared_ptr<const FileSchema> schema, std::shared_ptr<const WriterOptions> options)
    : state_(std::make_unique<State>(std::move(schema), std::move(options))) {}
Writer::Writer(Writer&& other) noexcept = default;
Writer& Writer::operator=(Writer&& other) noexcept = default;
Writer::~Writer() = default;

Result<void> Writer::append(const Value& row, std::string& out) {
  State& state = *state_;
  HW_ASSIGN(const ShreddedRow shredded, shred(*state.schema, row));
  if (state.open_rows++ == 0) {
    state.chunks.reserve(state.schema->columns().size());
    for (const Column& column : state.schema->columns()) state.chunks.emplace_back(column, *state.options);
  }
  const char* value = shredded.values.data();
  for (const Cell& cell : shredded.cells) {
    state.chunks[cell.column].add(cell, {value, cell.size});
    value += cell.size;
  }
  state.open_memory_bytes = state.open_file_bytes = 0;
  for (ColumnChunk& chunk : state.chunks) {
    chunk.end_row();
    state.open_memory_bytes += chunk.memory_bytes();
    state.open_file_bytes += chunk.estimated_file_bytes();
  }
  if (state.open_memory_bytes >= state.options->row_group_bytes) flush(out);
  return {};
}

void Writer::flush(std::string& out) {
  State& state = *state_;
  if (state.open_rows == 0) return;
  state.begin_file(out);
  const std::int64_t offset = state.file.bytes;
  std::vector<ChunkSummary> summaries;
  for (ColumnChunk& chunk : std::exchange(state.chunks, {})) {
    const std::size_t index = summaries.size();
    const ChunkSummary& summary = summaries.emplace_back(chunk.finish(out));
    state.totals[index].statistics.merge(state.schema->columns()[index], summary.statistics,
                                         state.options->bound_bytes);
    state.totals[index].bytes += summary.stored_bytes;
    state.file.bytes += summary.stored_bytes;
  }
  append_row_group(state.row_groups, *state.schema, *state.options, {offset, state.open_rows, summaries});
  state.file.row_group_offsets.push_back(offset);
  state.file.rows += std::exchange(state.open_rows, 0);
  state.open_memory_bytes = state.open_file_bytes = 0;
}

FileMetrics Writer::finish(std::string& out) {
  State& state = *state_;
  flush(out);
  state.begin_file(out);
  const std::size_t start = out.size();
  append_file_metadata(out, *state.schema, *state.options, state.file, state.row_groups);
  append_little_endian(out, static_cast<std::uint32_t>(out.size() - start));
  out += magic;
  state.file.bytes += static_cast<std::int64_t>(out.size() - start);
  FileMetrics file = state.file;
  for (std::size_t i = 0; i < state.totals.size(); ++i) {
    file.columns.push_back(state.totals[i].statistics.metrics(state.schema->columns()[i], state.options->bound_bytes));
    file.columns.back().bytes = state.totals[i].bytes;
  }
  state.totals = std::vector<ColumnTotals>();
  std::string().swap(state.row_groups);
  return file;
}

std::int64_t Writer::rows() const { return state_->file.rows + state_->open_rows; }

std::size_t Writer::buffered_bytes() const { return state_->open_memory_bytes; }

std::size_t Writer::footer_bytes() const {
  return state_->row_groups.size() + state_->totals.size() * sizeof(ColumnTotals);
}

std::int64_t Writer::estimated_file_bytes() const {
  return state_->file.bytes + static_cast<std::int64_t>(state_->open_file_bytes + state_->row_groups.size());
}

}  // namespace highwater::serde::parquet
