// Writes a task's records to one table exactly once. Records below the table's offsets are skipped. A commit needs the
// table to still have the offsets from which its files start; otherwise the task is replaced, and reads them anew.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "connect/api/table_sink.h"
#include "connect/connectors/iceberg/sink/append.h"
#include "connect/connectors/iceberg/sink/changes.h"
#include "connect/connectors/iceberg/sink/marks.h"
#include "connect/connectors/iceberg/sink/options.h"
#include "connect/connectors/iceberg/table/offsets.h"
#include "connect/connectors/table_copy/copy_machine.h"

namespace highwater::connect::iceberg {

inline constexpr std::string_view truncate_remedy =
    "Take a new snapshot of the source table into a topic with one partition, and write that topic to a new Iceberg "
    "table";

// What the writers of a task share.
struct TaskState {
  TableSinkContext& context;
  table_copy::CopyMachine& machine;
  kafka::Partitions assigned;
  std::map<kafka::Partition, std::map<std::string, Marks>> marks;  // of assigned partitions, by topic id
  bool has_full_marks = false;                                     // and has warned of that
  Usage usage;
  std::set<std::string> ordered_topics;  // they are known to have one partition
  std::int64_t batch = 0;                // counts the calls of put(), without repetitions
  std::span<const Record> unwritten;     // of that call
};

class TableWriter {
 public:
  TableWriter(std::unique_ptr<CatalogTable> table, TableOptions options, TaskState& task);

  // Whether its delete files apply to several partitions or specs.
  bool has_global_deletes() const { return has_global_deletes_; }
  // Null while there is nothing to commit.
  DataFiles* files() const { return files_.get(); }

  // Loads the table if what is known of it may be outdated.
  TaskResult<> refresh();
  void mark_outdated() { is_outdated_ = true; }
  TaskResult<> reload() {
    mark_outdated();
    return refresh();
  }
  // Precedes each of the next two. False if the table does not exist and may not be created.
  TaskResult<bool> open();
  // Whether a truncate event simply empties the table, so that write() can apply it.
  TaskResult<bool> is_emptied_by(const RowChange& truncate);
  // Skips a change that the table has. After a repeatable error, every call may be repeated.
  TaskResult<std::optional<Refusal>> write(const RowChange& change, const TopicKey& topic);
  // Fills in unchanged values, and returns why one remains unknown. No commit succeeds then.
  TaskResult<std::optional<std::string>> lacking_value();
  // Null without uncommitted changes.
  Changes* pending_changes() { return changes_.get(); }
  TaskResult<> commit();

  std::size_t column_count() const { return layout_ ? layout_->schema.root.children.size() : 0; }
  // As table_copy::Target::drop_columns(), for an open table. Columns that a key, a partition spec or the sort order
  // needs stay, as do all of a table with several source tables.
  TaskResult<> drop_columns(const RowChange& later, std::span<const std::string> fields);

  // Lowers the offsets to the first records that are not committed.
  void hold_back(kafka::Offsets& offsets) const;
  // Discards all files if they have records of these partitions. Returns false if records of others were among them.
  bool close(const kafka::Partitions& removed);

  // For row_remover.h. The first commits what is pending.
  TaskResult<origins::RemovalTarget::Facts> removal_facts(const Record& truncate);
  // Of the row that a record writes; nothing if it has no valid one.
  TaskResult<std::optional<Value>> written_key(const Record& record);
  struct Removal {
    origins::TableOrigins origins;  // from removal_facts()
    std::string origin;
    std::string claimed_for;  // the origin to store as that of all rows, unless it is empty or one is doubtful
    std::function<TaskResult<>()> catch_up;
    std::function<origins::Fate(const Value& key, std::string_view owner)> fate_of;
  };
  TaskResult<origins::RemovalTarget::Outcome> remove_rows(const Removal& removal);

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
  struct Checked {
    std::int64_t head_id = 0;
    std::string property;  // with the offsets
    StoredOffsets offsets;
  };
  using Verdict = TaskResult<Result<Value, RowError>>;  // a row, or the reason to reject the record
  using Outcome = Result<bool, RowError>;               // whether the record has changed anything
  using Applied = TaskResult<Outcome>;

  static constexpr std::string_view no_key_reason =
      "it has no identifier fields, and the record's key has no fields. Set iceberg.tables.default-id-columns to "
      "columns that are unique together";
  static Outcome refusal(RowError reason) { return std::unexpected(std::move(reason)); }

  TaskResult<std::optional<State>> load();
  TaskResult<StoredOffsets> offsets_of(const TableMetadata& metadata);
  TaskResult<> check_marks(const StoredOffsets& offsets);
  TaskResult<> check_unchanged(const std::optional<State>& state);
  TaskResult<bool> adopt(const State& state);
  void add_cursors(const StoredOffsets& offsets);
  // Returns the highest offset that the table is known to have had.
  std::int64_t raise_mark(const TopicKey& topic, std::int32_t partition, std::int64_t next);
  TaskResult<bool> is_new(const kafka::Received& record, Cursor& cursor);
  Refusal misfit(const RowError& error) const;
  Applied create_table(const Record& record, const TypedValue& value);
  Applied append_row(const TypedValue& value);
  Verdict to_row(const TypedValue& value, Omissions* omissions = nullptr);
  Applied evolve_schema(const TypedValue& value, Omissions* omissions);
  // Does nothing if another writer has changed the schema. The table is loaded again.
  TaskResult<> change_schema(TableSchema schema);
  TaskResult<> commit_schema(const TableMetadata& table, TableSchema schema);
  TaskResult<> finish_files();
  TaskResult<bool> attempt_commit(std::optional<std::int64_t>& invalid_at);
  TaskResult<CommitOutcome> send_commit(State& state, const origins::TableOrigins& origins);
  void on_committed();
  std::unexpected<TaskError> unusable(std::string_view reason) const;
  void drop_files();

  // In table_changes.cc:
  TaskResult<bool> adopt_key(const TableMetadata& table);
  TaskResult<> add_unpartitioned_spec(const TableMetadata& table);
  // Whether two source rows may have the same id columns in turn, but different keys in Kafka.
  bool has_wider_key(const Record& record) const;
  TaskResult<> check_key(const Record& record);
  // Of a row, or of a record's key.
  Result<Value, RowError> key_in(const TypedValue& given) const;
  Changes& changes();
  Applied apply_change(const RowChange& change);
  Applied apply_upsert(const RowChange& change);
  Applied apply_delete(const RowChange& change);
  Applied apply_truncate(const RowChange& change);
  // Rows that are sent again would otherwise stay in the table, and every reader would apply a delete to each.
  TaskResult<> find_replaced_files();
  // `state` has the offsets of the commit.
  TaskResult<> check_changes(const State& state) const;
  TaskResult<> check_respelled(const RowChange& change, const std::string& field);
  void remind_of_compaction(std::int64_t delete_files);

  // In table_origins.cc:
  std::string origins_key() const;
  origins::TableOrigins origins_of(const TableMetadata& table) const;
  origins::Content content_of(const TableMetadata& table) const;
  bool has_other_topics(const TableMetadata& table, std::string_view topic) const;
  void adopt_origins(const TableMetadata& table);
  // Adds the column of origins if the table needs it for this one.
  TaskResult<> add_origin_column_for(const origins::Origin& origin);
  void note_written(const origins::Origin& origin);
  TaskResult<> note_deleter(const Record& record, const origins::Origin& origin);
  TaskResult<> keep_rows_of_others();
  origins::TableOrigins with_written(const TableMetadata& table) const;
  // For the deletes that may have removed a row of another origin before the table was shared.
  TaskResult<> check_adopted(const TableMetadata& table, const origins::TableOrigins& next);
  // What the commit must store. The error is retriable if the pending changes assume other origins.
  TaskResult<origins::TableOrigins> origins_after_commit(const State& state);
  // Nothing if it must be repeated.
  TaskResult<std::optional<origins::RemovalTarget::Outcome>> attempt_removal(const Removal& removal, int& conflicts,
                                                                             std::int64_t& removed_earlier);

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
  std::unique_ptr<Changes> changes_;  // with options_.changes, it exists whenever files_ does
  std::optional<Append> append_;      // of files_, once a commit has finished them
  bool is_committing_ = false;        // until that commit has succeeded, no record is written
  std::optional<Checked> checked_;    // the last head, whose descendants need no earlier metadata files

  std::vector<std::string> key_names_;                 // empty until they are known
  std::shared_ptr<const DeleteLayout> delete_layout_;  // for layout_ and key_names_
  Schema checked_key_schema_;
  bool has_global_deletes_ = false;
  std::map<std::string, bool> has_retyped_;  // by the fields whose texts a column of numbers changes
  std::int64_t unsearched_changes_ = 0;      // since find_replaced_files() last read the table
  bool has_delete_events_ = false;
  bool has_other_keys_ = false;              // a record's key was a plain value, but not that of the id column
  std::optional<Milliseconds> reminded_at_;  // on the steady clock

  origins::TableOrigins origins_;                                               // with those of changes_
  std::optional<std::size_t> origin_column_;                                    // in layout_
  std::vector<std::string> written_origins_;                                    // the first two of changes_
  std::string truncated_origin_;                                                // if changes_ truncates
  std::map<kafka::Partition, std::pair<Value, origins::Origin>> last_deletes_;  // with their keys
  std::optional<std::pair<std::string, origins::Origin>> deleter_;              // one of changes_, after its topic
  std::set<origins::Deletion> doubts_;                                          // whose gaps are not stored yet
};

}  // namespace highwater::connect::iceberg
