// Applies a subject's compatibility level to a new schema and the subject's history.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "registry/operations/parsing.h"

namespace highwater::registry {

inline constexpr std::array<std::string_view, 7> compatibility_levels = {
    "NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"};

// Why the candidate may not follow the subject's live versions, or only the version `against`. Empty if it may.
std::vector<std::string> evolution_problems(const State& state, std::string_view subject, const Candidate& candidate,
                                            const NumberedVersion* against = nullptr);
// Where somebody has set the subject's level, in words that follow "was set". Empty if it is the untouched default.
std::string place_of_level(const State& state, std::string_view subject);
// Whether the candidate may be incompatible, if it describes a captured table that has changed. Only the untouched
// default gives way, and only to a later form of the same record: any other level is somebody's decision.
bool may_follow_table(const State& state, std::string_view subject, const Candidate& candidate);

}  // namespace highwater::registry
