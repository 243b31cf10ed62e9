// The stream has no DDL, and nothing of a table that is not published. So this compares the catalog with what it was,
// from time to time, to find captured tables whose rows have no events: those that are new to the publication or not in
// it, that are gone or have taken another table's name, that have lost or gained a partition, or that were altered.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/connectors/postgres/source/column_state.h"
#include "connect/connectors/postgres/source/incremental_snapshot.h"

namespace highwater::connect::postgres_source {

class TableWatch {
 public:
  // The references outlive it.
  TableWatch(IncrementalSnapshot& incremental, const Options& options, SourceContext& context)
      : incremental_(incremental), options_(options), context_(context) {}

  // Takes the tables of an offset.
  void load(const Json& offset);
  // Forgets them, for a snapshot that replaces a lost part of the log. Appends the truncate events that precede it.
  TaskResult<> start_over(postgres::Connection& connection, Lsn lsn, std::vector<Record>& records);
  // After those two, and after the publication is prepared.
  TaskResult<> start(postgres::Connection& connection);
  // For a snapshot that is later than its slot. The stream then repeats changes, with their values before ALTER TABLE.
  TaskResult<> require_altered_since_slot(postgres::Connection& connection);
  // Between transactions, when those before `lsn` are delivered. Appends truncate events.
  TaskResult<> advance(Lsn lsn, std::vector<Record>& records);
  Clock::time_point due() const { return due_; }
  // A long list of tables goes into `others` instead, and only when it has changed.
  void add_to(Json& offset, std::vector<SourceOffset>& others);

 private:
  struct Known {
    std::uint32_t id = 0;  // 0 once consumers know that the table is gone
    bool is_published = true;
    std::vector<std::uint32_t> partitions;
    ColumnState columns;
    std::optional<std::uint32_t>
        next_id;  // of the table that has the name now, and the end of the log when that was seen
    Lsn next_lsn = 0;
  };

  TaskResult<> check(postgres::Connection& connection, std::optional<Lsn> streamed, std::vector<Record>& records);
  TaskResult<> check_published(postgres::Connection& connection, CapturedTable& table, std::optional<Lsn> streamed);
  TaskResult<> add(postgres::Connection& connection, const CapturedTable& table, std::optional<Lsn> streamed);
  TaskResult<> follow(postgres::Connection& connection, const CapturedTable& table, Known& known, Lsn streamed,
                      std::vector<Record>& records);
  TaskResult<> follow_missing(postgres::Connection& connection, const std::set<std::string>& present, Lsn streamed,
                              std::vector<Record>& records);
  static TaskResult<bool> has_passed(postgres::Connection& connection, Known& known, std::uint32_t id, Lsn streamed);
  TaskResult<> append_truncate(postgres::Connection& connection, const CapturedTable& table, Lsn lsn,
                               std::vector<Record>& records);
  TaskResult<> require_rows(postgres::Connection& connection, const CapturedTable& table);
  TaskResult<> require_attached(postgres::Connection& connection, const CapturedTable& table, std::uint32_t partition);
  TaskResult<> follow_columns(postgres::Connection& connection, const CapturedTable& table, ColumnState state);
  TaskResult<> require_altered(postgres::Connection& connection, const CapturedTable& table);
  Json partition_of(std::size_t part) const;
  void remember();

  IncrementalSnapshot& incremental_;
  const Options& options_;
  SourceContext& context_;
  std::map<std::string, Known> known_;  // by name, also of tables that are gone
  std::set<std::uint32_t> ids_;         // of the captured tables at the last check
  std::set<std::uint32_t> reported_;    // as not published
  std::uint32_t newest_id_ = 0;         // of any relation at the last check; 0 if that is unknown
  std::vector<std::string> stored_;     // known_, in parts that fit into an offset
  bool is_stored_ = false;
  Clock::time_point due_;
};

}  // namespace highwater::connect::postgres_source
