// The offsets of source connectors. The key is ["CONNECTOR", PARTITION] and the value the offset, both JSON.
// Thread-safe.
#pragma once

#include <map>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/api/connector.h"
#include "connect/runtime/storage/state_log.h"

namespace highwater::connect {

// By partition_id().
using SourceOffsets = std::map<std::string, SourceOffset>;
// Equal for partitions that differ only in the order of their members.
std::string partition_id(const Json& partition);

class OffsetStore {
 public:
  // A connector's own topic has the worker's store as its `fallback`, for partitions that it lacks.
  OffsetStore(StateLogPtr log, std::string topic, OffsetStore* fallback = nullptr)
      : topic_(std::move(topic)), fallback_(fallback), log_(std::move(log)) {}
  Result<void> start();
  StateLog& log() const { return *log_; }
  const std::string& topic() const { return topic_; }

  // Reads to the end first. It returns only the partitions whose partition_id() has that end.
  Result<SourceOffsets> read(const std::string& connector, std::string_view id_end = "");
  // As far as this store's log has been read, so it does not wait. Null if there is none.
  Json last_read(const std::string& connector, const Json& partition) const;
  // An estimate of the memory that its offsets take.
  std::size_t bytes_of(const std::string& connector) const;
  // A null offset becomes a tombstone.
  std::vector<LogRecord> records(const std::string& connector, std::span<const SourceOffset> offsets) const;
  Result<void> write(const std::string& connector, std::span<const SourceOffset> offsets);
  // After records() were written in a transaction: keeps the fallback usable if the connector drops its own topic.
  void copy_to_fallback(const std::string& connector, std::span<const SourceOffset> offsets);

 private:
  struct Entry {
    std::string key;  // as first written, so that compaction and Apache's workers see one key per partition
    SourceOffset offset;
  };
  Result<void> apply(std::string_view key, std::optional<std::string_view> value);

  std::string topic_;
  OffsetStore* fallback_;
  mutable std::mutex mutex_;
  std::map<std::string, std::map<std::string, Entry>> connectors_;
  StateLogPtr log_;
};

}  // namespace highwater::connect
