// Deletes versions, subjects and contexts. A soft delete hides a version but keeps its id readable; only what is
// soft-deleted can be deleted permanently.
#pragma once

#include <cstdint>
#include <string>

#include "registry/operations/change.h"

namespace highwater::registry {

enum class Deletion : std::uint8_t { soft, permanent };

Outcome<Change> delete_version(const State& state, const VersionKey& key, Deletion deletion);
Outcome<Change> delete_subject(const State& state, const std::string& subject, Deletion deletion);
// Deletes a subject permanently, whether or not it is soft-deleted or has associations.
Outcome<void> append_subject_removal(const State& state, const std::string& subject, Change& change);
Outcome<Change> delete_context(const State& state, const std::string& context);

}  // namespace highwater::registry
