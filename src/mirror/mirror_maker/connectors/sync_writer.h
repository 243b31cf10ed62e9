// Writes offset syncs in the background. If that fails, it reports it and tries again; records are copied regardless.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "mirror/mirror_maker/connectors/formats.h"
#include "mirror/mirror_maker/connectors/tasks.h"

namespace highwater::connect::mirror_maker {

class SyncWriter {
 public:
  // The arguments outlive the object.
  static TaskResult<std::unique_ptr<SyncWriter>> open(const Config& config, KafkaSourceContext& context,
                                                      mirroring::Clusters& clusters);
  SyncWriter(const Config& config, KafkaSourceContext& context, kafka::Admin& admin, kafka::Producer producer);
  // Waits briefly for the last syncs.
  ~SyncWriter();

  void add(const kafka::Partition& partition, OffsetPair offsets);
  // Blocks only to create the topic. Returns when to call it again.
  Milliseconds advance();

 private:
  struct Sending {
    std::vector<KeyAndValue> contents;
    std::vector<kafka::Record> records;  // views of `contents` and `topic`
    std::string topic;
    std::mutex mutex;
    std::condition_variable ended;
    std::optional<kafka::Result<void>> result;
  };

  void send();
  void take_result();
  void on_failure(const kafka::Error& error);
  void keep_only_latest();

  KafkaSourceContext& context_;
  kafka::Admin& admin_;
  kafka::Producer producer_;
  const std::string topic_;
  const std::int64_t replicas_;
  bool has_topic_ = false;
  std::vector<OffsetSync> queue_;  // begins with those of sending_
  std::size_t queue_limit_ = 0;
  std::shared_ptr<Sending> sending_;
  std::int64_t send_at_ms_ = 0;
  std::int64_t report_at_ms_ = 0;
};

}  // namespace highwater::connect::mirror_maker
