// Change events, and topics in memory, for the tests of sinks.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/random.h"
#include "connect/api/change_headers.h"
#include "connect/api/table_sink.h"

namespace highwater::connect::origins {

// Of the table `table` with the key `id` and the column `n`, in Debezium's envelope.
inline Record test_event(std::string_view table, char operation, std::int64_t id, std::int64_t n,
                         std::int64_t time_us) {
  static const Schema key = Schema::structure({{"id", Type::int64}}).with_name("t.Key");
  static const Schema row = Schema::structure({{"id", Type::int64}, {"n", Type::int64}}).optional();
  static const Schema source =
      Schema::structure({{"name", Type::string}, {"db", Type::string}, {"table", Type::string}});
  static const Schema envelope =
      Schema::structure(
          {{"before", row}, {"after", row}, {"source", source}, {"op", Type::string}, {"ts_us", Type::int64}})
          .with_name("t.Envelope");
  const Value cells = operation == 't' ? Value() : Value::structure({Value::int64(id), Value::int64(n)});
  return {.key = operation == 't' ? TypedValue() : TypedValue{key, Value::structure({Value::int64(id)})},
          .value = {envelope,
                    Value::structure({operation == 'd' ? cells : Value(), operation == 'd' ? Value() : cells,
                                      Value::structure({Value::string("p"), Value::string("db"), Value::string(table)}),
                                      Value::string({&operation, 1}), Value::int64(time_us)})}};
}

inline void add_test_header(Record& record, std::string_view key, std::string_view text) {
  record.headers.push_back({std::string(key), {Type::string, Value::string(text)}});
}

class TestTopics {
 public:
  struct Log {
    std::int64_t start = 0;
    std::vector<Record> records;  // also those before the start
  };
  std::map<std::string, std::vector<Log>> logs;  // by topic and partition
  std::int64_t timestamp_ms = 0;                 // of the next record
  std::int64_t decoded = 0;                      // by readers

  // As a source's runner does.
  void append(const std::string& topic, Record record) {
    std::vector<Log>& partitions = logs.at(topic);
    const bool is_truncate = record.key.value.is_null();
    std::string ends = "topic:" + topic;
    for (const Log& log : partitions) ends += " " + std::to_string(log.records.size());
    if (is_truncate && partitions.size() > 1) add_test_header(record, partition_ends_header, ends);
    const auto index = is_truncate ? 0 : record.key.value[0].as_int() % std::ssize(partitions);
    Log& log = partitions[static_cast<std::size_t>(index)];
    struct Bytes {
      std::string id, ends;
      std::vector<kafka::Header> headers;
      kafka::Received received;
    };
    const auto bytes = std::make_shared<Bytes>();
    for (const Header& header : record.headers)
      if (header.key == reread_begin_header)
        bytes->headers = {{reread_begin_header, bytes->id = header.value.value.as_string()}};
    if (is_truncate && partitions.size() > 1) bytes->headers.push_back({partition_ends_header, bytes->ends = ends});
    bytes->received = {logs.find(topic)->first,
                       static_cast<std::int32_t>(index),
                       std::ssize(log.records),
                       timestamp_ms,
                       "key",
                       "value",
                       bytes->headers};
    if (record.value.value.is_null()) bytes->received.value.reset();
    record.topic = topic;
    record.origin = {bytes, &bytes->received};
    log.records.push_back(std::move(record));
  }

  std::unique_ptr<TopicReader> reader() { return std::make_unique<Reader>(*this); }

 private:
  class Reader final : public TopicReader {
   public:
    explicit Reader(TestTopics& topics) : topics_(topics) {}

    TaskResult<std::vector<std::string>> topics() override {
      std::vector<std::string> names;
      for (const auto& [name, partitions] : topics_.logs) names.push_back(name);
      return names;
    }

    TaskResult<std::vector<std::string>> all_topics() override { return topics(); }

    TaskResult<Extent> extent(const std::string& topic) override {
      Extent found{.topic_id = topic};
      for (const Log& log : topics_.logs.at(topic)) {
        found.starts.push_back(log.start);
        found.ends.push_back(std::ssize(log.records));
      }
      return found;
    }

    TaskResult<Slice> read(const kafka::Partition& partition, std::int64_t from, std::int64_t end,
                           const Filter& filter) override {
      const Log& log = topics_.logs.at(partition.topic).at(static_cast<std::size_t>(partition.index));
      if (from < log.start) return retriable("the records were removed");
      Slice slice{.next = from};
      for (; slice.next < std::min(end, from + 7); ++slice.next) {
        const Record& record = log.records.at(static_cast<std::size_t>(slice.next));
        if (!filter || filter(*record.origin)) slice.records.push_back(record);
      }
      topics_.decoded += std::ssize(slice.records);
      return slice;
    }

   private:
    TestTopics& topics_;
  };
};

// What the tasks of a connector share.
struct TestCluster {
  TestTopics topics;
  kafka::Offsets committed;
  std::vector<TableGap> gaps;

  kafka::Partitions partitions() const {
    kafka::Partitions all;
    for (const auto& [topic, logs] : topics.logs)
      for (std::int32_t index = 0; index < std::ssize(logs); ++index) all.insert({topic, index});
    return all;
  }
};

class TestContext : public TableSinkContext {
 public:
  explicit TestContext(TestCluster& cluster) : cluster_(cluster) {}
  virtual ~TestContext() = default;

  const std::string& connector_name() const override { return name_; }
  int task_index() const override { return 0; }
  int task_count() const override { return 2; }
  const Logger& log() const override { return log_; }
  const AllowedPaths& files() const override { return paths_; }
  bool is_cancelled() const override { return false; }
  TaskResult<> back_off(std::string_view /*reason*/, Milliseconds /*at_least*/) override { return fatal("not used"); }
  TaskResult<> set_gap(const std::string& table, std::string_view /*cause*/, const std::string& reason) override {
    if (!reason.empty()) cluster_.gaps.push_back({table, reason});
    return {};
  }
  TaskResult<bool> show_gaps() override { return false; }
  void request_commit() override {}
  TaskResult<> reject(const Record& /*record*/, std::string_view /*reason*/) override { return fatal("not used"); }
  TaskResult<> discard(const Record& /*record*/, std::string_view /*reason*/) override { return fatal("not used"); }
  void seek(const kafka::Partition& /*partition*/, const kafka::Position& /*position*/) override {}
  void read_again(const kafka::Partition& /*partition*/, const kafka::Position& /*position*/) override {}
  std::string topic_id(const kafka::Partition& partition) const override { return partition.topic; }
  TaskResult<SinkMark> stored_mark(const kafka::Partition& /*partition*/) override { return SinkMark(); }
  bool is_restricted() const override { return false; }
  void report_warning(std::string_view /*text*/) override {}
  TaskResult<std::int32_t> partition_count(const std::string& topic) override {
    return static_cast<std::int32_t>(cluster_.topics.logs[topic].size());
  }
  TaskResult<std::unique_ptr<TopicReader>> open_reader() override { return cluster_.topics.reader(); }
  TaskResult<kafka::Offsets> committed_offsets(const kafka::Partitions& /*partitions*/) override {
    return cluster_.committed;
  }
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
  TestCluster& cluster_;
  std::string name_ = "c";
  Logger log_{silent_log_sink(), "test"};
  AllowedPaths paths_;
};

// Tables with different keys that one connector captures. They are changed, truncated and read again.
class TestShards {
 public:
  using Send = std::function<void(const std::string& table, Record record)>;
  static constexpr std::int64_t keys_per_table = 9;

  std::map<std::int64_t, std::int64_t> rows;  // n by id, of all tables

  TestShards(Random& random, std::int64_t count, Send send) : random_(random), count_(count), send_(std::move(send)) {}

  void step() {
    const std::int64_t table = random_.between(0, count_ - 1);
    const std::int64_t id = (table * keys_per_table) + random_.between(0, keys_per_table - 1);
    const std::uint64_t draw = random_.below(20);
    if (rereads_.contains(table) && draw < 8) return continue_reread(table);
    if (draw >= 18) return replace(table);
    if (draw > 14 && rows.erase(id) > 0) return send_(name_of(table), event(table, 'd', id));
    rows[id] = time_us_;
    send_(name_of(table), event(table, 'c', id));
  }

  void end_rereads() {
    while (!rereads_.empty()) continue_reread(rereads_.begin()->first);
  }

 private:
  struct Reread {
    std::string id;
    std::int64_t next = 0;
  };

  static std::string name_of(std::int64_t table) { return "t" + std::to_string(table); }

  Record event(std::int64_t table, char operation, std::int64_t id) {
    return test_event(name_of(table), operation, id, rows.contains(id) ? rows[id] : 0, ++time_us_);
  }

  // The table loses all rows, or some without events.
  void replace(std::int64_t table) {
    const bool is_emptied = random_.below(2) == 0;
    std::erase_if(rows, [&](const auto& row) {
      return row.first / keys_per_table == table && (is_emptied || random_.below(2) == 0);
    });
    Record truncate = event(table, 't', 0);
    rereads_.erase(table);
    if (!is_emptied) {
      rereads_[table] = {"r" + std::to_string(time_us_), table * keys_per_table};
      add_test_header(truncate, reread_begin_header, rereads_[table].id);
    }
    send_(name_of(table), std::move(truncate));
  }

  void continue_reread(std::int64_t table) {
    Reread& reread = rereads_[table];
    const std::int64_t id = reread.next++;
    const bool is_last = reread.next % keys_per_table == 0;
    if (!rows.contains(id) && !is_last) return;
    Record record = event(table, rows.contains(id) ? 'r' : 'd', id);
    if (is_last) add_test_header(record, reread_end_header, reread.id);
    if (is_last) rereads_.erase(table);
    send_(name_of(table), std::move(record));
  }

  Random& random_;
  std::int64_t count_;
  Send send_;
  std::int64_t time_us_ = 0;
  std::map<std::int64_t, Reread> rereads_;  // by table
};

}  // namespace highwater::connect::origins
