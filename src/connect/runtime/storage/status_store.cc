#include "connect/runtime/storage/status_store.h"

#include <fmt/core.h>

#include <algorithm>

namespace highwater::connect {
namespace {

constexpr std::string_view state_names[] = {"UNASSIGNED", "RUNNING", "PAUSED", "STOPPED", "FAILED", "RESTARTING"};
constexpr std::string_view connector_prefix = "status-connector-";
constexpr std::string_view task_prefix = "status-task-";
constexpr std::string_view topic_prefix = "status-topic-";
constexpr std::string_view signal_prefix = "status-signal-";
constexpr std::string_view topic_separator = ":connector-";

std::string topic_key(const std::string& topic, const std::string& connector) {
  return std::string(topic_prefix).append(topic).append(topic_separator).append(connector);
}

std::string signal_key(const std::string& id, const std::string& connector) {
  return std::string(signal_prefix).append(id).append(topic_separator).append(connector);
}

Json text_or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }

std::string format_status(const JobStatus& status) {
  Json json = Json::object({{"state", state_name(status.state)},
                            {"trace", text_or_null(status.trace)},
                            {"worker_id", status.worker},
                            {"generation", status.generation},
                            {"version", text_or_null(status.version)}});
  status.add_progress_to(json);
  return json.dump();
}

std::optional<JobStatus> parse_status(std::string_view text) {
  const Json json = Json::parse(text).value_or(Json());
  const auto* state = std::ranges::find(state_names, json["state"].text());
  if (state == std::end(state_names)) return std::nullopt;
  return JobStatus{.state = static_cast<JobState>(state - std::begin(state_names)),
                   .worker = json["worker_id"].text(),
                   .trace = json["trace"].text(),
                   .version = json["version"].text(),
                   .generation = static_cast<std::int32_t>(json["generation"].as_int().value_or(0)),
                   .is_retrying = json["retrying"].as_bool().value_or(false),
                   .last_error = json["last_error"].text(),
                   .last_error_ms = json["last_error_ms"].as_int().value_or(0),
                   .last_progress_ms = json["last_progress_ms"].as_int().value_or(0),
                   .lag = json["lag"].as_int(),
                   .lag_bytes = json["lag_bytes"].as_int(),
                   .gaps = GapList::from_status(json),
                   .retrying_since_ms = json["retrying_since_ms"].as_int().value_or(0)};
}

}  // namespace

std::string_view state_name(JobState state) { return state_names[static_cast<std::size_t>(state)]; }

void JobStatus::add_progress_to(Json& object) const {
  if (lag) object.add("lag", *lag);
  if (lag_bytes) object.add("lag_bytes", *lag_bytes);
  if (is_retrying) object.add("retrying", true);
  if (retrying_since_ms != 0) object.add("retrying_since_ms", retrying_since_ms);
  if (last_progress_ms != 0) object.add("last_progress_ms", last_progress_ms);
  gaps.add_to(object);
  if (last_error.empty()) return;
  object.add("last_error", last_error);
  object.add("last_error_ms", last_error_ms);
}

Result<void> StatusStore::start(std::function<void(const JobId&)> on_change,
                                std::function<void(const std::string& connector)> on_signal) {
  on_signal_ = std::move(on_signal);
  on_change_ = std::move(on_change);
  return log_->start(
      [this](std::string_view key, std::optional<std::string_view> value, std::int64_t) { return apply(key, value); });
}

Result<void> StatusStore::apply(std::string_view key, std::optional<std::string_view> value) {
  const std::size_t end = key.find(topic_separator);
  if (key.starts_with(signal_prefix) && end != std::string_view::npos)
    return apply_signal(std::string(key.substr(end + topic_separator.size())),
                        std::string(key.substr(signal_prefix.size(), end - signal_prefix.size())), value);
  std::unique_lock lock(mutex_);
  if (key.starts_with(topic_prefix) && end != std::string_view::npos) {
    const std::string connector(key.substr(end + topic_separator.size()));
    const std::string topic(key.substr(topic_prefix.size(), end - topic_prefix.size()));
    topics_[connector].insert(topic);
    if (!value) topics_[connector].erase(topic);
    if (topics_[connector].empty()) topics_.erase(connector);
    return {};
  }
  std::optional<JobId> job;
  if (key.starts_with(connector_prefix)) job = JobId{std::string(key.substr(connector_prefix.size()))};
  if (key.starts_with(task_prefix)) job = JobId::parse_task(key.substr(task_prefix.size()));
  if (!job) return failure("its key is unknown");
  auto status = value.and_then(parse_status);
  // Apache's workers may leave the state DESTROYED.
  if (value && !status && !value->contains("DESTROYED")) return failure("its value is not a status");
  statuses_.erase(*job);
  if (status) statuses_.emplace(*job, std::move(*status));
  lock.unlock();
  if (on_change_) on_change_(*job);
  return {};
}

std::optional<JobStatus> StatusStore::find(const JobId& job) const {
  const std::lock_guard lock(mutex_);
  const auto found = statuses_.find(job);
  return found == statuses_.end() ? std::nullopt : std::optional(found->second);
}

StatusStore::Statuses StatusStore::of_connector(const std::string& connector) const {
  const std::lock_guard lock(mutex_);
  return {statuses_.lower_bound({connector}), statuses_.upper_bound({connector, INT32_MAX})};
}

std::vector<JobId> StatusStore::jobs() const {
  const std::lock_guard lock(mutex_);
  std::vector<JobId> ids;
  ids.reserve(statuses_.size());
  for (const auto& entry : statuses_) ids.push_back(entry.first);
  return ids;
}

void StatusStore::put(const JobId& job, const std::optional<JobStatus>& status) {
  log_->send(
      {std::string(job.is_task() ? task_prefix : connector_prefix) + job.text(), status.transform(format_status)});
}

std::set<std::string> StatusStore::topics(const std::string& connector) const {
  const std::lock_guard lock(mutex_);
  return topics_.contains(connector) ? topics_.at(connector) : std::set<std::string>();
}

void StatusStore::add_topic(const JobId& task, const std::string& topic) {
  {
    const std::lock_guard lock(mutex_);
    if (!topics_[task.connector].insert(topic).second) return;
  }
  const Json about = Json::object(
      {{"name", topic}, {"connector", task.connector}, {"task", task.task}, {"discoverTimestamp", wall_clock_ms()}});
  log_->send({topic_key(topic, task.connector), Json::object({{"topic", about}}).dump()});
}

Result<void> StatusStore::reset_topics(const std::string& connector) {
  std::vector<LogRecord> records;
  for (const std::string& topic : topics(connector)) records.push_back({topic_key(topic, connector), std::nullopt});
  return records.empty() ? Result<void>() : log_->write(records);
}

Result<void> StatusStore::apply_signal(const std::string& connector, const std::string& id,
                                       std::optional<std::string_view> value) {
  const Json json = value ? Json::parse(*value).value_or(Json()) : Json();
  if (value && !json["signal"].is_object()) return failure("its value is not a signal");
  std::unique_lock lock(mutex_);
  auto& signals = signals_[connector];
  signals.erase(id);
  if (value) signals.emplace(id, Signal{json["sequence"].as_int().value_or(0), json["signal"]});
  if (signals.empty()) signals_.erase(connector);
  lock.unlock();
  if (value && on_signal_) on_signal_(connector);
  return {};
}

Result<void> StatusStore::send_signal(const std::string& connector, const std::string& id, const Json& body) {
  std::int64_t last = 0;
  std::unique_lock lock(mutex_);
  if (const auto found = signals_.find(connector); found != signals_.end()) {
    if (found->second.size() >= max_signals)
      return failure(
          fmt::format("The signal was refused, because the maximum of {} signals are waiting for the connector {}",
                      max_signals, connector));
    for (const auto& entry : found->second) last = std::max(last, entry.second.sequence);
  }
  lock.unlock();
  const std::int64_t sequence = std::min<std::int64_t>(last, INT64_MAX - 1) + 1;
  std::string value = Json::object({{"sequence", sequence}, {"signal", body}}).dump();
  if (value.size() > max_signal_bytes) return failure(fmt::format("A signal is limited to {} bytes", max_signal_bytes));
  const LogRecord record{signal_key(id, connector), std::move(value)};
  return log_->write({&record, 1});
}

bool StatusStore::has_signal(const std::string& connector, const std::string& id) const {
  const std::lock_guard lock(mutex_);
  const auto found = signals_.find(connector);
  return found != signals_.end() && found->second.contains(id);
}

Result<void> StatusStore::withdraw_signal(const std::string& connector, const std::string& id) {
  if (!has_signal(connector, id)) return {};
  const LogRecord record{signal_key(id, connector), std::nullopt};
  return log_->write({&record, 1});
}

Result<void> StatusStore::withdraw_signals(const std::string& connector) {
  std::vector<LogRecord> records;
  std::unique_lock lock(mutex_);
  if (const auto found = signals_.find(connector); found != signals_.end())
    for (const auto& entry : found->second) records.push_back({signal_key(entry.first, connector), std::nullopt});
  lock.unlock();
  return records.empty() ? Result<void>() : log_->write(records);
}

std::optional<WaitingSignal> StatusStore::next_signal(const std::string& connector,
                                                      std::span<const std::string> known) const {
  const std::lock_guard lock(mutex_);
  const auto found = signals_.find(connector);
  if (found == signals_.end()) return std::nullopt;
  const std::pair<const std::string, Signal>* oldest = nullptr;
  for (const auto& entry : found->second)
    if (std::ranges::count(known, entry.first) == 0 &&
        (oldest == nullptr || entry.second.sequence < oldest->second.sequence))
      oldest = &entry;
  if (oldest == nullptr) return std::nullopt;
  return WaitingSignal{oldest->first, oldest->second.body};
}

}  // namespace highwater::connect
