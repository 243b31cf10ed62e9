#include "serde/parquet/schema.h"

#include <fmt/core.h>

#include <cmath>
#include <set>
#include <string_view>
#include <utility>

#include "common/foundation/base/try.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::parquet {
namespace {

constexpr int max_fixed_bytes = 1 << 20;

int decimal_bytes(int precision) { return static_cast<int>(std::ceil((precision * std::log2(10.0) + 1) / 8)); }

PhysicalType physical_type(const Node& node) {
  using enum PhysicalType;
  const Kind kind = node.kind;
  if (kind == Kind::boolean) return boolean;
  if (kind == Kind::float32) return float32;
  if (kind == Kind::float64) return float64;
  if (kind == Kind::int8 || kind == Kind::int16 || kind == Kind::int32 || kind == Kind::date) return int32;
  if (kind == Kind::int64 || kind == Kind::timestamp) return int64;
  if (kind == Kind::time) return node.unit == TimeUnit::millis ? int32 : int64;
  if (kind == Kind::fixed || kind == Kind::uuid) return fixed_len_byte_array;
  if (kind != Kind::decimal || node.length == Node::variable_length) return byte_array;
  if (node.length > 0 || node.precision > 18) return fixed_len_byte_array;
  return node.precision > 9 ? int64 : int32;
}

int width_of(const Node& node, PhysicalType type) {
  if (type == PhysicalType::boolean) return 1;
  if (type == PhysicalType::byte_array) return 0;
  if (type == PhysicalType::int32 || type == PhysicalType::float32) return 4;
  if (type != PhysicalType::fixed_len_byte_array) return 8;
  if (node.kind == Kind::uuid) return 16;
  return node.length > 0 ? node.length : decimal_bytes(node.precision);
}

Result<void> check_leaf(const Node& node) {
  if (!node.children.empty()) return schema_error("only a struct, list or map may have child fields");
  if (node.length > max_fixed_bytes || (node.kind == Kind::fixed && node.length < 1))
    return schema_error(fmt::format("the length of a fixed-length type must be 1 to {} bytes", max_fixed_bytes));
  if (node.kind != Kind::decimal) return {};
  if (node.precision < 1 || node.precision > Decimal::max_digits || node.scale < 0 || node.scale > node.precision) {
    return schema_error(
        fmt::format("Parquet does not support a decimal with precision {} and scale {}", node.precision, node.scale));
  }
  if (node.length > 0 && node.length < decimal_bytes(node.precision))
    return schema_error(fmt::format("{} bytes cannot hold a decimal with {} digits", node.length, node.precision));
  return {};
}

// Also gives the children of lists and maps their names.
Result<void> check_group(Node& node) {
  std::vector<Node>& children = node.children;
  if (node.kind == Kind::list) {
    if (children.size() != 1) return schema_error("a list must have exactly one element type");
    children[0].name = "element";
  } else if (node.kind == Kind::map) {
    if (children.size() != 2 || children[0].is_optional)
      return schema_error("a map must have a non-optional key type and a value type");
    children[0].name = "key";
    children[1].name = "value";
  }
  if (children.empty()) return schema_error("Parquet cannot hold a struct without fields");
  std::set<std::string_view> names;
  for (const Node& child : children)
    if (!names.insert(child.name).second)
      return in_field(child.name, schema_error("the field name is used twice").error());
  return {};
}

// `place` has the path and the levels of `node`.
Result<void> add_columns(Node& node, Column place, std::size_t depth, std::vector<Column>& columns) {
  if (node.kind < Kind::structure) {
    HW_TRY(check_leaf(node));
    if (columns.size() == FileSchema::max_columns)
      return schema_error(fmt::format("the schema has more than {} columns", FileSchema::max_columns));
    place.node = &node;
    place.type = physical_type(node);
    place.width = static_cast<std::size_t>(width_of(node, place.type));
    columns.push_back(std::move(place));
    return {};
  }
  if (depth == FileSchema::max_depth)
    return schema_error(fmt::format("the schema is nested more than {} levels deep", FileSchema::max_depth));
  HW_TRY(check_group(node));
  if (node.kind != Kind::structure) {
    place.path.emplace_back(node.kind == Kind::list ? "list" : "key_value");
    ++place.max_definition;
    ++place.max_repetition;
  }
  for (Node& child : node.children) {
    Column below = place;
    below.path.push_back(child.name);
    if (child.is_optional) ++below.max_definition;
    if (auto added = add_columns(child, std::move(below), depth + 1, columns); !added)
      return in_field(child.name, std::move(added.error()));
  }
  return {};
}

}  // namespace

Result<std::shared_ptr<const FileSchema>> FileSchema::create(Node root) {
  if (root.kind != Kind::structure) return schema_error("the rows of a Parquet file must be structs");
  auto owned = std::make_unique<Node>(std::move(root));
  owned->is_optional = false;
  if (owned->name.empty()) owned->name = "schema";
  auto schema = std::make_shared<FileSchema>();
  HW_TRY(add_columns(*owned, {}, 0, schema->columns_));
  schema->root_ = std::move(owned);
  return schema;
}

}  // namespace highwater::serde::parquet
