// Carries out the decisions of table_events.h that concern the task: its failure, its log, and the gaps in its status.
// Gaps are a part of the offset, so they outlast a restart.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "connect/api/capture_task.h"
#include "connect/connectors/capture/options.h"

namespace highwater::connect::capture {

class Gaps {
 public:
  // Beyond these, the oldest gap becomes a closed one of all tables, and a reason is cut.
  static constexpr std::size_t max_gaps = 200;
  static constexpr std::size_t max_reason_bytes = 400;
  static constexpr const char* all_tables = any_table;

  // Reports those of the offset. The references outlive it.
  Gaps(const Json& offset, const Options& options, TaskContext& context);

  // `problem` is a sentence about the table, without a full stop. An error is the decision to stop. The caller sends
  // the truncate event, and passes the reread to SnapshotMachine::require().
  TaskResult<Decision> on_event(const std::string& table, TableEvent event, HasKey key, const std::string& problem);
  // For what the source cannot heal: a failure or a gap. `left_by` tells which read would close that gap.
  TaskResult<> report(const std::string& table, const std::string& problem,
                      TableEvent left_by = TableEvent::unrecoverable, const std::string& column = {});
  // A gap that stops no connector. `column` is as in cdc::Gap.
  void add(const std::string& table, TableEvent event, const std::string& problem, const std::string& column = {});
  // As CaptureTask::on_unsent().
  void on_unsent(const std::string& table, const std::string& problem, std::span<SourceOffset> offsets = {});
  // The same with a problem for each column, or for the empty name.
  void on_losses(const std::string& table, const std::map<std::string, std::string>& losses);
  // Before a snapshot that replaces a lost part of the log: whether to send a truncate event. `read` is no if the
  // snapshot leaves out a table that exists.
  TaskResult<bool> on_lost_log(const std::string& table, InSnapshot read);
  // All rows of the table were sent.
  void on_read(const std::string& table, Reread read);
  // The same for an incremental snapshot, which calls the first with each query. It does not close a gap that has
  // arisen after its first rows were read.
  enum class FromStart : bool { no, yes };
  void on_reading(const std::string& table, FromStart from_start);
  void on_reread(const std::string& table, Reread read);
  // The user has declared the sinks of these tables complete. Their topics still lack the changes, so the gaps leave
  // the status, but stay in listed().
  void close(const std::function<bool(const std::string& table)>& is_chosen);
  // Replaces the gaps that last as long as their cause, such as a foreign key. They are shown, but not stored. `cause`
  // tells the callers apart.
  void set_lasting(TableEvent cause, std::vector<TableGap> gaps);
  // The same for the columns that events lack. One without a column is for a key that does not identify rows, which
  // the status of an event stream does not show. The offset has it for the sinks that depend on the key.
  void set_left_out(std::vector<cdc::Gap> gaps);

  // All gaps, also the closed ones.
  std::vector<cdc::Gap> listed() const;
  // For readers that apply the topics themselves, as SQL does: without the gaps that the user has accepted.
  std::vector<cdc::Gap> unaccepted() const;
  const Options& options() const { return options_; }
  const Logger& log() const { return context_.log(); }
  // Whether the offset's part has changed since the last call.
  bool take_changed() { return std::exchange(has_changed_, false); }
  void add_to(Json& offset) const;

 private:
  struct Entry {
    cdc::Gap gap;
    TableEvent event = TableEvent::unrecoverable;
    bool is_after_read_start = false;
    bool is_closed = false;
  };

  void remove(const std::function<bool(const Entry&)>& is_healed);
  void add_closed_for_all(TableEvent event);
  void widen(const std::string& table);
  void publish();

  const Options& options_;
  TaskContext& context_;
  std::vector<Entry> entries_;  // oldest first; at most one for a table, an event and a column
  std::string stored_;          // their text in the offset
  std::map<TableEvent, std::vector<TableGap>> lasting_;
  std::vector<cdc::Gap> left_out_;
  Json key_gaps_;        // the reasons of those without a column, by table; at first as the offset has them
  std::string reading_;  // the table of on_reading()
  bool has_changed_ = false;
};

}  // namespace highwater::connect::capture
