// State in a topic, like Kafka's KafkaBasedLog: a task replays the committed records and then follows the topic.
// The topic is created at the first write; until then it reads as empty. Thread-safe, and all calls may block.
#pragma once

#include <highwater/client.h>
#include <highwater/runtime.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "common/foundation/base/log.h"
#include "service/topic_log/write_protocol.h"

namespace highwater::services {

struct TopicLogOptions {
  // An existing topic is refused unless it has the policy: cleanup.policy=compact, or delete without retention limits.
  enum class Retention : std::uint8_t { compact, keep_all };

  std::string topic = {};
  Retention retention = Retention::compact;
  bool needs_total_order = true;  // one partition; an existing topic with more is refused

  // For creating the topic. Nothing means the broker's default.
  std::optional<std::int32_t> partitions = {};  // only without needs_total_order
  std::optional<std::int16_t> replicas = {};    // lowered, with a warning, to the number of registered brokers
  kafka::Config topic_config = {};
  // If set, the topic is never created. A missing one is a failure, whose reason ends with this sentence.
  std::optional<std::string> missing_topic_advice = {};

  kafka::Config client = {};
  std::optional<kafka::Runtime> runtime = {};  // nothing: the log opens one
  kafka::Milliseconds timeout{30'000};         // of each step of a call

  // Called by the log's task or a waiting caller, one record at a time, in the order of each partition. Of the log, it
  // may only call send() and ready().
  std::function<void(const kafka::Received&)> on_record = {};
  // Optional. Called once, on any thread, if the topic is unsuitable, corrupt or was replaced. All later calls fail.
  std::function<void(const std::string& reason)> on_failure = {};
};

struct LogRecord {
  std::string key;
  std::optional<std::string> value;  // nothing: a tombstone
};

class FencedWriter;

class TopicLog {
 public:
  // Validates the client settings, but does not connect.
  static kafka::Result<std::unique_ptr<TopicLog>> open(TopicLogOptions options, Logger log);
  ~TopicLog();

  // Starts the task without waiting for the cluster.
  void start();
  // Wakes waiting calls. on_record is not called after this returns.
  void stop();

  // Succeeds once the first replay is complete. Does not block.
  kafka::Result<void> ready() const;
  // For /readyz: as ready(), but also fails while the topic is deleted or may not be read.
  kafka::Result<void> health() const;
  // Whether the topic has been found or created. Does not block.
  bool exists() const;
  // Creates the topic unless it exists. Needed only before writing with another producer.
  kafka::Result<void> create();

  // Returns when on_record has seen everything that was committed before the call. Waits for open transactions to end.
  kafka::Result<void> read_to_end();
  kafka::Result<void> read_to_end(kafka::Milliseconds limit);
  // Returns when on_record has seen that record.
  kafka::Result<void> read_to(const kafka::Delivered& record);
  // The offset below which on_record has seen the partition. Does not block.
  std::int64_t position(std::int32_t partition = 0) const;

  // Writes in order, but not atomically. Returns the place of the last record when on_record has seen them all.
  kafka::Result<kafka::Delivered> write(std::span<const LogRecord> records);
  // Does not wait for the acknowledgement. stop() flushes for up to two seconds.
  kafka::Result<void> send(const LogRecord& record, kafka::OnDelivery done = {});

  // Fences every earlier writer with the id and reads to the end. So if all writers share the id, a write succeeds
  // only if it was based on the complete state. The writer must not outlive the log.
  kafka::Result<FencedWriter> fence(const std::string& transactional_id);

 private:
  friend class FencedWriter;
  struct State;
  explicit TopicLog(std::unique_ptr<State> state);

  kafka::Result<kafka::Producer*> shared_producer();
  kafka::Result<kafka::Offsets> deliver(kafka::Producer& producer, std::span<const LogRecord> records,
                                        kafka::Delivered& last);
  kafka::Result<void> read_back(const kafka::Offsets& ends);

  std::unique_ptr<State> state_;
};

// For one thread at a time.
class FencedWriter {
 public:
  // As TopicLog::write(), in one transaction. After any error, discard the writer: the next fence() settles the
  // outcome. Error::Kind::fenced means that another writer took over.
  kafka::Result<kafka::Delivered> write(std::span<const LogRecord> records);

 private:
  friend class TopicLog;
  FencedWriter(TopicLog& log, kafka::Producer producer);

  // Performs the steps of the protocol until it is idle or has failed.
  kafka::Result<kafka::Delivered> run(std::span<const LogRecord> records);

  TopicLog* log_;
  kafka::Producer producer_;
  WriteProtocol protocol_;
};

}  // namespace highwater::services
