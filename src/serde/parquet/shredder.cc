#include "serde/parquet/shredder.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "serde/parquet/encodings.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::parquet {
namespace {

static_assert(FileSchema::max_columns <= UINT16_MAX && 2 * FileSchema::max_depth <= UINT8_MAX);

struct Levels {
  std::uint8_t repetition = 0;  // of the next cell of each column below
  std::uint8_t definition = 0;
  std::uint8_t lists = 0;  // and maps around this place
};

std::unexpected<Error> unexpected_type(std::string_view expected, const Value& value) {
  return type_mismatch(expected, type_name(value.type()));
}

bool is_in_range(const Column& column, std::int64_t number) {
  const Node& node = *column.node;
  if (node.kind == Kind::int8) return std::in_range<std::int8_t>(number);
  if (node.kind == Kind::int16) return std::in_range<std::int16_t>(number);
  constexpr std::int64_t units_per_day[] = {86'400'000, 86'400'000'000, 86'400'000'000'000};
  if (node.kind == Kind::time) return number >= 0 && number <= units_per_day[std::to_underlying(node.unit)];
  return column.type == PhysicalType::int64 || std::in_range<std::int32_t>(number);
}

class Shredder {
 public:
  Shredder(const FileSchema& schema, ShreddedRow& row) : columns_(schema.columns()), row_(row) {}

  // Like write_nulls(), it moves next_ past the node's columns.
  Result<void> write(const Node& node, const Value& given, Levels levels) {
    const Value& value = given.is_null() ? node.default_value : given;
    if (value.is_null()) {
      if (!node.is_optional) return record_error("a required value is null");
      write_nulls(node, levels);
      return check_size(0);
    }
    if (node.is_optional) ++levels.definition;
    if (node.kind == Kind::structure) return write_struct(node, value, levels);
    if (node.kind == Kind::list || node.kind == Kind::map) return write_repeated(node, value, levels);
    const std::size_t start = row_.values.size();
    HW_TRY(write_scalar(columns_[next_], value));
    add_cell(levels, row_.values.size() - start);
    return check_size(0);
  }

 private:
  Result<void> check_size(std::size_t more) const {
    if (row_.values.size() + row_.cells.size() * sizeof(Cell) + more <= Writer::max_row_bytes) return {};
    return record_error(fmt::format("the row takes more than {} MiB", Writer::max_row_bytes >> 20));
  }

  void add_cell(Levels levels, std::size_t size) {
    row_.cells.push_back({next_++, levels.repetition, levels.definition, static_cast<std::uint32_t>(size)});
  }

  void write_nulls(const Node& node, Levels levels) {
    if (node.children.empty()) add_cell(levels, 0);
    for (const Node& child : node.children) write_nulls(child, levels);
  }

  Result<void> write_struct(const Node& node, const Value& value, Levels levels) {
    if (value.type() != Type::structure) return unexpected_type("struct", value);
    if (value.size() != node.children.size())
      return type_mismatch(fmt::format("{} fields", node.children.size()), std::to_string(value.size()));
    for (std::size_t i = 0; i < value.size(); ++i) {
      if (auto written = write(node.children[i], value[i], levels); !written)
        return in_field(node.children[i].name, std::move(written.error()));
    }
    return {};
  }

  Result<void> write_repeated(const Node& node, const Value& value, Levels levels) {
    const bool is_map = node.kind == Kind::map;
    if (value.type() != (is_map ? Type::map : Type::array)) return unexpected_type(is_map ? "map" : "array", value);
    if (value.size() == 0) {
      write_nulls(node, levels);
      return check_size(0);
    }
    ++levels.definition;
    ++levels.lists;
    const std::uint16_t first_column = next_;
    for (std::size_t at = 0; at < value.size(); ++at) {
      next_ = first_column;
      auto written = write(node.children[0], is_map ? value.key(at) : value[at], levels);
      if (written && is_map) written = write(node.children[1], value.value(at), levels);
      if (!written) return in_element(at, std::move(written.error()));
      levels.repetition = levels.lists;
    }
    return {};
  }

  Result<void> write_scalar(const Column& column, const Value& value) {
    const Type type = value.type();
    if (column.node->kind == Kind::decimal) return write_decimal(column, value);
    if (column.type == PhysicalType::boolean) {
      if (type != Type::boolean) return unexpected_type("boolean", value);
      row_.values += value.as_bool() ? '\1' : '\0';
    } else if (column.type == PhysicalType::float32) {
      if (type != Type::float32) return unexpected_type("float32", value);
      append_little_endian(row_.values, static_cast<float>(value.as_double()));
    } else if (column.type == PhysicalType::float64) {
      if (!is_float(type)) return unexpected_type("float64", value);
      append_little_endian(row_.values, value.as_double());
    } else if (column.type == PhysicalType::int32 || column.type == PhysicalType::int64) {
      if (!is_integer(type) && !is_temporal(type)) return unexpected_type("an integer", value);
      if (!is_in_range(column, value.as_int())) return record_error("the number is out of range for its column");
      const std::int64_t number = value.as_int();
      row_.values.append(reinterpret_cast<const char*>(&number), column.width);
    } else {
      return write_bytes(column, value);
    }
    return {};
  }

  Result<void> write_bytes(const Column& column, const Value& value) {
    const bool is_text = column.width == 0 && column.node->kind != Kind::binary;
    if (value.type() != Type::string && value.type() != Type::bytes)
      return unexpected_type(is_text ? "string" : "bytes", value);
    const std::string_view bytes = value.as_string();
    if (column.width != 0 && bytes.size() != column.width)
      return type_mismatch(fmt::format("{} bytes", column.width), std::to_string(bytes.size()));
    HW_TRY(check_size(bytes.size()));
    if (is_text && !is_utf8(bytes)) return record_error("the string is not UTF-8");
    row_.values += bytes;
    return {};
  }

  Result<void> write_decimal(const Column& column, const Value& value) {
    if (value.type() != Type::decimal && !is_integer(value.type())) return unexpected_type("decimal", value);
    const Node& node = *column.node;
    const auto number = value.as_decimal().with_scale(node.scale);
    if (!number || number->precision() > node.precision)
      return record_error(fmt::format("the number does not fit decimal({}, {})", node.precision, node.scale));
    std::string bytes = number->to_bytes();
    if (bytes.size() < column.width) bytes.insert(0, column.width - bytes.size(), number->sign() < 0 ? '\xff' : '\0');
    if (column.type == PhysicalType::int32 || column.type == PhysicalType::int64) std::ranges::reverse(bytes);
    row_.values += bytes;
    return {};
  }

  const std::vector<Column>& columns_;
  ShreddedRow& row_;
  std::uint16_t next_ = 0;
};

}  // namespace

Result<ShreddedRow> shred(const FileSchema& schema, const Value& row) {
  ShreddedRow shredded;
  shredded.cells.reserve(schema.columns().size());
  shredded.values.reserve(32 * schema.columns().size());
  HW_TRY(Shredder(schema, shredded).write(schema.root(), row, {}));
  return shredded;
}

}  // namespace highwater::serde::parquet
