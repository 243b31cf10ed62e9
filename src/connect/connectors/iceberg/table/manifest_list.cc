#include "connect/connectors/iceberg/table/manifest_list.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/iceberg/table/avro_records.h"
#include "serde/avro/binary.h"

namespace highwater::connect::iceberg {
namespace {

using serde::avro::write_long;

struct NumberField {
  std::int32_t id;
  std::string_view name;
  std::string_view type;
  std::int64_t ManifestFile::* member;
  std::optional<std::int64_t> if_missing;  // as it may be in format version 1
};

constexpr NumberField number_fields[] = {
    {501, "manifest_length", "long", &ManifestFile::length},
    {502, "partition_spec_id", "int", &ManifestFile::spec_id},
    {517, "content", "int", &ManifestFile::content, 0},
    {515, "sequence_number", "long", &ManifestFile::sequence_number, 0},
    {516, "min_sequence_number", "long", &ManifestFile::min_sequence_number, 0},
    {503, "added_snapshot_id", "long", &ManifestFile::added_snapshot_id},
    {504, "added_files_count", "int", &ManifestFile::added_files, -1},
    {505, "existing_files_count", "int", &ManifestFile::existing_files, -1},
    {506, "deleted_files_count", "int", &ManifestFile::deleted_files, -1},
    {512, "added_rows_count", "long", &ManifestFile::added_rows, -1},
    {513, "existing_rows_count", "long", &ManifestFile::existing_rows, -1},
    {514, "deleted_rows_count", "long", &ManifestFile::deleted_rows, -1},
};

std::string list_schema(bool has_row_ids) {
  Json fields = Json::array({required_field(500, "manifest_path", "string")});
  for (const NumberField& field : number_fields) fields.push(required_field(field.id, field.name, field.type));
  const Json summary =
      Json::array({required_field(509, "contains_null", "boolean"), optional_field(518, "contains_nan", "boolean"),
                   optional_field(510, "lower_bound", "bytes"), optional_field(511, "upper_bound", "bytes")});
  fields.push(optional_field(507, "partitions", list_type(508, record_type("r508", summary))));
  fields.push(optional_field(519, "key_metadata", "bytes"));
  if (has_row_ids) fields.push(optional_field(520, "first_row_id", "long"));
  return record_type("manifest_file", std::move(fields)).dump();
}

std::optional<std::string> optional_bytes(const Value& value) {
  return value.type() == serde::Type::bytes ? std::optional(std::string(value.as_string())) : std::nullopt;
}

Result<ManifestFile> to_manifest_file(const Value& record) {
  const Value& path = field_of(record, 500);
  if (path.type() != serde::Type::string) return failure("an entry has no manifest_path");
  ManifestFile manifest{.path = std::string(path.as_string()), .key_metadata = optional_bytes(field_of(record, 519))};
  for (const NumberField& field : number_fields) {
    const Value& number = field_of(record, field.id);
    if (number.is_null() && field.if_missing) {
      manifest.*field.member = *field.if_missing;
      continue;
    }
    if (!serde::is_integer(number.type()) || (field.type == "int" && !std::in_range<std::int32_t>(number.as_int())))
      return failure(fmt::format("an entry has no valid {}", field.name));
    manifest.*field.member = number.as_int();
  }
  if (const Value& id = field_of(record, 520); serde::is_integer(id.type())) manifest.first_row_id = id.as_int();
  const Value& partitions = field_of(record, 507);
  if (!partitions.is_null()) manifest.partitions.emplace();
  for (const Value& summary : partitions.items()) {
    const Value& nan = field_of(summary, 518);
    if (field_of(summary, 509).is_null()) return failure("a partition summary has no contains_null");
    manifest.partitions->push_back({field_of(summary, 509).as_bool(),
                                    nan.is_null() ? std::nullopt : std::optional(nan.as_bool()),
                                    optional_bytes(field_of(summary, 510)), optional_bytes(field_of(summary, 511))});
  }
  return manifest;
}

void write_summaries(std::string& out, const std::vector<PartitionSummary>& summaries) {
  if (!summaries.empty()) serde::avro::write_count(out, summaries.size());
  for (const PartitionSummary& summary : summaries) {
    out += static_cast<char>(summary.contains_null);
    write_long(out, summary.contains_nan ? 1 : 0);
    if (summary.contains_nan) out += static_cast<char>(*summary.contains_nan);
    write_optional_bytes(out, summary.lower);
    write_optional_bytes(out, summary.upper);
  }
  write_long(out, 0);
}

}  // namespace

bool ManifestFile::has_counts() const {
  return std::min({added_files, existing_files, deleted_files, added_rows, existing_rows, deleted_rows}) >= 0;
}

Result<std::vector<ManifestFile>> read_manifest_list(std::string_view file) {
  HW_ASSIGN(RecordReader reader, RecordReader::open(file));
  std::vector<ManifestFile> manifests;
  for (;;) {
    HW_ASSIGN(const Value record, reader.next());
    if (record.is_null()) return manifests;
    if (manifests.size() == max_manifests)
      return failure(fmt::format("it has more than {} manifests; rewrite the table's manifests", max_manifests));
    HW_ASSIGN(manifests.emplace_back(), to_manifest_file(record));
  }
}

std::string write_manifest_list(const Snapshot& snapshot, std::span<const ManifestFile> manifests) {
  std::vector<std::pair<std::string, std::string>> metadata{
      {"snapshot-id", std::to_string(snapshot.id)},
      {"parent-snapshot-id", snapshot.parent_id ? std::to_string(*snapshot.parent_id) : "null"},
      {"sequence-number", std::to_string(snapshot.sequence_number)},
      {"format-version", snapshot.first_row_id ? "3" : "2"}};
  if (snapshot.first_row_id) metadata.emplace_back("first-row-id", std::to_string(*snapshot.first_row_id));
  auto container = serde::avro::ContainerWriter::create_raw(list_schema(snapshot.first_row_id.has_value()),
                                                            serde::avro::FileCodec::deflate, metadata);
  std::string file;
  for (const ManifestFile& manifest : manifests) {
    std::string record;
    serde::avro::write_bytes(record, manifest.path);
    for (const NumberField& field : number_fields) write_long(record, manifest.*field.member);
    write_long(record, manifest.partitions ? 1 : 0);
    if (manifest.partitions) write_summaries(record, *manifest.partitions);
    write_optional_bytes(record, manifest.key_metadata);
    if (snapshot.first_row_id) write_optional_long(record, manifest.first_row_id);
    container.append_encoded(record, file);
  }
  container.flush(file);
  return file;
}

}  // namespace highwater::connect::iceberg
