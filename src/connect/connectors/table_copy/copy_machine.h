// A member of every sink that keeps tables. It has the target write the changes of each batch in order, and decides
// what waits, what is skipped and what is a gap. It has no clock and does no I/O but through the target and the
// context. docs/dev/decisions/0041-copy-machine.md has the design.
//
// - Each change of an accepted batch is written, replaced by a later one of its row, waiting, or reported.
// - No offset is committed beyond a waiting change or an unfinished removal, so none of this state is stored.
// - A repeated put() neither writes nor reports again what it has settled.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "connect/connectors/origins/removals.h"
#include "connect/connectors/table_copy/dropped_columns.h"
#include "connect/connectors/table_copy/target.h"
#include "connect/connectors/table_copy/waiting_changes.h"

namespace highwater::connect::table_copy {

using Clock = std::function<Time()>;
// The Clock of a real task.
inline Time system_time() { return {monotonic_ms(), wall_clock_ms()}; }

// An error that errors.tolerance does not skip.
std::unexpected<TaskError> cannot_write(const Record& record, std::string_view reason);

class CopyMachine final : private origins::RemovalTargets {
 public:
  // The context and the target outlive it.
  CopyMachine(const CopyOptions& options, TableSinkContext& context, Target& target, Clock clock)
      : options_(options), context_(context), target_(target), clock_(std::move(clock)) {}

  // -- For the task, as in SinkTask --

  TaskResult<> put(std::span<Record> records);
  Milliseconds idle_limit() const;
  void hold_back(kafka::Offsets& offsets);  // in flush()
  TaskResult<> drain(const kafka::Partition& partition);
  void close(const kafka::Partitions& removed);

  // -- For the target --

  std::int64_t steady_ms() const { return clock_().steady_ms; }
  origins::TableGaps& gaps() { return removals_.gaps(); }
  // Within write(), for one that writes the other changes all the same: skips the record, or fails.
  TaskResult<> refuse(const RowChange& change, const Refusal& refusal);
  // For one that finds missing rows only before a commit: fails once the wait is over. Without a reason, it ends.
  TaskResult<> wait_for_row(const std::string& table, const std::optional<std::string>& reason);
  TaskResult<bool> forget_truncated(const std::string& topic, std::int64_t since_ms);
  // Whether the oldest row in the change's topic has another type in that field, or without a name in its key. If not,
  // a conversion is intended.
  TaskResult<bool> had_other_type(const RowChange& change, std::string_view field);

 private:
  using Entry = WaitingChanges::Entry;
  using Queue = WaitingChanges::Queue;
  enum class Attempt : std::uint8_t { early, last };
  struct Round {
    std::size_t written = 0;
    std::int64_t refusals_ms = 0;
  };

  // In copy_machine.cc:
  bool misses_truncates() const;
  TaskResult<> plan_record(const Record& record);
  TaskResult<> report_unapplied(const Record& record);
  TaskResult<> write_between_truncates();
  TaskResult<> add_truncate(const RowChange& change);
  void keep_written(std::span<const Record> records);
  std::vector<RowChange> changes_of(const Record& record);
  std::vector<std::string> tables_of(const Record& truncate) override;
  origins::Effect effect_of(const Record& record, const std::string& table) override;
  std::unique_ptr<origins::RemovalTarget> open_target(const std::string& table, const Record& truncate,
                                                      std::span<const std::int64_t> boundary) override;
  bool forget_before(const std::string& table, const Record& truncate, std::span<const std::int64_t> boundary);
  TaskResult<> write_rows(std::size_t end);
  TaskResult<std::size_t> complete_from_conflicts(std::size_t count);
  TaskResult<RowChange> plan_again(const Record& record);
  WaitingChanges::RowId row_of(const RowChange& change) const;
  TaskResult<WriteResult> write_and_note(std::span<RowChange> changes);
  TaskResult<bool> settle_refusal(const RowChange& change, const Refusal& refusal);

  // In retries.cc:
  TaskResult<> review_waiting(std::span<const Record> batch);
  TaskResult<> expire_waiting();
  std::int64_t deadline_ms() const;
  TaskResult<> give_up(const Entry& entry);
  std::string reason_to_wait() const;
  TaskResult<std::vector<RowChange>> plan_entries(const WaitingChanges::Entries& entries);
  TaskResult<bool> retry_conflicts(Attempt attempt);
  void note_full_partitions();
  TaskResult<> review_queues(std::int64_t allowed_ms);
  TaskResult<> write_queue(const std::string& table, Queue queue, std::int64_t allowed_ms, Round& round);

  CopyOptions options_;
  TableSinkContext& context_;
  Target& target_;
  Clock clock_;

  // The batch, until a put() has succeeded. written_ <= changes_.size(), and none is written before all are planned.
  std::vector<RowChange> changes_;
  std::deque<Record> completed_;  // the records of some of them
  std::size_t planned_ = 0;       // records
  std::size_t written_ = 0;       // changes, with those that wait or were skipped
  bool is_repeated_ = false;      // the next put() has the same records
  bool is_at_truncate_ = false;   // it precedes the unwritten changes, and is not applied yet
  bool has_reread_ends_ = false;  // removals_ has those of the batch
  int widenings_ = 0;             // for the change at hand

  origins::Removals removals_{context_, *this, [this] { return steady_ms(); }};
  bool is_rereading_ = false;       // a re-read has begun, and none has ended since
  std::set<std::string> replaced_;  // origins whose added rows were removed, and are being sent again
  DroppedColumns dropped_columns_{context_, target_};

  WaitingChanges waiting_{options_.timeout_ms};
  std::int64_t retry_ms_ = 0;       // of its conflicts
  std::int64_t queues_ms_ = 0;      // the same for its blocked tables
  bool has_deferred_keys_ = false;  // a foreign key has refused a commit
  kafka::Partitions full_partitions_;
  std::map<std::string, Time> stalled_;  // the tables of wait_for_row()
};

}  // namespace highwater::connect::table_copy
