// What statements need from outside the engine: the cluster's topics and the Schema Registry.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sql/engine/table_following.h"
#include "sql/formats/schemas.h"

namespace highwater::sql {

struct TopicSettings {
  std::int32_t partitions = 1;
  std::int32_t replicas = -1;  // -1: the brokers' default
  std::optional<std::int64_t> retention_ms;
  std::string cleanup_policy;   // empty if unknown
  std::int64_t history_ms = 0;  // for how long neither retention nor compaction removes a record; 0 if unknown
  bool is_result = false;       // only read by create_topic(): a query writes it
  std::string id;               // only set by describe_topic()
  bool is_bounded = false;      // also: it never expires, and has cdc::history_setting
};

// Which records a topic has.
struct TopicExtent {
  std::string id;
  std::vector<std::int64_t> starts;  // by partition
  std::vector<std::int64_t> ends;
  bool has_older = false;  // than the age that was asked for
  bool has_newer = false;
};

class Environment {
 public:
  virtual ~Environment() = default;

  // Returns nothing if the topic does not exist.
  virtual SqlResult<std::optional<TopicSettings>> describe_topic(const std::string& name) = 0;
  virtual SqlResult<void> create_topic(const std::string& name, const TopicSettings& settings) = 0;
  // Returns nothing if the topic does not exist.
  virtual SqlResult<std::optional<TopicExtent>> describe_extent(const std::string&, std::int64_t /*age_ms*/) {
    return std::nullopt;
  }
  // Whether every key will always be in the partition that Java's partitioner gives it. No real cluster promises that.
  virtual bool places_keys_like_java() const { return false; }
  // Whether queries can have internal topics in common; see engine/shared_tables.h.
  virtual bool shares_rows() const { return false; }
  // By how much the event times of a source's records precede their timestamps; 0 if that is unknown.
  virtual std::int64_t event_time_delay_ms(const Source&) { return 0; }
  // What the source of a captured table states about it, or null.
  virtual DefinitionPtr table_definition(const std::string& /*topic*/) { return nullptr; }
  virtual std::int64_t now_ms() const { return 0; }
  // The columns of a captured table with the database types of its latest event. Nothing if its topic has no record.
  virtual SqlResult<std::optional<Columns>> captured_columns(const Source&) { return std::nullopt; }
  // Fails if a column of a captured table would round a key of its latest events.
  virtual SqlResult<void> check_captured_keys(const Source&) { return {}; }
  // Whether a truncate event has removed the rows of all records that a captured table's topic has lost.
  virtual SqlResult<bool> has_lost_only_truncated(const Source&) { return true; }
  // Null if no registry is configured.
  virtual RegistryPtr registry() = 0;
};

}  // namespace highwater::sql
