// Compares and exports the settings of one topic or group, or the defaults of the brokers.
#pragma once

#include <string>
#include <string_view>

#include "apply/cluster/plan.h"

namespace highwater::declared {

struct SettingsOwner {
  kafka::Owner kind;
  std::string name;
  std::string object;
  Place place;
};

// Throttles belong to a running reassignment, and a lineage to the restore that has created the topic.
bool is_set_by_command(std::string_view key);
// A mirror owns its copies and their settings until it is promoted.
bool is_mirrored(const kafka::Settings& settings);
kafka::Settings settings_from(kafka::SettingSource source, kafka::Settings settings);
// Brokers report a value in the form of its type.
bool is_same_value(std::string left, std::string right);

// Reports the lines of the keys that the cluster refuses, which may also be wrong only together.
void report_refusal(Planner& planner, const Place& place, const Values& values, const std::string& text);
// `current` has the settings that are set on the owner itself.
void plan_settings(Planner& planner, const SettingsOwner& owner, const Values& wanted, const kafka::Settings& current);
Values exported(const kafka::Settings& settings);

}  // namespace highwater::declared
