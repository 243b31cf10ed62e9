#include "connect/verify/connector.h"

#include <fmt/core.h>

#include <utility>

#include "common/foundation/base/try.h"
#include "connect/runtime/cluster/connector_offsets.h"
#include "connect/runtime/tasks/gap_stop.h"

namespace highwater::connect::verify {
namespace {

constexpr std::int64_t repair_lease_ms = 300'000;
constexpr std::int64_t repair_renewal_ms = 30'000;

}  // namespace

Connector::Connector(const TaskEnvironment& environment, std::string name, ConnectorPtr state,
                     std::stop_token cancellation)
    : environment_(environment),
      name_(std::move(name)),
      state_(std::move(state)),
      config_(parse_connector_config(state_->config, environment.worker)),
      cancellation_(std::move(cancellation)) {}

Connector::~Connector() {
  // Otherwise it expires.
  if (writes_until_ms_ != 0) static_cast<void>(SinkGaps(environment_.offsets, config_).set_repair(0));
}

TaskResult<> Connector::keep_writing() {
  const std::int64_t until_ms = wall_clock_ms() + repair_lease_ms;
  if (until_ms < writes_until_ms_ + repair_renewal_ms || !config_.errors.empty() || !stops_at_gaps(config_)) return {};
  HW_TRY(
      task_result("Announcing the repair to the sink", SinkGaps(environment_.offsets, config_).set_repair(until_ms)));
  writes_until_ms_ = until_ms;
  return {};
}

TaskResult<std::vector<SourceOffset>> Connector::offsets() const {
  return on_error(read_offsets(environment_, *state_), [](const ApiError& error) { return retriable(error.text); });
}

std::vector<TableGap> Connector::gaps() const {
  std::vector<TableGap> gaps = offset_gaps_;
  for (const auto& [job, status] : environment_.statuses.of_connector(name_))
    gaps.insert(gaps.end(), status.gaps.listed().begin(), status.gaps.listed().end());
  return gaps;
}

TaskResult<> Connector::check_unchanged() const {
  const ConnectorPtr state = environment_.configs.find(name_);
  if (state && state->config == state_->config) return {};
  return fatal(fmt::format("the connector {} was {} meanwhile", name_, state ? "changed" : "deleted"));
}

TaskResult<> Connector::check_running(Halt halt) const {
  HW_TRY(check_unchanged());
  const ConnectorPtr state = environment_.configs.find(name_);
  if (state && state->target == TargetState::paused) return fatal(fmt::format("the connector {} is paused", name_));
  // Resuming a source that has moved would run it twice.
  if (state && state->target != TargetState::started)
    return fatal(
        fmt::format("the connector {} is stopped{}", name_, config_.type->is_sink() ? "" : moved_source_advice));
  for (const auto& [job, status] : environment_.statuses.of_connector(name_)) {
    if (status.state != JobState::failed) continue;
    if (!status.is_retrying)
      return fatal(
          fmt::format("the connector {} has failed: {}", name_, status.trace.substr(0, status.trace.find('\n'))));
    if (halt == Halt::is_obstacle && writes_until_ms_ == 0)
      return fatal(fmt::format("the sink {} has stopped at a gap, and catches up only during a repair", name_));
  }
  return {};
}

}  // namespace highwater::connect::verify
