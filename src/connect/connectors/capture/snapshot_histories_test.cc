// Seeded histories of a model database, from its log and its queries through SnapshotMachine to CopyMachine.
#include <doctest/doctest.h>

#include <cstdlib>
#include <list>
#include <set>

#include "connect/connectors/capture/test_source.h"

namespace highwater::connect::capture::test_capture {
namespace {

namespace test_copy = table_copy::test_copy;

enum class Hazard : std::uint8_t { none, no_copy, bad_row, denied_read, failed_read, accepted_gap };

const Connector& connector_for(Hazard hazard) {
  static const Connector copy(Properties{{"highwater.copy", "true"}});
  static const Connector plain(Properties{{"highwater.copy", "false"}});
  static const Connector lenient(Properties{{"highwater.copy", "true"}, {"highwater.incomplete.tables", other_table}});
  return hazard == Hazard::no_copy ? plain : hazard == Hazard::accepted_gap ? lenient : copy;
}

// It knows only Debezium's events. Without a key, a row that is sent twice is a second row.
class PlainConsumer {
 public:
  void apply(const Record& record) {
    const Value& event = record.value.value;
    if (event.is_null()) return;
    auto& rows = tables_[record.topic];
    if (event[envelope_field::op].as_string() == "t") rows.clear();
    if (!record.key.value.is_null()) {
      std::erase_if(rows, [&](const Cells& row) { return row.first == record.key.value[0].as_int(); });
    } else if (const Value& before = event[envelope_field::before]; !before.is_null()) {
      if (const auto found = rows.find(cells_of(before)); found != rows.end()) rows.erase(found);
    }
    if (const Value& after = event[envelope_field::after]; !after.is_null()) rows.insert(cells_of(after));
  }

  bool has(const std::string& table, const Rows& rows) {
    std::multiset<Cells> wanted;
    for (const auto& [id, row] : rows) wanted.emplace(id, row.n);
    return tables_["p." + table] == wanted;
  }

 private:
  using Cells = std::pair<std::int64_t, std::int64_t>;
  static Cells cells_of(const Value& row) {
    return {row[Connector::id_cell].as_int(), row[Connector::n_cell].as_int()};
  }

  std::map<std::string, std::multiset<Cells>> tables_;
};

class CaptureHistory {
 public:
  CaptureHistory(std::uint64_t seed, Hazard hazard)
      : world(seed, 1 + (seed / 2 % 3)),
        site(seed % 2 == 0 ? Dialect::postgres : Dialect::mysql, connector_for(hazard), world.random, world.now_ms),
        has_stops_(hazard == Hazard::none && draw(5) == 0),
        commit_odds_(std::uint64_t{1} << draw(4)),
        restart_odds_(std::uint64_t{3} << draw(5)),
        write_bound_(1 + draw(3)) {
    world.failure_ppm = 20'000;
    world.options.batch_size = 1 + draw(12);
    world.options.keeps_incomplete_rows = draw(3) == 0;
    world.options.has_transactions = !world.options.keeps_incomplete_rows;
    site.chunk_rows = world.random.between(1, 4);
    site.has_order = draw(4) != 0;
    site.has_unique_key = draw(3) != 0;
    site.tolerates_errors = hazard == Hazard::bad_row && draw(2) == 0;
    if (hazard == Hazard::bad_row) site.bad_row = 2;
    if (hazard == Hazard::denied_read) site.lasting_failure = ReadFailure::Kind::denied;
    if (hazard == Hazard::failed_read || hazard == Hazard::accepted_gap)
      site.lasting_failure = ReadFailure::Kind::other;
    source_ = start_model_source(site);
    site.offset = source_->offset();  // as Repeats requires
    rebalance();
  }

  void run() {
    for (const std::string& table : model_tables)
      if (draw(4) != 0) change_unlogged(table);
    for (std::uint64_t steps = 5 + draw(70); steps > 0 && !has_stopped(); --steps) {
      world.now_ms += 100;
      change_database();
      for (std::uint64_t polls = draw(4); polls > 0; --polls) {
        poll_source(draw(8));
        if (draw(restart_odds_) == 0) restart_source();
      }
      if (site.database.dialect() == Dialect::postgres && draw(30) == 0) source_->machine().suspend();
      if (draw(20) == 0) rebalance();
      test_copy::Task& sink = draw(4) == 0 ? sinks_.front() : sinks_.back();
      if (draw(2) == 0) sink.put(world.random.between(0, 8));
      if (draw(8) == 0) sink.commit();
    }
    finish();
  }

  bool has_stopped() const { return !source_failure.empty() || !world.failure.empty(); }
  bool is_source_done() const { return source_->is_at_end() && source_->machine().queue().requests.empty(); }
  const std::string& source_status() const { return source_->status(); }
  bool is_committed() {
    return std::ranges::all_of(world.partitions(), [&](const kafka::Partition& partition) {
      const auto& log = world.topics.logs[partition.topic][static_cast<std::size_t>(partition.index)];
      return world.committed[partition] == std::ssize(log.records);
    });
  }
  // In the sink's copy, and for a consumer that ignores the marks of a replacement.
  bool is_equal(const std::string& table) {
    const Rows& rows = site.database.latest().at(table);
    return consumer_.has(table, rows) && (table == keyless_table || world.copy.tables[sink_name(table)] == rows);
  }
  bool shows_gap(const std::string& table) const {
    return std::ranges::count(site.gaps, table, &TableGap::table) > 0 || (table == keyed_table && has_refused_signal_);
  }

  test_copy::World world;
  Site site;
  std::string source_failure;

 private:
  std::uint64_t draw(std::uint64_t bound) { return world.random.below(bound); }
  static std::string sink_name(const std::string& name) { return name.substr(name.rfind('.') + 1); }
  static Entry signal(const std::string& type, const std::string& table = "") {
    return {.kind = Entry::Kind::signal, .table = table, .signal_type = type};
  }

  void change_database() {
    ModelDatabase& database = site.database;
    const std::string& table = database.any_table();
    const std::uint64_t kind = draw(50);
    if (kind == 0) database.commit_alone({{.kind = Entry::Kind::truncate, .table = table}});
    if (kind == 1 || kind == 2 || kind == 12) change_unlogged(table);
    if (kind == 3) database.commit_alone({signal("execute-snapshot", table)});
    if (kind == 4) database.commit_alone({signal(draw(2) == 0 ? "pause-snapshot" : "resume-snapshot")});
    if (kind == 5) database.commit_alone({signal(has_stops_ ? "stop-snapshot" : "resume-snapshot")});
    // The user knows of rows that the source has missed.
    if (kind == 6 && !has_stops_)
      database.write_unlogged(keyed_table, TableEvent::altered_values, signal("execute-snapshot", keyed_table));
    // The last row of a read may be gone when its chunk is due.
    if (const Rows& rows = database.latest().at(table); kind > 6 && kind < 12 && !rows.empty())
      database.commit_alone({{.table = table, .before = *rows.rbegin()}});
    for (std::uint64_t count = draw(write_bound_); count > 0; --count) database.write();
    for (std::size_t id = 0; id < database.log().size(); ++id)
      if (!database.visible()[id] && draw(3) == 0) database.show(id);
  }

  // A user who stops a read that only adds rows does not want them.
  void change_unlogged(const std::string& table) {
    using enum TableEvent;
    const TableEvent recurring = site.database.dialect() == Dialect::mysql ? unlogged_write : changed_rows;
    const TableEvent events[] = {changed_rows, recurring, gained_rows, altered_values};
    const TableEvent event = events[draw(has_stops_ ? 2 : 4)];
    site.database.write_unlogged(table, event, {.kind = Entry::Kind::table_event, .table = table, .event = event});
  }

  // The records are sent at once, and their offset is committed later or never.
  void poll_source(std::uint64_t entries) {
    if (!source_failure.empty()) return;
    TaskResult<std::vector<Record>> batch = source_->poll_batch(entries);
    if (!batch) {
      source_failure = batch.error().text;
      return;
    }
    world.topics.timestamp_ms = world.now_ms;
    for (Record& record : *batch) {
      consumer_.apply(record);
      const std::string topic = sink_name(record.topic);
      if (topic != sink_name(keyless_table)) world.topics.append(topic, std::move(record));
    }
    if (draw(commit_odds_) == 0) site.offset = source_->offset();
    if (source_->status().starts_with("Aborting the incremental snapshot of " + keyed_table))
      has_refused_signal_ = true;
    check_settled_tables();
  }

  // A later replacement would hide a difference. Without a declared copy, events may be sent twice.
  void check_settled_tables() {
    if (!source_->is_at_end()) return;
    for (const std::string& table : model_tables) {
      if (std::ranges::count(source_->machine().queue().requests, table, &SnapshotRequest::table) > 0 ||
          shows_gap(table) || (table == keyless_table && !site.connector.options.is_copy))
        continue;
      CAPTURE(table);
      REQUIRE(consumer_.has(table, site.database.latest().at(table)));
    }
  }

  void restart_source() {
    const SnapshotQueue stored = SnapshotQueue::from_offset(site.offset);
    if (!stored.replacement.empty() && !stored.progress.last.empty()) ++site.counts["a restart within a replacement"];
    source_ = start_model_source(site);
  }

  void rebalance() {
    kafka::Partitions shares[2];
    for (const kafka::Partition& partition : world.partitions()) shares[draw(2)].insert(partition);
    sinks_.clear();
    for (const kafka::Partitions& share : shares) sinks_.emplace_back(world, share);
  }

  void run_sinks() {
    for (test_copy::Task& sink : sinks_) {
      sink.put(1000);
      sink.commit();
    }
  }

  // The database falls silent, so from its last transaction on the source is polled only when it asks for that.
  void finish() {
    site.is_busy = false;
    world.failure_ppm = 0;
    site.database.commit_alone({signal("resume-snapshot")});
    for (int round = 0; round < 500 && !has_stopped() && !is_source_done(); ++round) {
      const SnapshotMachine::Time due = source_->is_at_end() ? source_->machine().due() : SnapshotMachine::Time();
      if (due == SnapshotMachine::Time::max()) break;
      world.now_ms = std::max(world.now_ms, std::chrono::ceil<Milliseconds>(due.time_since_epoch()).count());
      poll_source(5);
      if (round < 20 && draw(restart_odds_) == 0) restart_source();
      if (draw(8) == 0) run_sinks();
    }
    for (int round = 0; round < 200 && !has_stopped() && !is_committed(); ++round, world.now_ms += 1000) run_sinks();
  }

  bool has_stops_;
  std::uint64_t commit_odds_;  // 1 is delivery exactly once
  std::uint64_t restart_odds_;
  std::uint64_t write_bound_;        // of the ordinary transactions in a step
  bool has_refused_signal_ = false;  // in the status, for the table whose unlogged writes only a signal may tell
  std::unique_ptr<ModelSource> source_;
  std::list<test_copy::Task> sinks_;
  PlainConsumer consumer_;
};

std::uint64_t capture_history_count() {
  const char* given = std::getenv("HIGHWATER_HISTORIES");
  return given != nullptr ? std::strtoull(given, nullptr, 10) : 500;
}

TEST_CASE("an ordinary history of capture ends equal, without a stop, a gap or a wait") {
  std::map<std::string, int> counts;
  for (std::uint64_t seed = 0; seed < capture_history_count() / 5 * 4; ++seed) {
    CAPTURE(seed);
    CaptureHistory history(seed, Hazard::none);
    history.run();
    REQUIRE(history.source_failure == "");
    REQUIRE(history.world.failure == "");
    REQUIRE(history.is_source_done());
    REQUIRE(history.is_committed());
    CHECK(!history.source_status().starts_with("The incremental snapshot"));
    CHECK((history.site.gaps.empty() && history.world.gaps.empty() && !history.shows_gap(keyed_table)));
    for (const std::string& table : model_tables) {
      CAPTURE(table);
      REQUIRE(history.is_equal(table));
    }
    for (const auto& [situation, count] : history.site.counts) counts[situation] += count;
  }
  for (const std::string situation :
       {"a chunk precedes an unseen transaction", "a window outlasts a query", "a scan is spoiled",
        "PostgreSQL reads a whole table", "MySQL reads a whole table", "a restart within a replacement"}) {
    CAPTURE(situation);
    CHECK(counts[situation] > 0);
  }
}

TEST_CASE("a history of capture with a fault does not end different in silence") {
  std::map<Hazard, int> differences;
  for (std::uint64_t seed = 0; seed < capture_history_count() / 5; ++seed) {
    CAPTURE(seed);
    const auto hazard = static_cast<Hazard>(1 + (seed % 5));
    CaptureHistory history(seed, hazard);
    history.run();
    differences[hazard] += 0;
    for (const std::string& table : model_tables) {
      // Without a declared copy, events may be sent twice.
      if (history.is_equal(table) || (hazard == Hazard::no_copy && table == keyless_table)) continue;
      CAPTURE(table);
      ++differences[hazard];
      REQUIRE((history.has_stopped() || history.shows_gap(table)));
    }
  }
  for (const auto& [hazard, count] : differences) CHECK(count > 0);
}

}  // namespace
}  // namespace highwater::connect::capture::test_capture
