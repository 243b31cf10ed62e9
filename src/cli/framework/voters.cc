#include "cli/framework/voters.h"

#include <algorithm>

#include "cli/framework/console.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"

namespace highwater::tools {

Outcome<void> add_voter_with_retries(Session& session, NodeId id, Uuid directory,
                                     const std::vector<admin::Endpoint>& endpoints) {
  const auto add = [&] {
    return session.call("addRaftVoter", admin::add_voter(session.admin(), id, directory, endpoints));
  };
  Attempts attempts = session.attempts();
  Outcome<void> added = add();
  const auto failed_with = [&](api::ErrorCode code) { return !added && added.error().code == code; };
  if (!failed_with(api::ErrorCode::request_timed_out)) return added;
  complain("Waiting for node {} to become a voter: {}\n", id, printable(added.error().text));
  while (failed_with(api::ErrorCode::request_timed_out) && attempts.again()) added = add();
  if (!failed_with(api::ErrorCode::duplicate_voter)) return added;

  // An attempt that timed out may have been committed since. A voter with another directory is a real conflict.
  HW_ASSIGN(const auto quorum, session.call("describeMetadataQuorum", admin::describe_quorum(session.admin())));
  const auto voter = std::ranges::find(quorum.voters, id, &admin::QuorumReplica::id);
  if (voter != quorum.voters.end() && voter->directory == directory) return {};
  return added;
}

}  // namespace highwater::tools
