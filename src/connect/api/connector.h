// What a connector implements. The calls of a task never overlap, but come from any thread of the runtime's pool. They
// may block, each in a BlockingScope, but should return instead of waiting for input or for the end of an outage. After
// an error that is not repeatable, only the destructor follows. The Config and the context outlive the task.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/log.h"
#include "connect/api/allowed_paths.h"
#include "connect/api/clocks.h"
#include "connect/api/config.h"
#include "connect/api/record.h"

namespace highwater::connect {

// A table whose changes have not all reached the topic or the target.
struct TableGap {
  std::string table;
  std::string reason;  // with the remedy, if there is one

  bool operator==(const TableGap&) const = default;
};

class TaskContext {
 public:
  virtual const std::string& connector_name() const = 0;
  virtual int task_index() const { return 0; }
  virtual int task_count() const { return 1; }
  // Passwords and the values of config providers are removed from its lines, as from all errors.
  virtual const Logger& log() const = 0;
  virtual const AllowedPaths& files() const = 0;
  // A restricted connector must not use credentials from the worker's environment.
  virtual bool is_restricted() const { return true; }

  // True once the task was told to stop and its time to finish is over: give up blocking I/O. Any thread may ask.
  virtual bool is_cancelled() const = 0;
  // For an operation in the middle of a put() that cannot be repeated as a whole: shows the reason in the status and
  // waits for the back-off. That holds a thread, so it fails unless the wait is short; return that error.
  virtual TaskResult<> back_off(std::string_view reason, Milliseconds /*at_least*/ = {}) {
    return retriable(std::string(reason));
  }
  // Shows in the status why the task makes no progress, without counting as a failure. An empty reason ends that.
  virtual void report_waiting(std::string_view /*reason*/) {}
  // Replaces the gaps that the status and the metrics show; a table may have several. It logs nothing. A task that
  // starts reports those again that still exist.
  virtual void report_gaps(std::span<const TableGap> /*gaps*/) {}
  // Commits offsets after the current call instead of at the next interval.
  virtual void request_commit() {}

 protected:
  ~TaskContext() = default;
};

// -- Sinks --

// What a task knew of its target when a partition's offset was committed. A user's change of that offset ends the mark.
// A sink that keeps a copy gets the ended mark until it stores another one, to tell what its tables lack.
struct SinkMark {
  std::string topic_id;
  std::string text;                                         // empty if there is none
  std::optional<std::int64_t> continues_at = std::nullopt;  // only of an ended mark
};

class SinkContext : public virtual TaskContext {
 public:
  // Reports a record that the target will never accept. Succeeds if errors.tolerance allows skipping it, once it is in
  // the dead letter queue. Otherwise return the error, which names topic, partition and offset.
  virtual TaskResult<> reject(const Record& record, std::string_view reason) = 0;
  // The same whatever errors.tolerance says, where a key of the connector asks to skip such records.
  virtual TaskResult<> discard(const Record& record, std::string_view reason) = 0;
  // Within open(): the partition continues there. If its topic was recreated, it continues at the start.
  virtual void seek(const kafka::Partition& partition, const kafka::Position& position) = 0;
  // Within put(): later calls get the partition's records from there again. It has no effect if the task has not passed
  // that position, or if the topic has another id.
  virtual void read_again(const kafka::Partition& partition, const kafka::Position& position) = 0;
  // Within put(): the id of the topic that the partition's records come from. Empty while it is unknown.
  virtual std::string topic_id(const kafka::Partition& partition) const = 0;
  // Within put(): the last result of SinkTask::mark() that was stored.
  virtual TaskResult<SinkMark> stored_mark(const kafka::Partition& partition) = 0;

 protected:
  ~SinkContext() = default;
};

// Partitions and offsets are those of Record::origin.
class SinkTask {
 public:
  virtual ~SinkTask() = default;
  virtual TaskResult<> open(const kafka::Partitions& /*added*/) { return {}; }
  // Writes or buffers the records, which may be moved from. There may be none.
  virtual TaskResult<> put(std::span<Record> records) = 0;
  // The time after which the task needs a put() even without records.
  virtual Milliseconds idle_limit() const { return Milliseconds::max(); }
  // `offsets` follow the records consumed so far, and are committed next. Either make those records durable, or lower
  // or erase the entries of partitions that still have buffered records.
  virtual TaskResult<> flush(kafka::Offsets& /*offsets*/) { return {}; }
  // Follows flush(). The text is stored before the partition's offset is committed; an empty one changes nothing.
  virtual std::string mark(const kafka::Partition& /*partition*/, const std::string& /*topic_id*/) const { return {}; }
  // Kafka no longer has the records that are buffered for this partition: make them durable.
  virtual TaskResult<> drain(const kafka::Partition& /*partition*/) { return {}; }
  // Precedes the last flush() before a stop, or before partitions are revoked.
  virtual TaskResult<> prepare_close() { return {}; }
  // Discard what is buffered for these. A flush() precedes it, unless another task may own them already.
  virtual void close(const kafka::Partitions& /*removed*/) {}
};

// -- Sources --

// Both are objects of scalars, such as {"filename": "a.txt"} and {"position": 120}.
struct SourceOffset {
  Json partition;
  Json offset;

  Json to_json() const { return Json::object({{"partition", partition}, {"offset", offset}}); }
};

struct SourceBatch {
  std::vector<Record> records;
  // Where to resume after these records. A batch may have offsets without records.
  std::vector<SourceOffset> offsets;
  // With transaction.boundary=connector, the Kafka transaction stays open until a batch that is not empty has this.
  bool ends_transaction = false;
  std::optional<std::int64_t> lag_bytes;  // what remains to be read, for the status
  Milliseconds idle_time{0};              // without data: how long the worker waits before the next poll()
  int idle_socket = -1;                   // that wait also ends when this becomes readable
};

class SourceContext : public virtual TaskContext {
 public:
  // What was committed when the task started; null if nothing was.
  virtual Json offset(const Json& partition) const = 0;
  // Reports input that cannot become a record; say where it is. Succeeds if errors.tolerance allows skipping it.
  virtual TaskResult<> reject(std::string_view reason) = 0;
  // Without a group, for the topics in OtherTopics::read. Its records end SourceBatch::idle_time.
  virtual TaskResult<kafka::Consumer> open_consumer() = 0;
  // For the topics in OtherTopics::state. Its records bypass transforms, converters and transactions.
  virtual TaskResult<kafka::Producer> open_producer() = 0;
  // Succeeds if the topic exists already.
  virtual TaskResult<> create_topic(kafka::NewTopic topic) = 0;
  // Within poll(): the oldest signal that the worker has for the connector, such as a repair's request for rows. A new
  // one ends SourceBatch::idle_time. The next offset that the task gives must record its effect: until that offset is
  // committed, a new task gets the signal again.
  virtual std::optional<Json> take_signal() { return std::nullopt; }

 protected:
  ~SourceContext() = default;
};

class SourceTask {
 public:
  virtual ~SourceTask() = default;
  // Fills the empty batch with up to about 1 MiB. Without data, it sets SourceBatch::idle_time.
  virtual TaskResult<> poll(SourceBatch& batch) = 0;
  // These offsets and the records before them are durable in Kafka.
  virtual TaskResult<> committed(std::span<const SourceOffset> /*offsets*/) { return {}; }
  // Called about every second while the task is paused or waits for Kafka or the registry.
  virtual void keep_alive() {}
};

// -- Registration --

inline constexpr int max_tasks_per_connector = 1000;

// How a sink uses offsets in its target. Offsets repeat in a recreated topic, and differ between partitions.
struct OffsetUse {
  std::string_view purpose;  // as in "document ids"; empty if it does not
  bool orders_keys = false;  // it compares the offsets of records with the same key
};

// What a source uses besides the topics that its keys `topic` and `topic.prefix` name. Its owner needs rights on them.
struct OtherTopics {
  std::vector<std::string> written;
  std::vector<std::string> read;
  std::vector<std::string> state;  // read and written with the task's own clients
};

struct TopicName {
  std::string name;
  bool is_prefix = false;
};

struct ConnectorClass {
  std::string_view name;        // the Java class that configurations name
  std::string_view task_class;  // for the task configurations, which Apache's workers may read later
  std::vector<ConfigKey> keys;  // without those of the worker, such as topics and errors.*
  // Optional: checks between keys, through Config::reject(). Called if each key is valid. Must not use the network.
  void (*validate)(Config& config) = nullptr;
  int max_tasks = max_tasks_per_connector;

  // Exactly one of the two is set.
  TaskResult<std::unique_ptr<SinkTask>> (*start_sink)(const Config& config, SinkContext& context) = nullptr;
  TaskResult<std::unique_ptr<SourceTask>> (*start_source)(const Config& config, SourceContext& context) = nullptr;

  bool supports_exactly_once = false;  // a source that resumes exactly after any batch
  bool defines_transactions = false;   // a source that sets ends_transaction
  // Optional: checks a source offset that a user wants to set.
  Result<void> (*validate_offset)(const SourceOffset& offset) = nullptr;

  // Optional, for a sink. The worker fails the task when the offsets lose their meaning.
  OffsetUse (*offset_use)(const Config& config) = nullptr;
  bool stores_positions = false;  // a sink that keeps them in its target, and checks their topic ids itself
  OtherTopics (*other_topics)(const Config& config) = nullptr;
  // Optional, for a source that writes neither to `topic` nor below `topic.prefix` and a dot.
  TopicName (*written_topics)(const Config& config) = nullptr;
  // Optional, for a source that supports exactly-once delivery only with some settings.
  bool (*resumes_exactly)(const Config& config) = nullptr;
  // Optional: compares a valid configuration with the other system, through Config::reject() and Config::warn(), and
  // changes nothing there. Called for a validation request, and before a configuration is stored. An error, such as an
  // outage, becomes a warning. The context is cancelled after a few seconds.
  TaskResult<> (*check_server)(Config& config, TaskContext& context) = nullptr;
  // Optional, for a class whose defaults have changed: the settings with which `given` does what it did in release 1.4
  // and on Apache's worker. They are written once into the configuration of a stored or migrated connector, except for
  // the keys that it has. `given` is the whole configuration as stored, without defaults, and may be invalid.
  Properties (*former_defaults)(const Properties& given) = nullptr;
  // A sink that writes the times of serde/plain/avro_logical_type.h as times. It also gets Protobuf's in that form.
  bool keeps_microseconds = false;

  bool is_sink() const { return start_sink != nullptr; }
};

}  // namespace highwater::connect
