// What a writer needs of a table's metadata (table specification, "Table Metadata Fields").
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"
#include "connect/connectors/iceberg/table/partition_spec.h"

namespace highwater::connect::iceberg {

struct Snapshot {
  std::int64_t id = 0;
  std::optional<std::int64_t> parent_id;
  std::int64_t sequence_number = 0;
  std::string manifest_list;
  Properties summary;
  std::optional<std::int64_t> first_row_id;  // of a new snapshot in format version 3
};

struct TableMetadata {
  int format = 2;
  std::string uuid;
  std::string location;  // without a final slash
  std::int64_t last_sequence_number = 0;
  std::int64_t next_row_id = 0;  // in format version 3
  std::int64_t last_updated_ms = 0;
  std::int32_t last_column_id = 0;
  std::int32_t last_schema_id = 0;
  TableSchema schema;                      // the current one
  PartitionSpec spec;                      // the default one
  Json schemas;                            // all of them
  std::map<std::int32_t, Json> specs;      // by id
  std::set<std::int32_t> sorted_ids;       // the columns by whose values the default sort order sorts
  std::vector<std::string> earlier_files;  // of metadata, the oldest first
  Properties properties;
  std::map<std::int64_t, Snapshot> snapshots;
  std::map<std::string, Json, std::less<>> refs;  // each names one of `snapshots`

  // Refuses a table that cannot be written correctly, such as one of another format version.
  static Result<TableMetadata> parse(const Json& json);

  // Adds the snapshots of an earlier version of the metadata, which may have expired since.
  Result<void> add_snapshots(const Json& json);
  // Of a schema with the same columns and identifier fields.
  std::optional<std::int32_t> id_of(const TableSchema& wanted) const;
  bool is_unpartitioned(std::int32_t spec_id) const;

  // The parent of the branch's next snapshot: a new branch starts at the head of main. Null if there is none.
  const Snapshot* head(std::string_view branch) const;
  // Null if there is none, or it has expired.
  const Snapshot* parent_of(const Snapshot& snapshot) const;
};

// The members of an object whose values are scalars, and back.
// `otherwise` if the key is missing or no positive number.
std::int64_t positive_property(const Properties& properties, std::string_view key, std::int64_t otherwise);

}  // namespace highwater::connect::iceberg
