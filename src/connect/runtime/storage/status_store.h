// The status topic: the state of each connector and task, and the topics that each connector has used. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/json/json.h"
#include "connect/runtime/storage/job.h"
#include "connect/runtime/storage/state_log.h"

namespace highwater::connect {

enum class JobState : std::uint8_t { unassigned, running, paused, stopped, failed, restarting };
// As in "RUNNING".
std::string_view state_name(JobState state);

struct JobStatus {
  JobState state = JobState::unassigned;
  std::string worker;
  std::string trace;  // why it failed
  std::string version;
  std::int32_t generation = 0;
  // The rest is not in Apache's format, whose workers ignore it.
  bool is_retrying = false;
  std::string last_error;
  std::int64_t last_error_ms = 0;
  std::int64_t last_progress_ms = 0;  // when records were last delivered; 0 if none were
  std::optional<std::int64_t> lag;    // records that a sink has yet to write
  std::optional<std::int64_t> lag_bytes;

  // Adds those of the additional fields that are set.
  void add_progress_to(Json& object) const;
  bool operator==(const JobStatus&) const = default;
};

class StatusStore {
 public:
  using Statuses = std::map<JobId, JobStatus>;

  explicit StatusStore(StateLogPtr log) : log_(std::move(log)) {}
  // `on_change` is called on any thread, after the status of a job has been read from the topic.
  Result<void> start(std::function<void(const JobId&)> on_change = {});
  StateLog& log() const { return *log_; }

  std::optional<JobStatus> find(const JobId& job) const;
  Statuses of_connector(const std::string& connector) const;
  std::vector<JobId> jobs() const;
  // These take effect when the record has been read back. Nothing removes the status.
  void put(const JobId& job, const std::optional<JobStatus>& status);

  std::set<std::string> topics(const std::string& connector) const;
  void add_topic(const JobId& task, const std::string& topic);
  Result<void> reset_topics(const std::string& connector);

 private:
  Result<void> apply(std::string_view key, std::optional<std::string_view> value);

  mutable std::mutex mutex_;
  Statuses statuses_;
  std::map<std::string, std::set<std::string>> topics_;
  std::function<void(const JobId&)> on_change_;
  StateLogPtr log_;
};

}  // namespace highwater::connect
