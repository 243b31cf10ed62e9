#include "connect/connectors/mysql/binlog/table_map.h"

#include <fmt/core.h>

#include <algorithm>

#include "connect/connectors/mysql/binlog/cursor.h"
#include "connect/connectors/mysql/binlog/decimal.h"

namespace highwater::connect::mysql_binlog {
namespace {

using Columns = std::vector<ColumnFormat*>;

// CHAR, BINARY, ENUM and SET share a code. Two inverted bits of the real one extend the length.
bool read_string_format(Cursor& in, ColumnFormat& column) {
  constexpr unsigned length_bits = 0x30;
  const unsigned real_type = in.u8();
  column.length = in.u8() | (~real_type & length_bits) << 4U;
  column.type = static_cast<ColumnType>(real_type | length_bits);
  if (column.type == ColumnType::string) return true;
  const unsigned max_bytes = column.type == ColumnType::enumeration ? 2 : column.type == ColumnType::set ? 8 : 0;
  return column.length >= 1 && column.length <= max_bytes;
}

// False for a format that is unknown here.
bool read_format(Cursor& in, ColumnFormat& column) {
  using enum ColumnType;
  switch (column.type) {
    case tiny:
    case small:
    case medium:
    case integer:
    case big:
    case null:
    case year:
    case date:
    case old_timestamp:
    case old_time:
    case old_datetime:
      return true;
    case float32:
    case float64:
      in.take(1);
      return true;
    case varchar:
    case compressed_varchar:
      column.length = in.u16();
      return true;
    case bit:
      column.length = in.u8();
      column.length += 8U * in.u8();
      return column.length >= 1 && column.length <= 64;
    case timestamp:
    case datetime:
    case time:
      column.scale = in.u8();
      return column.scale <= 6;
    case blob:
    case compressed_blob:
    case json:
    case geometry:
    case vector:
      column.length = in.u8();
      return column.length >= 1 && column.length <= 4;
    case decimal:
      column.length = in.u8();
      column.scale = in.u8();
      return is_decimal_type(column.length, column.scale);
    case string:
    case enumeration:
    case set:
      return read_string_format(in, column);
  }
  return false;
}

Columns columns_of(TableMap& table, std::initializer_list<ColumnType> types) {
  Columns columns;
  for (ColumnFormat& column : table.columns)
    if (std::ranges::find(types, column.type) != types.end()) columns.push_back(&column);
  return columns;
}

// For a type that only some releases count: what follows its first column stays unknown.
Columns before_first(Columns columns, ColumnType type) {
  columns.erase(std::ranges::find(columns, type, &ColumnFormat::type), columns.end());
  return columns;
}

Columns numeric_columns(TableMap& table, Writer writer) {
  using enum ColumnType;
  const Columns columns = columns_of(table, {tiny, small, medium, integer, big, float32, float64, decimal, year});
  return writer == Writer::mysql ? before_first(columns, year) : columns;
}

Columns text_columns(TableMap& table, Writer writer) {
  using enum ColumnType;
  if (writer == Writer::mysql) return before_first(columns_of(table, {string, varchar, blob, vector}), vector);
  return columns_of(table, {string, varchar, blob, compressed_varchar, compressed_blob, geometry});
}

// From the highest bit of the first byte.
void read_signedness(Cursor& in, const Columns& columns) {
  const std::string_view bits = in.take(bitmap_bytes(columns.size()));
  for (std::size_t index = 0; index < columns.size() && !in.failed(); ++index)
    columns[index]->is_unsigned = bit_at(bits, index ^ 7U);
}

void read_collations(Cursor& in, const Columns& columns) {
  for (ColumnFormat* column : columns) column->collation = static_cast<std::uint32_t>(in.packed());
}

// The most frequent collation, then the exceptions.
void read_default_collation(Cursor& in, const Columns& columns) {
  const auto usual = static_cast<std::uint32_t>(in.packed());
  for (ColumnFormat* column : columns) column->collation = usual;
  while (!in.empty()) {
    const std::uint64_t index = in.packed();
    const auto collation = static_cast<std::uint32_t>(in.packed());
    if (index < columns.size()) columns[index]->collation = collation;
  }
}

void read_members(Cursor& in, const Columns& columns) {
  constexpr std::uint64_t max_members = 65'535;
  for (ColumnFormat* column : columns) {
    std::uint64_t count = in.packed();
    if (count > max_members || !column->members.empty()) in.fail();
    for (; count > 0 && !in.failed(); --count) column->members.emplace_back(in.packed_text());
  }
}

// Source: Table_map_event::Optional_metadata_field_type. Other kinds are skipped, as by an older replica.
void read_optional(std::uint8_t kind, Cursor& in, TableMap& table, Writer writer) {
  enum : std::uint8_t {
    signedness = 1,
    default_collation,
    collations,
    names,
    set_members,
    enum_members,
    default_member_collation = 10,
    member_collations
  };
  const auto with_members = [&] { return columns_of(table, {ColumnType::enumeration, ColumnType::set}); };
  if (kind == signedness) {
    read_signedness(in, numeric_columns(table, writer));
  } else if (kind == default_collation || kind == default_member_collation) {
    read_default_collation(in, kind == default_collation ? text_columns(table, writer) : with_members());
  } else if (kind == collations || kind == member_collations) {
    read_collations(in, kind == collations ? text_columns(table, writer) : with_members());
  } else if (kind == names) {
    for (ColumnFormat& column : table.columns) column.name = in.packed_text();
    table.has_names = true;
  } else if (kind == set_members || kind == enum_members) {
    read_members(in, columns_of(table, {kind == set_members ? ColumnType::set : ColumnType::enumeration}));
  }
}

}  // namespace

Result<TableMap> parse_table_map(std::string_view body, Writer writer) {
  const auto damaged = [] { return failure("the table map is damaged"); };
  Cursor in(body);
  TableMap table{.id = in.little(6)};
  in.take(2);  // flags
  for (std::string* name : {&table.database, &table.table}) {
    *name = in.short_text();
    in.take(1);
  }
  const std::string_view types = in.packed_text();
  Cursor formats(in.packed_text());
  in.take(bitmap_bytes(types.size()));  // the nullable columns
  if (in.failed() || types.empty() || types.size() > TableMap::max_columns) return damaged();
  table.columns.resize(types.size());
  for (std::size_t index = 0; index < types.size(); ++index) {
    ColumnFormat& column = table.columns[index];
    column.type = static_cast<ColumnType>(types[index]);
    if (read_format(formats, column)) continue;
    table.problem = fmt::format("column {} has an unknown format (type {})", index + 1, std::uint8_t(types[index]));
    table.columns.clear();
    return table;
  }
  if (formats.failed() || !formats.empty()) return damaged();
  // Each kind appears once, which bounds the work.
  for (int fields = 0; !in.empty(); ++fields) {
    const std::uint8_t kind = in.u8();
    Cursor field(in.packed_text());
    read_optional(kind, field, table, writer);
    if (in.failed() || field.failed() || fields > 255) return damaged();
  }
  return table;
}

}  // namespace highwater::connect::mysql_binlog
