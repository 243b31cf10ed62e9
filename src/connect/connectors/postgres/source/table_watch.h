// The stream has no DDL, and nothing of a table that is not published. So this compares the catalog with what it was,
// from time to time, to find captured tables whose rows have no events: those that are new to the publication or not in
// it, that are gone or have taken another table's name, that have lost or gained a partition, or that were altered or
// rewritten. capture::decide() says what follows from each.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "connect/connectors/capture/earlier_rows.h"
#include "connect/connectors/capture/stored_filters.h"
#include "connect/connectors/postgres/source/catalog_poll.h"
#include "connect/connectors/postgres/source/column_state.h"
#include "connect/connectors/postgres/source/descriptions.h"
#include "connect/connectors/postgres/source/incremental_reader.h"
#include "connect/connectors/postgres/source/left_out_columns.h"
#include "connect/connectors/postgres/source/streamed_tables.h"

namespace highwater::connect::postgres_source {

class TableWatch {
 public:
  // The references outlive it.
  TableWatch(capture::SnapshotMachine& incremental, ColumnHistory& history, const Options& options, capture::Gaps& gaps,
             SourceContext& context)
      : incremental_(incremental), history_(history), options_(options), gaps_(gaps), context_(context) {}

  using OffsetOf = std::function<Json(const Json& partition)>;
  // Whether the check that wrote the offset saw the published table as it is now. Otherwise the next check may find
  // rows that have no events.
  static bool has_seen(const Json& offset, const OffsetOf& offset_of, const Options& options,
                       const CapturedTable& table, ColumnState columns);

  // Takes the tables of an offset.
  void load(const Json& offset);
  // Forgets them, because a part of the log is lost, and appends the truncate events that precede the snapshot.
  TaskResult<> start_over(postgres::Connection& connection, Lsn lsn, capture::EarlierRows& earlier,
                          std::vector<Record>& records);
  // After those two, and after the publication is prepared.
  TaskResult<> start(postgres::Connection& connection);
  // For a snapshot that is later than its slot. The stream then repeats changes, with their values before ALTER TABLE.
  TaskResult<> require_altered_since_slot(postgres::Connection& connection);
  // After each read of the stream.
  void on_streamed(const StreamedTables::Entries& tables);
  // See Descriptions::on_sign().
  void on_reshaped(const std::string& table, std::uint32_t transaction);
  // Between transactions, when those before `lsn` are delivered. Appends truncate events.
  TaskResult<> advance(Lsn lsn, std::vector<Record>& records);
  // Those whose changes the stream has. Null before start().
  const TableNames& tables() const { return tables_; }
  const TableShapes& shapes() const { return descriptions_.shapes(); }
  Clock::time_point due() const { return std::min(due_, poll_.due(urgency())); }
  // See CaptureTask. A request is answered once the catalog has been looked at after this call.
  void on_reader() { poll_.enable(); }
  void on_request(std::int64_t number) { requested_ = number; }
  std::int64_t answered() const { return answered_; }
  // The next advance() checks the catalog. If that check waits for the stream, one more is owed.
  void request_check();
  bool owes_check() const { return owed_checks_ > 0; }
  // Whether a check has changed what add_to() gives since the last call.
  bool take_changed() { return std::exchange(has_changed_, false); }
  // A long list of tables goes into `others` instead, and only when it has changed.
  void add_to(Json& offset, std::vector<SourceOffset>& others);

 private:
  struct Known {
    std::uint32_t id = 0;  // 0 once consumers know that the table is gone
    bool is_published = true;
    bool has_events = true;  // so consumers may have rows under this name
    std::vector<std::uint32_t> partitions;
    postgres_catalog::Versions versions;
    ColumnState columns;
    std::optional<Lsn> gone_at;  // the end of the log when it was first missing
    FileState files = {};
    // While new files wait for the stream: the end of the log when they were seen, and the sum of their numbers.
    std::pair<Lsn, std::int64_t> new_files = {};
    std::string forms = {};  // see read_forms()
  };
  struct LeftOut {
    std::int64_t xmin_hash = 0;  // the columns and their published ones, when they were described
    Json published_columns;
    std::vector<LeftOutColumn> columns;  // those of an offset have no text until they are described
  };
  // One comparison with the catalog.
  struct Check {
    postgres::Connection& connection;
    std::optional<Lsn> streamed;  // nothing while the task starts
    std::vector<Record>& records;
    std::vector<TableGap> lasting_gaps = {};
    std::vector<cdc::Gap> left_out = {};
    std::vector<std::string> warnings = {};
    std::map<std::uint32_t, int> unpublished = {};
    std::size_t described_tables = 0;
    StreamedTables::Entries changes = {};
    FileState::Blank blank = {};
    bool awaits_stream = false;
    std::optional<capture::EarlierEvents> earlier_events = {};  // once they were needed
    bool is_early = false;                                      // before its time
  };

  CatalogPoll::Urgent urgency() const {
    return CatalogPoll::Urgent{requested_ > answered_ || descriptions_.has_doubts()};
  }
  bool has_other_catalog();
  TaskResult<> run(Check check);
  TaskResult<> end_check(const Check& check, const CatalogVersion& version);
  TaskResult<> check_table(Check& check, CapturedTable& table, ColumnState columns);
  TaskResult<> check_operations(Check& check, std::span<const CapturedTable> tables);
  TaskResult<> check_unpublished(Check& check, CapturedTable& table);
  TaskResult<> check_left_out(Check& check, const CapturedTable& table, std::int64_t xmin_hash);
  TaskResult<> check_settings(Check& check, std::span<const CapturedTable> tables);
  void find_blank(Check& check, std::span<const CapturedTable> tables);
  bool is_abandoned(const CapturedTable& table) const;
  TaskResult<> add(Check& check, const CapturedTable& table);
  TaskResult<> follow(postgres::Connection& connection, const CapturedTable& table, Known& known);
  TaskResult<> follow_partitions(postgres::Connection& connection, const CapturedTable& table, const Known& known);
  TaskResult<> follow_streamed(Check& check, const CapturedTable& table, Known& known);
  TaskResult<bool> follow_files(Check& check, const CapturedTable& table, Known& known, const ColumnState& columns);
  TaskResult<> follow_columns(postgres::Connection& connection, const CapturedTable& table, ColumnState state);
  TaskResult<> follow_missing(Check& check, const std::set<std::string>& present);
  TaskResult<> on_event(postgres::Connection& connection, const CapturedTable& table, capture::TableEvent event,
                        const std::string& problem, const std::string& condition = {});
  TaskResult<> on_new_rows(postgres::Connection& connection, const CapturedTable& table);
  TaskResult<> on_created(postgres::Connection& connection, const CapturedTable& table);
  TaskResult<> on_added_to_filters(Check& check, const CapturedTable& table);
  TaskResult<> on_attached(postgres::Connection& connection, const CapturedTable& table, std::uint32_t partition);
  TaskResult<> on_altered(postgres::Connection& connection, const CapturedTable& table, ColumnChange change);
  TaskResult<> append_truncate(postgres::Connection& connection, const CapturedTable& table, Lsn lsn,
                               std::vector<Record>& records);
  void show(Check& check);
  void remember();

  capture::SnapshotMachine& incremental_;
  ColumnHistory& history_;
  const Options& options_;
  capture::Gaps& gaps_;
  SourceContext& context_;
  std::map<std::string, Known> known_;  // by name, also of tables that are gone
  std::set<std::uint32_t> ids_;         // of the captured tables at the last check
  std::uint32_t newest_id_ = 0;         // of any relation at the last check; 0 if that is unknown
  std::string missing_operations_;      // that the publication has left out since the tables were last complete
  TableNames tables_;
  std::string publication_version_;
  // Every transaction below it had ended before the files in known_ were read; 0 if that is unknown.
  std::uint32_t horizon_ = 0;
  std::optional<Lsn> awaited_;  // the next check need not wait for its time once the stream is there
  StreamedTables streamed_;
  bool was_full_ = false;                          // even after the last check
  std::optional<capture::StoredFilters> filters_;  // of the offset, until the first check
  // The tables that have a gap because they are not published, each with the number of checks that have found that.
  std::map<std::uint32_t, int> unpublished_;
  std::map<std::uint32_t, LeftOut> left_out_;  // by table
  std::set<std::string> logged_;               // the warnings, and the reasons of the lasting gaps
  std::vector<std::string> stored_;            // known_, in parts that fit into an offset
  bool is_stored_ = false;
  bool has_changed_ = false;
  Clock::duration pause_ = {};  // after the last check
  Clock::time_point due_;
  int owed_checks_ = 0;
  Descriptions descriptions_{history_, options_};
  CatalogPoll poll_{options_, context_};
  std::string checked_digest_;       // of the catalog; empty if the last check has left something to the next
  bool has_awaited_stream_ = false;  // the last check
  std::int64_t requested_ = 0, answered_ = 0;
};

}  // namespace highwater::connect::postgres_source
