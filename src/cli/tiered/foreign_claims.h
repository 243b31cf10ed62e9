// Compares the claims and the marker in the store with those that the cluster has recorded (machines/tiering/claims.h).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/tiered/commands.h"

namespace highwater::tools::tiered {

// Keys with their prefix.
struct FoundClaims {
  std::vector<std::string> foreign;
  std::optional<std::string> missing_marker;  // nothing shows that the store is the cluster's
  bool is_marker_recorded = false;
  bool runs_on_copies = false;  // of log directories, which nobody has accepted
};

Result<FoundClaims> find_claims(Session& session, Bucket& bucket);
// Fails if the command was given another store than the brokers have.
Result<void> check_marker(Bucket& bucket, const FoundClaims& claims);
// The same for a cluster that has just got its first tiered topic.
Result<void> wait_for_marker(Session& session, Bucket& bucket);
// Fails if a running cluster writes a new one. The brokers delete nothing until that is known.
Result<void> remove_foreign_claims(const Command& command, const FoundClaims& claims);
// Lets the brokers that run on copied log directories delete objects.
Result<void> accept_copied_directories(Session& session);

}  // namespace highwater::tools::tiered
