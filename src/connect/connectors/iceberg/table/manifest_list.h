// Manifest lists (table specification, "Manifest Lists"). Format versions 1 to 3 are read; 2 and 3 are written.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/iceberg/table/metadata.h"

namespace highwater::connect::iceberg {

inline constexpr std::size_t max_manifests = 200'000;  // of a snapshot

struct PartitionSummary {
  bool contains_null = false;
  std::optional<bool> contains_nan;
  std::optional<std::string> lower;
  std::optional<std::string> upper;

  bool operator==(const PartitionSummary&) const = default;
};

struct ManifestFile {
  std::string path;
  std::int64_t length = 0;
  std::int64_t spec_id = 0;
  std::int64_t content = 0;  // 0: data files, 1: delete files
  std::int64_t sequence_number = 0;
  std::int64_t min_sequence_number = 0;
  std::int64_t added_snapshot_id = 0;
  std::int64_t added_files = 0;  // like the next five, negative if format version 1 has left it out
  std::int64_t existing_files = 0;
  std::int64_t deleted_files = 0;
  std::int64_t added_rows = 0;
  std::int64_t existing_rows = 0;
  std::int64_t deleted_rows = 0;
  std::optional<std::vector<PartitionSummary>> partitions;
  std::optional<std::string> key_metadata;
  std::optional<std::int64_t> first_row_id;  // of data files in format version 3

  std::int64_t live_files() const { return added_files + existing_files; }
  bool has_counts() const;
  bool operator==(const ManifestFile&) const = default;
};

Result<std::vector<ManifestFile>> read_manifest_list(std::string_view file);
// In format version 3 if the snapshot has a first row id.
std::string write_manifest_list(const Snapshot& snapshot, std::span<const ManifestFile> manifests);

}  // namespace highwater::connect::iceberg
