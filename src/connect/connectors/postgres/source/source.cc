#include "connect/connectors/postgres/source/source.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/connectors/capture/progress.h"
#include "connect/connectors/capture/remedies.h"
#include "connect/connectors/capture/signal_topic.h"
#include "connect/connectors/capture/stated_ids.h"
#include "connect/connectors/postgres/source/change_stream.h"
#include "connect/connectors/postgres/source/log_end.h"
#include "connect/connectors/postgres/source/obstacles.h"
#include "connect/connectors/postgres/source/slot_owner.h"
#include "connect/connectors/postgres/source/snapshot.h"
#include "connect/connectors/postgres/source/table_watch.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr Milliseconds longest_unread_stream{10'000};
constexpr Milliseconds flush_check_interval{50};

KeyFormat key_format_of(const Json& offset) {
  if (const auto stated = offset["key_format"].as_int())
    return *stated == 2 ? KeyFormat::debezium : *stated == 1 ? KeyFormat::first : KeyFormat::unknown;
  if (offset.contains("open_changes")) return KeyFormat::first;
  return offset.is_null() || offset.contains("ts_usec") ? KeyFormat::debezium : KeyFormat::unknown;
}

class ChangeSource final : public CaptureTask {
 public:
  ChangeSource(Config config, SourceContext& context)
      : options_(config),
        context_(context),
        partition_(Json::object({{"server", options_.prefix}})),
        gaps_(context.offset(partition_), options_, context),
        incremental_(context.offset(partition_), history_, options_, gaps_, context),
        watch_(incremental_.machine(), history_, options_, gaps_, context) {}

  TaskResult<> start() {
    const Json offset = context_.offset(partition_);
    auto stored = Position::from_json(offset);
    if (!options_.has_key_format) options_.key_format = key_format_of(offset);
    const Start kind = stored ? Start::later : Start::first;
    HW_TRY(refuse_obstacles(kind));
    if (!options_.streams()) return stored ? TaskResult<>() : begin_snapshot("");
    if (!options_.signal_topic.empty()) {
      HW_ASSIGN(signal_topic_, capture::SignalTopic::open(offset, options_, context_));
    }
    HW_ASSIGN(postgres::Connection connection, open_database(options_, context_));
    HW_ASSIGN(const std::string level_problem, check_wal_level(connection));
    if (!level_problem.empty()) return fatal(level_problem);
    HW_TRY(choose_publication_mode(connection, options_));
    // The slot that an interrupted snapshot has created is beyond the offset, like one that Debezium has advanced.
    if (stored) stored->is_own = stored->is_own || may_repeat_snapshot();
    if (!stored) {
      HW_ASSIGN(options_.reader_name, reader_name_of(options_, context_));
    }
    HW_ASSIGN(Replication replication, open_own_slot(connection, stored, options_, context_));
    probe_.start(connection);
    // An edited offset may be of a server with other ids.
    if (stored && stored->last) {
      watch_.load(offset);
    } else {
      incremental_.forget_transactions();
      HW_ASSIGN(const capture::StatedIds stated, capture::read_stated_ids(options_, context_));
      for (const auto& [table, ids] : stated) history_.adopt(table, ids);
    }
    bool has_gap = false;
    if (stored) {
      if (const std::string gap = find_gap(*stored, replication.server, options_.slot); !gap.empty()) {
        HW_TRY(allow_new_snapshot(gap, find_earlier_slot(connection, *stored, replication.server)));
        stored.reset();
        incremental_.forget_transactions();
        has_gap = true;
      }
    }
    HW_TRY(prepare_publication(connection, options_, kind, context_.log()));
    HW_ASSIGN(const std::vector<TableGap> misnamed, find_misnamed_partitions(connection, options_));
    for (const TableGap& gap : misnamed) HW_TRY(gaps_.report(gap.table, gap.reason));
    const bool needs_snapshot = (!stored || options_.snapshot_mode == "always") && options_.snapshot_mode != "no_data";
    if (has_gap) {
      HW_TRY(watch_.start_over(connection, replication.server.log_end, earlier_, truncates_));
    } else if (stored) {
      earlier_.set_repeated();
    } else {
      HW_TRY(find_earlier_rows(connection, replication.server));
    }
    HW_TRY(watch_.start(connection));
    HW_TRY(enable_failover(replication, options_, context_.log()));
    std::string exported;
    if (!replication.server.slot) {
      HW_ASSIGN(exported, create_slot(replication, options_));
    }
    slot_start_ = {.lsn = replication.server.slot->confirmed, .timeline = replication.server.timeline};
    slot_start_.last = {.commit = slot_start_.lsn, .publication = options_.publication};
    position_ = stored.value_or(slot_start_);
    if (!exported.empty()) {
      incremental_.repeats().close();
    } else if (!stored || needs_snapshot) {
      incremental_.repeats().open();
    }
    if (stored && !needs_snapshot && options_.is_copy) incremental_.repeats().add_to(first_offset_.emplace(offset));
    if (!needs_snapshot) return begin_stream(std::move(replication));
    TaskResult<> begun = begin_snapshot(exported);
    // Only a new slot has a snapshot that agrees with its stream, and this one has delivered nothing.
    if (!begun && begun.error().is_retriable() && !exported.empty()) HW_TRY(drop_slot(replication, options_));
    if (begun && !stored && exported.empty()) HW_TRY(watch_.require_altered_since_slot(connection));
    return begun;
  }

  TaskResult<> poll(SourceBatch& batch) override {
    is_at_boundary_ = false;
    if (first_offset_) {
      batch.offsets.push_back({partition_, *std::exchange(first_offset_, std::nullopt)});
      batch.ends_transaction = true;
      context_.request_commit();
      return {};
    }
    std::ranges::move(std::exchange(truncates_, {}), std::back_inserter(batch.records));
    if (snapshot_) return poll_snapshot(batch);
    if (!options_.streams()) {
      batch.idle_time = Milliseconds::max();
      return {};
    }
    if (!stream_) HW_TRY(reopen_stream());
    const TaskResult<> polled = poll_stream(batch);
    polled_at_ = Clock::now();
    if (polled || !stream_->has_diverged()) return polled;
    HW_TRY(allow_new_snapshot(polled.error().text));
    stream_.reset();
    incremental_.forget_transactions();
    position_ = slot_start_;
    HW_ASSIGN(postgres::Connection connection, open_database(options_, context_));
    HW_TRY(watch_.start_over(connection, position_.lsn, earlier_, truncates_));
    HW_TRY(watch_.start(connection));
    incremental_.repeats().open();
    HW_TRY(begin_snapshot(""));
    return watch_.require_altered_since_slot(connection);
  }

  void on_unsent(const std::string& table, const std::string& problem, std::span<SourceOffset> offsets) override {
    gaps_.on_unsent(table, problem, offsets);
  }

  void follow_compaction(const CompactionLag& lag) override { incremental_.refills().follow_compaction(lag); }

  bool states_boundaries() const override { return options_.streams(); }
  void on_request(std::int64_t number) override { probe_.on_request(number); }
  void on_reader() override { watch_.on_reader(); }

  CaptureProgress progress() const override {
    if (!options_.streams()) return {snapshot_.has_value(), monotonic_ms()};
    CaptureProgress progress{snapshot_.has_value(), stream_ ? stream_->current_ms() : std::nullopt,
                             capture::tables_without_rows(incremental_.queue()), watch_.tables()};
    if (is_at_boundary_ && stream_ && progress.tables) progress.boundary = format_lsn(stream_->position().lsn);
    probe_.add_to(progress);
    progress.answered = watch_.answered();
    progress.shapes = watch_.shapes();
    return progress;
  }
  std::vector<cdc::Gap> gaps() const override { return gaps_.unaccepted(); }
  std::string topic_of(const std::string& table) const override { return options_.topic_of(table); }

  TaskResult<> committed(std::span<const SourceOffset> offsets) override {
    const auto own = std::ranges::find_if(offsets, [](const auto& one) { return one.partition.contains("server"); });
    const auto position = own == offsets.end() ? std::nullopt : Position::from_json(own->offset);
    return stream_ && position ? stream_->confirm(position->lsn) : TaskResult<>();
  }

  // A server does not shut down until its streams have confirmed all that it sent, or have ended.
  void keep_alive() override {
    if (!stream_) return;
    // The next poll() notices a lost connection.
    std::ignore = stream_->send_status();
    if (Clock::now() - polled_at_ < std::min(longest_unread_stream, options_.connection_options.silence_limit / 2))
      return;
    context_.log().info("Closing the replication stream until the task continues");
    position_ = stream_->position();
    stream_.reset();
    incremental_.suspend();
  }

 private:
  // A connector that has run goes on, and shows what has come up since as gaps.
  TaskResult<> refuse_obstacles(Start kind) const {
    Findings findings;
    if (options_.is_copy && kind == Start::first) HW_TRY(find_obstacles(options_, context_, findings));
    return options_.refuse_obstacles(std::move(findings.obstacles));
  }

  // The offsets may have been reset, or a snapshot interrupted. A slot that exists has all changes since then.
  TaskResult<> find_earlier_rows(postgres::Connection& connection, const Server& server) {
    using capture::EarlierRows;
    HW_ASSIGN(auto events, capture::EarlierEvents::find(options_, context_));
    events.has_run = events.has_run || server.slot;
    if (events.topics.empty() && !events.has_run) return {};
    HW_ASSIGN(const std::vector<CapturedTable> listed, list_tables(connection, options_));
    std::vector<EarlierRows::CapturedTable> tables;
    for (const CapturedTable& table : listed) {
      const std::string name = full_name(table.relation);
      tables.push_back(
          {name, capture::InSnapshot{options_.snapshot_mode != "no_data" && options_.is_in_snapshot(name)}});
    }
    const auto is_captured = [&](const std::string& name) {
      return options_.captures(name.substr(0, name.find('.')), name.substr(name.find('.') + 1));
    };
    earlier_.on_first_offset(events, tables, EarlierRows::Log{server.slot.has_value()}, is_captured, gaps_);
    return {};
  }

  // Another slot that the connector could continue with, as after a change of slot.name; empty if there is none.
  std::string find_earlier_slot(postgres::Connection& connection, const Position& position, Server server) const {
    server.slot = Slot{0, 0};
    if (!find_gap(position, server, "").empty()) return "";
    const std::string name = postgres_catalog::find_slot_before(connection, position.lsn).value_or("");
    return name == options_.slot ? "" : name;
  }

  bool may_repeat_snapshot() const { return options_.snapshot_mode == "when_needed"; }

  TaskResult<> allow_new_snapshot(const std::string& gap, const std::string& earlier_slot = "") const {
    if (!may_repeat_snapshot())
      return fatal(fmt::format(
          "{}. {} {}", gap,
          earlier_slot.empty()
              ? "If another server has the connector's slot, point the connector to it."
              : fmt::format("If the connector has used the slot {0}, set slot.name={0} to continue without a loss.",
                            earlier_slot),
          capture::lost_log_remedy));
    context_.log().warn("Taking a new snapshot{}, because {}",
                        options_.is_copy ? "" : ", which sends no events for deleted rows", gap);
    return {};
  }

  TaskResult<> begin_snapshot(const std::string& exported) {
    HW_ASSIGN(snapshot_, Snapshot::begin(exported, position_.lsn, earlier_, history_, options_, gaps_, context_));
    return {};
  }

  TaskResult<> poll_snapshot(SourceBatch& batch) {
    HW_ASSIGN(const bool is_durable, snapshot_->is_durable());
    if (!is_durable) {
      batch.idle_time = flush_check_interval;
      return {};
    }
    HW_ASSIGN(const bool is_complete, snapshot_->read(batch.records));
    if (!is_complete) return {};
    snapshot_.reset();
    add_offset(batch, position_);
    batch.ends_transaction = true;
    context_.request_commit();
    context_.log().info("The snapshot is complete");
    return {};
  }

  TaskResult<> begin_stream(Replication replication) {
    HW_ASSIGN(stream_, ChangeStream::start(std::move(replication), position_, history_, incremental_, options_, gaps_,
                                           context_));
    polled_at_ = Clock::now();
    probe_.on_new_stream();
    return {};
  }

  // The address may lead to another server by now. The next task decides what follows from a gap.
  TaskResult<> reopen_stream() {
    HW_ASSIGN(Replication replication, open_replication(options_, context_));
    if (std::string gap = find_gap(position_, replication.server, options_.slot); !gap.empty())
      return retriable(std::move(gap));
    slot_start_.lsn = slot_start_.last->commit = replication.server.slot->confirmed;
    slot_start_.timeline = replication.server.timeline;
    return begin_stream(std::move(replication));
  }

  TaskResult<> poll_stream(SourceBatch& batch) {
    const std::string read_table = table_being_read();
    HW_ASSIGN(const bool has_moved, read_stream(batch));
    watch_.on_streamed(stream_->take_streamed());
    for (const auto& [table, transaction] : stream_->take_reshaped()) watch_.on_reshaped(table, transaction);
    Clock::time_point due = stream_->due();
    capture::SnapshotMachine& machine = incremental_.machine();
    if (batch.ends_transaction) HW_TRY(capture::read_signals(signal_topic_, machine));
    HW_TRY(incremental_.advance(stream_->position().lsn, batch));
    // Its last rows may have a shape that no check has seen.
    if (!read_table.empty() && read_table != table_being_read()) watch_.on_reshaped(read_table, 0);
    if (batch.ends_transaction) {
      probe_.advance([this](Lsn end) { return stream_->position().lsn >= end; });
      watch_.on_request(probe_.answered());
      if (incremental_.take_check_request()) watch_.request_check();
      // After the chunk, whose rows a truncate event must follow.
      HW_TRY(watch_.advance(stream_->position().lsn, batch.records));
      if (!watch_.owes_check()) incremental_.on_checked();
      HW_TRY(heartbeats_.beat(options_, batch.records, [this] { return open_database(options_, context_); }));
      due = std::min({due, watch_.due(), machine.due(), options_.heartbeat_topic.empty() ? due : heartbeats_.due});
      if (signal_topic_ && signal_topic_->has_more()) due = {};
      is_at_boundary_ = stream_->is_past_repeats() && !incremental_.is_ahead();
    }
    machine.on_batch(batch.records);
    // Within a transaction, an offset would open a Kafka transaction that nothing ends.
    const bool has_new_state = batch.ends_transaction && take_changed();
    if (has_moved || has_new_state || !batch.records.empty()) add_offset(batch, stream_->position());
    if (batch.idle_socket >= 0)
      batch.idle_time = std::max(Milliseconds(0), std::chrono::ceil<Milliseconds>(due - Clock::now()));
    return {};
  }

  std::string table_being_read() const {
    const auto& requests = incremental_.queue().requests;
    return requests.empty() ? "" : requests.front().table;
  }

  bool take_changed() {
    const bool has_other_gaps = gaps_.take_changed();
    const bool has_other_tables = watch_.take_changed();
    return incremental_.machine().take_changed() || has_other_gaps || has_other_tables;
  }

  TaskResult<bool> read_stream(SourceBatch& batch) {
    if (!incremental_.machine().blocks_stream()) return stream_->read(batch);
    HW_TRY(stream_->send_status());
    batch.ends_transaction = stream_->is_between_transactions();
    return false;
  }

  void add_offset(SourceBatch& batch, const Position& position) {
    Json offset = position.to_json();
    gaps_.add_to(offset);
    incremental_.add_to(offset);
    watch_.add_to(offset, batch.offsets);
    offset.add("key_format", static_cast<int>(options_.key_format));
    if (signal_topic_) signal_topic_->add_to(offset);
    batch.offsets.push_back({partition_, std::move(offset)});
  }

  Options options_;
  SourceContext& context_;
  Json partition_;
  Position position_;    // where the next stream starts
  Position slot_start_;  // where it would after a new snapshot
  capture::Gaps gaps_;
  ColumnHistory history_;
  IncrementalReader incremental_;
  TableWatch watch_;
  capture::EarlierRows earlier_;
  std::optional<Json> first_offset_;  // that is committed before any change
  std::vector<Record> truncates_;     // that follow a lost part of the log
  std::optional<capture::SignalTopic> signal_topic_;
  std::optional<Snapshot> snapshot_;  // at most one of these two exists
  std::optional<ChangeStream> stream_;
  Clock::time_point polled_at_;
  bool is_at_boundary_ = false;  // after the last poll
  capture::ServerProbe<postgres::Connection, Lsn> probe_{
      {[this] { return open_database(options_, context_); },
       [end = LogEnd()](postgres::Connection& connection) mutable { return end.read(connection); },
       read_standby_status}};
  capture::Heartbeats<postgres::Connection> heartbeats_;
};

}  // namespace

TaskResult<std::unique_ptr<SourceTask>> start_source(const Config& config, SourceContext& context) {
  auto source = std::make_unique<ChangeSource>(config, context);
  HW_TRY(source->start());
  return source;
}

}  // namespace highwater::connect::postgres_source
