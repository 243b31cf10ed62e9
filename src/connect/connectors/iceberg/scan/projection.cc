#include "connect/connectors/iceberg/scan/projection.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "serde/parquet_reader/file_reader.h"

namespace highwater::connect::iceberg_scan {
namespace {

using parquet_reader::Element;
using parquet_reader::StoredType;

constexpr std::int64_t seconds_per_day = 86'400;

// How a column is made from a stored value.
struct Projection {
  const Column* column = nullptr;
  const Element* element = nullptr;  // null if the file lacks the column, which then is `constant`
  std::size_t index = 0;             // of the element in its group
  Value constant;
  bool has_bare_elements = false;  // a list whose repeated node is the element itself
  std::vector<Projection> children;
};

std::int64_t units_per_second(ColumnType type) {
  if (type == ColumnType::timestamp_ns || type == ColumnType::timestamptz_ns) return 1'000'000'000;
  return type >= ColumnType::time && type <= ColumnType::timestamptz ? 1'000'000 : 0;
}

bool fits_primitive(const Column& column, const Element& element) {
  const StoredType type = element.type;
  const bool is_integer = type == StoredType::int32 || type == StoredType::int64;
  const bool is_bytes = type == StoredType::byte_array || type == StoredType::fixed;
  if (column.type == ColumnType::decimal) return (is_integer || is_bytes) && element.scale == column.scale;
  if (element.scale) return false;
  if (column.type == ColumnType::boolean) return type == StoredType::boolean;
  if (column.type == ColumnType::integer) return is_integer;
  if (column.type == ColumnType::date) return type == StoredType::int32;
  if (column.type == ColumnType::float32) return type == StoredType::float32;
  if (column.type == ColumnType::float64) return type == StoredType::float32 || type == StoredType::float64;
  if (column.type == ColumnType::uuid) return type == StoredType::fixed && element.width == 16;
  if (column.type == ColumnType::string || column.type == ColumnType::binary) return is_bytes;
  return units_per_second(column.type) != 0 && (is_integer || type == StoredType::int96);
}

// In the column's unit, rounded down. Nothing if it is out of range.
std::optional<std::int64_t> to_time(const Value& stored, const Element& element, std::int64_t units) {
  __int128_t number = stored.as_int();
  std::int64_t stored_units = element.units_per_second != 0 ? element.units_per_second : units;
  if (element.type == StoredType::int96) {
    constexpr std::int64_t julian_day_of_1970 = 2'440'588;
    parquet_reader::Cursor in(stored.as_string());
    stored_units = 1'000'000'000;
    number = in.little_endian<std::int64_t>();
    number += __int128_t{in.little_endian<std::int32_t>() - julian_day_of_1970} * seconds_per_day * stored_units;
  } else if (element.is_date) {
    number *= seconds_per_day;
    stored_units = 1;
  }
  if (stored_units != units) {
    number *= units;
    number = number / stored_units - (number % stored_units < 0 ? 1 : 0);
  }
  if (number < INT64_MIN || number > INT64_MAX) return std::nullopt;
  return static_cast<std::int64_t>(number);
}

std::optional<Value> to_primitive(const Value& stored, const Element& element, const Column& column) {
  if (const std::int64_t units = units_per_second(column.type))
    return to_time(stored, element, units).transform(Value::int64);
  if (column.type == ColumnType::string) return Value::string(stored.as_string());
  if (column.type == ColumnType::float64) return Value::float64(stored.as_double());
  if (column.type == ColumnType::decimal) {
    if (stored.type() != serde::Type::bytes) return Value::decimal(serde::Decimal(stored.as_int(), column.scale));
    return serde::Decimal::from_bytes(stored.as_string(), column.scale).transform(Value::decimal);
  }
  if (column.type != ColumnType::integer && column.type != ColumnType::date) return stored;
  if (!element.is_unsigned || stored.as_int() >= 0) return Value::int64(stored.as_int());
  if (element.type == StoredType::int64) return std::nullopt;
  return Value::int64(static_cast<std::uint32_t>(stored.as_int()));
}

// Sets `failed` to the column if its type cannot hold a value.
Value convert(const Projection& projection, const Value& stored, const Column*& failed) {
  const Column& column = *projection.column;
  if (stored.is_null()) return {};
  if (column.type < ColumnType::structure) {
    std::optional<Value> value = to_primitive(stored, *projection.element, column);
    if (!value) failed = &column;
    return std::move(value).value_or(Value());
  }
  std::vector<Value> items;
  const auto add_children = [&](const Value& group) {
    for (const Projection& child : projection.children) {
      const bool is_stored = child.element != nullptr;
      items.push_back(is_stored ? convert(child, projection.has_bare_elements ? group : group[child.index], failed)
                                : child.constant);
    }
  };
  if (column.type == ColumnType::structure) {
    add_children(stored);
    return Value::structure(std::move(items));
  }
  for (const Value& entry : stored[0].items()) add_children(entry);
  return column.type == ColumnType::list ? Value::array(std::move(items)) : Value::map(std::move(items));
}

class Planner {
 public:
  Planner(const ContentFile& file, const NameMapping& names, bool has_ids)
      : file_(file), names_(names), has_ids_(has_ids) {}

  Result<Projection> find(const Column& column, const Element& group) const {
    for (std::size_t index = 0; index < group.children.size(); ++index)
      if (matches(column, group.children[index])) return plan_child(column, group, index);
    Projection missing{.column = &column};
    const auto identity = file_.identity_values.find(column.id);
    if (identity == file_.identity_values.end()) {
      HW_ASSIGN(missing.constant, default_of(column));
    } else {
      missing.constant = from_partition(identity->second, column);
    }
    return missing;
  }

 private:
  static Value from_partition(const Value& value, const Column& column) {
    if (serde::is_integer(value.type()) || serde::is_temporal(value.type())) return Value::int64(value.as_int());
    return column.type == ColumnType::float64 && !value.is_null() ? Value::float64(value.as_double()) : value;
  }

  static std::unexpected<Failure> mismatch(const Column& column) {
    return failure(
        fmt::format("its column {} cannot be read as {}", printable(column.name), printable(column.type_name)));
  }

  bool matches(const Column& column, const Element& element) const {
    if (has_ids_) return element.field_id == column.id;
    if (file_.identity_values.contains(column.id)) return false;  // the partition's value precedes a mapped name
    const auto [first, last] = names_.equal_range(column.id);
    return std::any_of(first, last, [&](const auto& entry) { return entry.second == element.name; });
  }

  Result<Projection> plan_child(const Column& column, const Element& group, std::size_t index) const {
    if (index >= group.children.size() || group.children[index].is_repeated) return mismatch(column);
    HW_ASSIGN(Projection projection, plan(column, group.children[index]));
    projection.index = index;
    return projection;
  }

  Result<Projection> plan(const Column& column, const Element& element) const {
    Projection projection{.column = &column, .element = &element};
    if (column.type == ColumnType::structure && !element.children.empty()) {
      for (const Column& child : column.children) {
        HW_ASSIGN(projection.children.emplace_back(), find(child, element));
      }
    } else if (column.type == ColumnType::list || column.type == ColumnType::map) {
      if (element.children.size() != 1 || !element.children[0].is_repeated) return mismatch(column);
      const Element& repeated = element.children[0];
      // "Backward-compatibility rules" in LogicalTypes.md of parquet-format.
      projection.has_bare_elements =
          column.type == ColumnType::list &&
          (repeated.children.size() != 1 || repeated.name == "array" || repeated.name == element.name + "_tuple");
      for (std::size_t index = 0; index < column.children.size(); ++index) {
        const Column& child = column.children[index];
        HW_ASSIGN(projection.children.emplace_back(),
                  projection.has_bare_elements ? plan(child, repeated) : plan_child(child, repeated, index));
      }
    } else if (!fits_primitive(column, element)) {
      return mismatch(column);
    }
    return projection;
  }

  const ContentFile& file_;
  const NameMapping& names_;
  bool has_ids_;
};

void add_names(const Json& mappings, NameMapping& names) {
  for (const Json& mapping : mappings.items()) {
    for (const Json& name : mapping["names"].items())
      if (const auto id = mapping["field-id"].as_int()) names.emplace(*id, name.text());
    add_names(mapping["fields"], names);
  }
}

using FileRowVisitor = std::function<Result<void>(std::int64_t, std::span<const Value>)>;

Result<void> project_rows(const parquet_reader::FileReader& reader, const ContentFile& file, const NameMapping& names,
                          std::span<const Column* const> columns, const FileRowVisitor& visit) {
  const bool has_ids =
      std::ranges::any_of(reader.root().children, [](const Element& child) { return !!child.field_id; });
  if (!has_ids && names.empty()) return failure("it has no field ids, and the table has no name mapping");
  std::vector<Projection> projections;
  std::vector<std::size_t> fields;
  for (const Column* column : columns) {
    HW_ASSIGN(Projection projection, Planner(file, names, has_ids).find(*column, reader.root()));
    if (projection.element != nullptr) {
      const auto slot = static_cast<std::size_t>(std::ranges::find(fields, projection.index) - fields.begin());
      if (slot == fields.size()) fields.push_back(projection.index);
      projection.index = slot;
    }
    projections.push_back(std::move(projection));
  }
  std::vector<Value> row(columns.size());
  std::int64_t position = 0;
  const auto other_count = [&] {
    return failure(fmt::format("its row count differs from the {} rows that its manifest states", file.rows));
  };
  HW_TRY(reader.read_rows(fields, [&](std::span<const Value> stored) -> Result<void> {
    const Column* failed = nullptr;
    std::ranges::transform(projections, row.begin(), [&](const Projection& projection) {
      return projection.element != nullptr ? convert(projection, stored[projection.index], failed)
                                           : projection.constant;
    });
    if (failed != nullptr) return failure(fmt::format("a value of {} is out of range", printable(failed->name)));
    if (position == file.rows) return other_count();
    return visit(position++, row);
  }));
  if (position != file.rows) return other_count();
  return {};
}

}  // namespace

Result<NameMapping> parse_name_mapping(const Json& metadata) {
  NameMapping names;
  const Json* property = metadata["properties"].find("schema.name-mapping.default");
  if (property == nullptr) return names;
  const Result<Json> mappings = Json::parse(property->text());
  if (!mappings) return failure("its name mapping is invalid: " + mappings.error().text);
  add_names(*mappings, names);
  return names;
}

Result<void> read_file_rows(TableFiles& files, const ContentFile& file, const NameMapping& names,
                            std::span<const Column* const> columns, const FileRowVisitor& visit) {
  const auto reader = parquet_reader::FileReader::open(
      [&](std::int64_t offset, std::size_t size) { return files.read_range(file.path, offset, size); }, file.bytes);
  Result<void> visited;
  const FileRowVisitor remember = [&](std::int64_t position, std::span<const Value> row) {
    return visited = visit(position, row);
  };
  const Result<void> result =
      reader ? project_rows(*reader, file, names, columns, remember) : std::unexpected(reader.error());
  if (result || !visited) return visited;
  return failure(fmt::format("the file {} cannot be read: {}", printable(file.path), result.error().text));
}

}  // namespace highwater::connect::iceberg_scan
