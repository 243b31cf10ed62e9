#include "connect/runtime/cluster/config_writer.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/try.h"
#include "connect/runtime/cluster/kept_settings.h"
#include "connect/runtime/cluster/server_check.h"
#include "connect/runtime/config/connector_classes.h"
#include "connect/runtime/tasks/source_offsets.h"

namespace highwater::connect {
namespace {

constexpr std::size_t max_connectors = 5000;
constexpr std::size_t max_tasks = 20'000;
constexpr std::size_t max_config_bytes = 512 << 10;
constexpr std::size_t max_task_config_bytes = 16 << 20;  // of all tasks of a connector

void append_tasks(std::vector<LogRecord>& records, const std::string& name, Properties config,
                  const ConnectorConfig& parsed, std::size_t previous) {
  config["task.class"] = parsed.type->task_class;
  append_task_records(records, name, config, task_count(parsed), previous);
}

std::unexpected<ApiError> invalid(const ConnectorConfig& parsed) {
  if (parsed.type == nullptr) return api_error(400, parsed.error_text());
  return api_error(400, fmt::format("Connector configuration is invalid and contains the following {} error(s):\n{}\n"
                                    "You can also find the above list of errors at the endpoint "
                                    "`/connector-plugins/{{connectorType}}/config/validate`",
                                    parsed.errors.size(), parsed.error_text()));
}

}  // namespace

int task_count(const ConnectorConfig& parsed) {
  return std::min(static_cast<int>(parsed.common.integer("tasks.max")), parsed.type->max_tasks);
}

ApiResult<> ConfigWriter::begin() {
  return or_status(500, environment_.configs.log().begin_write(), "Cannot read the config topic: ");
}

ApiResult<> ConfigWriter::write(const std::vector<LogRecord>& records) {
  return or_status(500, environment_.configs.log().write(records), "Cannot write to the config topic: ");
}

ApiResult<> ConfigWriter::check_limits(const Change& change, const ConnectorConfig& parsed) const {
  auto tasks = static_cast<std::size_t>(task_count(parsed));
  const std::size_t bytes = json_object(change.config).dump().size();
  if (bytes > max_config_bytes || bytes * tasks > max_task_config_bytes)
    return api_error(413, fmt::format("A configuration is limited to {} bytes, and {} bytes summed over its tasks",
                                      max_config_bytes, max_task_config_bytes));
  Connectors others = environment_.configs.snapshot().connectors;
  others.erase(change.name);
  for (const auto& entry : others) tasks += entry.second->tasks.size();
  if (others.size() >= max_connectors || tasks > max_tasks)
    return api_error(400, fmt::format("A cluster is limited to {} connectors and {} tasks", max_connectors, max_tasks));
  return {};
}

ApiResult<KeptKeys> ConfigWriter::keep_settings_of(const ConnectorState* before, Change& change) const {
  Properties kept = change.kept_settings;
  if (before != nullptr) {
    kept.merge(kept_settings(before->config, before->kept));
  } else if (environment_.worker.is_standalone && kept.empty()) {
    HW_ASSIGN(kept, or_status(500, read_standalone_settings(environment_.offsets, change.name, change.config,
                                                            environment_.worker)));
  }
  for (const std::string& key : change.removed_keys) kept.erase(key);
  return keep_settings(change.config, kept, environment_.worker);
}

ApiResult<ConfigWriter::Approved> ConfigWriter::approve(Change change) {
  HW_TRY(begin());
  const ConnectorPtr before = environment_.configs.find(change.name);
  if (change.mode == Mode::patch) {
    if (!before) return connector_not_found(change.name);
    change.config.merge(before->shown_config());
    for (const std::string& key : change.removed_keys) change.config.erase(key);
  }
  for (const auto& [key, value] : change.config)
    if (value.contains(hidden_text) && (!before || value_or_default(before->config, key) != value))
      return api_error(
          400, fmt::format("The value of {} has {} in place of a secret. Give the secret itself.", key, hidden_text));
  HW_ASSIGN(KeptKeys kept, keep_settings_of(before.get(), change));
  ConnectorConfig parsed = parse_connector_config(change.config, environment_.worker);
  check_new_name(environment_, parsed);
  if (!parsed.errors.empty()) return invalid(parsed);
  if (before && change.mode == Mode::create) return api_error(409, "Connector " + change.name + " already exists");
  HW_TRY(check_limits(change, parsed));
  Owner owner;
  if (change.approve) {
    HW_ASSIGN(owner, change.approve(before.get(), parsed, task_count(parsed)));
  }
  return Approved{std::move(change), before, std::move(parsed), std::move(owner), std::move(kept)};
}

// A server is asked only for a change that is allowed. It may be slow, so other changes pass meanwhile.
ApiResult<ConfigWriter::Outcome> ConfigWriter::put(const Change& change) {
  std::unique_lock lock(mutex_);
  HW_ASSIGN(Approved first, approve(change));
  if (first.parsed.type->check_server == nullptr || (first.before && first.before->config == first.change.config))
    return store(first);
  lock.unlock();
  check_server(environment_, first.change.config, first.parsed);
  if (!first.parsed.errors.empty()) return invalid(first.parsed);
  lock.lock();
  HW_ASSIGN(const Approved second, approve(change));
  return store(second);
}

ApiResult<ConfigWriter::Outcome> ConfigWriter::store(const Approved& approved) {
  const auto& [change, before, parsed, owner, kept] = approved;
  // Before the connector can store an offset.
  if (environment_.worker.is_standalone)
    HW_TRY(or_status(500,
                     write_standalone_settings(environment_.offsets, change.name, kept_settings(change.config, kept))));
  std::vector<LogRecord> records;
  const TargetState target = before ? before->target : change.initial_state.value_or(TargetState::started);
  if (!before) records.push_back(target_record(change.name, target));
  records.push_back(connector_record(change.name, change.config, owner, kept));
  // A reference may resolve to a new value, so its tasks restart even if the text is the same.
  const bool has_reference = std::ranges::any_of(change.config, [](const auto& entry) {
    return entry.second.find(':', entry.second.find("${")) != std::string::npos;
  });
  const bool keeps_tasks = before && before->has_current_tasks && before->config == change.config && !has_reference;
  if (target != TargetState::stopped && !keeps_tasks)
    append_tasks(records, change.name, change.config, parsed, before ? before->tasks.size() : 0);
  return and_then(write(records), [&]() -> ApiResult<Outcome> {
    const ConnectorPtr after = environment_.configs.find(change.name);
    if (!after) return connector_not_found(change.name);
    return Outcome{before, after};
  });
}

ApiResult<> ConfigWriter::with_connector(const std::string& name,
                                         const std::function<ApiResult<>(const ConnectorState&)>& action) {
  const std::lock_guard lock(mutex_);
  if (auto begun = begin(); !begun) return begun;
  const ConnectorPtr state = environment_.configs.find(name);
  return state ? action(*state) : connector_not_found(name);
}

ApiResult<> ConfigWriter::remove(const std::string& name) {
  return with_connector(name, [&](const ConnectorState& state) {
    return on_success(write(removal_records(name, state)), [&] {
      static_cast<void>(environment_.statuses.reset_topics(name));
      static_cast<void>(environment_.statuses.withdraw_signals(name));
      if (&state == without_slot_.get()) return without_slot_.reset();
      if (const std::string note = deletion_note(environment_, name, state.config); !note.empty())
        Logger(environment_.log, "org.apache.kafka.connect.runtime.Worker")
            .warn("Deleted connector {}. {}", name, note);
    });
  });
}

void ConfigWriter::note_dropped_slot(ConnectorPtr state) {
  const std::lock_guard lock(mutex_);
  without_slot_ = std::move(state);
}

ApiResult<> ConfigWriter::set_target(const std::string& name, TargetState target) {
  return with_connector(name, [&](const ConnectorState& state) {
    std::vector<LogRecord> records{target_record(name, target)};
    if (target == TargetState::stopped && !state.tasks.empty())
      append_task_records(records, name, {}, 0, state.tasks.size());
    return write(records);
  });
}

ApiResult<> ConfigWriter::hold(const std::string& name, const ConnectorState& seen, std::string_view cause) {
  return with_connector(name, [&](const ConnectorState& state) -> ApiResult<> {
    if (state.config_offset != seen.config_offset || state.pause_cause == cause) return {};
    if (state.target != TargetState::started && state.pause_cause.empty()) return {};  // by a user
    return write({target_record(name, cause.empty() ? TargetState::started : TargetState::paused, cause)});
  });
}

ApiResult<> ConfigWriter::set_owner(const std::string& name,
                                    const std::function<ApiResult<Owner>(const ConnectorState&)>& choose) {
  return with_connector(name, [&](const ConnectorState& state) -> ApiResult<> {
    HW_ASSIGN(const Owner owner, choose(state));
    return write({connector_record(name, state.config, owner, state.kept)});
  });
}

ApiResult<> ConfigWriter::request_restart(const std::string& name, RestartRequest request) {
  return with_connector(name, [&](const ConnectorState&) { return write({restart_record(name, request)}); });
}

ApiResult<> ConfigWriter::set_log_level(const std::string& logger, std::string_view level) {
  const std::lock_guard lock(mutex_);
  return and_then(begin(), [&] { return write({logger_record(logger, level)}); });
}

bool ConfigWriter::needs_fencing(const ConnectorState& state) const {
  if (environment_.worker.exactly_once != ExactlyOnce::enabled || !state.needs_fencing) return false;
  const ConnectorClass* type = find_connector_class(trimmed_value(state.config, "connector.class"));
  return type != nullptr && !type->is_sink() && state.has_current_tasks;
}

ApiResult<> ConfigWriter::complete_tasks(const std::string& name, const ConnectorState& state,
                                         const ConnectorConfig& parsed) {
  std::vector<LogRecord> records;
  if (state.has_former_record) records.push_back(connector_record(name, state.config, state.owner, state.kept));
  if (state.target == TargetState::stopped) {
    if (!state.tasks.empty()) append_task_records(records, name, {}, 0, state.tasks.size());
  } else if (!state.has_current_tasks) {
    append_tasks(records, name, state.config, parsed, state.tasks.size());
  } else if (needs_fencing(state)) {
    // A single task fences its predecessor when it starts.
    const bool is_single = state.fenced_task_count == 1 && state.tasks.size() == 1;
    if (const auto fenced = fence_tasks(environment_, parsed, is_single ? 0 : state.fenced_task_count); !fenced)
      return api_error(500, parsed.secrets.redact(fenced.error().text));
    records.push_back(task_count_record(name, state.tasks.size()));
  }
  return records.empty() ? ApiResult<>() : write(records);
}

Result<void> ConfigWriter::complete(const Connectors& connectors) {
  Result<void> result;
  for (const auto& [name, state] : connectors) {
    const bool is_complete = state->target == TargetState::stopped ? state->tasks.empty()
                                                                   : state->has_current_tasks && !needs_fencing(*state);
    if (is_complete && !state->has_former_record) continue;
    const ConnectorConfig parsed = parse_connector_config(state->config, environment_.worker);
    if (!parsed.errors.empty()) continue;  // its status shows why
    const auto completed = with_connector(name, [&](const ConnectorState& current) {
      return current.config_offset == state->config_offset ? complete_tasks(name, current, parsed) : ApiResult<>();
    });
    if (!completed && completed.error().status != 404)
      result = failure(fmt::format("Cannot update the tasks of connector {}: {}", name, completed.error().text));
  }
  return result;
}

}  // namespace highwater::connect
