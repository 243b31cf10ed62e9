#include "connect/connectors/mysql/source/source.h"

#include <fmt/core.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/connectors/capture/progress.h"
#include "connect/connectors/capture/remedies.h"
#include "connect/connectors/mysql/catalog/catalog.h"
#include "connect/connectors/mysql/client/tls_files.h"
#include "connect/connectors/mysql/source/added_tables.h"
#include "connect/connectors/mysql/source/change_stream.h"
#include "connect/connectors/mysql/source/obstacles.h"
#include "connect/connectors/mysql/source/old_offsets.h"
#include "connect/connectors/mysql/source/shapes.h"
#include "connect/connectors/mysql/source/snapshot.h"

namespace highwater::connect::mysql_source {
namespace {

using Clock = std::chrono::steady_clock;

constexpr Milliseconds offset_interval{1000};  // of offsets without records; also the longest wait

class BinlogSource final : public CaptureTask {
 public:
  BinlogSource(Config config, SourceContext& context, std::string_view connector)
      : options_(config, connector),
        context_(context),
        partition_(Json::object({{"server", options_.prefix}})),
        gaps_(context.offset(partition_), options_, context) {}

  TaskResult<> start(const Config& config) {
    HW_ASSIGN(std::optional<Offset> stored, stored_offset());
    if (stored && !stored->is_in_snapshot && !options_.streams()) return {};
    if (stored) HW_TRY(options_.refuse_obstacles({}));
    HW_TRY(tls_files_.load(config.values(), context_, options_.connection));
    HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
    HW_ASSIGN(server_, Server::read(connection));
    if (options_.streams()) probe_.start(connection);
    // Later, the source makes up for what it can.
    if (!stored && options_.is_copy) {
      HW_ASSIGN(Findings found,
                find_obstacles(connection, server_, config.list("table.include.list"), options_, context_));
      HW_TRY(options_.refuse_obstacles(std::move(found.obstacles)));
    }
    if (const std::vector<std::string> problems = find_binlog_problems(server_, options_); !problems.empty())
      return fatal(fmt::to_string(fmt::join(problems, ". ")));
    HW_ASSIGN(const std::string unsynced, mysql_catalog::describe_unsynced_commits(connection));
    if (!unsynced.empty()) context_.log().warn("{}", unsynced);
    schemas_.emplace(server_, options_, gaps_, context_);
    incremental_.emplace(context_.offset(partition_), *schemas_, options_, gaps_, context_);
    HW_TRY(incremental_->open_signal_topic(context_.offset(partition_)));
    bool is_resumed = false;
    if (stored && options_.streams()) {
      HW_TRY(restate_old_offset(*stored, connection, server_, options_, context_));
      HW_ASSIGN(is_resumed, resume(connection, *stored));
    }
    if (!is_resumed) HW_TRY(stored && options_.streams() ? start_over(connection, *stored) : start_first(connection));
    const std::vector<TableId> tables = schemas_->captured_tables();
    if (!options_.reads_whole_binlog) HW_TRY(check_missing_tables(connection, config, tables));
    HW_TRY(schemas_->check_topics());
    list_shared_keys();
    return options_.streams() ? check_unlogged_tables(connection, tables) : TaskResult<>();
  }

  TaskResult<> poll(SourceBatch& batch) override {
    is_at_boundary_ = false;
    if (snapshot_ && options_.streams()) shapes_.update(*schemas_, offset_.position);
    if (std::exchange(owes_first_offset_, false)) return commit_offset(batch);
    if (snapshot_) return poll_snapshot(batch);
    if (!options_.streams()) {
      batch.idle_time = Milliseconds::max();
      return {};
    }
    if (!stream_) {
      LogReader log(options_, context_);
      if (const auto started = log.start(offset_.position, LogReader::Role::replica); !started)
        return log.has_gap() ? on_later_gap(started.error()) : started;
      HW_TRY(begin_stream(std::move(log)));
    }
    const TaskResult<> polled = poll_stream(batch);
    return !polled && stream_->has_gap() ? on_stream_gap(polled.error()) : polled;
  }

  void on_unsent(const std::string& table, const std::string& problem, std::span<SourceOffset> offsets) override {
    gaps_.on_unsent(table, problem, offsets);
  }

  bool states_boundaries() const override { return options_.streams(); }
  void on_request(std::int64_t number) override { probe_.on_request(number); }

  CaptureProgress progress() const override {
    if (!options_.streams()) return {snapshot_.has_value(), monotonic_ms()};
    CaptureProgress progress{snapshot_.has_value(), stream_ ? stream_->current_ms() : std::nullopt,
                             capture::tables_without_rows(incremental_->queue()), captured_names()};
    if (is_at_boundary_ && stream_) progress.boundary = stream_->offset().position.at.text();
    probe_.add_to(progress);
    progress.shapes = shapes_.get();
    return progress;
  }
  std::vector<cdc::Gap> gaps() const override { return gaps_.unaccepted(); }
  std::string topic_of(const std::string& table) const override { return options_.topic_of(table); }

 private:
  // Each change of the definitions goes to the history.
  const TableNames& captured_names() const {
    if (std::string head = schemas_->history_head(); !names_ || head != names_head_) {
      const auto names = map_items(schemas_->captured_tables(), &TableId::to_string);
      names_ = std::make_shared<const std::set<std::string>>(names.begin(), names.end());
      names_head_ = std::move(head);
    }
    return names_;
  }

  capture::InSnapshot is_in_snapshot(const std::string& table) const {
    return capture::InSnapshot{reads_rows() &&
                               (options_.snapshot_tables.empty() || options_.snapshot_tables.matches(table))};
  }
  bool reads_rows() const { return options_.snapshot_mode != "no_data" && options_.snapshot_mode != "recovery"; }
  bool may_repeat_snapshot() const { return options_.snapshot_mode == "when_needed"; }

  // The server hides the tables that the user has no right on, so a snapshot leaves them out without an error.
  TaskResult<> check_missing_tables(mysql::Connection& connection, const Config& config,
                                    std::span<const TableId> tables) {
    if (tables.empty()) context_.log().warn("No table matches the include and exclude lists");
    const auto names = map_items(tables, &TableId::to_string);
    for (const std::string& text : config.list("table.include.list")) {
      capture::Patterns pattern;
      if (!pattern.add(text) || std::ranges::any_of(names, [&](const auto& name) { return pattern.matches(name); }))
        continue;
      if (const auto hidden = snapshot_ && reads_rows() ? find_hidden_table(connection, text, options_) : std::nullopt)
        HW_TRY(gaps_.report(hidden->table, hidden->reason, capture::TableEvent::gained_rows));
      context_.log().warn(
          "No known table matches {} of table.include.list. If one exists, check the user's SELECT privilege and the "
          "database lists, and send its rows with an incremental snapshot",
          text);
    }
    return {};
  }

  // Again after each change of the definitions.
  void list_shared_keys() {
    if (options_.key_columns.empty()) return;
    if (std::string head = schemas_->history_head(); std::exchange(keys_head_, head) == head) return;
    std::vector<cdc::Gap> found;
    const std::vector<cdc::Gap> listed = gaps_.listed();
    for (const TableId& id : schemas_->captured_tables()) {
      const std::string name = id.to_string();
      cdc::Gap shared{name, capture::describe_shared_key(name)};
      if (const auto table = schemas_->catalog().find(id); table && has_shared_key(*table, options_)) {
        found.push_back(std::move(shared));
      } else if (std::ranges::count(listed, shared) > 0) {
        gaps_.add(name, capture::TableEvent::doubtful_rows,
                  "The keys of the earlier events of " + name + " did not identify its rows");
      }
    }
    gaps_.set_left_out(std::move(found));
  }

  TaskResult<> check_unlogged_tables(mysql::Connection& connection, std::span<const TableId> tables) {
    HW_ASSIGN(std::vector<TableGap> unlogged, find_unlogged_tables(connection, server_, tables));
    for (const TableGap& gap : unlogged) {
      if (options_.is_copy && !options_.incomplete_tables.matches(gap.table)) return fatal(gap.reason);
      context_.log().warn("{}", gap.reason);
    }
    gaps_.set_lasting(capture::TableEvent::unrecoverable, std::move(unlogged));
    return {};
  }

  static TaskResult<> on_gap(const TaskError& error) {
    return fatal(fmt::format(
        "{}. If the earlier server, or a replica with GTIDs, has that binlog, point the connector to it. {}",
        error.text, capture::lost_log_remedy));
  }
  // The next task takes the snapshot.
  TaskResult<> on_later_gap(const TaskError& error) const {
    return may_repeat_snapshot() ? retriable(error.text) : on_gap(error);
  }
  // The next task would not notice a damaged event after its offset, and so would take no snapshot.
  TaskResult<> on_stream_gap(const TaskError& error) const {
    LogReader log(options_, context_);
    if (!log.start(stream_->offset().position, LogReader::Role::lookup)) return on_later_gap(error);
    const std::string text =
        fmt::format("{}. Point the connector to a replica with GTIDs that has these changes, or {}", error.text,
                    capture::reset_remedy);
    return may_repeat_snapshot() ? retriable(text) : fatal(text);
  }

  TaskResult<std::optional<Offset>> stored_offset() const {
    const Json json = context_.offset(partition_);
    if (json.is_null()) return std::nullopt;
    return or_fatal(Offset::from_json(json), "The connector's offset cannot be read: ");
  }

  // False if the offset is given up. After a repeated snapshot, the stream still starts at the offset, so that no
  // delete is missed.
  TaskResult<bool> resume(mysql::Connection& connection, const Offset& stored) {
    if (stored.is_in_snapshot && !reads_rows()) HW_TRY(abandon_snapshot());
    LogReader log(options_, context_);
    if (const auto started = log.start(stored.position, LogReader::Role::replica); !started) {
      if (!log.has_gap()) return std::unexpected(started.error());
      // Rows that an interrupted snapshot has sent may have been deleted since.
      const bool is_exact = options_.is_copy || options_.skips('d');
      if (!may_repeat_snapshot() && options_.snapshot_mode != "always" &&
          !(stored.is_in_snapshot && reads_rows() && is_exact))
        return std::unexpected(on_gap(started.error()).error());
      return give_up_offset(started.error());
    }
    offset_ = stored;
    // Debezium stores such an offset before its schema history is complete.
    const bool lacks_history = stored.is_in_snapshot && stored.history.empty();
    const bool rebuilds = lacks_history || options_.snapshot_mode == "recovery";
    if (const auto known = rebuilds ? rebuild_history(connection) : schemas_->recover(offset_); !known) {
      if (!lacks_history || !reads_rows() || known.error().is_retriable()) return std::unexpected(known.error());
      return give_up_offset(known.error());
    }
    if (!rebuilds) HW_TRY(schemas_->check_completeness(connection, stored));
    offset_.history = schemas_->history_head();
    offset_.history_filter = schemas_->history_filter(offset_.position);
    offset_.is_in_snapshot = reads_rows() && (stored.is_in_snapshot || options_.snapshot_mode == "always");
    owes_first_offset_ = offset_.history != stored.history || options_.is_copy;
    const Json json = context_.offset(partition_);
    HW_TRY(follow_filters({json, options_}, offset_.position, connection, server_, *schemas_, *incremental_, options_,
                          gaps_, context_));
    if (offset_.is_in_snapshot) {
      HW_ASSIGN(View view, View::open(server_, options_, context_));
      earlier_.set_repeated();
      if (json.contains("snapshot_replaces"))
        for (const TableId& id : view.tables) earlier_.add_stale(id.to_string());
      incremental_->repeats().open();
      snapshot_.emplace(std::move(view), earlier_, schemas_->catalog(), server_, options_, gaps_, context_);
    } else {
      HW_TRY(begin_stream(std::move(log)));
    }
    return true;
  }

  bool give_up_offset(const TaskError& cause) const {
    context_.log().warn("Taking a new snapshot{}. {}",
                        options_.is_copy ? "" : ", which sends no events for deleted rows", cause.text);
    return false;
  }

  TaskResult<> abandon_snapshot() const {
    if (options_.snapshot_mode == "recovery" || options_.reads_whole_binlog)
      return fatal(
          "The connector's snapshot did not finish, and this snapshot.mode cannot repeat it; use initial, and reset "
          "the connector's offsets if the schema history is lost");
    context_.log().warn("The connector's snapshot did not finish, and snapshot.mode=no_data reads no further rows");
    return {};
  }

  // The mode may have been left on after an earlier recovery.
  TaskResult<> rebuild_history(mysql::Connection& connection) {
    const TaskResult<> rebuilt = schemas_->rebuild(connection, offset_.position);
    if (rebuilt) context_.log().info("Rebuilt the schema history from the server's definitions");
    return rebuilt || rebuilt.error().is_retriable() || !schemas_->recover(offset_) ? rebuilt : TaskResult<>();
  }

  TaskResult<> start_anew(mysql::Connection& connection) {
    if (options_.snapshot_mode == "recovery")
      return fatal("snapshot.mode=recovery needs an offset, and the connector has none; use initial or no_data");
    offset_ = {.is_in_snapshot = !options_.reads_whole_binlog};
    if (options_.reads_whole_binlog) {
      HW_ASSIGN(const std::vector<Coordinates> files, list_log_files(connection));
      offset_.position = {.at = {files.front().file}, .server = server_.identity};
      HW_ASSIGN(const Definitions databases, read_definitions(connection, Scope::databases, options_));
      HW_TRY(schemas_->reset(databases, offset_.position));
    } else {
      HW_ASSIGN(View view, reads_rows() ? View::open(server_, options_, context_)
                                        : View::without_rows(server_, options_, context_));
      offset_.position = view.position;
      HW_TRY(schemas_->reset(view.definitions, offset_.position));
      HW_ASSIGN(const mysql::Connection newest, open_database(options_, context_));
      offset_.last_older_thread = static_cast<std::uint32_t>(newest.id());
      offset_.first_server_id = whole_number<std::uint32_t>(server_.variables["server_id"]).value_or(0);
      snapshot_.emplace(std::move(view), earlier_, schemas_->catalog(), server_, options_, gaps_, context_);
    }
    incremental_->repeats().close();
    offset_.history = schemas_->history_head();
    offset_.history_filter = schemas_->history_filter(offset_.position);
    offset_.time = static_cast<std::uint32_t>(wall_clock_us() / 1'000'000);
    owes_first_offset_ = true;
    return {};
  }

  // The offsets may have been reset.
  TaskResult<> start_first(mysql::Connection& connection) {
    HW_ASSIGN(const auto events, capture::EarlierEvents::find(options_, context_, options_.history_topic));
    HW_TRY(start_anew(connection));
    if (options_.reads_whole_binlog) return {};
    std::vector<capture::EarlierRows::CapturedTable> tables;
    for (const TableId& id : schemas_->captured_tables())
      tables.push_back({id.to_string(), is_in_snapshot(id.to_string())});
    const auto is_captured = [&](const std::string& name) {
      return options_.captures({name.substr(0, name.find('.')), name.substr(name.find('.') + 1)});
    };
    earlier_.on_first_offset(events, tables, capture::EarlierRows::Log::lost, is_captured, gaps_);
    return {};
  }

  // For a snapshot that replaces a lost part of the log. The history tells which tables were dropped meanwhile.
  TaskResult<> start_over(mysql::Connection& connection, const Offset& stored) {
    if (!options_.is_copy) {
      if (!options_.skips('d'))
        HW_TRY(gaps_.report(capture::Gaps::all_tables,
                            "Part of the binlog is no longer available, so the connector takes a new snapshot instead. "
                            "The snapshot sends no events for the rows that were deleted in that part"));
      return start_anew(connection);
    }
    const TaskResult<> recovered = schemas_->recover(stored);
    if (!recovered && recovered.error().is_retriable()) return recovered;
    std::map<TableId, std::shared_ptr<const mysql_schema::Table>> tables;
    for (const TableId& id : schemas_->captured_tables()) tables[id] = schemas_->catalog().find(id);
    HW_TRY(start_anew(connection));
    for (const TableId& id : schemas_->captured_tables()) tables[id] = schemas_->catalog().find(id);
    const std::int64_t now_us = wall_clock_us();
    const Coordinates& at = offset_.position.at;
    const Origin origin{.time_us = now_us, .now_us = now_us, .file = Value::string(at.file), .position = at.position};
    for (const auto& [id, definition] : tables) {
      const std::string name = id.to_string();
      const bool exists = schemas_->catalog().find(id) != nullptr;
      const capture::InSnapshot read = exists ? is_in_snapshot(name) : capture::InSnapshot::yes;
      HW_ASSIGN(const bool truncates, earlier_.on_lost_log({name, read, exists}, gaps_));
      if (truncates) append_truncate(definition, origin, options_, context_.log(), truncates_);
    }
    return {};
  }

  // The truncate events precede the first offset, after which a restart would not repeat them.
  TaskResult<> commit_offset(SourceBatch& batch) {
    std::ranges::move(std::exchange(truncates_, {}), std::back_inserter(batch.records));
    add_offset(batch, offset_);
    batch.ends_transaction = true;
    context_.request_commit();
    return {};
  }

  TaskResult<> poll_snapshot(SourceBatch& batch) {
    HW_ASSIGN(const bool is_complete, snapshot_->read(batch.records));
    if (!is_complete) return {};
    if (snapshot_->has_later_keyless_rows()) incremental_->repeats().open();
    snapshot_.reset();
    offset_.is_in_snapshot = false;
    context_.log().info("The snapshot is complete");
    return commit_offset(batch);
  }

  TaskResult<> begin_stream(LogReader log) {
    if (log.server().identity != server_.identity)
      return retriable("The database address now points to a different server than when the task started");
    const Position& position = offset_.position;
    context_.log().info("Reading the binlog from {}",
                        log.started_by_gtid() ? "the GTIDs " + position.gtids->text() : position.at.text());
    stream_.emplace(std::move(log), offset_, server_, *schemas_, *incremental_, options_, gaps_, context_);
    return stream_->start();
  }

  TaskResult<> poll_stream(SourceBatch& batch) {
    batch.ends_transaction = stream_->is_between_transactions();
    if (!incremental_->holds_stream()) HW_TRY(stream_->read(batch, incremental_->stream_limit()));
    HW_TRY(incremental_->advance(stream_->offset(), stream_->transactions(), batch));
    list_shared_keys();
    schemas_->disconnect();
    if (stream_->is_between_transactions()) {
      probe_.advance([this](const Position& end) { return stream_->has_passed(end.at); });
      is_at_boundary_ = stream_->is_past_repeats();
      if (is_at_boundary_) shapes_.update(*schemas_, stream_->offset().position);
    }
    const Clock::time_point now = Clock::now();
    Clock::time_point due = std::min(now + offset_interval, std::max(now, incremental_->due()));
    if (const bool has_new_gaps = gaps_.take_changed(); incremental_->take_changed() || has_new_gaps) {
      owes_offset_ = true;
      offset_due_ = now;
    }
    if (batch.ends_transaction && !options_.heartbeat_topic.empty()) {
      HW_TRY(heartbeats_.beat(options_, batch.records, [this] { return open_database(options_, context_); }));
      due = std::min(due, heartbeats_.due);
    }
    // Changes of other tables also move the offset, so that the server may purge their files. Within a transaction, an
    // offset without records would open a Kafka transaction that nothing ends.
    owes_offset_ = stream_->take_moved() || owes_offset_;
    if (!batch.records.empty() || (owes_offset_ && batch.ends_transaction && now >= offset_due_)) {
      add_offset(batch, stream_->offset());
      owes_offset_ = false;
      offset_due_ = batch.ends_transaction ? now + offset_interval : now;
    }
    if (owes_offset_) due = std::min(due, offset_due_);
    if (batch.idle_socket >= 0) batch.idle_time = std::max(Milliseconds(0), std::chrono::ceil<Milliseconds>(due - now));
    return {};
  }

  void add_offset(SourceBatch& batch, const Offset& offset) const {
    Json json = offset.to_json();
    incremental_->add_to(json);
    gaps_.add_to(json);
    capture::StoredFilters::add_to(json, options_);
    if (offset.is_in_snapshot && earlier_.has_stale()) json.add("snapshot_replaces", true);
    batch.offsets.push_back({partition_, std::move(json)});
  }

  mysql::TlsFiles tls_files_;
  Options options_;
  SourceContext& context_;
  Json partition_;
  capture::Gaps gaps_;
  Server server_;
  std::optional<Schemas> schemas_;
  mutable TableNames names_;
  mutable std::string names_head_;  // of the history that they follow from
  std::string keys_head_;           // the same for list_shared_keys()
  Shapes shapes_;
  std::optional<IncrementalReader> incremental_;
  capture::EarlierRows earlier_;
  Offset offset_;  // where the stream starts
  bool owes_first_offset_ = false;
  std::vector<Record> truncates_;     // that precede it
  std::optional<Snapshot> snapshot_;  // at most one of these two exists
  std::optional<ChangeStream> stream_;
  bool owes_offset_ = false;
  Clock::time_point offset_due_;
  bool is_at_boundary_ = false;  // after the last poll
  capture::ServerProbe<mysql::Connection, Position> probe_{
      {[this] { return open_for_probe(options_, context_); }, read_log_end, read_replica_status}};
  capture::Heartbeats<mysql::Connection> heartbeats_;
};

}  // namespace

TaskResult<std::unique_ptr<SourceTask>> start_source(const Config& config, SourceContext& context,
                                                     std::string_view connector) {
  auto source = std::make_unique<BinlogSource>(config, context, connector);
  HW_TRY(source->start(config));
  return source;
}

}  // namespace highwater::connect::mysql_source
