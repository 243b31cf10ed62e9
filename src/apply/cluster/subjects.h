// Requests about a registry's subjects.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "apply/cluster/targets.h"

namespace highwater::declared {

std::string subject_path(const std::string& subject);
// Of all contexts.
Result<std::vector<std::string>> list_subjects(const Service& registry);
// Empty if there is no such subject.
Result<std::vector<std::int64_t>> list_versions(const Service& registry, const std::string& subject);

// These two replace requests for each subject. They return nothing if the registry cannot answer so.
using SubjectVersions = std::map<std::string, std::map<std::int64_t, Json>>;
std::optional<SubjectVersions> read_all_versions(const Service& registry);
// Those that have a config or a mode of their own.
std::optional<std::set<std::string>> list_configured_subjects(const Service& registry);

}  // namespace highwater::declared
