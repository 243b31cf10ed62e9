// Seeded histories of a source that changes, truncates, reads again and replays, and of tasks that fail and move.
#include <doctest/doctest.h>

#include <cstdlib>
#include <list>

#include "connect/connectors/table_copy/test_copy.h"

namespace highwater::connect::table_copy::test_copy {
namespace {

constexpr std::int64_t keys_per_table = 7;
constexpr std::size_t max_replayed = 20;

enum class Fault : std::uint8_t { none, bad_value, unsent_row, no_new_row, unapplied_truncate, foreign_row };

class History {
 public:
  History(std::uint64_t seed, Fault fault) : world(seed, 1 + (seed % 3)), fault_(fault) {
    world.failure_ppm = 30'000;
    world.tolerates_errors = fault != Fault::none && draw(2) == 0;
    const std::uint64_t kind = draw(5);
    const bool has_both = fault == Fault::foreign_row || kind >= 3;
    world.constraints = {has_both || kind == 1, has_both || kind == 2};
    const bool has_constraints = has_both || kind != 0;
    world.defers_constraints = has_constraints && draw(4) == 0;
    world.options.batch_size = 1 + draw(12);
    world.options.keeps_incomplete_rows = !has_constraints && draw(2) == 0;
    world.options.has_transactions = !world.options.keeps_incomplete_rows;
    if (fault == Fault::unapplied_truncate) world.options.truncates = CopyOptions::Truncates::report;
    rebalance();
  }

  void run() {
    for (int step = 0; step < 50 && world.failure.empty(); ++step) {
      if (step == 25) inject_fault();
      change_source();
      if (draw(20) == 0) replay();
      if (draw(15) == 0) rebalance();
      world.now_ms += 100;
      // So that a task can be far behind the other.
      Task& task = draw(4) == 0 ? tasks_.front() : tasks_.back();
      if (draw(2) == 0) task.put(world.random.between(0, 4));
      if (draw(8) == 0) task.commit();
    }
    world.failure_ppm = 0;
    for (int round = 0; round < 1000 && world.failure.empty() && !is_committed(); ++round) pass(2000);
  }

  bool is_committed() {
    return std::ranges::all_of(world.partitions(), [&](const kafka::Partition& partition) {
      const auto& log = world.topics.logs[partition.topic][static_cast<std::size_t>(partition.index)];
      return world.committed[partition] == std::ssize(log.records);
    });
  }

  // Those whose truncate event is not committed.
  std::set<std::string> truncated_tables() {
    std::set<std::string> tables;
    for (const std::string& table : {parents, children})
      for (const Record& record : world.topics.logs[table][0].records)
        if (record.key.value.is_null() && record.origin->offset >= world.committed[{table, 0}]) tables.insert(table);
    return tables;
  }

  bool shows_wait() const {
    return std::ranges::any_of(tasks_, [](const Task& task) { return !task.waits_for.empty(); });
  }

  World world;
  Database source;

 private:
  std::uint64_t draw(std::uint64_t bound) { return world.random.below(bound); }

  void rebalance() {
    kafka::Partitions shares[2];
    for (const kafka::Partition& partition : world.partitions()) shares[draw(2)].insert(partition);
    tasks_.clear();
    for (const kafka::Partitions& share : shares) tasks_.emplace_back(world, share);
  }

  void pass(std::int64_t duration_ms) {
    for (const std::int64_t end_ms = world.now_ms + duration_ms; world.now_ms < end_ms; world.now_ms += 1000) {
      for (Task& task : tasks_) {
        task.put(1000);
        task.commit();
      }
    }
  }

  void emit(Event event) {
    event.changed_ms = world.now_ms;
    world.send(log_.emplace_back(std::move(event)));
  }

  void change_source() {
    const std::string& table = draw(2) == 0 ? parents : children;
    const std::uint64_t kind = draw(40);
    if (kind == 0) return truncate(table);
    if (kind == 1) return read_again(table);
    const std::int64_t id = world.random.between(1, keys_per_table);
    Database next = source;
    Rows& rows = next.tables[table];
    Event event{table, rows.contains(id) ? 'u' : 'c', id};
    if (rows.contains(id) && kind < 14) {
      event.operation = 'd';
      rows.erase(id);
    } else {
      const bool keeps_body = rows.contains(id) && draw(3) != 0;
      const auto parent =
          std::next(next.tables[parents].begin(), world.random.between(0, std::ssize(next.tables[parents])));
      rows[id] = {world.random.between(0, 99), keeps_body ? rows[id].body : std::to_string(draw(1000)),
                  parent != next.tables[parents].end() && (table == children || draw(4) == 0) ? parent->first : 0,
                  draw(2) == 0 ? world.random.between(1, keys_per_table) : 0};
      event.row = rows[id];
      if (keeps_body) event.row->body = cdc::default_placeholder;
    }
    if (next.violation()) return;
    source = std::move(next);
    emit(std::move(event));
  }

  void truncate(const std::string& table) {
    for (const std::string& emptied : {table, children}) {
      source.tables[emptied].clear();
      emit({emptied, 't'});
      if (emptied == children) return;
    }
  }

  // The table has lost a row without an event.
  void read_again(const std::string& table) {
    Database next = source;
    next.tables[table].erase(world.random.between(1, keys_per_table));
    if (next.violation() || next.tables[table].empty()) return;
    source = std::move(next);
    const std::string id = "r" + std::to_string(world.now_ms);
    emit({.table = table, .operation = 't', .header = reread_begin_header, .reread = id});
    const Rows& rows = source.tables[table];
    for (const auto& [key, row] : rows)
      emit({table, 'r', key, row, 0, key == rows.rbegin()->first ? reread_end_header : "", id});
    log_.clear();
  }

  // The source restarts at an earlier position. A slow replay takes several timeouts.
  void replay() {
    const bool is_slow = draw(4) == 0;
    if (is_slow) pass(40'000);
    for (std::size_t at = log_.size() - draw(std::min(log_.size(), max_replayed) + 1); at < log_.size(); ++at) {
      world.send(log_[at]);
      if (is_slow) pass(world.random.between(0, 10'000));
      if (!is_slow && draw(2) == 0) tasks_.back().put(3);
      if (draw(25) == 0) rebalance();
    }
  }

  void inject_fault() {
    constexpr std::int64_t id = keys_per_table + 1;
    if (fault_ == Fault::none) return;
    if (fault_ == Fault::unapplied_truncate) return truncate(children);
    if (fault_ == Fault::foreign_row) world.copy.tables[children][id + 1] = {.code = id};
    Row& row =
        source.tables[children][id] = {.n = fault_ == Fault::bad_value ? bad_number : 0, .body = "b", .code = id};
    Event event{children, 'u', id, row};
    if (fault_ == Fault::unsent_row) event.row->body = cdc::default_placeholder;
    if (fault_ == Fault::no_new_row) event.row.reset();
    emit(std::move(event));
  }

  Fault fault_;
  std::list<Task> tasks_;
  std::vector<Event> log_;  // what the source may send again
};

std::uint64_t history_count() {
  const char* given = std::getenv("HIGHWATER_HISTORIES");
  return given != nullptr ? std::strtoull(given, nullptr, 10) : 500;
}

// The one exception needs both a foreign key and a second unique index; copy_machine_test.cc has its smallest history.
TEST_CASE("an ordinary history ends equal, without a stop, a gap or a held offset, unless no order of writes can") {
  std::uint64_t cycles = 0;
  for (std::uint64_t seed = 0; seed < history_count() / 5 * 4; ++seed) {
    CAPTURE(seed);
    History history(seed, Fault::none);
    history.run();
    const World& world = history.world;
    if (!world.copy.can_become(history.source, world.constraints, history.truncated_tables())) {
      CHECK((world.constraints.foreign_key && world.constraints.unique_index));
      CHECK((!world.failure.empty() || (!history.is_committed() && history.shows_wait())));
      ++cycles;
      continue;
    }
    CHECK(world.failure == "");
    if (!world.failure.empty()) continue;
    CHECK(history.is_committed());
    CHECK(world.gaps.empty());
    CHECK((world.copy.tables == history.source.tables));
  }
  CAPTURE(cycles);
  CHECK(cycles <= history_count() / 100);
}

TEST_CASE("a history with a fault does not end different in silence") {
  std::map<Fault, int> differences;
  for (std::uint64_t seed = 0; seed < history_count() / 5; ++seed) {
    CAPTURE(seed);
    const auto fault = static_cast<Fault>(1 + (seed % 5));
    History history(seed, fault);
    history.run();
    const World& world = history.world;
    const bool is_equal = world.copy.tables == history.source.tables;
    differences[fault] += is_equal ? 0 : 1;
    CHECK((!world.failure.empty() || (history.is_committed() && (is_equal || !world.gaps.empty()))));
  }
  for (const auto& [fault, count] : differences) CHECK(count > 0);
}

}  // namespace
}  // namespace highwater::connect::table_copy::test_copy
