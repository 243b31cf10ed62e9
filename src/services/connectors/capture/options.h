// The settings that the sources of change events share, from the keys in keys.h. A table's name is SCHEMA.TABLE or
// DATABASE.TABLE.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "foundation/regex/regex.h"
#include "services/connect/api/connector.h"
#include "services/connectors/capture/semantic_types.h"

namespace highwater::connect::capture {

// Regular expressions for a whole name, in any letter case.
class Patterns {
 public:
  Patterns() = default;
  // The list in the key's value.
  Patterns(Config& config, const std::string& key);

  Result<void> add(std::string_view pattern);
  bool empty() const { return patterns_.empty(); }
  bool matches(std::string_view name) const;

 private:
  std::vector<Regex> patterns_;
};

// NAME.include.list or NAME.exclude.list.
class NameFilter {
 public:
  NameFilter(Config& config, const std::string& name);
  bool admits(std::string_view name) const { return patterns_.matches(name) == includes_; }
  bool is_include_list() const { return includes_; }

 private:
  bool includes_;
  Patterns patterns_;
};

// An item of a key's value such as `public.a:x;public.b:y`.
struct TableRule {
  Patterns tables;
  std::string value;
};

std::vector<TableRule> read_table_rules(Config& config, const std::string& key, char separator);

// column.mask.with.N.chars or column.truncate.to.N.chars.
struct LengthRule {
  Patterns columns;
  std::size_t length = 0;
};

// Each database derives its options from these.
struct Options {
  // Rejects the keys that are wrong.
  explicit Options(Config& config);

  bool skips(char operation) const { return skipped_operations.contains(operation); }
  bool streams() const { return snapshot_mode != "initial_only"; }
  // The places in `names` of the key that message.key.columns gives the table; none if it does not name the table.
  Result<std::vector<std::size_t>> key_cells(const std::string& table, std::span<const std::string> names) const;
  // Whether the column's schema names its type and itself; see with_source_type().
  bool describes(const std::string& table, const std::string& column, const std::string& type) const;

  NameFilter tables;
  NameFilter columns;
  std::string skipped_operations;
  bool skips_unchanged_rows;
  bool skips_bad_changes;

  std::string snapshot_mode;  // never and schema_only read as no_data, and exported as initial
  Patterns snapshot_tables;   // empty: all
  std::map<std::string, std::string> snapshot_queries;  // by table
  std::int64_t chunk_rows;
  std::vector<std::string> signal_tables;
  std::string signal_topic;  // empty if that channel is off, as are the next two

  std::string heartbeat_topic;
  std::string transaction_topic;
  Milliseconds heartbeat_interval;
  std::string heartbeat_query;

  std::string prefix;
  bool writes_tombstones;
  std::string schema_name_mode;  // none, avro or avro_unicode
  std::string field_name_mode;
  std::vector<TableRule> key_columns;  // the value is a list of patterns
  std::vector<LengthRule> masks;
  std::vector<LengthRule> truncations;
  TypeModes type_modes;
  bool includes_unknown_types;
  Patterns described_columns;
  Patterns described_types;
};

// Replaces what a topic's name cannot contain.
std::string topic_name(std::string_view name);

}  // namespace highwater::connect::capture
