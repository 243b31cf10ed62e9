#include "connect/connectors/iceberg/table/manifest_entries.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/iceberg/table/avro_records.h"
#include "serde/avro/binary.h"

namespace highwater::connect::iceberg {
namespace {

// So that sums over a manifest do not overflow.
constexpr std::int64_t max_file_count = std::int64_t{1} << 44;
constexpr std::size_t max_entries = 500'000;

// Whether its entries are an encoded_header() and a file.
bool has_usual_header(std::string_view schema_json) {
  const Json schema = Json::parse(schema_json).value_or(Json());
  const Json& fields = schema["fields"];
  const Json optional_long = Json::array({"null", "long"});
  const auto is = [&](std::size_t index, std::int32_t id) { return as_id(fields.at(index)["field-id"]) == id; };
  const auto is_number = [&](std::size_t index) { return fields.at(index)["type"] == optional_long; };
  return fields.size() == 5 && is(0, 0) && is(1, 1) && is(2, 3) && is(3, 4) && is(4, 2) &&
         fields.at(0)["type"].text() == "int" && is_number(1) && is_number(2) && is_number(3);
}

// Of a valid file, without Avro's own keys.
std::vector<std::pair<std::string, std::string>> header_metadata(std::string_view file) {
  std::vector<std::pair<std::string, std::string>> metadata;
  serde::avro::Reader in(file.substr(4));
  for (std::size_t left = in.read_block(); left > 0 && !in.failed();) {
    const std::string_view key = in.read_bytes();
    const std::string_view value = in.read_bytes();
    if (!key.starts_with("avro.")) metadata.emplace_back(key, value);
    if (--left == 0) left = in.read_block();
  }
  return metadata;
}

void clear_counts(ManifestFile& manifest) {
  manifest.added_files = manifest.existing_files = manifest.deleted_files = 0;
  manifest.added_rows = manifest.existing_rows = manifest.deleted_rows = 0;
}

void add_to_counts(ManifestFile& manifest, const ManifestEntry& entry) {
  const bool is_added = entry.status == EntryStatus::added, is_deleted = entry.status == EntryStatus::deleted;
  ++(is_added ? manifest.added_files : is_deleted ? manifest.deleted_files : manifest.existing_files);
  (is_added ? manifest.added_rows : is_deleted ? manifest.deleted_rows : manifest.existing_rows) += entry.rows;
}

}  // namespace

Result<ManifestEntry> ManifestEntry::parse(const Value& record, const ManifestFile& manifest) {
  const auto number = [](const Value& parent, std::int32_t id, std::int64_t otherwise) {
    const Value& found = field_of(parent, id);
    return serde::is_integer(found.type()) ? found.as_int() : otherwise;
  };
  const Value& file = field_of(record, 2);
  const std::int64_t status = number(record, 0, -1), kind = number(file, 134, 0);
  const std::int64_t row_count = number(file, 103, -1), size = number(file, 104, -1);
  if (std::min({status, kind, row_count, size}) < 0 || std::max(status, kind) > 2 ||
      std::max(row_count, size) > max_file_count)
    return failure("an entry is invalid");
  return ManifestEntry{.status = static_cast<EntryStatus>(status),
                       .content = static_cast<FileContent>(kind),
                       .snapshot_id = number(record, 1, manifest.added_snapshot_id),
                       .sequence_number = number(record, 3, manifest.sequence_number),
                       .file_sequence_number = number(record, 4, manifest.sequence_number),
                       .rows = row_count,
                       .bytes = size};
}

std::string ManifestEntry::encoded_header() const {
  std::string out;
  serde::avro::write_long(out, std::to_underlying(status));
  for (const std::int64_t number : {snapshot_id, sequence_number, file_sequence_number}) {
    serde::avro::write_long(out, 1);
    serde::avro::write_long(out, number);
  }
  return out;
}

bool ManifestEntry::is_obsolete(std::int64_t min_data_sequence_number) const {
  if (content == FileContent::equality_deletes) return sequence_number <= min_data_sequence_number;
  return content == FileContent::position_deletes && sequence_number < min_data_sequence_number;
}

Result<std::vector<ManifestEntry>> read_entries(const ManifestFile& manifest, std::string_view content) {
  HW_ASSIGN(RecordReader reader, RecordReader::open(content));
  for (std::vector<ManifestEntry> entries; entries.size() < max_entries;) {
    HW_ASSIGN(const Value record, reader.next());
    if (record.is_null()) return entries;
    HW_ASSIGN(entries.emplace_back(), ManifestEntry::parse(record, manifest));
  }
  return failure("it has too many entries; rewrite the table's manifests");
}

Result<void> count_entries(ManifestFile& manifest, std::string_view content) {
  HW_ASSIGN(const std::vector<ManifestEntry> entries, read_entries(manifest, content));
  clear_counts(manifest);
  for (const ManifestEntry& entry : entries) add_to_counts(manifest, entry);
  return {};
}

Result<Removal> remove_entries(const ManifestFile& manifest, std::string_view content, std::int64_t snapshot_id,
                               std::optional<std::int64_t> min_data_sequence_number) {
  HW_ASSIGN(RecordReader reader, RecordReader::open(content));
  auto container = serde::avro::ContainerWriter::create_raw(reader.schema_json(), serde::avro::FileCodec::deflate,
                                                            header_metadata(content));
  Removal removal{.manifest = manifest};
  clear_counts(removal.manifest);
  removal.manifest.min_sequence_number = INT64_MAX;
  while (removal.remaining + removal.removed.size() < max_entries) {
    HW_ASSIGN(const Value record, reader.next());
    if (record.is_null()) break;
    HW_ASSIGN(ManifestEntry entry, ManifestEntry::parse(record, manifest));
    if (entry.status == EntryStatus::deleted) continue;
    if (!min_data_sequence_number || entry.is_obsolete(*min_data_sequence_number)) {
      entry.status = EntryStatus::deleted;
      entry.snapshot_id = snapshot_id;
      removal.removed.push_back(entry);
    } else {
      entry.status = EntryStatus::existing;
      ++removal.remaining;
      removal.manifest.min_sequence_number = std::min(removal.manifest.min_sequence_number, entry.sequence_number);
    }
    add_to_counts(removal.manifest, entry);
    container.append_encoded(entry.encoded_header().append(reader.last_field()), removal.content);
  }
  // A file that was cut between two blocks is valid Avro.
  if (std::cmp_not_equal(removal.remaining + removal.removed.size(), manifest.live_files()))
    return failure("its entry count differs from the manifest list");
  container.flush(removal.content);
  removal.manifest.length = std::ssize(removal.content);
  if (!has_usual_header(reader.schema_json())) removal.content.clear();
  return removal;
}

}  // namespace highwater::connect::iceberg
