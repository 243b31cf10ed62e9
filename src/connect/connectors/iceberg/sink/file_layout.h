// How the files of a table are written: what follows from its schema, partition spec and properties.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/iceberg/table/key_columns.h"
#include "connect/connectors/iceberg/table/manifest.h"
#include "serde/parquet/writer.h"

namespace highwater::connect::iceberg {

struct FileLayout {
  int format = 2;
  TableSchema schema;
  PartitionSpec spec;
  std::vector<std::int32_t> equality_ids;  // of delete files, which have only these columns
  std::string data_path;                   // like the next, without a final slash
  std::string metadata_path;
  bool has_hashed_paths = false;
  bool has_partition_paths = true;
  std::string path_context;  // names the table where hashed paths are outside its location
  std::int64_t file_bytes = 0;
  std::int64_t manifest_bytes = 0;  // up to which manifests are merged
  std::int64_t merge_count = 0;     // of small manifests, from which they are merged
  std::shared_ptr<const serde::parquet::FileSchema> parquet_schema;
  std::shared_ptr<const serde::parquet::WriterOptions> parquet_options;
  // For each column of parquet_schema, the length of its bounds. 0: counts only; negative: no statistics.
  std::vector<std::int64_t> bound_lengths;

  // `overrides` replace properties of the table. A row group has at most a quarter of `buffer_bytes`. With `key`
  // and a spec of its columns, the files are equality deletes.
  static Result<FileLayout> create(const TableMetadata& table, const Properties& overrides, std::size_t buffer_bytes,
                                   const KeyColumns* key = nullptr, const PartitionSpec* key_spec = nullptr);
  static bool uses_property(std::string_view name);
  static Result<void> check_property(std::string_view name, std::string_view value);

  ManifestWriter new_manifest() const { return {schema, spec, format, equality_ids}; }
  // As in Java's LocationProviders.
  std::string file_path(const Value& partition, const std::string& name) const;
  DataFile describe(std::string path, Value partition, serde::parquet::FileMetrics metrics) const;
};

// A random UUID, for the names of files.
std::string unique_name();

}  // namespace highwater::connect::iceberg
