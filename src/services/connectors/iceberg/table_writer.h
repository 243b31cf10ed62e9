// Appends a task's records to one table exactly once. Records below the table's offsets are skipped. A commit needs the
// table to still have the offsets from which its files start; otherwise the task is replaced, and reads them anew.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "services/connect/api/connector.h"
#include "services/connectors/iceberg/append.h"
#include "services/connectors/iceberg/marks.h"
#include "services/connectors/iceberg/options.h"
#include "services/connectors/iceberg_table/offsets.h"

namespace highwater::connect::iceberg {

// What the writers of a task share.
struct TaskState {
  SinkContext& context;
  kafka::Partitions assigned;
  std::map<kafka::Partition, std::map<std::string, Marks>> marks;  // of assigned partitions, by topic id
  Usage usage;
  std::int64_t batch = 0;  // counts the calls of put(), without repetitions
};

class TableWriter {
 public:
  TableWriter(std::unique_ptr<CatalogTable> table, TableOptions options, TaskState& task);

  const TableOptions& options() const { return options_; }
  // Null while there is nothing to commit.
  DataFiles* files() const { return files_.get(); }

  // Loads the table if what is known of it may be outdated.
  TaskResult<> refresh();
  void mark_outdated() { is_outdated_ = true; }
  // Writes, skips or rejects the record. False if the table does not exist and may not be created. After a repeatable
  // error, every call may be repeated.
  TaskResult<bool> write(const Record& record, const TopicKey& topic);
  TaskResult<> commit();

  // Lowers the offsets to the first records that are not committed.
  void hold_back(kafka::Offsets& offsets) const;
  // Discards all files if they have records of these partitions. Returns false if records of others were among them.
  bool close(const kafka::Partitions& removed);

 private:
  // Of a topic partition. base <= next, and records are pending if they differ.
  struct Cursor {
    std::int64_t base = -1;  // the table's offset; -1 if it has none
    std::int64_t next = -1;
    std::int64_t first = 0;          // of the pending records
    std::int64_t timestamp = -1;     // of the record before `next`
    std::int64_t ignored_batch = 0;  // its records will be read again
    bool is_skipping = false;        // and the record before `next` has not come yet

    bool is_pending() const { return next != base; }
  };
  struct State {
    TableMetadata metadata;
    StoredOffsets offsets;
  };
  using Verdict = TaskResult<Result<Value>>;  // a row, or the reason to reject the record

  TaskResult<std::optional<State>> load();
  TaskResult<> check_marks(const StoredOffsets& offsets);
  TaskResult<> check_unchanged(const std::optional<State>& state);
  TaskResult<> adopt(const State& state);
  void add_cursors(const StoredOffsets& offsets);
  // Returns the highest offset that the table is known to have had.
  std::int64_t raise_mark(const TopicKey& topic, std::int32_t partition, std::int64_t next);
  TaskResult<bool> is_new(const kafka::Received& record, Cursor& cursor);
  TaskResult<Result<void>> create_table(const TypedValue& value);
  Verdict to_row(const TypedValue& value);
  TaskResult<Result<bool>> evolve_schema(const TypedValue& value);
  TaskResult<bool> attempt_commit(std::optional<std::int64_t>& invalid_at);
  void on_committed();
  std::unexpected<TaskError> unusable(std::string_view reason) const;

  std::unique_ptr<CatalogTable> table_;
  TableOptions options_;
  TaskState& task_;
  std::string property_key_;
  bool is_outdated_ = true;
  std::int64_t loaded_in_batch_ = 0;
  std::string uuid_;                                            // empty while the table does not exist
  std::shared_ptr<const FileLayout> layout_;                    // the latest, or that of files_
  std::optional<RowConverter> converter_;                       // for layout_
  bool has_newer_schema_ = false;                               // than layout_
  std::vector<Schema> fitting_schemas_;                         // of records; they need no evolution of layout_
  std::map<TopicKey, std::map<std::int32_t, Cursor>> cursors_;  // of assigned partitions only
  std::unique_ptr<DataFiles> files_;
  std::optional<Append> append_;  // of files_, once a commit has finished them
  bool is_committing_ = false;    // until that commit has succeeded, no record is written
};

}  // namespace highwater::connect::iceberg
