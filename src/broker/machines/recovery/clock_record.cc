#include "broker/machines/recovery/clock_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <system_error>

#include "common/foundation/base/expiry_clock.h"

namespace highwater::recovery {

namespace {

constexpr std::int64_t clock_record_version = 1;
constexpr std::int64_t recorded_ms_max = INT64_MAX / 4;  // so that sums cannot overflow

}  // namespace

ClockRecord begin_run(const std::optional<ClockRecord>& last, WallTime wall) {
  if (!last.has_value()) return {wall, wall};
  const bool has_passed = last->trial_ms >= ExpiryClock::trial.ms();
  const WallTime believed = has_passed ? last->on_trial : last->believed;
  if (wall.ms - believed.ms < ClockRecord::gap_min_ms) return {wall, wall};
  if (has_passed || last->on_trial.ms <= believed.ms) return {believed, wall};
  return {believed, {std::min(last->on_trial.ms, wall.ms)}, last->trial_ms};
}

ClockRecord continue_run(const ClockRecord& last, Duration elapsed, WallTime wall, WallTime expiry) {
  if (wall.ms - expiry.ms < ExpiryClock::jump_min_ms) return {expiry, expiry};
  const WallTime on_trial{std::min(last.on_trial.ms + elapsed.ms(), wall.ms)};
  // The doubt is new, or concerns another jump than the last one.
  if (on_trial.ms - expiry.ms < ExpiryClock::jump_min_ms) return {expiry, wall};
  return {expiry, on_trial, last.trial_ms + elapsed.ms()};
}

std::string clock_record_text(const ClockRecord& record) {
  return fmt::format("{} {} {} {}", clock_record_version, record.believed.ms, record.on_trial.ms, record.trial_ms);
}

std::optional<ClockRecord> parse_clock_record(std::string_view text) {
  std::array<std::int64_t, 4> fields{};
  for (std::int64_t& field : fields) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), field);
    const auto length = static_cast<std::size_t>(end - text.data());
    if (error != std::errc() || field < 0 || field > recorded_ms_max) return std::nullopt;
    text.remove_prefix(std::min(length + 1, text.size()));
  }
  if (fields[0] != clock_record_version) return std::nullopt;
  return ClockRecord{{fields[1]}, {fields[2]}, fields[3]};
}

}  // namespace highwater::recovery
