#include "cli/balance/cancel.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/balance/running_moves.h"
#include "client/balance/throttles.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {

Outcome<void> cancel_balancing(const Target& target) {
  Session& session = *target.session;
  auto moves = session.call("listPartitionReassignments", balance::running_moves(session.admin()));
  if (!moves) return std::unexpected(moves.error());
  const auto configs = session.call("describeConfigs", balance::read_throttles(session.admin(), {}));
  if (!configs) return std::unexpected(configs.error());
  const std::set<balance::PartitionName> marked = balance::marked_partitions(configs->cluster);
  const std::size_t others =
      std::erase_if(*moves, [&](const balance::RunningMove& each) { return !marked.contains(each.move.partition); });
  Outcome<void> done = session.call("alterPartitionReassignments", balance::cancel_moves(session.admin(), *moves));
  if (done)
    done = session.call("incrementalAlterConfigs",
                        balance::edit_configs(session.admin(), balance::release_edits(*configs)));
  if (!done) return done;
  if (target.output == Output::json) {
    write_out(Json::object({{"cancelled", moves->size()}, {"other_reassignments", others}}).dump() + '\n');
  } else {
    say("Reassignments cancelled: {}.{}\n", moves->size(), marked.empty() ? "" : " Their throttle is removed.");
    if (others > 0) say("Reassignments started by other tools, which continue: {}.\n", others);
  }
  if (const auto mode = configs->cluster.find("highwater.auto.balance");
      mode != configs->cluster.end() && mode->second == "full")
    complain("Automatic balancing is on and may start other moves. To stop it, set highwater.auto.balance=off.\n");
  return {};
}

Outcome<std::set<NodeId>> cancel_moves_onto(Session& session, const std::set<NodeId>& brokers) {
  std::set<NodeId> destinations;
  if (brokers.empty()) return destinations;
  const auto running = session.call("listPartitionReassignments", balance::running_moves(session.admin()));
  if (!running) return std::unexpected(running.error());
  balance::RunningMoves moves;
  for (const balance::RunningMove& each : *running) {
    balance::Replicas drained = each.move.added();
    std::erase_if(drained, [&](NodeId id) { return !brokers.contains(id); });
    destinations.insert(drained.begin(), drained.end());
    if (!drained.empty()) moves.push_back(each);
  }
  if (moves.empty()) return destinations;
  const auto done = session.call("alterPartitionReassignments", balance::cancel_moves(session.admin(), moves));
  if (!done) return std::unexpected(done.error());
  complain("Reassignments onto broker {} cancelled: {}.\n", fmt::join(destinations, ", "), moves.size());
  return destinations;
}

}  // namespace highwater::tools
