// The settings of Apache Iceberg's sink connector.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/config.h"
#include "connect/connectors/iceberg/sink/change_events.h"
#include "connect/connectors/iceberg/table/partition_spec.h"
#include "connect/connectors/iceberg/table/rows.h"

namespace highwater::connect::iceberg {

inline constexpr std::string_view catalog_prefix = "iceberg.catalog.";
inline constexpr std::size_t max_tables = 1000;  // that a task has open

std::vector<ConfigKey> sink_keys();
void validate_sink(Config& config);

// NAMESPACE.TABLE, where the namespace may have several levels.
Result<void> check_table_name(std::string_view name);
// Such as v1/oauth/tokens, which follows the catalog's URL.
bool is_relative_url(std::string_view url);
// The settings with the prefix, without it.
Properties settings_below(const Config& config, std::string_view prefix);

struct TableOptions {
  std::string name;
  std::string branch;
  std::vector<PartitionTerm> partition_by;
  std::vector<std::string> id_columns;
  bool creates = false;
  bool evolves = false;
  bool trusts_expiry = false;
  std::optional<table_copy::RecordFormat> changes;  // nothing if records are only appended
  std::int64_t compaction_delete_files = 0;
  RowOptions rows;
  Properties create_properties;
  Properties write_properties;   // they override those of the table
  std::size_t buffer_bytes = 0;  // of the whole task

  // `config` is valid.
  static TableOptions of(const Config& config, const std::string& name);
};

}  // namespace highwater::connect::iceberg
