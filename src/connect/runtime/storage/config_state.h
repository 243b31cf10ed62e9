// The records of the config topic, and the state that they add up to. Pure. The format is Apache's.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/api/lists.h"
#include "connect/runtime/storage/job.h"
#include "connect/runtime/storage/state_log.h"

namespace highwater::connect {

enum class TargetState : std::uint8_t { started, paused, stopped };

struct RestartRequest {
  bool includes_tasks = false;
  bool only_failed = false;

  auto operator<=>(const RestartRequest&) const = default;
};

struct Owner {
  std::string principal;  // as "User:alice"; empty without login
  Json grants;            // its services::OwnerGrants; null if no loss can be detected
};

// The keys of a configuration that are former defaults, and not the user's choice.
struct KeptKeys {
  std::set<std::string> all;
  std::set<std::string> omitted;  // those that the user's latest configuration lacks
};

Properties kept_settings(const Properties& config, const KeptKeys& kept);

// The former defaults that a configuration of an earlier release or of Apache's worker needs.
using FormerDefaults = std::function<Properties(const Properties& config)>;

struct ConnectorState {
  Properties config;  // with all kept settings
  KeptKeys kept;
  bool has_former_record = false;  // the topic lacks the kept settings until the leader writes the record again
  Owner owner;
  std::vector<Properties> tasks;
  TargetState target = TargetState::started;
  std::string pause_cause;         // set if the leader paused it, not a user
  bool has_current_tasks = false;  // there are tasks, and they were derived from `config`
  // For exactly-once sources: how many tasks may still have a producer, and whether those predate `tasks`.
  int fenced_task_count = 0;
  bool needs_fencing = false;
  // Offsets of the latest records of each kind.
  std::int64_t config_offset = -1;
  std::int64_t tasks_offset = -1;
  std::map<RestartRequest, std::int64_t> restarts;

  // Without the omitted keys, so that a tool that compares it with its own file finds no difference.
  Properties shown_config() const;
};

using ConnectorPtr = std::shared_ptr<const ConnectorState>;
using Connectors = std::map<std::string, ConnectorPtr, std::less<>>;

class ConfigState {
 public:
  explicit ConfigState(FormerDefaults former_defaults = {}) : former_defaults_(std::move(former_defaults)) {}
  // A failure means that the record is malformed and was ignored.
  Result<void> apply(std::string_view key, std::optional<std::string_view> value, std::int64_t offset);
  // Of the last record.
  std::int64_t offset() const { return offset_; }
  // Null if there is no such connector.
  ConnectorPtr find(std::string_view name) const;
  Connectors connectors() const;

 private:
  ConnectorState& edit(std::string_view name);
  Result<void> apply_connector(std::string_view name, const Json& value);
  Result<void> apply_task(std::string_view id, const Json& value);
  Result<void> apply_commit(std::string_view name, const Json& value);
  Result<void> apply_target(std::string_view name, const Json& value);
  Result<void> apply_task_count(std::string_view name, const Json& value);
  Result<void> apply_restart(std::string_view name, const Json& value);

  FormerDefaults former_defaults_;
  Connectors entries_;  // also those without a configuration: compaction may leave records in any order
  std::map<std::string, std::map<int, Properties>, std::less<>> uncommitted_;
  std::int64_t offset_ = -1;
};

Jobs jobs_of(const Connectors& connectors);

inline constexpr std::string_view logger_key_prefix = "logger-cluster-";

LogRecord connector_record(const std::string& name, const Properties& config, const Owner& owner = {},
                           const KeptKeys& kept = {});
LogRecord target_record(const std::string& name, TargetState target, std::string_view cause = {});
LogRecord task_count_record(const std::string& name, std::size_t count);
LogRecord restart_record(const std::string& name, RestartRequest request);
LogRecord logger_record(const std::string& logger, std::string_view level);
// `count` tasks with that configuration and their commit, in place of the `previous` ones.
void append_task_records(std::vector<LogRecord>& out, const std::string& name, const Properties& config, int count,
                         std::size_t previous);
std::vector<LogRecord> removal_records(const std::string& name, const ConnectorState& state);

}  // namespace highwater::connect
