// What a sink that maintains tables needs of the worker. Every SinkContext of the worker is one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"
#include "connect/api/connector.h"

namespace highwater::connect {

// The OffsetUse::purpose of a sink that applies each key's changes in the order of their arrival, and stores its
// offsets in the table. Emptying that table and resetting the offsets would not write any record again.
inline constexpr std::string_view order_of_changes = "the order of each key's changes";
// The same for one whose offsets are only its group's. It gets a gap where the other fails.
inline constexpr std::string_view order_of_upserts = "the order of each key's upserts";

// Causes of gaps that a repair ends by sending all rows again, so that the sink learns their origins.
inline constexpr std::string_view origins_gap = "origins";
// It does so only if several source tables write the copy. This gap does not arise again once it is closed.
inline constexpr std::string_view adopted_gap = "adopted";
// Causes of gaps that a setting may have asked for.
inline constexpr std::string_view skipped_gap = "skipped";
inline constexpr std::string_view unread_gap = "unread";
// In a search index, these concern the versions and the indexed values, which a repair does not compare.
inline constexpr std::string_view key_gap = "key";
inline constexpr std::string_view type_gap = "type";
constexpr bool is_hidden_in_index(std::string_view cause) { return cause == key_gap || cause == type_gap; }

inline constexpr std::string_view sink_copy_key = "highwater.copy";
inline constexpr std::string_view accepted_gaps_key = "highwater.incomplete.tables";
inline bool is_copy_mode(const Config& sink) { return sink.text(sink_copy_key) != "false"; }

// Reads any part of a sink's topics, apart from its task and its group. The calls may block.
class TopicReader {
 public:
  struct Extent {
    std::string topic_id;
    std::vector<std::int64_t> starts, ends;  // by partition; none if the topic does not exist
  };
  struct Slice {
    std::vector<Record> records;  // as the task gets them, so without bad ones and those that a transform drops
    std::int64_t next = 0;        // where the next call continues
  };
  using Filter = std::function<bool(const kafka::Received&)>;

  virtual ~TopicReader() = default;
  // Those of all tasks of the connector.
  virtual TaskResult<std::vector<std::string>> topics() = 0;
  // Also those of others, as far as the connector may see them.
  virtual TaskResult<std::vector<std::string>> all_topics() = 0;
  virtual TaskResult<Extent> extent(const std::string& topic) = 0;
  // The first records, possibly none, from `from` to before `end`. A filter spares decoding those that it refuses. The
  // error is retriable if the topic no longer has `from`.
  virtual TaskResult<Slice> read(const kafka::Partition& partition, std::int64_t from, std::int64_t end,
                                 const Filter& filter) = 0;
};

class TableSinkContext : public SinkContext {
 public:
  // Logs something that does not stop the task, and shows it in the status as the last error.
  virtual void report_warning(std::string_view text) = 0;
  // While the task starts: it then gets what transforms would hide of change events. Each has source_block_header. A
  // truncate event that they drop or empty arrives whole, with its routed topic and operation_header.
  virtual void keep_change_events() {}
  // While the task starts: its tables are meant to have a row for each record, so no gap stops it.
  virtual void declare_history() {}

  // The others are for put(). They may ask the cluster.
  virtual TaskResult<std::int32_t> partition_count(const std::string& topic) = 0;
  virtual TaskResult<std::unique_ptr<TopicReader>> open_reader() = 0;
  // What the connector's tasks have committed. Partitions without an offset are missing.
  virtual TaskResult<kafka::Offsets> committed_offsets(const kafka::Partitions& partitions) = 0;
  // Stores a gap of a table, which lasts until a repair finds the table equal or the offsets are reset. A table has
  // one for each cause; an empty reason ends it.
  virtual TaskResult<> set_gap(const std::string& table, std::string_view cause, const std::string& reason) = 0;
  // Shows this task's stored gaps in its status. Returns whether it has any.
  virtual TaskResult<bool> show_gaps() = 0;
  // Stores the schema of the record's key for all tasks. Unless it is the latest one of `stream` already, `on_other`
  // gets the timestamp at which the latest other one began, if there is any, or INT64_MAX if the order was lost before
  // any schema was stored. Errors are repeatable, or those of `on_other`.
  using OnOtherKeys = std::function<TaskResult<>(std::int64_t since_ms)>;
  virtual TaskResult<> note_key_schema(const std::string& stream, const Record& record,
                                       const OnOtherKeys& on_other) = 0;
  // Stores an offset whose record may be in a table without a key. Returns the one that was stored before, or -1.
  virtual TaskResult<std::int64_t> exchange_appended(const kafka::Partition& partition, std::int64_t offset) = 0;
  // Stores that the table has records of the partition, unless that is known. flush() may call it too.
  virtual TaskResult<> note_table(const kafka::Partition& partition, const std::string& table) = 0;
  // Whether a new table of this name would lack rows: any task has noted it, for a partition that the sink is not about
  // to read again from offset 0.
  virtual TaskResult<bool> has_written(const std::string& table) = 0;
  // Of all connectors of the cluster, this one too, by their names. Variables are not resolved.
  virtual std::map<std::string, Properties> connector_configs() const = 0;
  // The records with reread_end_header or operation_header that a transform has dropped from those of this call.
  virtual std::span<const Record> dropped_events() const = 0;
  // These partitions give no records until a later call leaves them out.
  virtual void pause_reading(const kafka::Partitions& /*partitions*/) {}
  // Precedes a fatal error: the task has accepted the records before this one, so they are flushed and committed.
  virtual void stop_before(const Record& record) = 0;
  // Interrupts long work, so that the task stays in its group and can be stopped. Return this repeatable error: it
  // counts as no failure, and the next put() follows at once.
  virtual std::unexpected<TaskError> yield() = 0;

 protected:
  ~TableSinkContext() = default;
};

}  // namespace highwater::connect
