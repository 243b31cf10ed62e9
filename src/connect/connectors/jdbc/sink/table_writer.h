// Writes changes in transactions on one connection. It records each origin in its table before that origin's first
// change. Where a table has several origins, it leaves out the changes of rows that have moved to another.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/foundation/base/time.h"
#include "connect/api/table_sink.h"
#include "connect/connectors/jdbc/sink/side_tables.h"
#include "connect/connectors/origins/table_gaps.h"

namespace highwater::connect::jdbc_sink {

class TableWriter {
 public:
  // All but the database outlive it.
  TableWriter(std::unique_ptr<Database> database, const Options& options, TableSinkContext& context,
              origins::TableGaps& gaps)
      : database_(std::move(database)),
        options_(options),
        dialect_(dialect_of(options)),
        context_(context),
        gaps_(gaps) {}

  // As Database::BeforeCommit, with the changes that the transaction has. It may be empty.
  using BeforeCommit = std::function<TaskResult<>(std::span<const Change>, const Outcome&)>;
  // In one transaction. None is a truncate. The statements must outlive the object. After an error, it must not be
  // used.
  TaskResult<Outcome> write(std::span<const Change> changes, const BeforeCommit& before_commit);
  // As Database::widen().
  TaskResult<bool> widen(const Change& change, const std::string& column, Widening kind) {
    return database_->widen(change, column, kind);
  }
  // As the last write has found it; null if it is unknown.
  const TableState* state_of(const std::string& table) const { return database_->prepared_state(table); }

 private:
  enum class NewList : std::uint8_t { no, yes };

  struct Table {
    TableState state;  // from which the next three follow
    origins::TableOrigins origins;
    std::optional<KeyColumns> list_keys;  // once the list was checked; none if it cannot be used
    std::string list;                     // quoted
    std::string seen_origin;              // the first on this connection
    bool has_other_origin = false;        // even if the comment cannot tell
    bool has_events = false;              // which name their origins exactly, so a tombstone only repeats a delete
    bool may_create_list = true;          // once, or two users who may not read each other's would take turns
    std::int64_t comment_at_ms = 0;       // no attempt before it, after the server has refused one
    bool has_cascades = false;
    Instant cascades_expire;
  };
  // For the changes of one statement.
  struct ListStatements {
    Statement look_up, write, remove, presence;
  };
  // A transaction's changes of tables with a list.
  struct Listed {
    std::vector<std::size_t> indexes;
    std::vector<Change> look_ups;     // one for each index, and then those in the tables themselves
    std::vector<std::size_t> places;  // in `indexes`, for each look-up
    std::set<std::string> tables;
  };
  struct ListedRow {
    origins::Origin owner;     // without a name if the list lacks it
    bool is_present = false;   // in the table, as it was before the transaction
    bool has_changed = false;  // so the list must follow
    const Change* last = nullptr;
  };
  // What is written in their place.
  struct Plan {
    std::vector<Change> changes;
    std::vector<std::size_t> indexes;  // of the given change, for each of those that are not of a list
    std::set<std::pair<std::string, origins::Deletion>> deletions;  // by table
  };

  // Only a sink that removes rows pays for a list.
  bool may_list() const { return options_.has_row_keys() && (options_.deletes || options_.truncates); }
  Table* table_of(const Statement& statement);
  static bool repeats_delete(const Change& change, const Table& table);
  // These return whether they have changed a table.
  TaskResult<bool> record_origins(std::span<const Change> changes);
  TaskResult<bool> record_origin(const Change& change, Table& table);
  TaskResult<bool> check_list(const std::string& name, Table& table);
  TaskResult<bool> store_origins(const Change& change, Table& table, origins::TableOrigins wanted, NewList new_list);
  TaskResult<std::string> create_list(const Statement& statement, const Table& table);
  // Null unless the table has a list for the statement's key.
  const ListStatements* list_statements(const Statement& statement);

  TaskResult<> note_tables(std::span<const Change> changes);
  TaskResult<> report_unlisted_deletes(std::span<const Change> changes);
  TaskResult<> report_cascades(std::span<const Change> changes);
  Listed find_listed(std::span<const Change> changes);
  bool apply(const Change& change, ListedRow& row, Plan& planned);
  Plan plan(std::span<const Change> changes, const Listed& listed, const Outcome& found);
  // Nothing if it must be repeated, for the first `count`.
  TaskResult<std::optional<Outcome>> write_listed(std::span<const Change> changes, const Listed& listed,
                                                  std::size_t& count, const BeforeCommit& before_commit);
  TaskResult<std::optional<Outcome>> commit(std::span<const Change> changes, const BeforeCommit& before_commit);

  std::unique_ptr<Database> database_;
  const Options& options_;
  const Dialect& dialect_;
  TableSinkContext& context_;
  origins::TableGaps& gaps_;
  std::map<std::string, Table> tables_;
  // By the list too, because the database remembers each statement. Nothing if their keys differ.
  std::map<std::pair<const Statement*, std::string>, std::optional<ListStatements>> list_statements_;
  std::deque<Value> list_rows_;  // of the current transaction
};

}  // namespace highwater::connect::jdbc_sink
