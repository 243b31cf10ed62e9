// Field ids are written as numbers, with their names in parquet.thrift beside them.
#include "serde/parquet/metadata.h"

#include <optional>
#include <utility>
#include <vector>

#include "serde/parquet/thrift.h"

namespace highwater::serde::parquet {
namespace {

using Wire = ThriftStruct::Type;

constexpr int plain_encoding = 0, plain_dictionary_encoding = 2, rle_encoding = 3;
constexpr int data_page = 0, dictionary_page = 2;
constexpr int required_field = 0, optional_field = 1, repeated_field = 2;
constexpr std::size_t max_statistic_bytes = 4096;

Wire truth(bool is_true) { return is_true ? Wire::yes : Wire::no; }
std::int64_t count_of(std::size_t size) { return static_cast<std::int64_t>(size); }

// Schema

struct Annotation {
  Kind kind;
  int logical_type;                   // the field of the union LogicalType
  std::optional<int> converted_type;  // for older readers; of times and timestamps, the one for milliseconds
};

constexpr Annotation annotations[] = {{Kind::string, 1, 0},      {Kind::map, 2, 1},       {Kind::list, 3, 3},
                                      {Kind::enumeration, 4, 4}, {Kind::decimal, 5, 5},   {Kind::date, 6, 6},
                                      {Kind::time, 7, 7},        {Kind::timestamp, 8, 9}, {Kind::int8, 10, 15},
                                      {Kind::int16, 10, 16},     {Kind::json, 12, 19},    {Kind::uuid, 14, {}}};

const Annotation* annotation_of(Kind kind) {
  for (const Annotation& annotation : annotations)
    if (annotation.kind == kind) return &annotation;
  return nullptr;
}

bool has_unit(const Node& node) { return node.kind == Kind::time || node.kind == Kind::timestamp; }

void write_logical_type(ThriftStruct type, const Node& node) {
  if (node.kind == Kind::decimal) {
    type.i32(1, node.scale);
    type.i32(2, node.precision);
  } else if (node.kind == Kind::int8 || node.kind == Kind::int16) {
    type.i8(1, node.kind == Kind::int8 ? 8 : 16);  // bitWidth
    type.boolean(2, Wire::yes);                    // isSigned
  } else if (has_unit(node)) {
    type.boolean(1, truth(node.is_utc));
    type.structure(2).structure(1 + std::to_underlying(node.unit));
  }
}

void write_annotation_and_id(ThriftStruct& element, const Node& node) {
  const Annotation* const annotation = annotation_of(node.kind);
  if (annotation != nullptr && annotation->converted_type && !(has_unit(node) && node.unit == TimeUnit::nanos))
    element.i32(6, *annotation->converted_type + (has_unit(node) ? std::to_underlying(node.unit) : 0));
  if (node.kind == Kind::decimal) {
    element.i32(7, node.scale);
    element.i32(8, node.precision);
  }
  if (node.field_id) element.i32(9, *node.field_id);
  if (annotation != nullptr) write_logical_type(element.structure(10).structure(annotation->logical_type), node);
}

// The list of SchemaElement.
class SchemaElements {
 public:
  explicit SchemaElements(const FileSchema& schema) : schema_(schema) { add(schema.root()); }

  void write(ThriftStruct& file, int id) const {
    file.list(id, Wire::structure, count_);
    file.encoded_elements(encoded_);
  }

 private:
  void add(const Node& node) {
    add_element(node);
    if (node.kind == Kind::list || node.kind == Kind::map) {
      ++count_;
      ThriftStruct element(encoded_);
      element.i32(3, repeated_field);
      element.binary(4, node.kind == Kind::list ? "list" : "key_value");
      element.i32(5, count_of(node.children.size()));
    }
    for (const Node& child : node.children) add(child);
  }

  void add_element(const Node& node) {
    ++count_;
    ThriftStruct element(encoded_);
    if (node.children.empty()) {
      const Column& column = schema_.columns()[next_column_++];
      element.i32(1, std::to_underlying(column.type));
      if (column.type == PhysicalType::fixed_len_byte_array) element.i32(2, count_of(column.width));
    }
    if (&node != &schema_.root()) element.i32(3, node.is_optional ? optional_field : required_field);
    element.binary(4, node.name);
    if (!node.children.empty()) element.i32(5, node.kind == Kind::structure ? count_of(node.children.size()) : 1);
    write_annotation_and_id(element, node);
  }

  const FileSchema& schema_;
  std::string encoded_;
  std::size_t count_ = 0;
  std::size_t next_column_ = 0;
};

// Column chunks

bool is_floating(const Column& column) {
  return column.type == PhysicalType::float32 || column.type == PhysicalType::float64;
}

// Readers take the two zeros as equal, so a range that ends at one has to include the other.
std::string with_zero_sign(const Column& column, std::string bound, char sign_byte) {
  const bool is_zero =
      is_floating(column) && bound.find_first_not_of('\0') >= bound.size() - 1 && (bound.back() & 0x7f) == 0;
  if (is_zero) bound.back() = sign_byte;
  return bound;
}

void write_statistics(ThriftStruct out, const Column& column, const Statistics& statistics, std::size_t bound_bytes) {
  out.i64(3, statistics.nulls);
  // Readers that do not know nan_count and sort NaN last would skip a row group with bounds that leave it out.
  if (statistics.has_usable_bounds(column) && statistics.nans == 0) {
    const std::string lower = shortened_lower_bound(column, statistics.min, bound_bytes);
    const auto upper = shortened_upper_bound(column, statistics.max, bound_bytes);
    if (upper && upper->size() <= max_statistic_bytes && lower.size() <= max_statistic_bytes) {
      out.binary(5, with_zero_sign(column, *upper, '\0'));   // max_value
      out.binary(6, with_zero_sign(column, lower, '\x80'));  // min_value
      out.boolean(7, truth(upper == statistics.max));        // is_max_value_exact
      out.boolean(8, truth(lower == statistics.min));        // is_min_value_exact
    }
  }
  if (is_floating(column)) out.i64(9, statistics.nans);
}

void write_page_counts(ThriftStruct& out, int id, const ChunkSummary& chunk) {
  const auto write_count = [&](int page_type, int encoding, std::int64_t count) {
    ThriftStruct element = out.struct_element();
    element.i32(1, page_type);
    element.i32(2, encoding);
    element.i32(3, count);
  };
  out.list(id, Wire::structure, (chunk.indexed_pages > 0 ? 2u : 0u) + (chunk.plain_pages > 0 ? 1u : 0u));
  if (chunk.indexed_pages > 0) {
    write_count(dictionary_page, plain_dictionary_encoding, 1);
    write_count(data_page, plain_dictionary_encoding, chunk.indexed_pages);
  }
  if (chunk.plain_pages > 0) write_count(data_page, plain_encoding, chunk.plain_pages);
}

void write_column_metadata(ThriftStruct out, const Column& column, const WriterOptions& options,
                           const ChunkSummary& chunk, std::int64_t offset) {
  std::vector<int> encodings{rle_encoding};
  if (chunk.indexed_pages > 0) encodings.push_back(plain_dictionary_encoding);
  if (chunk.plain_pages > 0) encodings.push_back(plain_encoding);
  out.i32(1, std::to_underlying(column.type));
  out.list(2, Wire::i32, encodings.size());
  for (const int encoding : encodings) out.integer_element(encoding);
  out.list(3, Wire::binary, column.path.size());
  for (const std::string& name : column.path) out.binary_element(name);
  out.i32(4, std::to_underlying(options.codec));
  out.i64(5, chunk.statistics.values);
  out.i64(6, chunk.uncompressed_bytes);
  out.i64(7, chunk.stored_bytes);
  out.i64(9, offset + chunk.dictionary_bytes);          // data_page_offset
  if (chunk.dictionary_bytes > 0) out.i64(11, offset);  // dictionary_page_offset
  write_statistics(out.structure(12), column, chunk.statistics, options.bound_bytes);
  write_page_counts(out, 13, chunk);  // encoding_stats
}

}  // namespace

void append_page_header(std::string& out, const PageHeader& header) {
  const bool is_dictionary = header.content == PageContent::dictionary;
  ThriftStruct page(out);
  page.i32(1, is_dictionary ? dictionary_page : data_page);
  page.i32(2, count_of(header.uncompressed_bytes));
  page.i32(3, count_of(header.stored_bytes));
  page.i32(4, static_cast<std::int32_t>(header.crc));
  ThriftStruct details = page.structure(is_dictionary ? 7 : 5);
  details.i32(1, count_of(header.values));
  details.i32(2, header.content == PageContent::plain ? plain_encoding : plain_dictionary_encoding);
  if (is_dictionary) return;
  details.i32(3, rle_encoding);  // definition_level_encoding
  details.i32(4, rle_encoding);  // repetition_level_encoding
}

void append_row_group(std::string& out, const FileSchema& schema, const WriterOptions& options,
                      const RowGroupSummary& group) {
  ThriftStruct row_group(out);
  row_group.list(1, Wire::structure, group.chunks.size());
  std::int64_t offset = group.offset;
  std::int64_t uncompressed_bytes = 0;
  for (std::size_t i = 0; i < group.chunks.size(); ++i) {
    ThriftStruct chunk = row_group.struct_element();
    chunk.i64(2, 0);  // file_offset, which is deprecated
    write_column_metadata(chunk.structure(3), schema.columns()[i], options, group.chunks[i], offset);
    offset += group.chunks[i].stored_bytes;
    uncompressed_bytes += group.chunks[i].uncompressed_bytes;
  }
  row_group.i64(2, uncompressed_bytes);
  row_group.i64(3, group.rows);
  row_group.i64(5, group.offset);
  row_group.i64(6, offset - group.offset);  // total_compressed_size
}

void append_file_metadata(std::string& out, const FileSchema& schema, const WriterOptions& options,
                          const FileMetrics& file, std::string_view row_groups) {
  ThriftStruct footer(out);
  footer.i32(1, 1);  // version
  SchemaElements(schema).write(footer, 2);
  footer.i64(3, file.rows);
  footer.list(4, Wire::structure, file.row_group_offsets.size());
  footer.encoded_elements(row_groups);
  if (!options.metadata.empty()) footer.list(5, Wire::structure, options.metadata.size());
  for (const auto& [key, value] : options.metadata) {
    ThriftStruct entry = footer.struct_element();
    entry.binary(1, key);
    entry.binary(2, value);
  }
  // created_by. The Java reader ignores the bounds of strings unless it has this form.
  footer.binary(6, "highwater version " HIGHWATER_VERSION " (build release)");
  footer.list(7, Wire::structure, schema.columns().size());  // column_orders, each TYPE_ORDER
  for (std::size_t i = 0; i < schema.columns().size(); ++i) footer.struct_element().structure(1);
}

}  // namespace highwater::serde::parquet
