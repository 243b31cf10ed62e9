#include "serde/parquet_reader/file_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::parquet_reader {
namespace {

// Builds values from the cells of their leaves, by their definition and repetition levels.
class RowAssembler {
 public:
  RowAssembler(const ReadRange& read, const RowGroupLocation& group)
      : read_(read), group_(group), columns_(group.chunks.size()) {}

  void open(const Element& element) {
    for (const Element& child : element.children) open(child);
    if (!element.children.empty()) return;
    columns_[element.first_column] =
        std::make_unique<ColumnReader>(read_, element, group_.chunks[element.first_column], error_);
  }

  void begin_row() { values_ = bytes_ = 0; }

  // Its parent is present.
  Value read(const Element& element) {
    const ColumnReader& first = *columns_[element.first_column];
    if (first.definition() < element.definition) {
      for (std::size_t column = element.first_column; column < element.end_column; ++column) columns_[column]->take();
      return element.is_repeated ? Value::array({}) : Value();
    }
    if (!element.is_repeated) return read_present(element);
    std::vector<Value> items;
    do {
      items.push_back(read_present(element));
    } while (first.repetition() == element.repetition && !error_);
    return Value::array(std::move(items));
  }

  Result<void> status() const { return error_ ? Result<void>(std::unexpected(*error_)) : Result<void>(); }

  Result<void> finish() const {
    HW_TRY(status());
    for (const auto& column : columns_)
      if (column && !column->at_end()) return failure("a column has more values than its row group has rows");
    return {};
  }

 private:
  Value read_present(const Element& element) {
    values_ += 1 + element.children.size();
    if ((values_ > FileReader::max_row_values || bytes_ > FileReader::max_row_bytes) && !error_) {
      error_ = Failure{fmt::format("a row has more than {} values or {} MiB", FileReader::max_row_values,
                                   FileReader::max_row_bytes >> 20)};
    }
    if (element.children.empty()) {
      Value value = columns_[element.first_column]->take();
      if (value.type() == Type::bytes) bytes_ += value.as_string().size();
      return value;
    }
    Value group = Value::container(Type::structure, element.children.size());
    const std::span<Value> fields = group.mutable_items();
    for (std::size_t index = 0; index < fields.size(); ++index) fields[index] = read(element.children[index]);
    return group;
  }

  const ReadRange& read_;
  const RowGroupLocation& group_;
  std::optional<Failure> error_;
  std::vector<std::unique_ptr<ColumnReader>> columns_;  // null for those that are not read
  std::size_t values_ = 0;                              // of the current row
  std::size_t bytes_ = 0;
};

ReadRange with_exact_size(ReadRange read) {
  return [read = std::move(read)](std::int64_t offset, std::size_t size) -> Result<std::string> {
    Result<std::string> bytes = read(offset, size);
    if (bytes && bytes->size() != size) return failure("the file is shorter than expected");
    return bytes;
  };
}

}  // namespace

Result<FileReader> FileReader::open(ReadRange read, std::int64_t file_size) {
  constexpr std::int64_t small_file = 4 << 20;
  constexpr std::int64_t trailer_bytes = 8;
  if (file_size < trailer_bytes) return failure("it is not a Parquet file");
  FileReader reader;
  reader.read_ = with_exact_size(std::move(read));
  if (file_size <= small_file) {
    HW_ASSIGN(std::string content, reader.read_(0, static_cast<std::size_t>(file_size)));
    reader.read_ = [content = std::move(content)](std::int64_t offset, std::size_t size) -> Result<std::string> {
      return content.substr(static_cast<std::size_t>(offset), size);
    };
  }
  HW_ASSIGN(const std::string trailer, reader.read_(file_size - trailer_bytes, trailer_bytes));
  if (!trailer.ends_with("PAR1"))
    return failure(trailer.ends_with("PARE") ? "it is encrypted" : "it is not a Parquet file");
  const auto size = Cursor(trailer).little_endian<std::uint32_t>();
  if (size > file_size - trailer_bytes || size > Footer::max_bytes)
    return failure(fmt::format("its footer is damaged, or larger than {} MiB", Footer::max_bytes >> 20));
  HW_ASSIGN(const std::string footer, reader.read_(file_size - trailer_bytes - size, size));
  HW_ASSIGN(reader.footer_, Footer::parse(footer, file_size));
  return reader;
}

Result<void> FileReader::read_rows(std::span<const std::size_t> fields, const Visitor& visit) const {
  std::vector<Value> row(fields.size());
  for (const RowGroupLocation& group : footer_.row_groups) {
    RowAssembler assembler(read_, group);
    for (const std::size_t field : fields) assembler.open(root().children[field]);
    for (std::int64_t index = 0; index < group.rows; ++index) {
      assembler.begin_row();
      std::ranges::transform(fields, row.begin(),
                             [&](std::size_t field) { return assembler.read(root().children[field]); });
      HW_TRY(assembler.status());
      HW_TRY(visit(row));
    }
    HW_TRY(assembler.finish());
  }
  return {};
}

}  // namespace highwater::parquet_reader
