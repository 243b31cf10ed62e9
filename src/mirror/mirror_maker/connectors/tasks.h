// The tasks of the three connectors, and what they share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

#include "common/io/linux/clock.h"
#include "mirror/clusters/clusters.h"
#include "mirror/mirror_maker/connectors/policy.h"

namespace highwater::connect::mirror_maker {

using mirroring::Side;

inline constexpr std::string_view missing_records_key = "highwater.missing.records.tolerance";
// A poll() returns after about this time, so that the task can copy records, or stop.
inline constexpr std::int64_t step_ms = 1000;
inline constexpr std::int64_t retry_ms = 5000;

inline std::int64_t now_ms() { return io::read_monotonic().nanoseconds / 1'000'000; }

// A recurring job with the keys NAME.enabled and NAME.interval.seconds. It is due at once, unless it is disabled.
class Schedule {
 public:
  Schedule(const Config& config, const std::string& name)
      : interval_ms_(config.flag(name + ".enabled") ? config.integer(name + ".interval.seconds") * 1000 : -1),
        due_ms_(is_enabled() ? 0 : INT64_MAX) {}

  bool is_enabled() const { return interval_ms_ >= 0; }
  bool is_due() const { return now_ms() >= due_ms_; }
  Milliseconds time_left() const { return Milliseconds(std::max<std::int64_t>(0, due_ms_ - now_ms())); }
  void restart() { run_in(std::max<std::int64_t>(interval_ms_, 100)); }
  void run_in(std::int64_t delay_ms) {
    if (is_enabled()) due_ms_ = now_ms() + delay_ms;
  }

 private:
  std::int64_t interval_ms_;
  std::int64_t due_ms_;
};

struct SyncTopic {
  Side side = Side::source;
  std::string name;

  static SyncTopic of(const Config& config) {
    const ReplicationPolicy policy(config);
    if (config.text("offset-syncs.topic.location") == "source")
      return {Side::source, policy.offset_syncs_topic(policy.target())};
    return {Side::target, policy.offset_syncs_topic(policy.source())};
  }
};

// Of a connector that is disabled.
class IdleTask final : public SourceTask {
 public:
  TaskResult<> poll(SourceBatch& batch) override {
    batch.idle_time = kafka::Task::until_woken;
    return {};
  }
};

TaskResult<std::unique_ptr<SourceTask>> start_source_task(const Config& config, SourceContext& context);
TaskResult<std::unique_ptr<SourceTask>> start_checkpoint_task(const Config& config, SourceContext& context);
TaskResult<std::unique_ptr<SourceTask>> start_heartbeat_task(const Config& config, SourceContext& context);

}  // namespace highwater::connect::mirror_maker
