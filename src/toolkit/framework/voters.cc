#include "toolkit/framework/voters.h"

#include <algorithm>
#include <functional>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

struct VoterChange {
  NodeId id;
  Uuid directory;
  bool adds;
  std::string_view call_name;
  std::function<io::Task<admin::Status>()> request;
};

Outcome<bool> is_in_effect(Session& session, const VoterChange& change) {
  HW_ASSIGN(const auto quorum, session.call(change.call_name, admin::describe_quorum(session.admin())));
  const auto voter = std::ranges::find(quorum.voters, change.id, &admin::QuorumReplica::id);
  return (voter != quorum.voters.end() && voter->directory == change.directory) == change.adds;
}

Outcome<void> change_with_retries(Session& session, const VoterChange& change) {
  // Tells a conflict from the effect of an attempt whose response was a timeout, or was lost with the leader.
  const Outcome<bool> was_in_effect = is_in_effect(session, change);
  if (!was_in_effect && was_in_effect.error().code != api::ErrorCode::cluster_authorization_failed)
    return std::unexpected(was_in_effect.error());
  Attempts attempts = session.attempts();
  Outcome<void> done = session.call(change.call_name, change.request());
  const auto failed_with = [&](api::ErrorCode code) { return !done && done.error().code == code; };
  if (failed_with(api::ErrorCode::request_timed_out))
    complain("Waiting for node {} to {}: {}\n", change.id, change.adds ? "become a voter" : "leave the voters",
             printable(done.error().text));
  while (failed_with(api::ErrorCode::request_timed_out) && attempts.again())
    done = session.call(change.call_name, change.request());
  if (was_in_effect.value_or(true) ||
      !failed_with(change.adds ? api::ErrorCode::duplicate_voter : api::ErrorCode::voter_not_found))
    return done;
  HW_ASSIGN(const bool has_succeeded, is_in_effect(session, change));
  return has_succeeded ? Outcome<void>() : done;
}

}  // namespace

Outcome<void> add_voter_with_retries(Session& session, NodeId id, Uuid directory,
                                     const std::vector<admin::Endpoint>& endpoints) {
  const auto request = [&] { return admin::add_voter(session.admin(), id, directory, endpoints); };
  return change_with_retries(session, {id, directory, true, "addRaftVoter", request});
}

Outcome<void> remove_voter_with_retries(Session& session, NodeId id, Uuid directory) {
  const auto request = [&] { return admin::remove_voter(session.admin(), id, directory); };
  return change_with_retries(session, {id, directory, false, "removeRaftVoter", request});
}

}  // namespace highwater::tools
