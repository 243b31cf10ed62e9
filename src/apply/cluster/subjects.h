// Requests about a registry's subjects.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "apply/cluster/targets.h"

namespace highwater::declared {

std::string subject_path(const std::string& subject);
// Of all contexts.
Result<std::vector<std::string>> list_subjects(const Service& registry);
// Empty if there is no such subject.
Result<std::vector<std::int64_t>> list_versions(const Service& registry, const std::string& subject);

}  // namespace highwater::declared
