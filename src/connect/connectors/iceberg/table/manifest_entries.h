// Reads and removes the entries of any writer's manifest, without interpreting their partitions and statistics.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/iceberg/table/manifest_list.h"

namespace highwater::connect::iceberg {

enum class EntryStatus : std::uint8_t { existing, added, deleted };
enum class FileContent : std::uint8_t { data, position_deletes, equality_deletes };

struct ManifestEntry {
  EntryStatus status = EntryStatus::existing;
  FileContent content = FileContent::data;
  std::int64_t snapshot_id = 0;
  std::int64_t sequence_number = 0;
  std::int64_t file_sequence_number = 0;
  std::int64_t rows = 0;
  std::int64_t bytes = 0;

  // `record` comes from a RecordReader. What it lacks is inherited from `manifest`.
  static Result<ManifestEntry> parse(const Value& record, const ManifestFile& manifest);
  // The fields that precede the file, in format versions 2 and 3.
  std::string encoded_header() const;
  // Whether it is a delete file that applies to no data file with this sequence number or a higher one.
  bool is_obsolete(std::int64_t min_data_sequence_number) const;
};

Result<std::vector<ManifestEntry>> read_entries(const ManifestFile& manifest, std::string_view content);
// Sets the manifest's counts of files and rows, which are optional in format version 1.
Result<void> count_entries(ManifestFile& manifest, std::string_view content);

struct Removal {
  std::vector<ManifestEntry> removed;
  ManifestFile manifest;  // without its path, and what it takes from its snapshot
  std::string content;    // empty if the manifest has an unusual schema, and cannot be copied
  std::size_t remaining = 0;
};
// A copy of the manifest in which the snapshot deletes the obsolete files, or all files without a sequence number.
Result<Removal> remove_entries(const ManifestFile& manifest, std::string_view content, std::int64_t snapshot_id,
                               std::optional<std::int64_t> min_data_sequence_number);

}  // namespace highwater::connect::iceberg
