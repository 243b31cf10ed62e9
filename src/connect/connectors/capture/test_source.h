// Source tasks for the model database. Each drives a SnapshotMachine by the delivery rules of PostgreSQL or of MySQL.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "connect/connectors/capture/keys.h"
#include "connect/connectors/capture/repeats.h"
#include "connect/connectors/capture/snapshot_machine.h"
#include "connect/connectors/capture/test_database.h"

namespace highwater::connect::capture::test_capture {

// A connector's settings, and its tables as the product makes their events.
struct Connector {
  static constexpr std::size_t n_cell = 0, id_cell = 4;

  explicit Connector(Properties given) : config(config_of(std::move(given))) {
    for (const std::string& name : model_tables) {
      std::vector<ColumnInfo> columns;
      for (const std::string column : {"n", "body", "parent", "code", "id"})
        columns.push_back({.name = column, .schema = Schema(column == "body" ? Type::string : Type::int64)});
      if (name != keyless_table) columns[id_cell].key_position = 0;
      tables.emplace(name, Table::create(name, columns, source, options, log).value());
    }
  }

  void append(const std::string& name, char operation, const Entry::KeyedRow& before, const Entry::KeyedRow& after,
              std::int64_t now_us, std::vector<Record>& records) const {
    const auto row_of = [&](const Entry::KeyedRow& row) {
      if (!row) return capture::Row();
      const Value id = Value::int64(row->first), none = Value::int64(0);
      return capture::Row{
          name == keyless_table ? Value() : Value::structure({id}),
          Value::structure({Value::int64(row->second.n), Value::string(row->second.body), none, none, id})};
    };
    Value block = source_block(source, "model", "p", "db");
    set_source_time(block.mutable_items(), now_us);
    block.mutable_items()[source_field::first_own] = Value::string(name.substr(name.find('.') + 1));
    tables.at(name).append_events({operation, row_of(before), row_of(after)}, std::move(block), now_us, records);
  }

  static Config config_of(Properties given) {
    static const std::vector<ConfigKey> keys = with_common_keys({});
    given["topic.prefix"] = "p";
    return {keys, given};
  }

  Config config;
  Options options{config};
  Logger log{silent_log_sink(), "test"};
  Schema source = source_schema("model", {{"table", Type::string}});
  std::map<std::string, Table> tables;
};

// What outlasts a task.
struct Site {
  Site(Dialect dialect, const Connector& settings, Random& numbers, std::int64_t& clock_ms)
      : connector(settings), random(numbers), now_ms(clock_ms), database(dialect, numbers) {}

  const Connector& connector;
  Random& random;
  std::int64_t& now_ms;
  ModelDatabase database;
  std::int64_t chunk_rows = 2;
  bool is_busy = true;         // queries fail or wait, and others write meanwhile
  bool has_order = true;       // other_table does
  bool has_unique_key = true;  // as far as the source knows, of keyed_table
  // The rest is not ordinary.
  std::optional<ReadFailure::Kind> lasting_failure;  // of each read of other_table
  std::int64_t bad_row = 0;                          // no read can convert it
  bool tolerates_errors = false;

  Json offset;  // as committed
  std::vector<TableGap> gaps;
  std::map<std::string, int> counts;  // of the situations that a run has met
};

class ModelContext final : public SourceContext {
 public:
  explicit ModelContext(Site& site) : site_(site) {}

  const std::string& connector_name() const override { return site_.connector.options.prefix; }
  const Logger& log() const override { return site_.connector.log; }
  const AllowedPaths& files() const override { return files_; }
  bool is_cancelled() const override { return false; }
  void report_waiting(std::string_view reason) override { status = reason; }
  void report_gaps(std::span<const TableGap> gaps) override { site_.gaps.assign(gaps.begin(), gaps.end()); }
  Json offset(const Json& /*partition*/) const override { return site_.offset; }
  TaskResult<> reject(std::string_view reason) override {
    return site_.tolerates_errors ? TaskResult<>() : fatal(std::string(reason));
  }
  TaskResult<kafka::Consumer> open_consumer() override { return fatal("not used"); }
  TaskResult<kafka::Producer> open_producer() override { return fatal("not used"); }
  TaskResult<> create_topic(kafka::NewTopic /*topic*/) override { return fatal("not used"); }

  std::string status;

 private:
  Site& site_;
  AllowedPaths files_;
};

// The stream and the queries, as far as both databases agree. It starts at the site's offset.
class ModelSource : protected SnapshotReader {
 public:
  explicit ModelSource(Site& site)
      : site_(site),
        database_(site.database),
        context_(site),
        gaps_(site.offset, site.connector.options, context_),
        repeats_(site.offset, site.connector.options),
        repeats_end_(database_.log().size()),
        next_(static_cast<std::size_t>(site.offset["transaction"].as_int().value_or(0))),
        open_entries_(static_cast<std::size_t>(site.offset["entries"].as_int().value_or(0))),
        machine_(site.offset, *this, gaps_, context_, [&site] { return time_of(site.now_ms); }) {}
  virtual ~ModelSource() = default;

  static SnapshotMachine::Time time_of(std::int64_t ms) { return SnapshotMachine::Time(Milliseconds(ms)); }

  // A batch with up to that many entries of the log.
  TaskResult<std::vector<Record>> poll_batch(std::uint64_t count) {
    std::vector<Record> records;
    ++site_.now_ms;
    for (; count > 0 && !machine_.blocks_stream() && (open_entries_ > 0 || next_ < stream_limit()); --count) {
      if (open_entries_ == 0) on_transaction(records);
      HW_TRY(on_entry(database_.log()[next_][open_entries_], records));
      if (++open_entries_ < database_.log()[next_].size()) continue;
      open_entries_ = 0;
      ++next_;
    }
    if (next_ >= repeats_end_) repeats_.close();
    on_streamed(records);
    HW_TRY(machine_.advance(records, SnapshotMachine::Stream{open_entries_ == 0}));
    machine_.on_batch(records);
    return records;
  }

  virtual Json offset() const {
    Json json = Json::object({{"transaction", next_}, {"entries", open_entries_}});
    gaps_.add_to(json);
    repeats_.add_to(json);
    machine_.add_to(json);
    return json;
  }

  bool is_at_end() const { return next_ == database_.log().size(); }
  const std::string& status() const { return context_.status; }
  SnapshotMachine& machine() { return machine_; }

 protected:
  virtual std::size_t stream_limit() const { return database_.log().size(); }
  virtual void on_transaction(std::vector<Record>& /*records*/) {}
  virtual void on_statement(const Entry& /*entry*/) {}
  virtual bool was_read(const Entry& /*entry*/) const { return false; }
  virtual void on_streamed(const std::vector<Record>& /*records*/) {}

  TaskResult<std::vector<std::string>> captured_tables() override { return model_tables; }
  bool is_reached() const override { return next_ >= read_end_; }
  std::int64_t append_truncate(std::vector<Record>& records) override {
    append(table(), 't', {}, {}, records);
    return ++site_.now_ms * 1000;
  }
  void end_request() override {}
  void disconnect() override {}

  TaskResult<bool> read_rows(std::vector<Record>& records, std::vector<std::string>& bad_rows) override {
    if (is_unlucky(12)) return retriable("the connection was lost");
    for (std::uint64_t count = site_.random.below(3); count > 0 && !whole_rows_.empty(); --count) {
      append_row(*whole_rows_.begin(), records, bad_rows);
      whole_rows_.erase(whole_rows_.begin());
    }
    return whole_rows_.empty() && site_.random.below(2) == 0;
  }

  const std::string& table() const { return machine_.queue().requests.front().table; }
  bool is_read(const std::string& name) const { return !machine_.queue().requests.empty() && name == table(); }
  const std::string& topic() const { return site_.connector.tables.at(table()).topic(); }
  bool has_order() const { return table() == keyed_table || (table() == other_table && site_.has_order); }
  bool is_unlucky(std::uint64_t odds) { return site_.is_busy && site_.random.below(odds) == 0; }
  void count(const std::string& situation) { ++site_.counts[situation]; }

  // What any query may end with instead of rows.
  std::optional<ReadResult> draw_failure() {
    if (site_.lasting_failure && table() == other_table)
      return ReadFailure{{.text = "refused", .retry_after = Milliseconds(1000)}, *site_.lasting_failure};
    if (is_unlucky(12)) return ReadFailure{retriable("too many connections").error()};
    if (is_unlucky(12)) return Delay{"a lock"};
    return std::nullopt;
  }
  static TaskError no_order() { return fatal(TaskError::Cause::no_row_order, "it has no key").error(); }

  Chunk read_chunk(SnapshotProgress progress) {
    const Rows rows = database_.query(table());
    if (progress.end.empty() && rows.empty()) return {.is_last = true};
    if (progress.end.empty()) progress = {.columns = {"id"}, .end = {std::to_string(rows.rbegin()->first)}};
    Chunk chunk;
    std::int64_t taken = 0;
    for (auto row = rows.upper_bound(progress.last.empty() ? 0 : std::stoll(progress.last[0]));
         row != rows.end() && row->first <= std::stoll(progress.end[0]) && taken < site_.chunk_rows; ++row, ++taken) {
      append_row(*row, chunk.records, chunk.bad_rows);
      progress.last = {std::to_string(row->first)};
    }
    chunk.is_last = taken < site_.chunk_rows || progress.last == progress.end;
    chunk.progress = std::move(progress);
    return chunk;
  }

  Site& site_;
  ModelDatabase& database_;
  ModelContext context_;
  Gaps gaps_;
  Repeats repeats_;
  std::size_t repeats_end_;
  std::size_t next_;          // the transactions before it are streamed
  std::size_t open_entries_;  // and so many entries of it
  std::size_t read_end_ = 0;
  Rows whole_rows_;  // that are left to read
  SnapshotMachine machine_;

 private:
  void append(const std::string& name, char operation, const Entry::KeyedRow& before, const Entry::KeyedRow& after,
              std::vector<Record>& records) const {
    site_.connector.append(name, operation, before, after, site_.now_ms * 1000, records);
  }

  void append_row(const Rows::value_type& row, std::vector<Record>& records, std::vector<std::string>& bad_rows) const {
    if (row.first != site_.bad_row) return append(table(), 'r', {}, row, records);
    bad_rows.emplace_back("a bad row");
  }

  TaskResult<bool> on_event(const std::string& name, TableEvent event) {
    HW_ASSIGN(const Decision decision, gaps_.on_event(name, event, HasKey{name != keyless_table}, "it has changed"));
    HW_TRY(machine_.require(name, decision.reread));
    return decision.truncates;
  }

  TaskResult<> on_entry(const Entry& entry, std::vector<Record>& records) {
    using enum Entry::Kind;
    if (entry.kind == signal) {
      const Json names = entry.table.empty() ? Json::array() : Json::array({entry.table});
      return machine_.on_signal({"1", entry.signal_type, Json::object({{"data-collections", names}})});
    }
    if (entry.kind == unlogged_write || (entry.kind != table_event && was_read(entry))) return {};
    if (entry.kind != write) on_statement(entry);
    if (entry.kind != table_event && next_ < repeats_end_ &&
        repeats_.on_change(site_.connector.tables.at(entry.table))) {
      on_statement({.kind = table_event, .table = entry.table});
      HW_TRY(on_event(entry.table, TableEvent::repeated_rows));
    }
    if (entry.kind != write) {
      HW_ASSIGN(const bool truncates,
                on_event(entry.table, entry.kind == truncate ? TableEvent::truncated : entry.event));
      if (truncates) append(entry.table, 't', {}, {}, records);
      return {};
    }
    Entry::KeyedRow after = entry.after;
    // PostgreSQL leaves a long value out of an update that does not change it.
    if (database_.dialect() == Dialect::postgres && entry.before && after && entry.before->first == after->first &&
        entry.before->second.body == after->second.body)
      after->second.body = cdc::default_placeholder;
    append(entry.table, !entry.before ? 'c' : after ? 'u' : 'd', entry.before, after, records);
    return {};
  }
};

// Its queries tell which transactions they see.
class PostgresSource final : public ModelSource {
 public:
  explicit PostgresSource(Site& site) : ModelSource(site) {
    for (const std::string& name : model_tables) read_points_[name] = site.offset[name].text();
  }

  Json offset() const override {
    Json json = ModelSource::offset();
    for (const auto& [name, seen] : read_points_) json.add(name, seen);
    return json;
  }

 private:
  static bool has(const std::string& seen, std::size_t id) { return id < seen.size() && seen[id] == '1'; }

  void on_transaction(std::vector<Record>& records) override {
    if (!machine_.has_chunk() || has(seen_, next_)) return;
    count("a chunk precedes an unseen transaction");
    machine_.on_unseen_transaction(records);
  }
  bool was_read(const Entry& entry) const override { return has(read_points_.at(entry.table), next_); }

  bool reads_in_background() const override { return false; }
  bool may_start() const override { return true; }
  TaskResult<Placement> place() override { return Placement::exact; }
  void end_read() override {}

  TaskResult<ReadResult> start(const ReadOrder& order) override {
    if (std::optional<ReadResult> failure = draw_failure()) return std::move(*failure);
    if (order.request.is_required && is_unlucky(20))
      return ReadFailure{{.retry_after = Milliseconds(300)}, ReadFailure::Kind::missing};
    if (!database_.shows_all_before(next_)) return Delay{"a commit to become visible", Milliseconds(100)};
    seen_.clear();
    for (const bool is_visible : database_.visible()) seen_ += is_visible ? '1' : '0';
    ReadResult result = ReadFailure{no_order()};
    if (order.needs_whole || (!has_order() && order.request.replaces)) {
      count("PostgreSQL reads a whole table");
      whole_rows_ = database_.query(table());
      read_points_[table()] = seen_;
      result = WholeTable{topic(), true};
    } else if (has_order()) {
      result = read_chunk(order.progress);
    }
    if (is_unlucky(3)) database_.write();
    read_end_ = database_.log().size();
    return result;
  }

  std::string seen_;                                // by the last query: 0 or 1 for each transaction
  std::map<std::string, std::string> read_points_;  // the same for the last whole read of each table
};

// Its queries run in the background, and tell only between which positions of the log their view lies.
class MysqlSource final : public ModelSource {
 public:
  using ModelSource::ModelSource;

 private:
  struct Scan {
    std::size_t start = 0;
    bool is_in_doubt = false;
    Placement placement = Placement::ahead;
  };

  std::size_t stream_limit() const override {
    if (!scan_ || scan_->placement != Placement::ahead) return database_.log().size();
    return scan_->is_in_doubt ? read_end_ : scan_->start;
  }
  void on_statement(const Entry& entry) override {
    if (!is_read(entry.table)) return;
    if (scan_ && scan_->is_in_doubt && scan_->placement == Placement::ahead) scan_->placement = Placement::spoiled;
    if (entry.kind == Entry::Kind::truncate) machine_.on_table_altered();
  }
  void on_streamed(const std::vector<Record>& records) override {
    if (!scan_ || scan_->placement != Placement::ahead) return;
    if (scan_->is_in_doubt && std::ranges::count(records, topic(), &Record::topic) > 0) {
      count("a scan is spoiled");
      scan_->placement = Placement::spoiled;
    } else if (open_entries_ == 0) {
      scan_->is_in_doubt = next_ >= scan_->start;
      if (next_ >= read_end_) scan_->placement = Placement::exact;
    }
  }

  bool reads_in_background() const override { return true; }
  bool may_start() const override { return true; }
  TaskResult<Placement> place() override { return scan_->placement; }
  TaskResult<bool> is_empty() override { return database_.query(table()).empty(); }
  void end_read() override {
    window_.reset();
    scan_.reset();
  }

  TaskResult<ReadResult> start(const ReadOrder& order) override {
    if (order.needs_whole) return start_scan();
    if (!has_order()) return ReadFailure{no_order()};
    if (!window_) window_ = next_;
    progress_ = order.progress;
    result_.reset();
    if (site_.random.below(2) == 0) result_ = run_query();
    return Running{topic(), table() != keyed_table || site_.has_unique_key};
  }

  // The query may have run long before its result is taken.
  ReadResult poll(Blocks blocks) override {
    if (!result_ && (blocks == Blocks::yes || site_.random.below(2) == 0)) result_ = run_query();
    if (!result_ || (blocks == Blocks::no && site_.random.below(2) == 0)) return Running();
    return std::move(*result_);
  }

  ReadResult run_query() {
    std::optional<ReadResult> result = draw_failure();
    if (auto* failure = result ? std::get_if<ReadFailure>(&*result) : nullptr)
      failure->awaits_stream = !failure->error.is_retriable();
    if (!result && !database_.shows_all_before(*window_)) {
      count("a window outlasts a query");
      result = Delay{.reason = "a commit to become visible", .keeps_window = true};
    }
    if (!result) result = read_chunk(progress_);
    if (is_unlucky(3)) database_.write();
    read_end_ = database_.log().size();
    return std::move(*result);
  }

  ReadResult start_scan() {
    if (std::optional<ReadResult> failure = draw_failure()) return std::move(*failure);
    count("MySQL reads a whole table");
    scan_ = Scan{.start = database_.log().size()};
    if (!database_.shows_all_before(scan_->start)) scan_->placement = Placement::spoiled;
    if (is_unlucky(3)) database_.write();
    whole_rows_ = database_.query(table());
    if (is_unlucky(3)) database_.write();
    read_end_ = database_.log().size();
    on_streamed({});
    return WholeTable{topic()};
  }

  std::optional<std::size_t> window_;  // its queries must see the transactions before this one
  SnapshotProgress progress_;
  std::optional<ReadResult> result_;
  std::optional<Scan> scan_;
};

inline std::unique_ptr<ModelSource> start_model_source(Site& site) {
  if (site.database.dialect() == Dialect::postgres) return std::make_unique<PostgresSource>(site);
  return std::make_unique<MysqlSource>(site);
}

}  // namespace highwater::connect::capture::test_capture
