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

#include "common/foundation/regex/regex.h"
#include "connect/api/connector.h"
#include "connect/connectors/capture/semantic_types.h"
#include "connect/connectors/capture/table_events.h"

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
  bool admits_all() const { return patterns_.empty(); }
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

enum class InSnapshot : bool { no, yes };

class Gaps;

// Each database derives its options from these.
struct Options {
  // Rejects the keys that are wrong.
  explicit Options(Config& config);

  bool skips(char operation) const { return skipped_operations.contains(operation); }
  bool hides_columns() const { return !masks.empty() || !truncations.empty() || !columns.admits_all(); }
  bool streams() const { return snapshot_mode != "initial_only"; }
  // The places in `names` of the key that message.key.columns gives the table; none if it names none of its columns.
  // The log gets those that the table lacks.
  std::vector<std::size_t> key_cells(const std::string& table, std::span<const std::string> names,
                                     const Logger* log = nullptr) const;
  std::string topic_of(const std::string& table) const;
  TablePolicy policy_for(const std::string& table) const;
  // The settings that contradict a declared copy, each as a sentence.
  std::vector<std::string> copy_obstacles() const;
  // For ConnectorClass::check_server. `obstacles` prevent a complete copy; `risks` may. Adds copy_obstacles().
  // Without a declared copy, all are warnings.
  void report_obstacles(Config& config, std::vector<std::string> obstacles, std::vector<std::string> risks) const;
  // For the start of a task. Fails with all obstacles, if a copy is declared and there are any. Adds copy_obstacles().
  TaskResult<> refuse_obstacles(std::vector<std::string> obstacles) const;
  // Whether the column's schema names its type and itself; see with_source_type().
  bool describes(const std::string& table, const std::string& column, const std::string& type) const;

  NameFilter tables;
  NameFilter columns;
  std::string filters;  // all such lists; see stored_filters.h
  std::string skipped_operations;
  bool is_copy;  // highwater.copy, which the worker sets if the user has not
  bool skips_unchanged_rows;
  bool skips_bad_changes;
  bool substitutes_values;              // as Debezium does for those that a field cannot hold
  Patterns incomplete_tables;           // highwater.incomplete.tables
  Patterns altered_tables;              // highwater.snapshot.altered.tables
  bool skips_parts_of_updates = false;  // skipped.operations applies to the delete and the create of a new key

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
  bool escapes_topics;
  bool merges_topics;  // highwater.merged.tables
  bool writes_tombstones;
  std::string schema_name_mode;  // none, avro or avro_unicode
  std::string field_name_mode;
  std::vector<TableRule> key_columns;  // the value is a list of patterns
  std::vector<LengthRule> masks;
  std::vector<LengthRule> truncations;
  TypeModes type_modes;
  Patterns described_columns;
  Patterns described_types;
};

// Finds tables with the same topic, whose rows would overwrite each other.
class TopicOwners {
 public:
  TaskResult<> claim(const std::string& table, Gaps& gaps);
  // The same without a report. Returns the problem, or nothing.
  std::string try_claim(const std::string& table, const Options& options);
  void release(const std::string& table, const Options& options);

 private:
  std::map<std::string, std::string> tables_;  // by topic
};

// Replaces what a topic's name cannot contain.
std::string topic_name(std::string_view name);

}  // namespace highwater::connect::capture
