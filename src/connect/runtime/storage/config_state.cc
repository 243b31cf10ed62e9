#include "connect/runtime/storage/config_state.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::connect {
namespace {

// In a connector's record. A record without it was written before the defaults changed.
constexpr int defaults_version = 1;

std::set<std::string> keys_of(const Json& list, const Properties& config) {
  std::set<std::string> keys;
  for (const Json& key : list.items())
    if (config.contains(key.text())) keys.insert(key.text());
  return keys;
}

Result<Properties> read_properties(const Json& value) {
  if (!value["properties"].is_object()) return failure("it has no object \"properties\"");
  return properties_of(value["properties"]);
}

void update_has_current_tasks(ConnectorState& state) {
  const auto without_class = std::views::filter([](const auto& entry) { return entry.first != "task.class"; });
  state.has_current_tasks = !state.tasks.empty() && std::ranges::all_of(state.tasks, [&](const Properties& task) {
    return std::ranges::equal(task | without_class, state.config | without_class);
  });
}

LogRecord record(std::string key, std::initializer_list<Json::Member> members) {
  return {std::move(key), Json::object(members).dump()};
}

std::string task_key(const std::string& name, std::size_t index) {
  return "task-" + name + "-" + std::to_string(index);
}

}  // namespace

Properties kept_settings(const Properties& config, const KeptKeys& kept) {
  Properties settings;
  for (const std::string& key : kept.all) settings[key] = config.at(key);
  return settings;
}

Properties ConnectorState::shown_config() const {
  Properties shown = config;
  for (const std::string& key : kept.omitted) shown.erase(key);
  return shown;
}

Result<void> ConfigState::apply(std::string_view key, std::optional<std::string_view> value, std::int64_t offset) {
  using Handler = Result<void> (ConfigState::*)(std::string_view, const Json&);
  static constexpr std::pair<std::string_view, Handler> handlers[] = {
      {"connector-", &ConfigState::apply_connector},
      {"task-", &ConfigState::apply_task},
      {"commit-", &ConfigState::apply_commit},
      {"target-state-", &ConfigState::apply_target},
      {"tasks-fencing-", &ConfigState::apply_task_count},
      {"restart-connector-", &ConfigState::apply_restart}};
  offset_ = offset;
  if (key == "session-key" || key.starts_with(logger_key_prefix)) return {};
  HW_ASSIGN(const auto json, value ? Json::parse(*value) : Json());
  for (const auto& [prefix, handler] : handlers)
    if (key.starts_with(prefix)) return (this->*handler)(key.substr(prefix.size()), json);
  return failure("its key is unknown");
}

ConnectorState& ConfigState::edit(std::string_view name) {
  ConnectorPtr& entry = entries_[std::string(name)];
  const auto copy = entry ? std::make_shared<ConnectorState>(*entry) : std::make_shared<ConnectorState>();
  entry = copy;
  return *copy;
}

Result<void> ConfigState::apply_connector(std::string_view name, const Json& value) {
  if (value.is_null()) {
    ConnectorState& state = edit(name);
    state = {.fenced_task_count = state.fenced_task_count};
    uncommitted_.erase(std::string(name));
    if (state.fenced_task_count == 0) entries_.erase(std::string(name));
    return {};
  }
  HW_ASSIGN(auto config, read_properties(value));
  ConnectorState& state = edit(name);
  state.config = std::move(config);
  state.kept = {keys_of(value["kept"], state.config), keys_of(value["omitted"], state.config)};
  state.has_former_record = !value.contains("defaults");
  // Every worker adds them as it reads, so that nothing runs with the new defaults before the leader has written them.
  if (state.has_former_record && former_defaults_)
    for (const auto& setting : former_defaults_(state.config))
      if (state.config.insert(setting).second) state.kept.all.insert(setting.first);
  state.owner = {value["owner"].text(), value[value.contains("grants") ? "grants" : "ownerAccount"]};
  state.config_offset = offset_;
  update_has_current_tasks(state);
  return {};
}

Result<void> ConfigState::apply_task(std::string_view id, const Json& value) {
  if (value.is_null()) return {};
  const auto task = JobId::parse_task(id);
  if (!task) return failure("its key has no task index");
  HW_ASSIGN(auto config, read_properties(value));
  uncommitted_[task->connector][task->task] = std::move(config);
  return {};
}

Result<void> ConfigState::apply_commit(std::string_view name, const Json& value) {
  if (value.is_null()) return {};
  const auto count = value["tasks"].as_int();
  if (!count || *count < 0) return failure("it has no number \"tasks\"");
  auto written = std::move(uncommitted_[std::string(name)]);
  uncommitted_.erase(std::string(name));
  ConnectorState& state = edit(name);
  state.tasks.clear();
  for (int index = 0; index < *count && written.contains(index); ++index)
    state.tasks.push_back(std::move(written[index]));
  // After an interrupted write and compaction, some are missing. The leader then writes all again.
  if (std::cmp_less(state.tasks.size(), *count)) state.tasks.clear();
  state.tasks_offset = offset_;
  state.needs_fencing = true;
  update_has_current_tasks(state);
  return {};
}

Result<void> ConfigState::apply_target(std::string_view name, const Json& value) {
  if (value.is_null() && !entries_.contains(name)) return {};
  const std::string& text = value[value["state.v2"].is_string() ? "state.v2" : "state"].text();
  if (!value.is_null() && text != "STARTED" && text != "PAUSED" && text != "STOPPED")
    return failure("its state is unknown");
  ConnectorState& state = edit(name);
  state.pause_cause = value["cause"].text();
  state.target = text == "PAUSED"    ? TargetState::paused
                 : text == "STOPPED" ? TargetState::stopped
                                     : TargetState::started;
  return {};
}

Result<void> ConfigState::apply_task_count(std::string_view name, const Json& value) {
  const auto count = value["task-count"].as_int();
  if (!count || *count < 0 || *count > UINT16_MAX) return failure("it has no valid \"task-count\"");
  ConnectorState& state = edit(name);
  state.fenced_task_count = static_cast<int>(*count);
  state.needs_fencing = false;
  return {};
}

Result<void> ConfigState::apply_restart(std::string_view name, const Json& value) {
  const RestartRequest request{value["include-tasks"].as_bool().value_or(false),
                               value["only-failed"].as_bool().value_or(false)};
  if (find(name) && !value.is_null()) edit(name).restarts[request] = offset_;
  return {};
}

ConnectorPtr ConfigState::find(std::string_view name) const {
  const auto found = entries_.find(name);
  return found != entries_.end() && found->second->config_offset >= 0 ? found->second : nullptr;
}

Connectors ConfigState::connectors() const {
  Connectors all = entries_;
  std::erase_if(all, [](const auto& entry) { return entry.second->config_offset < 0; });
  return all;
}

Jobs jobs_of(const Connectors& connectors) {
  Jobs jobs;
  for (const auto& [name, state] : connectors)
    for (int task = JobId::no_task; std::cmp_less(task, state->tasks.size()); ++task)
      jobs.insert(jobs.end(), {name, task});
  return jobs;
}

LogRecord connector_record(const std::string& name, const Properties& config, const Owner& owner,
                           const KeptKeys& kept) {
  Json value = Json::object({{"properties", json_object(config)}, {"defaults", defaults_version}});
  if (!kept.all.empty()) value.add("kept", json_array(kept.all));
  if (!kept.omitted.empty()) value.add("omitted", json_array(kept.omitted));
  if (!owner.principal.empty()) value.add("owner", owner.principal);
  // Earlier releases know "grants" only with a list that is not empty.
  if (!owner.grants.is_null()) value.add(owner.grants["grants"].size() > 0 ? "grants" : "ownerAccount", owner.grants);
  return {"connector-" + name, value.dump()};
}

LogRecord target_record(const std::string& name, TargetState target, std::string_view cause) {
  const char* before_stop_existed = target == TargetState::started ? "STARTED" : "PAUSED";
  Json value = Json::object(
      {{"state", before_stop_existed}, {"state.v2", target == TargetState::stopped ? "STOPPED" : before_stop_existed}});
  if (!cause.empty()) value.add("cause", cause);
  return {"target-state-" + name, value.dump()};
}

LogRecord task_count_record(const std::string& name, std::size_t count) {
  return record("tasks-fencing-" + name, {{"task-count", count}});
}

LogRecord restart_record(const std::string& name, RestartRequest request) {
  return record("restart-connector-" + name,
                {{"include-tasks", request.includes_tasks}, {"only-failed", request.only_failed}});
}

LogRecord logger_record(const std::string& logger, std::string_view level) {
  return record(std::string(logger_key_prefix) + logger, {{"level", level}});
}

void append_task_records(std::vector<LogRecord>& out, const std::string& name, const Properties& config, int count,
                         std::size_t previous) {
  const std::string value = Json::object({{"properties", json_object(config)}}).dump();
  std::size_t index = 0;
  for (; std::cmp_less(index, count); ++index) out.push_back({task_key(name, index), value});
  out.push_back(record("commit-" + name, {{"tasks", count}}));
  // Otherwise compaction would keep their passwords for ever.
  for (; index < previous; ++index) out.push_back({task_key(name, index), std::nullopt});
}

std::vector<LogRecord> removal_records(const std::string& name, const ConnectorState& state) {
  std::vector<LogRecord> records;
  for (const char* prefix : {"connector-", "target-state-", "commit-"})
    records.push_back({prefix + name, std::nullopt});
  for (std::size_t index = 0; index < state.tasks.size(); ++index)
    records.push_back({task_key(name, index), std::nullopt});
  return records;
}

}  // namespace highwater::connect
