// A source database, its copy and the tasks between them, all in memory and on one clock.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "connect/connectors/origins/test_topics.h"
#include "connect/connectors/table_copy/copy_machine.h"

namespace highwater::connect::table_copy::test_copy {

inline constexpr std::int64_t bad_number = -1;  // no column takes it
inline const std::string parents = "parents", children = "children";

struct Row {
  std::int64_t n = 0;
  std::string body;         // long, so an update leaves it out unless it changes
  std::int64_t parent = 0;  // a foreign key; 0 is null
  std::int64_t code = 0;    // unique; 0 is null

  bool operator==(const Row&) const = default;
};
using Rows = std::map<std::int64_t, Row>;

struct Constraints {
  bool foreign_key = true, unique_index = true;
};

struct Database {
  std::map<std::string, Rows> tables{{parents, {}}, {children, {}}};

  // Of the first constraint that the rows violate.
  std::optional<Refusal> violation(Constraints checked = {}) const {
    for (const auto& [name, rows] : tables) {
      std::uint64_t codes = 0;
      for (const auto& [id, row] : rows) {
        if (checked.foreign_key && row.parent != 0 && !tables.at(parents).contains(row.parent))
          return Refusal{.reason = "a foreign key", .cause = Refusal::Cause::conflict, .is_foreign_key = true};
        if (checked.unique_index && row.code != 0 &&
            ((std::exchange(codes, codes | (1ULL << row.code)) >> row.code) & 1U) != 0)
          return Refusal{.reason = "a unique index", .cause = Refusal::Cause::conflict};
      }
    }
    return std::nullopt;
  }

  // Whether some order of writes, each of one row of `wanted` or its delete, leads there. The rows of `wanted` do not
  // conflict with each other, so no accepted write prevents another. A `truncated` table loses its old rows in one
  // write.
  bool can_become(const Database& wanted, Constraints checked, const std::set<std::string>& truncated = {}) const {
    for (const auto& [name, rows] : wanted.tables) {
      Rows both = tables.at(name);
      both.insert(rows.begin(), rows.end());
      for (const auto& [id, row] : both) {
        Database next = *this;
        next.tables[name].erase(id);
        if (rows.contains(id)) next.tables[name][id] = rows.at(id);
        if (!rows.contains(id) && truncated.contains(name))
          std::erase_if(next.tables[name], [&](const auto& old) { return !rows.contains(old.first); });
        if (next.tables != tables && !next.violation(checked)) return next.can_become(wanted, checked, truncated);
      }
    }
    return tables == wanted.tables;
  }
};

struct Event {
  std::string table;
  char operation = 'c';
  std::int64_t id = 0;
  std::optional<Row> row;
  std::int64_t changed_ms = 0;
  std::string_view header;  // of a re-read
  std::string reread;
};

inline Record record_of(const Event& event, std::int64_t sent_ms) {
  static const Schema key = Schema::structure({{"id", Type::int64}}).with_name("t.Key");
  static const Schema row =
      Schema::structure({{"n", Type::int64}, {"body", Type::string}, {"parent", Type::int64}, {"code", Type::int64}})
          .with_name("t.Value")
          .optional();
  static const Schema source = Schema::structure(
      {{"name", Type::string}, {"db", Type::string}, {"table", Type::string}, {"ts_ms", Type::int64}});
  static const Schema envelope =
      Schema::structure({{"after", row}, {"source", source}, {"op", Type::string}, {"ts_ms", Type::int64}})
          .with_name("t.Envelope");
  const Value after = event.row ? Value::structure({Value::int64(event.row->n), Value::string(event.row->body),
                                                    Value::int64(event.row->parent), Value::int64(event.row->code)})
                                : Value();
  const Value block = Value::structure(
      {Value::string("p"), Value::string("db"), Value::string(event.table), Value::int64(event.changed_ms)});
  Record record{
      .key = event.operation == 't' ? TypedValue() : TypedValue{key, Value::structure({Value::int64(event.id)})},
      .value = {envelope,
                Value::structure({after, block, Value::string({&event.operation, 1}), Value::int64(sent_ms)})}};
  if (!event.header.empty()) origins::add_test_header(record, event.header, event.reread);
  return record;
}

struct World : origins::TestCluster {
  explicit World(std::uint64_t seed = 0, std::size_t partitions = 1) : random(seed) {
    for (const std::string& table : {parents, children}) topics.logs[table].resize(partitions);
  }

  void send(const Event& event) {
    topics.timestamp_ms = now_ms;
    topics.append(event.table, record_of(event, now_ms));
  }
  TaskResult<> may_fail() { return random.chance_ppm(failure_ppm) ? repeatable("injected") : TaskResult<>(); }

  Random random;
  std::int64_t now_ms = 1'000'000'000;
  std::int64_t write_ms = 10;
  std::uint64_t failure_ppm = 0;
  CopyOptions options{.has_transactions = true, .batch_size = 8};
  Constraints constraints;  // of the copy
  bool defers_constraints = false;
  bool tolerates_errors = false;
  Database copy;
  std::int64_t writes = 0;
  std::int64_t rejections = 0;
  std::string failure;  // of a task, which stays stopped
};

class MemoryRemover final : public origins::RemovalTarget {
 public:
  MemoryRemover(World& world, std::string table) : world_(world), table_(std::move(table)) {}

  TaskResult<Facts> inspect() override {
    HW_TRY(world_.may_fail());
    marks_.clear();
    return Facts{.origins = {.first = "p.db." + table_, .first_has_rest = true}};
  }
  TaskResult<bool> remove_all(const Scope& /*scope*/) override {
    Database next = world_.copy;
    next.tables[table_].clear();
    if (next.violation(world_.constraints)) return false;
    world_.copy = std::move(next);
    HW_TRY(world_.may_fail());
    return true;
  }
  TaskResult<> mark(std::span<const origins::MarkedRow> rows) override {
    for (const auto& [record, mark] : rows) marks_[record->key.value[0].as_int()] |= mark;
    return {};
  }
  TaskResult<Outcome> remove(const Scope& scope, const std::function<TaskResult<>()>& catch_up) override {
    HW_TRY(catch_up());
    Database next = world_.copy;
    std::erase_if(next.tables[table_], [&](const auto& entry) {
      return origins::fate_of(origins::Whose::unknown, scope.rest, marks_[entry.first]) == origins::Fate::removed;
    });
    if (next.violation(world_.constraints)) return Outcome{.kind = Outcome::Kind::refused, .reason = "a foreign key"};
    world_.copy = std::move(next);
    HW_TRY(world_.may_fail());
    return Outcome();
  }

 private:
  World& world_;
  std::string table_;
  std::map<std::int64_t, unsigned> marks_;
};

// Like a database with transactions, or with CopyOptions::keeps_incomplete_rows like a search index.
class MemoryTarget final : public Target {
 public:
  explicit MemoryTarget(World& world) : world_(world) {}
  virtual ~MemoryTarget() = default;

  Result<void, Refusal> plan(const Record& record, std::vector<RowChange>& changes) override {
    HW_ASSIGN(RowChange change, reader_.read(record));
    change.table = record.topic;
    change.is_captured = true;
    changes.push_back(std::move(change));
    return {};
  }
  std::optional<std::string> table_of(const Record& record) override { return record.topic; }
  std::vector<Value> key_of(const RowChange& change) const override { return {change.record->key.value[0]}; }
  std::unique_ptr<origins::RemovalTarget> open_remover(const std::string& table, const Record& /*truncate*/) override {
    return std::make_unique<MemoryRemover>(world_, table);
  }

  TaskResult<WriteResult> write(std::span<RowChange> changes) override {
    ++world_.writes;
    world_.now_ms += world_.write_ms;  // the machine limits its retries by the time that they take
    HW_TRY(world_.may_fail());
    WriteResult result;
    if (!world_.defers_constraints && world_.random.below(8) == 0)
      result.deferred = world_.random.below(changes.size());
    Database next = world_.copy;
    for (std::size_t index = 0; index < changes.size() - result.deferred; ++index) {
      std::optional<Refusal> refusal = apply(changes[index], next);
      if (refusal && refusal->cause == Refusal::Cause::missing_row) {
        result.unmatched.emplace_back(index, *refusal);
        continue;
      }
      if (!refusal && !world_.defers_constraints) refusal = next.violation(world_.constraints);
      if (refusal && world_.random.below(2) == 0) refusal->index = index;
      if (refusal) return WriteResult{.refusal = std::move(refusal)};
    }
    if (std::optional<Refusal> refusal =
            world_.defers_constraints ? next.violation(world_.constraints) : std::nullopt) {
      refusal->is_deferred = refusal->is_foreign_key;
      return WriteResult{.refusal = std::move(refusal)};
    }
    world_.copy = std::move(next);
    HW_TRY(world_.may_fail());  // the response is lost
    return result;
  }

 private:
  std::optional<Refusal> apply(const RowChange& change, Database& database) const {
    REQUIRE(!change.truncates());
    Rows& rows = database.tables[change.table];
    const std::int64_t id = change.record->key.value[0].as_int();
    if (change.removes()) {
      rows.erase(id);
      return std::nullopt;
    }
    const Value& cells = change.event.row.value;
    Row row{cells[0].as_int(), std::string(cells[1].as_string()), cells[2].as_int(), cells[3].as_int()};
    if (row.n == bad_number) return Refusal{.reason = "a bad number"};
    if (!change.missing.empty() && rows.contains(id)) row.body = rows[id].body;
    const bool is_complete = row.body != cdc::default_placeholder;
    if (is_complete || world_.options.keeps_incomplete_rows) rows[id] = std::move(row);
    if (is_complete) return std::nullopt;
    return Refusal{.reason = "a missing row", .cause = Refusal::Cause::missing_row};
  }

  World& world_;
  ChangeReader reader_{{.envelopes = RecordFormat::Envelopes::by_name, .placeholder = cdc::default_placeholder}};
};

// What the worker does for a task.
class Task final : public origins::TestContext {
 public:
  Task(World& world, const kafka::Partitions& partitions) : TestContext(world), world_(world), target_(world) {
    for (const kafka::Partition& partition : partitions) next_[partition] = world.committed[partition];
  }

  // Up to `count` records of each partition. Without any, only if the machine has asked for a call.
  void put(std::int64_t count) {
    if (!world_.failure.empty()) return;
    if (batch_.empty()) poll(count);
    if (batch_.empty() && world_.now_ms < due_ms_) return;
    const TaskResult<> result = machine_.put(batch_);
    if (!result && !result.error().is_retriable()) world_.failure = result.error().text;
    due_ms_ = result ? world_.now_ms + machine_.idle_limit().count() : 0;
    if (!result) return;
    for (const Record& record : batch_) next_[origins::partition_of(record)] = record.origin->offset + 1;
    batch_.clear();
  }

  void commit() {
    kafka::Offsets offsets = next_;
    machine_.hold_back(offsets);
    for (const auto& [partition, offset] : offsets) world_.committed[partition] = offset;
  }

  // Reads and commits all the time.
  void run_for(std::int64_t duration_ms) {
    for (const std::int64_t end_ms = world_.now_ms + duration_ms; world_.now_ms < end_ms; world_.now_ms += 500) {
      put(1000);
      commit();
    }
  }

  TaskResult<> reject(const Record& /*record*/, std::string_view reason) override {
    if (!world_.tolerates_errors) return fatal(std::string(reason));
    ++world_.rejections;
    return {};
  }
  void report_waiting(std::string_view reason) override { waits_for = reason; }

  std::string waits_for;
  CopyMachine& machine() { return machine_; }

 private:
  void poll(std::int64_t count) {
    for (const auto& [partition, next] : next_) {
      const auto& log = world_.topics.logs[partition.topic][static_cast<std::size_t>(partition.index)].records;
      batch_.insert(batch_.end(), log.begin() + next, log.begin() + std::min(next + count, std::ssize(log)));
    }
  }

  World& world_;
  MemoryTarget target_;
  CopyMachine machine_{world_.options, *this, target_, [this] { return Time{world_.now_ms, world_.now_ms}; }};
  kafka::Offsets next_;
  std::vector<Record> batch_;
  std::int64_t due_ms_ = 0;
};

}  // namespace highwater::connect::table_copy::test_copy
