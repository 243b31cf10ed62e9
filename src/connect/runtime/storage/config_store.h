// The ConfigState of a StateLog. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <string_view>
#include <utility>

#include "connect/runtime/storage/config_state.h"

namespace highwater::connect {

class ConfigStore {
 public:
  struct Listener {
    std::function<void()> on_change;
    std::function<void(std::string_view logger, std::string_view level)> on_log_level;  // not during the replay
  };
  struct Snapshot {
    Connectors connectors;
    std::int64_t offset = -1;
  };

  ConfigStore(StateLogPtr log, FormerDefaults former_defaults)
      : state_(std::move(former_defaults)), log_(std::move(log)) {}
  Result<void> start(Listener listener);
  StateLog& log() const { return *log_; }

  ConnectorPtr find(std::string_view name) const;
  Snapshot snapshot() const;
  std::int64_t offset() const;

 private:
  mutable std::mutex mutex_;
  ConfigState state_;
  StateLogPtr log_;
};

}  // namespace highwater::connect
