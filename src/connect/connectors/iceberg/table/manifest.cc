#include "connect/connectors/iceberg/table/manifest.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/iceberg/table/avro_records.h"
#include "connect/connectors/iceberg/table/manifest_entries.h"
#include "serde/avro/binary.h"

namespace highwater::connect::iceberg {
namespace {

using serde::avro::write_bytes;
using serde::avro::write_count;
using serde::avro::write_long;

constexpr std::int64_t status_added = std::to_underlying(EntryStatus::added);
// In format version 3, the first row id and three fields of deletion vectors end a file. A null takes one byte.
constexpr std::size_t final_nulls = 4;
constexpr std::int64_t null_branch = 0, value_branch = 1;

// Of a decimal: the fewest that hold all of its digits and a sign.
int fixed_bytes(const Field& type) {
  if (type.kind != Kind::decimal) return type.kind == Kind::uuid ? 16 : type.length;
  return static_cast<int>(std::ceil(((type.length * std::log2(10.0)) + 1) / 8));
}

Json avro_type(const Field& type) {
  if (type.kind == Kind::date) return Json::object({{"type", "int"}, {"logicalType", "date"}});
  if (type.kind == Kind::time) return Json::object({{"type", "long"}, {"logicalType", "time-micros"}});
  if (type.is_timestamp()) {
    return Json::object({{"type", "long"},
                         {"logicalType", type.is_nanos ? "timestamp-nanos" : "timestamp-micros"},
                         {"adjust-to-utc", type.kind == Kind::timestamptz}});
  }
  if (type.kind == Kind::binary) return "bytes";
  if (type.kind <= Kind::string) return type.type_name();
  Json fixed =
      Json::object({{"type", "fixed"}, {"name", fmt::format("fixed_{}", type.id)}, {"size", fixed_bytes(type)}});
  if (type.kind == Kind::uuid) fixed.add("logicalType", "uuid");
  if (type.kind == Kind::decimal) {
    fixed.add("logicalType", "decimal");
    fixed.add("precision", type.length);
    fixed.add("scale", type.scale);
  }
  return fixed;
}

// Escapes what Avro does not allow in a name, as Iceberg's Java library does for ASCII.
std::string avro_name(std::string_view name) {
  std::string result;
  for (const char letter : name) {
    const bool is_digit = letter >= '0' && letter <= '9';
    if (is_digit && result.empty()) result += '_';
    if (is_digit || letter == '_' || ((letter | 0x20) >= 'a' && (letter | 0x20) <= 'z')) {
      result += letter;
    } else {
      result += fmt::format("_x{:X}", static_cast<std::uint8_t>(letter));
    }
  }
  return result;
}

Json statistics_field(std::int32_t id, std::string_view name, std::int32_t key_id, std::string_view value_type) {
  const Json entry =
      record_type(fmt::format("k{}_v{}", key_id, key_id + 1),
                  Json::array({required_field(key_id, "key", "int"), required_field(key_id + 1, "value", value_type)}));
  return optional_field(id, name, Json::object({{"type", "array"}, {"logicalType", "map"}, {"items", entry}}));
}

std::string entry_schema(const PartitionSpec& spec, int format) {
  Json partition = Json::array();
  for (const PartitionField& field : spec.fields)
    partition.push(optional_field(field.result.id, avro_name(field.result.name), avro_type(field.result)));
  Json data_file = Json::array({
      required_field(134, "content", "int"),
      required_field(100, "file_path", "string"),
      required_field(101, "file_format", "string"),
      required_field(102, "partition", record_type("r102", std::move(partition))),
      required_field(103, "record_count", "long"),
      required_field(104, "file_size_in_bytes", "long"),
      statistics_field(108, "column_sizes", 117, "long"),
      statistics_field(109, "value_counts", 119, "long"),
      statistics_field(110, "null_value_counts", 121, "long"),
      statistics_field(137, "nan_value_counts", 138, "long"),
      statistics_field(125, "lower_bounds", 126, "bytes"),
      statistics_field(128, "upper_bounds", 129, "bytes"),
      optional_field(131, "key_metadata", "bytes"),
      optional_field(132, "split_offsets", list_type(133, "long")),
      optional_field(135, "equality_ids", list_type(136, "int")),
      optional_field(140, "sort_order_id", "int"),
  });
  if (format >= 3) {
    data_file.push(optional_field(142, "first_row_id", "long"));
    data_file.push(optional_field(143, "referenced_data_file", "string"));
    data_file.push(optional_field(144, "content_offset", "long"));
    data_file.push(optional_field(145, "content_size_in_bytes", "long"));
  }
  return record_type("manifest_entry",
                     Json::array({required_field(0, "status", "int"), optional_field(1, "snapshot_id", "long"),
                                  optional_field(3, "sequence_number", "long"),
                                  optional_field(4, "file_sequence_number", "long"),
                                  required_field(2, "data_file", record_type("r2", data_file))}))
      .dump();
}

void write_partition_value(std::string& out, const Field& type, const Value& value) {
  write_long(out, value.is_null() ? null_branch : value_branch);
  if (value.is_null()) return;
  if (serde::is_integer(value.type())) return write_long(out, value.as_int());
  const std::string bytes = to_bound(type, value);
  if (type.kind == Kind::string || type.kind == Kind::binary) return write_bytes(out, bytes);
  if (type.kind == Kind::decimal)
    out.append(static_cast<std::size_t>(fixed_bytes(type)) - bytes.size(), bytes.front() < 0 ? '\xff' : '\0');
  out += bytes;
}

template <class T>
void write_statistics(std::string& out, const DataFile& file, std::optional<T> ColumnStatistics::* member) {
  std::string entries;
  std::size_t count = 0;
  for (const ColumnStatistics& column : file.columns) {
    if (!(column.*member)) continue;
    ++count;
    write_long(entries, column.id);
    if constexpr (std::is_integral_v<T>) {
      write_long(entries, *(column.*member));
    } else {
      write_bytes(entries, *(column.*member));
    }
  }
  write_long(out, value_branch);
  if (count > 0) write_count(out, count);
  out += entries;
  write_long(out, 0);
}

}  // namespace

ManifestWriter::ManifestWriter(const TableSchema& schema, PartitionSpec spec, int format,
                               std::vector<std::int32_t> equality_ids)
    : spec_(std::move(spec)),
      format_(format),
      equality_ids_(std::move(equality_ids)),
      avro_schema_(entry_schema(spec_, format)),
      name_suffix_(fmt::format("-hw{}{}-{:08x}.avro", equality_ids_.empty() ? "" : "d", spec_.id,
                               static_cast<std::uint32_t>(murmur3(avro_schema_)))),
      container_(serde::avro::ContainerWriter::create_raw(avro_schema_, serde::avro::FileCodec::deflate,
                                                          {{"schema", schema.to_json().dump()},
                                                           {"schema-id", std::to_string(schema.id)},
                                                           {"partition-spec", spec_.fields_json().dump()},
                                                           {"partition-spec-id", std::to_string(spec_.id)},
                                                           {"format-version", std::to_string(format)},
                                                           {"content", equality_ids_.empty() ? "data" : "deletes"}})),
      ranges_(spec_.fields.size()) {}

void ManifestWriter::Range::add(const Value& value) {
  if (value.is_null()) {
    has_null = true;
  } else if (serde::is_float(value.type()) && std::isnan(value.as_double())) {
    has_nan = true;
  } else {
    if (lower.is_null() || value < lower) lower = value;
    if (value > upper) upper = value;
  }
}

void ManifestWriter::add(const DataFile& file) {
  std::string entry;
  for (const std::int64_t number : {status_added, null_branch, null_branch, null_branch}) write_long(entry, number);
  write_long(entry, std::to_underlying(equality_ids_.empty() ? FileContent::data : FileContent::equality_deletes));
  write_bytes(entry, file.path);
  write_bytes(entry, "PARQUET");
  for (std::size_t index = 0; index < ranges_.size(); ++index) {
    write_partition_value(entry, spec_.fields[index].result, file.partition[index]);
    ranges_[index].add(file.partition[index]);
  }
  write_long(entry, file.rows);
  write_long(entry, file.bytes);
  using Column = ColumnStatistics;
  for (const auto member : {&Column::bytes, &Column::values, &Column::nulls, &Column::nans})
    write_statistics(entry, file, member);
  for (const auto member : {&Column::lower, &Column::upper}) write_statistics(entry, file, member);
  write_long(entry, null_branch);  // key_metadata
  write_long(entry, value_branch);
  if (!file.split_offsets.empty()) write_count(entry, file.split_offsets.size());
  for (const std::int64_t offset : file.split_offsets) write_long(entry, offset);
  write_long(entry, 0);
  write_long(entry, equality_ids_.empty() ? null_branch : value_branch);
  if (!equality_ids_.empty()) {
    write_count(entry, equality_ids_.size());
    for (const std::int32_t id : equality_ids_) write_long(entry, id);
    write_long(entry, 0);
  }
  write_long(entry, null_branch);  // sort_order_id
  if (format_ >= 3) entry.append(final_nulls, '\0');
  container_.append_encoded(entry, file_);
  ++totals_.added_files;
  totals_.added_rows += file.rows;
}

Result<void> ManifestWriter::add_existing(const ManifestFile& manifest, std::string_view content) {
  HW_ASSIGN(RecordReader reader, RecordReader::open(content));
  if (reader.schema_json() != avro_schema_ || (manifest.partitions && manifest.partitions->size() != ranges_.size()))
    return failure("its schema differs from the expected manifest schema");
  std::int64_t files = 0;
  for (std::optional<std::int64_t> row_id = manifest.first_row_id;;) {
    HW_ASSIGN(const Value record, reader.next());
    if (record.is_null()) break;
    HW_ASSIGN(ManifestEntry entry, ManifestEntry::parse(record, manifest));
    if (entry.status == EntryStatus::deleted) continue;
    entry.status = EntryStatus::existing;
    std::string encoded = entry.encoded_header().append(reader.last_field());
    // The rows keep the ids that they have inherited.
    if (format_ >= 3 && row_id && field_of(field_of(record, 2), 142).is_null()) {
      encoded.resize(encoded.size() - final_nulls);
      write_optional_long(encoded, row_id);
      encoded.append(final_nulls - 1, '\0');
      if (__builtin_add_overflow(*row_id, entry.rows, &*row_id)) return failure("a row id is out of range");
    }
    if (__builtin_add_overflow(totals_.existing_rows, entry.rows, &totals_.existing_rows))
      return failure("an entry is invalid");
    container_.append_encoded(encoded, file_);
    totals_.min_sequence_number = std::min(totals_.min_sequence_number, entry.sequence_number);
    ++files;
  }
  // A file that was cut between two blocks is valid Avro.
  if (files != manifest.live_files()) return failure("its entry count differs from the manifest list");
  totals_.existing_files += files;
  has_ranges_ = has_ranges_ && manifest.partitions;
  for (std::size_t index = 0; has_ranges_ && index < ranges_.size(); ++index) {
    const PartitionSummary& summary = (*manifest.partitions)[index];
    ranges_[index].has_null |= summary.contains_null;
    ranges_[index].has_nan |= summary.contains_nan.value_or(true);
    for (const std::optional<std::string>& bound : {summary.lower, summary.upper}) {
      const auto value = bound ? from_bound(spec_.fields[index].result, *bound) : std::nullopt;
      if (bound && !value) return failure("a partition bound in the manifest list is invalid");
      if (value) ranges_[index].add(*value);
    }
  }
  return {};
}

ManifestFile ManifestWriter::finish() {
  container_.flush(file_);
  ManifestFile manifest = totals_;
  manifest.length = static_cast<std::int64_t>(file_.size());
  manifest.spec_id = spec_.id;
  manifest.content = equality_ids_.empty() ? 0 : 1;
  if (!has_ranges_) return manifest;
  std::vector<PartitionSummary> summaries;
  for (std::size_t index = 0; index < ranges_.size(); ++index) {
    const Range& range = ranges_[index];
    // Java orders UUIDs as signed numbers, and takes a summary without bounds for one of nulls.
    if (spec_.fields[index].result.kind == Kind::uuid && range.lower != range.upper) return manifest;
    const auto bound = [&](const Value& value) {
      return value.is_null() ? std::nullopt : std::optional(to_bound(spec_.fields[index].result, value));
    };
    summaries.push_back({range.has_null, range.has_nan, bound(range.lower), bound(range.upper)});
  }
  manifest.partitions = std::move(summaries);
  return manifest;
}

}  // namespace highwater::connect::iceberg
