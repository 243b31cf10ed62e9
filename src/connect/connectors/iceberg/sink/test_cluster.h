// Tasks, a consumer group and a catalog in memory, under seeded failures. The tables are partitioned by the records'
// numbers, so their manifests tell which rows they have.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <utility>

#include "common/foundation/base/random.h"
#include "common/foundation/base/try.h"
#include "connect/connectors/iceberg/sink/options.h"
#include "connect/connectors/iceberg/sink/sink.h"
#include "connect/connectors/iceberg/table/avro_records.h"
#include "connect/connectors/iceberg/table/evolution.h"
#include "connect/connectors/iceberg/table/manifest_list.h"
#include "connect/connectors/iceberg/table/test_tables.h"
#include "connect/connectors/origins/test_topics.h"

namespace highwater::connect::iceberg::test_cluster {

inline constexpr std::int32_t partition_count = 3;
inline constexpr const char* table_names[] = {"db.a", "db.b"};

struct World {
  Random random;
  std::uint64_t failure_ppm = 0;
  std::map<std::string, Json> tables;
  std::map<std::string, std::string> files;
  std::vector<std::function<void()>> late_commits;
  std::function<void()> on_write;  // of the next file
  std::string topic_id = "0";
  std::vector<TypedValue> log[partition_count];
  origins::TestTopics events;  // if it has the topic, in place of `log`
  std::int64_t committed[partition_count] = {};
  std::map<kafka::Partition, SinkMark> marks;
  std::set<std::string> gaps;  // their causes
  std::string warning;         // the last
  std::map<std::string, std::vector<std::int64_t>> expected;

  TaskResult<> may_fail() { return random.chance_ppm(failure_ppm) ? repeatable("injected") : TaskResult<>(); }

  void produce(std::size_t partition, const char* table) {
    const auto number = std::ssize(expected[table]);
    expected[table].push_back(number);
    std::vector<Value> members{Value::string("n"), Value::int64(number), Value::string("to"), Value::string(table)};
    if (random.below(30) == 0)
      members.insert(members.end(), {Value::string("c" + std::to_string(number)), Value::int64(1)});
    log[partition].push_back({{}, Value::map(std::move(members))});
  }

  static bool holds(const Json& table, const Json& requirement) {
    const std::string& type = requirement["type"].text();
    if (type == "assert-table-uuid") return requirement["uuid"] == table["table-uuid"];
    if (type == "assert-ref-snapshot-id") return requirement["snapshot-id"] == table["refs"]["main"]["snapshot-id"];
    if (type == "assert-current-schema-id") return requirement["current-schema-id"] == table["current-schema-id"];
    return requirement["last-assigned-field-id"] == table["last-column-id"];
  }

  static void add_snapshot(Json& table, const Json& snapshot) {
    REQUIRE(snapshot["sequence-number"].as_int() > table["last-sequence-number"].as_int());
    table.set("last-sequence-number", snapshot["sequence-number"]);
    table.find("snapshots")->push(snapshot);
  }

  static void set_head(Json& table, const Json& id) {
    table.set("refs", Json::object({{"main", Json::object({{"type", "branch"}, {"snapshot-id", id}})}}));
  }

  CommitOutcome apply(const std::string& name, const Json& requirements, const Json& updates) {
    Json& table = tables.at(name);
    for (const Json& requirement : requirements.items())
      if (!holds(table, requirement)) return {CommitOutcome::Kind::conflict};
    if (const auto sequence = updates.at(0)["snapshot"]["sequence-number"].as_int();
        sequence && sequence <= table["last-sequence-number"].as_int())
      return {CommitOutcome::Kind::invalid};
    for (const Json& update : updates.items()) {
      if (update.contains("snapshot")) add_snapshot(table, update["snapshot"]);
      if (update.contains("ref-name")) set_head(table, update["snapshot-id"]);
      for (const auto& [key, value] : update["updates"].members()) table.find("properties")->set(key, value);
      if (update.contains("spec") && table["partition-specs"].size() == 1)
        table.find("partition-specs")->push(update["spec"]);
      if (!update.contains("schema")) continue;
      table.set("schemas", Json::array({update["schema"]}));
      table.set("current-schema-id", update["schema"]["schema-id"]);
      table.set("last-column-id", update["last-column-id"]);
    }
    return {};
  }

  std::vector<ManifestFile> manifests(const std::string& name) const {
    return read_manifest_list(files.at(TableMetadata::parse(tables.at(name)).value().head("main")->manifest_list))
        .value();
  }

  std::vector<std::int64_t> rows(const std::string& name) const {
    std::vector<std::int64_t> numbers;
    for (const ManifestFile& manifest : manifests(name)) {
      RecordReader reader = RecordReader::open(files.at(manifest.path)).value();
      for (Value entry; !(entry = reader.next().value()).is_null();) {
        const Value& file = field_of(entry, 2);
        REQUIRE(files.contains(std::string(field_of(file, 100).as_string())));
        numbers.insert(numbers.end(), static_cast<std::size_t>(field_of(file, 103).as_int()),
                       field_of(field_of(file, 102), 1000).as_int());
      }
    }
    std::ranges::sort(numbers);
    return numbers;
  }

  enum class Maintenance : std::uint8_t { compaction, expiry, rollback };
  void maintain(Json& json, Maintenance kind) {
    const TableMetadata table = TableMetadata::parse(json).value();
    const Snapshot* head = table.head("main");
    if (head == nullptr) return;
    if (kind == Maintenance::rollback) {
      if (head->parent_id) set_head(json, *head->parent_id);
      return;
    }
    if (kind == Maintenance::expiry) json.set("snapshots", Json::array());
    const std::int64_t id = table.last_sequence_number + 1;
    add_snapshot(json, Json::object({{"snapshot-id", id},
                                     {"parent-snapshot-id", head->id},
                                     {"sequence-number", id},
                                     {"manifest-list", head->manifest_list}}));
    set_head(json, id);
  }
};

class MemoryTable final : public CatalogTable {
 public:
  MemoryTable(World& world, std::string name) : world_(world), name_(std::move(name)) {}

  TaskResult<std::optional<Json>> load(Snapshots snapshots) override {
    HW_TRY(world_.may_fail());
    if (!world_.tables.contains(name_)) return std::nullopt;
    Json table = world_.tables.at(name_), heads = Json::array();
    for (const Json& snapshot : table["snapshots"].items())
      if (snapshot["snapshot-id"] == table["refs"]["main"]["snapshot-id"]) heads.push(snapshot);
    if (snapshots == Snapshots::heads) table.set("snapshots", heads);
    return table;
  }

  TaskResult<> create(Json request) override {
    world_.tables.emplace(name_, Json::object({{"format-version", 2},
                                               {"table-uuid", name_},
                                               {"location", name_},
                                               {"last-sequence-number", 0},
                                               {"last-column-id", request["schema"]["fields"].size()},
                                               {"current-schema-id", 0},
                                               {"schemas", Json::array({request["schema"]})},
                                               {"default-spec-id", 0},
                                               {"partition-specs", Json::array({request["partition-spec"]})},
                                               {"properties", request["properties"]},
                                               {"snapshots", Json::array()}}));
    return world_.may_fail();
  }

  TaskResult<CommitOutcome> commit(Json requirements, Json updates) override {
    const auto apply = [&world = world_, name = name_, requirements, updates] {
      return world.apply(name, requirements, updates);
    };
    // An earlier request arrives between this writer's load and its commit.
    if (world_.random.below(2) == 0)
      for (const auto& late : std::exchange(world_.late_commits, {})) late();
    if (const TaskResult<> sent = world_.may_fail(); !sent) {
      world_.late_commits.emplace_back(apply);
      return std::unexpected(sent.error());
    }
    const CommitOutcome outcome = apply();
    HW_TRY(world_.may_fail());
    return world_.may_fail() ? outcome : apply();  // a proxy repeats it
  }

  TaskResult<std::string> read_file(const std::string& location) override {
    HW_TRY(world_.may_fail());
    return world_.files.at(location);
  }
  TaskResult<std::string> read_range(const std::string& location, std::int64_t offset, std::size_t size) override {
    HW_TRY(world_.may_fail());
    return world_.files.at(location).substr(static_cast<std::size_t>(offset), size);
  }
  TaskResult<> write_file(const std::string& location, std::string_view content) override {
    HW_TRY(world_.may_fail());
    if (world_.on_write) std::exchange(world_.on_write, {})();
    world_.files[location] = content;
    return {};
  }
  void remove_file(const std::string& location) override { world_.files.erase(location); }

 private:
  World& world_;
  std::string name_;
};

struct MemoryCatalog final : Catalog {
  explicit MemoryCatalog(World& owner) : world(owner) {}
  std::unique_ptr<CatalogTable> table(const std::string& name) override {
    return std::make_unique<MemoryTable>(world, name);
  }
  World& world;
};

// What the worker does for a task. A zombie has lost its partitions without knowing it.
class Runner final : public TableSinkContext {
 public:
  Runner(World& world, const Config& config, const kafka::Partitions& partitions, std::string name = "c")
      : world_(world), config_(config), name_(std::move(name)), topic_id_(world.topic_id), partitions_(partitions) {
    for (const kafka::Partition& partition : partitions) safe_[partition] = world.committed[partition.index];
    replace_task();
  }

  bool is_zombie = false;

  void put(std::size_t count) {
    now_ms_ += 5000;
    if (batch_.empty() && topic_id_ == world_.topic_id) poll(count);
    if (succeeded(task_->put(batch_))) batch_.clear();
  }

  void flush() {
    kafka::Offsets offsets = next_;
    for (const Record& record : batch_)
      offsets[{"t", record.origin->partition}] =
          std::min(offsets[{"t", record.origin->partition}], record.origin->offset);
    for (const auto& [partition, offset] : rereads_) offsets[partition] = std::min(offsets[partition], offset);
    if (!succeeded(task_->flush(offsets))) return;
    for (const auto& [partition, offset] : offsets)
      if (std::string text = task_->mark(partition, topic_id_); !text.empty())
        world_.marks[partition] = {topic_id_, std::move(text)};
    safe_ = offsets;
    if (!is_zombie)
      for (const auto& [partition, offset] : offsets) world_.committed[partition.index] = offset;
  }

  void commit() { succeeded(task_->prepare_close()); }

  void replace_task() {
    task_ = make_sink(config_, *this, std::make_unique<MemoryCatalog>(world_),
                      [this] { return table_copy::Time{now_ms_, now_ms_}; });
    REQUIRE(task_->open(partitions_));
    next_ = safe_;
    batch_.clear();
  }

  const std::string& connector_name() const override { return name_; }
  int task_index() const override { return 0; }
  int task_count() const override { return 2; }
  const Logger& log() const override { return log_; }
  const AllowedPaths& files() const override { return paths_; }
  bool is_cancelled() const override { return false; }
  TaskResult<> back_off(std::string_view reason, Milliseconds /*at_least*/) override {
    return fatal(std::string(reason));
  }
  void request_commit() override {}
  TaskResult<> reject(const Record& /*record*/, std::string_view reason) override { return fatal(std::string(reason)); }
  TaskResult<> discard(const Record& record, std::string_view reason) override { return reject(record, reason); }
  void seek(const kafka::Partition& /*partition*/, const kafka::Position& /*position*/) override { FAIL("not used"); }
  void read_again(const kafka::Partition& partition, const kafka::Position& position) override {
    std::int64_t& offset = rereads_.try_emplace(partition, position.offset).first->second;
    offset = std::min(offset, position.offset);
  }
  std::string topic_id(const kafka::Partition& /*partition*/) const override { return topic_id_; }
  TaskResult<SinkMark> stored_mark(const kafka::Partition& partition) override { return world_.marks[partition]; }
  bool is_restricted() const override { return false; }
  TaskResult<std::int32_t> partition_count(const std::string& /*topic*/) override {
    return test_cluster::partition_count;
  }
  void report_warning(std::string_view text) override { world_.warning = text; }
  TaskResult<std::unique_ptr<TopicReader>> open_reader() override { return world_.events.reader(); }
  TaskResult<kafka::Offsets> committed_offsets(const kafka::Partitions& partitions) override {
    kafka::Offsets offsets;
    for (const kafka::Partition& partition : partitions) offsets[partition] = world_.committed[partition.index];
    return offsets;
  }
  TaskResult<> set_gap(const std::string& /*table*/, std::string_view cause, const std::string& reason) override {
    if (!reason.empty()) world_.gaps.emplace(cause);
    return {};
  }
  TaskResult<bool> show_gaps() override { return false; }
  std::span<const Record> dropped_events() const override { return {}; }
  TaskResult<std::int64_t> exchange_appended(const kafka::Partition& /*partition*/, std::int64_t /*offset*/) override {
    return -1;
  }
  TaskResult<> note_table(const kafka::Partition& /*partition*/, const std::string& /*table*/) override { return {}; }
  TaskResult<bool> has_written(const std::string& /*table*/) override { return false; }
  std::map<std::string, Properties> connector_configs() const override { return {}; }
  TaskResult<> note_key_schema(const std::string& /*stream*/, const Record& /*record*/,
                               const OnOtherKeys& /*on_other*/) override {
    return {};
  }
  void stop_before(const Record& /*record*/) override {}
  std::unexpected<TaskError> yield() override { return repeatable("later"); }

 private:
  void poll(std::size_t count) {
    for (const auto& [partition, offset] : std::exchange(rereads_, {})) {
      next_[partition] = std::min(next_[partition], offset);
      safe_[partition] = std::min(safe_[partition], offset);
    }
    for (auto& [partition, next] : next_) {
      if (world_.events.logs.contains("t")) {
        const std::vector<Record>& events = world_.events.logs["t"][static_cast<std::size_t>(partition.index)].records;
        for (std::size_t taken = 0; taken < count && next < std::ssize(events); ++taken)
          batch_.push_back(events[static_cast<std::size_t>(next++)]);
      }
      const std::vector<TypedValue>& log = world_.log[partition.index];
      for (std::size_t taken = 0; taken < count && next < std::ssize(log); ++taken, ++next)
        batch_.push_back(
            {.value = log[static_cast<std::size_t>(next)],
             .origin = std::make_shared<kafka::Received>("t", partition.index, next, next, "key", "value")});
    }
  }

  bool succeeded(const TaskResult<>& result) {
    if (result) return true;
    REQUIRE_MESSAGE(result.error().is_retriable(), result.error().text);
    if (result.error().kind == TaskError::Kind::retriable) replace_task();
    return false;
  }

  World& world_;
  const Config& config_;
  std::string name_;
  Logger log_{silent_log_sink(), "test"};
  AllowedPaths paths_;
  std::int64_t now_ms_ = 0;
  std::string topic_id_;
  kafka::Partitions partitions_;
  kafka::Offsets next_, safe_, rereads_;
  std::vector<Record> batch_;
  std::unique_ptr<SinkTask> task_;
};

inline Config config_of(Properties settings) {
  settings.insert({{"iceberg.tables.route-field", "to"},
                   {"iceberg.tables.auto-create-enabled", "true"},
                   {"iceberg.tables.evolve-schema-enabled", "true"},
                   {"iceberg.tables.default-partition-by", "n"},
                   {"iceberg.tables.write-props.write.parquet.compression-codec", "uncompressed"},
                   {"iceberg.tables.auto-create-props.commit.manifest.min-count-to-merge", "4"}});
  std::vector<ConfigKey> keys = sink_keys();
  for (ConfigKey& key : keys)
    if (key.name == "highwater.iceberg.buffer.bytes") key.min = 1;
  return {keys, settings};
}

class Cluster {
 public:
  Cluster(World& world, const Config& config) : world_(world), config_(config) { rebalance(); }

  void rebalance() {
    for (Runner& runner : runners_) runner.is_zombie = true;
    while (runners_.size() > 2) runners_.pop_front();
    kafka::Partitions shares[2];
    for (std::int32_t index = 0; index < partition_count; ++index) shares[world_.random.below(2)].insert({"t", index});
    for (const kafka::Partitions& share : shares) runners_.emplace_back(world_, config_, share);
  }

  void step() {
    Runner& runner = *std::next(runners_.begin(), world_.random.between(0, std::ssize(runners_) - 1));
    const std::uint64_t draw = world_.random.below(20);
    if (draw < 9) return runner.put(world_.random.below(4));
    if (draw < 14) return runner.commit();
    if (draw < 18) return runner.flush();
    draw == 18 ? runner.replace_task() : rebalance();
  }

  // A table is checked for a rollback when a record comes for it.
  void catch_up() {
    for (std::size_t partition = 0; partition < partition_count; ++partition)
      for (const char* table : table_names) world_.produce(partition, table);
    finish();
  }

  void finish() {
    world_.failure_ppm = 0;
    for (int round = 0; round < 5; ++round) {
      for (Runner& runner : runners_) {
        if (runner.is_zombie) continue;
        runner.put(1000);
        runner.commit();
        runner.flush();
      }
    }
  }

 private:
  World& world_;
  const Config& config_;
  std::list<Runner> runners_;
};

}  // namespace highwater::connect::iceberg::test_cluster
