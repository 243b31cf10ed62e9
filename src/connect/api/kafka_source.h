// What the worker offers to a source that reads another Kafka cluster: clients on its runtime, records that are
// bytes already, and the offsets at which they were written.
#pragma once

#include <highwater/runtime.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/connector.h"

namespace highwater::connect {

enum class ClientKind : std::uint8_t { producer, consumer, admin };

// A connector with this key chooses its own brokers and credentials, and writes to any topic. It cannot be restricted,
// and the files that its client keys name must be in a directory that the worker allows.
inline constexpr std::string_view source_cluster_prefix = "source.cluster.";

inline bool names_clusters(const ConnectorClass& type) {
  return std::ranges::count(type.keys, source_cluster_prefix, &ConfigKey::name) > 0;
}

// The local file that a Kafka client reads for this setting, whatever precedes the key. Empty if there is none.
inline std::string_view file_of_client_key(std::string_view key, std::string_view value) {
  if (!key.contains("ssl.") && !key.contains("sasl.")) return {};
  if (key.ends_with(".url") && value.starts_with("file:")) return value.substr(value.starts_with("file://") ? 7 : 5);
  return key.ends_with(".location") || key.ends_with(".file") ? value : std::string_view();
}

class TaskReport;

// What the worker's cluster knows under a connector's name. It need not exist.
struct OtherConnector {
  bool is_running = false;       // a task has read its offsets, and may commit new ones
  std::set<std::string> topics;  // that it has used
  std::vector<SourceOffset> offsets;
};

// Another connector of the task's class in the worker's cluster.
struct SimilarConnector {
  Config config;
  bool is_running = false;
  std::vector<SourceOffset> offsets;  // empty if they cannot be read
};

// Every SourceContext of a worker is one.
class KafkaSourceContext : public SourceContext {
 public:
  virtual const kafka::Runtime& runtime() const = 0;
  // Ends SourceBatch::idle_time. Any thread may call it, also after the task has ended.
  virtual std::function<void()> poll_waker() const = 0;
  // For the worker's own cluster, with its credentials and the connector's overrides. Never for other brokers.
  virtual const kafka::Config& worker_client(ClientKind kind) const = 0;
  // All that were committed when the task started.
  virtual std::vector<SourceOffset> stored_offsets() const = 0;
  // For a mirror, which moves the offsets of source connectors. They block, and use the worker's own offset store.
  virtual Result<OtherConnector> other_connector(const std::string& name) = 0;
  virtual Result<void> write_offsets_of(const std::string& connector, std::span<const SourceOffset> offsets) = 0;
  // Those with the task's value of this key. It blocks.
  virtual std::vector<SimilarConnector> connectors_with_same(std::string_view key) = 0;
  // Empty if the worker is standalone.
  virtual std::string offsets_topic() const = 0;
  // Whether transforms may drop records or send them to other topics.
  virtual bool has_transforms() const = 0;
  // Whether neither transforms nor converters change a CopiedRecord.
  virtual bool passes_bytes() const = 0;

  // Logs the text, and shows it as the task's last error. The task continues.
  virtual void report_error(std::string_view text) = 0;
  virtual void report_lag(std::optional<std::int64_t> records) = 0;
  // Shown until the task is replaced or ends; see task_report.h.
  virtual void publish(std::shared_ptr<const TaskReport> report) = 0;
  // For the metrics, of records that the task wrote with its own client.
  virtual void count_written(std::int64_t records) = 0;

 protected:
  ~KafkaSourceContext() = default;
};

inline KafkaSourceContext& kafka_context(SourceContext& context) { return dynamic_cast<KafkaSourceContext&>(context); }

// For a task that writes with its own client, and so moves on between polls.
class SelfWritingSourceTask : public SourceTask {
 public:
  // What has changed since the last poll(), for the commit with which the task stops.
  virtual std::vector<SourceOffset> last_offsets() = 0;
};

struct CopiedRecord {
  kafka::Record record;
  std::uint32_t stream = 0;  // the task's number for the source partition
  bool wants_receipt = false;
  std::int64_t source_offset = 0;
};

struct Receipt {
  std::uint32_t stream = 0;
  std::int64_t source_offset = 0;
  std::int64_t offset = 0;  // in the worker's cluster
};

struct Undelivered {
  std::uint32_t stream = 0;
  std::int64_t source_offset = 0;
  std::string reason;
};

// Its records go through converters and transforms as values of the type BYTES. With ByteArrayConverter and without
// transforms, they go straight to the producer.
class CopyingSourceTask : public SourceTask {
 public:
  // The records of the last poll(), instead of SourceBatch::records. They stay valid until the next poll().
  virtual std::span<const CopiedRecord> records() const = 0;
  // These records were acknowledged, and their transaction was committed. In the order of each partition.
  virtual void on_receipts(std::span<const Receipt> receipts) = 0;

  // As in the stream's SourceOffset.
  virtual Json partition_of(std::uint32_t stream) const = 0;
  // The stream goes back to that record, and the rest of its records in records() are dropped. Returns the position
  // that replaces those returned so far, or nothing if the stream has gone back that far already.
  virtual std::optional<SourceOffset> rewind(const Undelivered& record) = 0;
  // That record has aborted a transaction of an earlier task. It is not to be sent again before the delay is over.
  virtual void hold_back(const Json& partition, const Undelivered& record, Milliseconds delay) = 0;
};

}  // namespace highwater::connect
