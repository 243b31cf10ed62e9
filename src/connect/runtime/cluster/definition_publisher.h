// Brings the definitions of one connector's tables in one status topic up to date. Only for the CaptureReporter's task.
#pragma once

#include <highwater/client.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "connect/runtime/tasks/table_definitions.h"

namespace highwater::connect {

class DefinitionPublisher {
 public:
  // Returns false if it is too early for the record. Otherwise `done` is called.
  using Send = std::function<bool(const std::string& key, const std::string& value, kafka::OnDelivery done)>;
  struct Writer {
    std::string connector, id;
  };

  // The tables that the status topic has from earlier tasks. Those that are no longer captured are stated as dropped.
  void add_earlier(const TableDefinitions::ByTopic& tables);
  bool has_earlier() const { return has_earlier_; }
  // Returns whether the status topic has `wanted`. Otherwise call it again after `wake`, and from time to time.
  bool publish(const SharedDefinitions& wanted, const std::string& status_topic, const Writer& writer, const Send& send,
               const std::function<void()>& wake);

 private:
  struct Flight {
    std::atomic<int> pending = 0;
    std::atomic<bool> has_failed = false;
    TableDefinitions::ByTopic tables;  // null for one that is dropped
  };

  bool land();
  TableDefinitions::ByTopic changes_for(const TableDefinitions& wanted, const std::string& status_topic) const;

  TableDefinitions::ByTopic stored_;  // without a text where that is not known
  SharedDefinitions published_;       // that stored_ equals
  std::shared_ptr<Flight> flight_;
  std::int64_t retry_at_ms_ = 0;  // in monotonic_ms()
  bool has_earlier_ = false;
};

}  // namespace highwater::connect
