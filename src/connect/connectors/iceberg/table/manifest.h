// Writes a manifest of data files or equality delete files (table specification, "Manifests"). New entries inherit
// their snapshot id, sequence number and row ids, so one manifest serves every attempt of a commit.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/iceberg/table/manifest_list.h"
#include "serde/avro/container.h"

namespace highwater::connect::iceberg {

struct ColumnStatistics {
  std::int32_t id = 0;
  std::optional<std::int64_t> bytes, values, nulls, nans;
  std::optional<std::string> lower, upper;
};

struct DataFile {
  std::string path;
  Value partition;
  std::int64_t rows = 0;
  std::int64_t bytes = 0;
  std::vector<ColumnStatistics> columns;
  std::vector<std::int64_t> split_offsets;
};

class ManifestWriter {
 public:
  // With `equality_ids`, its files are equality deletes of these columns.
  ManifestWriter(const TableSchema& schema, PartitionSpec spec, int format = 2,
                 std::vector<std::int32_t> equality_ids = {});

  // Ends the file's name. Manifests with the same suffix have the same Avro schema, and can be merged.
  const std::string& name_suffix() const { return name_suffix_; }
  std::size_t bytes() const { return file_.size() + container_.buffered_bytes(); }

  void add(const DataFile& file);
  // Adds the live entries of a manifest with the same name_suffix() as existing ones. After an error, discard the
  // writer.
  Result<void> add_existing(const ManifestFile& manifest, std::string_view content);

  // Completes content(). The result lacks the path, and what it takes from its snapshot.
  ManifestFile finish();
  const std::string& content() const { return file_; }

 private:
  struct Range {
    bool has_null = false;
    bool has_nan = false;
    Value lower, upper;

    void add(const Value& value);
  };

  PartitionSpec spec_;
  int format_;
  std::vector<std::int32_t> equality_ids_;
  std::string avro_schema_;
  std::string name_suffix_;
  serde::avro::ContainerWriter container_;
  std::string file_;
  ManifestFile totals_{.min_sequence_number = INT64_MAX};
  std::vector<Range> ranges_;  // of the fields of spec_
  bool has_ranges_ = true;     // false once a manifest without partition summaries was added
};

}  // namespace highwater::connect::iceberg
