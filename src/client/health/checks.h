// The parts of evaluate(), and how they record a finding. Internal to client/health.
#pragma once

#include "client/health/health.h"

namespace highwater::client::health {

inline constexpr Status advice_only = Status::healthy;
inline constexpr std::int64_t voter_lag_max_ms = 10'000;

struct Rule {
  Status severity;
  std::string_view code;
  std::string_view summary;
  std::string_view remedy = {};
};

// Findings with the same rule share one entry. The result is valid until the next call.
Problem& report(Health& health, const Rule& rule, std::string subject = {});
// Adds "highwater TOOL CONNECTION ARGUMENTS" once, up to examples_max commands.
void add_command(Problem& problem, const Observation& seen, std::string_view tool, std::string_view arguments);

// Null if the key or its value is unknown.
const admin::ConfigEntry* find_setting(const admin::ConfigEntries& entries, std::string_view key);
std::optional<std::size_t> number_of(const admin::ConfigEntries& entries, std::string_view key);
bool is_behind(const admin::QuorumDescription& quorum, const admin::QuorumReplica& voter);

// What delays or stops applications although every partition works.
void check_applications(const Observation& seen, Health& health);
void check_settings(const Observation& seen, Health& health);
void note_fencings(const Observation& seen, Health& health);
// After the brokers have been checked.
void note_uneven_leaders(const Observation& seen, Health& health);
// Depth::production only.
void check_survival(const Observation& seen, Health& health);
void check_hosts(const Observation& seen, Health& health);

}  // namespace highwater::client::health
