#include "toolkit/queries/setting_risks.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::tools {
namespace {

constexpr std::int64_t minute_ms = 60'000, hour_ms = 60 * minute_ms;

// The brokers' keys are mostly those of a topic with this prefix.
std::string_view without_log_prefix(std::string_view key) { return key.starts_with("log.") ? key.substr(4) : key; }

std::string value_in(const Properties& settings, const std::string& key) {
  return settings.contains(key) ? settings.at(key) : "";
}

// Negative: no limit.
std::int64_t present_limit(const std::string& key, const Properties& effective) {
  if (const auto own = whole_number<std::int64_t>(value_in(effective, key)); own || key != "log.retention.ms")
    return own.value_or(-1);
  if (const auto minutes = whole_number<std::int32_t>(value_in(effective, "log.retention.minutes")))
    return *minutes * minute_ms;
  return whole_number<std::int32_t>(value_in(effective, "log.retention.hours")).value_or(-1) * hour_ms;
}

// Shows a value that was meant as seconds.
std::string age_text(std::int64_t ms) {
  constexpr std::pair<std::int64_t, const char*> units[] = {
      {24 * hour_ms, "days"}, {hour_ms, "hours"}, {minute_ms, "minutes"}, {1000, "seconds"}};
  for (const auto& [size, name] : units)
    if (ms >= 2 * size) return fmt::format("{} {}", ms / size, name);
  return fmt::format("{} ms", ms);
}

}  // namespace

bool can_be_risky(std::string_view key) {
  constexpr std::string_view keys[] = {"retention.ms",         "retention.bytes", "cleanup.policy",
                                       "min.insync.replicas",  "durability",      "unclean.leader.election.enable",
                                       "remote.storage.enable"};
  return std::ranges::count(keys, without_log_prefix(key)) > 0;
}

std::string risk_of(const std::string& key, const std::string& value, const Properties& effective) {
  const std::string_view name = without_log_prefix(key);
  const std::string before = lower_case(value_in(effective, key)), after = lower_case(trimmed(value));
  const auto gains = [&](std::string_view word) { return after.contains(word) && !before.contains(word); };
  if (name == "cleanup.policy" && gains("delete")) return "records beyond the retention will be deleted";
  // A capture source's topics never expire.
  if (name == "cleanup.policy" && gains("compact") && value_in(effective, "retention.ms") == "-1")
    return "all but the last record of each key will be deleted, also the truncates and large values that the readers "
           "of a captured table need";
  if (name == "cleanup.policy" && gains("compact")) return "all but the last record of each key will be deleted";
  if (name == "durability" && gains("page-cache")) return "records will be acknowledged before they are on disk";
  if (name == "unclean.leader.election.enable" && gains("true"))
    return "a replica that lacks records may become leader";
  if (name == "remote.storage.enable" && gains("false")) return "the records in remote storage will be deleted";
  const std::int64_t limit = whole_number<std::int64_t>(after).value_or(-1), present = present_limit(key, effective);
  if (limit < 0 || (present >= 0 && limit >= present)) return "";
  if (name == "min.insync.replicas")
    return fmt::format("acks=all will need only {} instead of {} replicas", limit, before);
  if (value_in(effective, "cleanup.policy") == "compact") return "";
  if (name == "retention.ms") return fmt::format("records older than {} will be deleted", age_text(limit));
  if (name == "retention.bytes") return fmt::format("records beyond {} bytes per partition will be deleted", limit);
  return "";
}

}  // namespace highwater::tools
