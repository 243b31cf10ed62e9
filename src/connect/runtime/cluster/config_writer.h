// The changes to the config topic. Only the leader makes them, one at a time. Thread-safe; all calls may block.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {

// With the HTTP status of Apache's API.
struct ApiError {
  int status = 500;
  std::string text;
};

template <class T = void>
using ApiResult = Result<T, ApiError>;

inline std::unexpected<ApiError> api_error(int status, std::string text) {
  return std::unexpected(ApiError{status, std::move(text)});
}
auto or_status(int status, auto result, const std::string& prefix = {}) {
  return on_error(std::move(result), [&](const auto& error) { return api_error(status, prefix + error.text); });
}
inline std::unexpected<ApiError> connector_not_found(const std::string& name) {
  return api_error(404, "Connector " + name + " not found");
}

// Of a valid configuration.
int task_count(const ConnectorConfig& parsed);

class ConfigWriter {
 public:
  enum class Mode : std::uint8_t { create, create_or_replace, patch };
  struct Change {
    std::string name;
    Mode mode = Mode::create;
    Properties config;
    std::vector<std::string> removed_keys;  // of a patch
    std::optional<TargetState> initial_state;
    Properties kept_settings;  // of a connector that arrives from another cluster
    // Optional. Runs after the validation, while no connector can change. Returns the owner to store.
    std::function<ApiResult<Owner>(const ConnectorState* before, const ConnectorConfig& parsed, int tasks)> approve;
  };
  struct Outcome {
    ConnectorPtr before;  // null if it was created
    ConnectorPtr after;
  };

  explicit ConfigWriter(const TaskEnvironment& environment) : environment_(environment) {}

  // Validates first.
  ApiResult<Outcome> put(const Change& change);
  ApiResult<> remove(const std::string& name);
  // remove() then does not warn of the slot, unless the connector has changed since.
  void note_dropped_slot(ConnectorPtr state);
  ApiResult<> set_target(const std::string& name, TargetState target);
  // Pauses a running connector with a cause. An empty cause resumes one that was paused so. Does nothing if the
  // connector has changed since `seen`.
  ApiResult<> hold(const std::string& name, const ConnectorState& seen, std::string_view cause);
  // Stores the owner that `choose` returns while the connector cannot change. Tasks and offsets stay as they are.
  ApiResult<> set_owner(const std::string& name, const std::function<ApiResult<Owner>(const ConnectorState&)>& choose);
  ApiResult<> request_restart(const std::string& name, RestartRequest request);
  ApiResult<> set_log_level(const std::string& logger, std::string_view level);
  // Runs `action` while the connector cannot change.
  ApiResult<> with_connector(const std::string& name, const std::function<ApiResult<>(const ConnectorState&)>& action);
  // Writes the kept settings and tasks that are missing or outdated, and fences the earlier tasks of exactly-once
  // sources.
  Result<void> complete(const Connectors& connectors);

 private:
  struct Approved {
    Change change;  // with the whole configuration
    ConnectorPtr before;
    ConnectorConfig parsed;
    Owner owner;
    KeptKeys kept;
  };

  ApiResult<KeptKeys> keep_settings_of(const ConnectorState* before, Change& change) const;
  ApiResult<Approved> approve(Change change);
  ApiResult<Outcome> store(const Approved& approved);
  ApiResult<> begin();
  ApiResult<> write(const std::vector<LogRecord>& records);
  ApiResult<> check_limits(const Change& change, const ConnectorConfig& parsed) const;
  bool needs_fencing(const ConnectorState& state) const;
  ApiResult<> complete_tasks(const std::string& name, const ConnectorState& state, const ConnectorConfig& parsed);

  const TaskEnvironment& environment_;
  std::mutex mutex_;
  ConnectorPtr without_slot_;
};

}  // namespace highwater::connect
