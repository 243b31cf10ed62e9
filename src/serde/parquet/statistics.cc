#include "serde/parquet/statistics.h"

#include <cmath>
#include <compare>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "serde/parquet/encodings.h"

namespace highwater::serde::parquet {
namespace {

bool is_text(const Column& column) {
  const Kind kind = column.node->kind;
  return kind == Kind::string || kind == Kind::enumeration || kind == Kind::json;
}

bool can_shorten(const Column& column) { return is_text(column) || column.node->kind == Kind::binary; }
bool is_continuation(char byte) { return (byte & 0xc0) == 0x80; }
bool has_sign_bit(char byte) { return (byte & 0x80) != 0; }

template <class Number>
bool is_less_number(std::string_view left, std::string_view right) {
  return std::strong_order(load_little_endian<Number>(left), load_little_endian<Number>(right)) < 0;
}

// Big-endian two's complement, both of one length or both in the fewest bytes.
bool is_less_decimal(std::string_view left, std::string_view right) {
  const bool is_negative = has_sign_bit(left[0]);
  if (is_negative != has_sign_bit(right[0])) return is_negative;
  if (left.size() != right.size()) return (left.size() < right.size()) != is_negative;
  return left < right;
}

bool is_less(const Column& column, std::string_view left, std::string_view right) {
  if (column.type == PhysicalType::int32) return is_less_number<std::int32_t>(left, right);
  if (column.type == PhysicalType::int64) return is_less_number<std::int64_t>(left, right);
  if (column.type == PhysicalType::float32) return is_less_number<float>(left, right);
  if (column.type == PhysicalType::float64) return is_less_number<double>(left, right);
  return column.node->kind == Kind::decimal ? is_less_decimal(left, right) : left < right;
}

std::string shortest_decimal(const Column& column, std::string bytes) {
  if (column.type == PhysicalType::int32) return Decimal(load_little_endian<std::int32_t>(bytes)).to_bytes();
  if (column.type == PhysicalType::int64) return Decimal(load_little_endian<std::int64_t>(bytes)).to_bytes();
  std::size_t padding = 0;
  while (padding + 1 < bytes.size() && bytes[padding] == (has_sign_bit(bytes[padding + 1]) ? '\xff' : '\0')) ++padding;
  return bytes.substr(padding);
}

}  // namespace

bool is_nan(const Column& column, std::string_view value) {
  if (column.type == PhysicalType::float32) return std::isnan(load_little_endian<float>(value));
  return column.type == PhysicalType::float64 && std::isnan(load_little_endian<double>(value));
}

void Statistics::widen(const Column& column, std::string_view value, std::size_t bound_bytes) {
  if (value.size() > bound_bytes && can_shorten(column)) value = value.substr(0, bound_bytes + 1);
  if (!has_bounds || is_less(column, value, min)) min = value;
  if (!has_bounds || is_less(column, max, value)) max = value;
  has_bounds = true;
}

void Statistics::merge(const Column& column, const Statistics& other, std::size_t bound_bytes) {
  values += other.values;
  nulls += other.nulls;
  nans += other.nans;
  if (!other.has_bounds) return;
  widen(column, other.min, bound_bytes);
  widen(column, other.max, bound_bytes);
}

// Iceberg's Java library compares UUIDs as signed numbers, and would skip rows within a range (its issue 14216).
bool Statistics::has_usable_bounds(const Column& column) const {
  return has_bounds && (column.node->kind != Kind::uuid || min == max);
}

ColumnMetrics Statistics::metrics(const Column& column, std::size_t bound_bytes) const {
  ColumnMetrics result{.column = &column, .values = values, .nulls = nulls, .nans = nans};
  if (!has_usable_bounds(column)) return result;
  const bool is_decimal = column.node->kind == Kind::decimal;
  result.lower = is_decimal ? shortest_decimal(column, min) : shortened_lower_bound(column, min, bound_bytes);
  result.upper = is_decimal ? shortest_decimal(column, max) : shortened_upper_bound(column, max, bound_bytes);
  return result;
}

std::string shortened_lower_bound(const Column& column, std::string value, std::size_t max_bytes) {
  if (value.size() <= max_bytes || !can_shorten(column)) return value;
  while (max_bytes > 0 && is_text(column) && is_continuation(value[max_bytes])) --max_bytes;
  value.resize(max_bytes);
  return value;
}

std::optional<std::string> shortened_upper_bound(const Column& column, std::string value, std::size_t max_bytes) {
  if (value.size() <= max_bytes || !can_shorten(column)) return value;
  value = shortened_lower_bound(column, std::move(value), max_bytes);
  if (!is_text(column)) {
    while (value.ends_with('\xff')) value.pop_back();
    if (value.empty()) return std::nullopt;
    value.back() = static_cast<char>(static_cast<unsigned char>(value.back()) + 1);
    return value;
  }
  constexpr std::uint32_t last_point = 0x10ffff, before_surrogates = 0xd7ff, after_surrogates = 0xe000;
  while (!value.empty()) {
    std::size_t start = value.size() - 1;
    while (start > 0 && is_continuation(value[start])) --start;
    const auto point = first_code_point(std::string_view(value).substr(start));
    value.resize(start);
    if (!point || point->value == last_point) continue;
    append_utf8(value, point->value == before_surrogates ? after_surrogates : point->value + 1);
    if (value.size() <= max_bytes) return value;
    value.resize(start);
  }
  return std::nullopt;
}

}  // namespace highwater::serde::parquet
