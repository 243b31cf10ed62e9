// The queue of rereads, with its gaps and its marks.
#include "connect/connectors/capture/signals.h"

#include <doctest/doctest.h>

#include <map>
#include <random>
#include <set>

#include "connect/api/change_headers.h"
#include "connect/api/test_released.h"
#include "connect/connectors/capture/earlier_rows.h"
#include "connect/connectors/capture/keys.h"
#include "connect/connectors/capture/reread_marks.h"
#include "connect/connectors/capture/stored_filters.h"

namespace highwater::connect::capture {
namespace {

class GapContext final : public TaskContext {
 public:
  const std::string& connector_name() const override { return name_; }
  int task_index() const override { return 0; }
  int task_count() const override { return 1; }
  const Logger& log() const override { return log_; }
  const AllowedPaths& files() const override { return files_; }
  bool is_cancelled() const override { return false; }
  TaskResult<> back_off(std::string_view /*reason*/, Milliseconds /*at_least*/) override { return {}; }
  void request_commit() override {}
  void report_gaps(std::span<const TableGap> gaps) override { shown.assign(gaps.begin(), gaps.end()); }

  std::vector<TableGap> shown;

 private:
  std::string name_ = "test";
  Logger log_{silent_log_sink(), "test"};
  AllowedPaths files_;
};

Config capture_config(Properties given) {
  static const std::vector<ConfigKey> keys = with_common_keys({});
  given["topic.prefix"] = "p";
  return {keys, given};
}

struct QueueTask {
  explicit QueueTask(const Properties& given, const Json& offset = {})
      : config(capture_config(given)), gaps(offset, options, context), queue(SnapshotQueue::from_offset(offset)) {}

  Json offset() const {
    Json json = Json::object();
    gaps.add_to(json);
    queue.add_to(json);
    return json;
  }
  void signal(const std::string& type, const std::string& data) {
    const std::vector<std::string> tables{"s.a", "s.b"};
    queue.receive(signal_of_row("1", type, data), tables, gaps);
  }

  Config config;
  Options options{config};
  GapContext context;
  Gaps gaps;
  SnapshotQueue queue;
  RereadMarks marks{queue, options};
};

Properties declared_copy() { return {{"highwater.copy", "true"}}; }

TEST_CASE("the offset of each release has its paused snapshot, and from 1.1.0 on its gap and its filters") {
  const Properties tables{{"table.include.list", "public.t,public.signals"}};
  for (const std::string release : recorded_releases) {
    CAPTURE(release);
    const QueueTask task(tables, released_state(release)["postgres"]);
    CHECK(task.queue.is_paused);
    CHECK(task.queue.requests == std::deque<SnapshotRequest>{{.table = "public.t"}});
  }
  const Json offset = released_state("release_1_1_0")["postgres"];
  QueueTask task(tables, offset);
  REQUIRE(task.context.shown.size() == 1);
  CHECK(task.context.shown.front().reason == "public.t was truncated");
  task.gaps.on_read("public.t", Reread::replace);
  CHECK(task.context.shown.empty());
  CHECK_FALSE(StoredFilters(offset, task.options).have_changed());
  const QueueTask wider({{"table.include.list", "public.*"}}, offset);
  CHECK(StoredFilters(offset, wider.options).left_out_table("public.other", "schema"));
}

TEST_CASE("the offset of 1.4.0 has a gap in one column, and one that the paused snapshot does not close") {
  const Json offset = released_state("release_1_4_0")["postgres"];
  QueueTask task({{"table.include.list", "public.t,public.signals"}}, offset);
  CHECK(task.offset()["gaps"] == offset["gaps"]);
  task.gaps.on_reread("public.t", Reread::replace);
  const std::vector<cdc::Gap> listed = task.gaps.listed();
  REQUIRE(listed.size() == 2);
  CHECK(listed[0].column == "amount");
  CHECK(listed[1].column.empty());
  task.gaps.on_reading("public.t", Gaps::FromStart::yes);
  task.gaps.on_reread("public.t", Reread::replace);
  CHECK(task.gaps.listed() == std::vector{listed[0]});
}

TEST_CASE("only a copy sends truncate events by default") {
  CHECK(QueueTask(Properties()).options.skips('t'));
  CHECK(!QueueTask(declared_copy()).options.skips('t'));
}

TEST_CASE("validation names all obstacles to a copy at once") {
  QueueTask task({{"highwater.copy", "true"}, {"skipped.operations", "d"}, {"snapshot.mode", "initial_only"}});
  task.options.report_obstacles(task.config, {"first", "second"}, {"doubt"});
  for (const char* words : {"leaves out d", "initial_only", "(3) first", "(4) second"})
    CHECK(task.config.errors().at("highwater.copy").contains(words));
  CHECK(task.config.warnings().at("highwater.copy").contains("doubt"));
  QueueTask plain({});
  plain.options.report_obstacles(plain.config, {"first"}, {});
  CHECK(plain.config.errors().empty());
  CHECK(plain.config.warnings().at("database.hostname").contains("first"));
  CHECK(plain.options.refuse_obstacles({"first"}));
}

TEST_CASE("a gap outlasts a restart, until the rows are read or the user closes it") {
  QueueTask first({});
  for (const TableEvent event : {TableEvent::altered_values, TableEvent::cascaded, TableEvent::cascaded})
    CHECK(first.gaps.on_event("s.a", event, HasKey::yes, "problem")->is_gap);
  QueueTask second({}, first.offset());
  CHECK(second.context.shown.size() == 2);
  second.signal("execute-snapshot", R"({"data-collections": ["s.a"]})");
  second.queue.complete_first(second.gaps);
  CHECK(second.context.shown.size() == 1);
  second.signal("close-gaps", R"({"data-collections": ["s.b"]})");
  CHECK(second.context.shown.size() == 1);
  second.signal("close-gaps", "{}");
  CHECK(second.context.shown.empty());
}

TEST_CASE("readers of the topics keep the gap of skipped operations after the setting is gone, unless it is accepted") {
  QueueTask skipping({{"skipped.operations", "d"}});
  CHECK(skipping.context.shown.empty());
  QueueTask later({}, skipping.offset());
  later.gaps.on_read("s.a", Reread::replace);
  CHECK(later.gaps.unaccepted() == std::vector<cdc::Gap>{{.table = "*", .cause = cdc::skipped_operations_cause}});
  CHECK(QueueTask({{"highwater.incomplete.tables", ".*"}}, skipping.offset()).gaps.unaccepted().empty());
}

TEST_CASE("readers of the topics keep a gap that the list has no room for") {
  QueueTask task({});
  for (std::size_t i = 0; i <= Gaps::max_gaps; ++i) task.gaps.add("s.t" + std::to_string(i), TableEvent::truncated, "");
  CHECK(task.context.shown.size() == Gaps::max_gaps);
  CHECK(std::ranges::any_of(QueueTask({}, task.offset()).gaps.unaccepted(),
                            [](const cdc::Gap& gap) { return cdc::has_gap({"s.t0"}, gap); }));
}

TEST_CASE("a closed gap is still told to readers of the topic, until the table is replaced") {
  QueueTask first({});
  first.gaps.add("s.a", TableEvent::truncated, "earlier");
  first.signal("close-gaps", "{}");
  QueueTask second({}, first.offset());
  CHECK(second.context.shown.empty());
  CHECK(second.gaps.listed().size() == 1);
  second.gaps.add("s.a", TableEvent::truncated, "later");
  CHECK(second.context.shown == std::vector<TableGap>{{"s.a", "later"}});
  first.gaps.on_read("s.a", Reread::replace);
  CHECK(first.gaps.listed().empty());
}

TEST_CASE("a first snapshot replaces the tables that this connector has sent, and lists the others with events") {
  const std::vector<EarlierRows::CapturedTable> tables{{"s.a"}, {"s.b", InSnapshot::no}, {"s.new"}};
  for (const bool has_run : {true, false}) {
    QueueTask task(declared_copy());
    EarlierRows earlier;
    earlier.on_first_offset(
        {{"p.s.a", "p.s.b", "p.s.gone", "p.transaction", "p.eu.s.a"}, has_run}, tables, EarlierRows::Log::lost,
        [](const std::string&) { return true; }, task.gaps);
    CHECK(earlier.replaces("s.a", HasKey::yes, task.gaps) == has_run);
    CHECK(!earlier.replaces("s.new", HasKey::no, task.gaps));
    std::string listed;
    for (const TableGap& gap : task.context.shown) listed += gap.table + " ";
    CHECK(listed == (has_run ? "s.b s.gone " : "s.a s.b s.gone "));
  }
}

TEST_CASE("a repeated snapshot replaces a copy's tables without a key, or lists them") {
  EarlierRows earlier;
  earlier.set_repeated();
  QueueTask copy({{"highwater.copy", "true"}, {"highwater.incomplete.tables", "s.b"}});
  CHECK(!earlier.replaces("s.a", HasKey::yes, copy.gaps));
  CHECK(earlier.replaces("s.a", HasKey::no, copy.gaps));
  CHECK(!earlier.replaces("s.b", HasKey::no, copy.gaps));
  CHECK(copy.context.shown.size() == 1);
  QueueTask plain({});
  CHECK(!earlier.replaces("s.a", HasKey::no, plain.gaps));
  CHECK(plain.context.shown.empty());
}

TEST_CASE("the filters of an offset tell which tables and columns are new") {
  Json offset = Json::object();
  const QueueTask before({{"table.include.list", "s.a,s.b."}, {"column.exclude.list", "s.a.x,s.a.y"}});
  StoredFilters::add_to(offset, before.options);
  CHECK(!StoredFilters(offset, before.options).have_changed());
  const QueueTask after(Properties{{"column.exclude.list", "s.a.x"}});
  CHECK(!StoredFilters(Json(), after.options).have_changed());
  const StoredFilters filters(offset, after.options);
  CHECK((filters.left_out_table("s.c", "schema") && !filters.left_out_table("s.b1", "schema")));
  CHECK(filters.left_out_any("s.a", std::vector<std::string>{"id", "y"}));
  CHECK(!filters.left_out_any("s.a", std::vector<std::string>{"id", "x"}));
}

TEST_CASE("a table that cannot be read fails a copy, but never for a signal") {
  QueueTask task(declared_copy());
  task.signal("execute-snapshot", R"({"data-collections": ["s.a"], "repair": "sink"})");
  CHECK(SnapshotQueue::from_offset(task.offset()).requests.front().repair == "sink");
  task.queue.progress.last = {"7"};
  CHECK(task.queue.give_up({.text = "denied"}, task.gaps));
  CHECK(task.context.shown.empty());
  CHECK(task.queue.require("s.a", Reread::add, task.gaps) == true);
  CHECK(!task.queue.give_up({.text = "denied"}, task.gaps));
}

TEST_CASE("frequent events let a replacement end, and a signal does not stop it") {
  QueueTask task(declared_copy());
  CHECK(task.queue.require("s.a", Reread::replace_next, task.gaps) == true);
  CHECK(task.queue.require("s.a", Reread::replace_next, task.gaps) == false);
  CHECK(task.queue.requests.size() == 1);
  Record truncate;
  task.marks.begin(truncate, 1);
  for (int i = 0; i < 3; ++i) CHECK(task.queue.require("s.a", Reread::replace_next, task.gaps) == false);
  task.signal("stop-snapshot", "{}");
  CHECK(task.queue.requests.size() == 2);
  CHECK(!task.marks.is_due());
  CHECK(task.queue.require("s.a", Reread::add, task.gaps) == true);
  CHECK(task.marks.is_due());
}

Record event_of_row(char operation, std::int64_t key) {
  const Value row = operation == 'd' || operation == 't' ? Value() : Value::int64(key);
  return {
      .topic = "p.s.a",
      .key = {Schema(), Value::int64(key)},
      .value = {Schema(), envelope(operation, {}, row, Value::container(Type::structure, source_field::first_own), 0)}};
}

// With `knows_marks`, it keeps its rows during a replacement.
struct MarkedCopy {
  void apply(const Record& record) {
    const auto mark = [&](std::string_view name) {
      const auto found = std::ranges::find(record.headers, name, &Header::key);
      return knows_marks && found != record.headers.end() ? std::string(found->value.value.as_string()) : "";
    };
    const std::string_view operation = record.value.value[envelope_field::op].as_string();
    if (operation == "t") {
      open = mark(reread_begin_header);
      written.clear();
      if (open.empty()) rows.clear();
    } else if (operation == "d") {
      rows.erase(record.key.value.as_int());
    } else {
      written.insert(*rows.insert(record.key.value.as_int()).first);
    }
    if (open.empty() || mark(reread_end_header) != open) return;
    std::erase_if(rows, [&](std::int64_t key) { return !written.contains(key); });
    open.clear();
  }

  bool knows_marks = false;
  std::set<std::int64_t> rows;
  std::set<std::int64_t> written;
  std::string open;
};

// One chunk of at most two rows, as a source reads it.
void read_model_chunk(QueueTask& task, const std::set<std::int64_t>& table, std::vector<Record>& batch) {
  std::vector<std::string>& last = task.queue.progress.last;
  const bool is_first = last.empty();
  int count = 0;
  for (auto row = table.upper_bound(is_first ? -1 : std::stoll(last[0])); row != table.end() && count < 2;
       ++row, ++count) {
    batch.push_back(event_of_row('r', *row));
    last = {std::to_string(*row)};
  }
  if (count == 2) return;
  if (!task.marks.end(batch)) {
    task.queue.progress = {};
    if (!is_first) return;
    batch.push_back(event_of_row('t', 0));
    CHECK(task.marks.end(batch));
  }
  task.queue.complete_first(task.gaps);
}

TEST_CASE("after a replacement with writes and kills, both kinds of consumers have the table's rows") {
  for (unsigned seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    std::set<std::int64_t> table;
    for (auto count = random() % 7; count > 0; --count) table.insert(static_cast<std::int64_t>(random() % 8));
    MarkedCopy plain{.rows = {0, 1, 2, 3, 4, 5, 6, 7}};
    MarkedCopy marked{.knows_marks = true, .rows = plain.rows};
    auto task = std::make_unique<QueueTask>(declared_copy());
    CHECK(task->queue.require("s.a", Reread::replace, task->gaps) == true);
    Json committed = task->offset();
    for (std::int64_t step = 0; task->queue.has_work(); ++step) {
      std::vector<Record> batch;
      if (const auto key = static_cast<std::int64_t>(random() % 24); key < 8)
        batch.push_back(event_of_row(table.erase(key) == 0 && table.insert(key).second ? 'c' : 'd', key));
      if (task->marks.is_due()) {
        task->marks.begin(batch.emplace_back(event_of_row('t', 0)), step);
      } else {
        read_model_chunk(*task, table, batch);
      }
      task->marks.observe(batch);
      for (const Record& record : batch) {
        plain.apply(record);
        marked.apply(record);
      }
      REQUIRE(std::ranges::includes(marked.rows, table));
      if (random() % 2 == 0) committed = task->offset();
      if (random() % 4 == 0) task = std::make_unique<QueueTask>(declared_copy(), committed);
    }
    CHECK(plain.rows == table);
    CHECK(marked.rows == table);
  }
}

TEST_CASE("an update that is repeated to end a replacement stays an update, which may have placeholders") {
  QueueTask task(declared_copy());
  CHECK(task.queue.require("s.a", Reread::replace, task.gaps) == true);
  std::vector<Record> sent{event_of_row('t', 0), event_of_row('u', 1)};
  task.marks.begin(sent.front(), 1);
  task.marks.observe(sent);
  std::vector<Record> last;
  REQUIRE(task.marks.end(last));
  CHECK(last.at(0).value.value == sent.back().value.value);
  CHECK(last.at(0).headers.at(0).key == reread_end_header);
}

TEST_CASE("the records of a repair say which sink may delete") {
  std::vector<Record> records{event_of_row('r', 1), event_of_row('d', 2), Record()};
  mark_repair({.repair = "sink"}, records);
  std::vector<std::string> marks;
  for (const Record& record : records) marks.emplace_back(record.headers.at(0).value.value.as_string());
  CHECK(marks == std::vector<std::string>{"read", "delete:sink", "delete:sink"});
}

}  // namespace
}  // namespace highwater::connect::capture
