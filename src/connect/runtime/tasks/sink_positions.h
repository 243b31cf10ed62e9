// Keeps a sink from skipping records or reusing offsets when its topics or its group change. A group's offsets do not
// name the topic's id, and vanish with the topic, so each commit is also stored in the worker's offset store; see
// docs/dev/formats/connect.md. An instance serves one task. Its calls may block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/protocol/api/lineage.h"
#include "connect/api/table_sink.h"
#include "connect/runtime/config/connector_config.h"
#include "connect/runtime/storage/offset_store.h"
#include "connect/runtime/tasks/written_tables.h"

namespace highwater::connect {

// In the offset store, in place of a connector's name.
inline std::string positions_owner(const std::string& group) { return "highwater.group:" + group; }

class SinkPositions {
 public:
  enum class Reading : std::uint8_t { idle, records };
  using Warn = std::function<void(std::string_view)>;
  // Stores a gap of a table or of a topic's copy, as TableSinkContext::set_gap().
  using OnGap =
      std::function<TaskResult<>(const std::string& topic, std::string_view cause, const std::string& reason)>;
  SinkPositions(OffsetStore& store, const ConnectorConfig& config, Warn warn = {}, OnGap on_gap = {});

  // Other tasks may have stored positions of these, and a user may have moved the group.
  void on_assigned(const kafka::Partitions& added);
  // For offset_missing, records_removed and log_truncated. Seeks, accepts the event's default, or fails.
  TaskResult<> handle(kafka::Consumer& consumer, const kafka::TopicEvent& event, const kafka::Runtime& runtime);

  // Whether verify() has nothing to do.
  bool is_verified(const kafka::Partition& partition, const std::string& topic_id, Reading reading) const;
  // Call it before the first records from `position` are delivered, and when the position of an idle partition is
  // known. Returns another offset if the partition must continue there instead, which the group has then committed.
  TaskResult<std::optional<std::int64_t>> verify(kafka::Consumer& consumer, const kafka::Partition& partition,
                                                 const kafka::Position& position, Reading reading,
                                                 const kafka::Runtime& runtime);
  // What the group commits. A sink that keeps a copy tells its own commits from those of other tools.
  kafka::CommittedOffsets tagged(const kafka::Offsets& offsets) const;
  // Of verified partitions, after the group has committed them.
  TaskResult<> store(const kafka::Offsets& offsets);

  TaskResult<SinkMark> mark(kafka::Consumer& consumer, const kafka::Partition& partition);
  // Before the group commits. Ignores the marks of partitions that are not verified.
  TaskResult<> store_marks(const std::map<kafka::Partition, SinkMark>& marks);

  // As in TableSinkContext; the first is for a verified partition.
  TaskResult<std::int64_t> exchange_appended(const kafka::Partition& partition, std::int64_t offset);
  TaskResult<> note_table(const kafka::Partition& partition, const std::string& table);
  TaskResult<bool> has_written(kafka::Consumer& consumer, const std::string& table, TableSinkContext& context);

  // For a user's change of a stopped sink's offsets, after which any topic is accepted. `committed` were the group's.
  Result<void> overwrite(const kafka::Offsets& altered, const kafka::Partitions& removed,
                         const kafka::CommittedOffsets& committed);
  Result<void> clear();

 private:
  struct Entry {
    kafka::Position position;
    kafka::Position read{.offset = -1};  // how far the sink itself has come, wherever its group is moved; -1 if unknown
    std::int32_t partition_count = 0;    // of the topic when the entry was created; 0 if unknown
    bool is_used = false;                // records of this topic may be in the target
    std::string mark;
    std::string former_mark;  // ended by a change of the offsets; it belongs to the topic of `read`
    std::int64_t appended = -1;
    std::string earlier;  // see api::continue_reading()

    kafka::Position reached() const;
    bool operator==(const Entry&) const = default;
  };
  using Entries = std::map<kafka::Partition, Entry>;
  enum class Change : std::uint8_t { none, recreated, partition_added };
  struct History {
    Change change = Change::none;
    bool is_used = false;
  };

  TaskResult<> load();
  Result<void> write(const Entries& entries, const kafka::Partitions& removed = {});
  Entry last_entry(const kafka::Partition& partition) const;
  History history_of(const kafka::Partition& partition, const std::string& topic_id) const;
  TaskResult<> check_offset_use(const kafka::Partition& partition, History history) const;
  TaskResult<api::Continuation> continue_in(const kafka::Partition& partition, const std::string& topic_id,
                                            const kafka::Runtime& runtime);
  TaskResult<> move_in_restored(kafka::Consumer& consumer, const kafka::Partition& partition,
                                const api::Continuation& next, Entry& entry);
  OffsetUse offset_use() const;
  // Whether it matters to such a sink where its group was moved.
  bool compares_starts() const { return config_.type->offset_use != nullptr; }
  bool resets_to_earliest() const;
  TaskResult<std::int64_t> next_start(kafka::Consumer& consumer, const kafka::Partition& partition);
  TaskResult<std::int64_t> compare_start(kafka::Consumer& consumer, const kafka::Partition& partition,
                                         const kafka::Position& position, const kafka::Runtime& runtime);
  TaskResult<std::int64_t> fetch_tag(const kafka::Partition& partition, const kafka::Runtime& runtime);
  TaskResult<> report_replaced_tables(const kafka::Partition& partition);
  TaskResult<> report_unread(const kafka::Partition& partition);
  TaskResult<> tolerate_gap(const kafka::Partition& partition, std::string_view cause,
                            std::optional<std::int64_t> next_offset);
  TaskResult<std::int64_t> start_of_new_partition(kafka::Consumer& consumer, const kafka::Partition& partition);
  TaskResult<> handle_missing_offset(kafka::Consumer& consumer, const kafka::TopicEvent& event);
  TaskResult<> handle_gap(kafka::Consumer& consumer, const kafka::TopicEvent& event);

  OffsetStore& store_;
  const ConnectorConfig& config_;
  Warn warn_;
  OnGap on_gap_;
  std::string name_;  // in the store, in place of a source connector's
  Entries entries_;   // current for the verified partitions of this task
  bool is_loaded_ = false;
  kafka::Partitions uncompared_;                          // since they were assigned
  std::optional<kafka::CommittedOffsets> group_offsets_;  // read since the last assignment
  WrittenTables tables_{store_, config_};
  std::map<std::string, std::pair<std::string, api::Lineage>> lineages_;  // by topic, with its id
};

}  // namespace highwater::connect
