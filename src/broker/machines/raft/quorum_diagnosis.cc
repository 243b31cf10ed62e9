#include "broker/machines/raft/quorum_diagnosis.h"

#include <fmt/format.h>

#include <utility>

namespace highwater::raft {

QuorumFinding QuorumDiagnosis::as_leader(NodeId self, Epoch epoch, std::span<const ControllerState> listed,
                                         Instant now) {
  suspicion_.clear();
  auto earlier = std::exchange(leading_since_, {});
  if (std::exchange(led_epoch_, epoch) != epoch) earlier.clear();
  QuorumFinding finding;
  for (const ControllerState& other : listed) {
    if (other.kind == ControllerState::Kind::other_cluster) finding.other_clusters.push_back(other.address);
    if (other.leader == no_node) continue;
    // An epoch has one leader. Leaders of different epochs overlap until the earlier one resigns.
    bool is_rival = other.epoch == epoch && other.leader != self;
    if (other.epoch != epoch && other.kind == ControllerState::Kind::leader) {
      const Instant since = earlier.try_emplace(other.address, now).first->second;
      leading_since_[other.address] = since;
      is_rival = now - since >= patience_;
    }
    if (is_rival) finding.other_quorums.push_back(other.address);
  }
  if (!finding.other_quorums.empty()) {
    finding.text = fmt::format(
        "The cluster is split: this node leads a quorum, and the controllers at {} are in another quorum with the same "
        "cluster id. Each quorum has its own topics and records. This happens if several nodes are formatted with "
        "--standalone. Keep one quorum, and copy the records that you need from the others. Then stop their nodes, "
        "empty their log directories, format them with --no-initial-controllers, start them, and run: highwater grow "
        "--execute",
        fmt::join(finding.other_quorums, ", "));
  } else if (!finding.other_clusters.empty()) {
    finding.text = fmt::format(
        "The controllers at {} have another cluster id, although this node's configuration lists them. If they should "
        "join this cluster, stop them, empty their log directories, which deletes their records, and format them with "
        "this node's cluster id and --no-initial-controllers. Otherwise remove them from "
        "controller.quorum.bootstrap.servers",
        fmt::join(finding.other_clusters, ", "));
  }
  return finding;
}

QuorumFinding QuorumDiagnosis::without_voters(std::span<const ControllerState> listed, Instant now) {
  std::vector<std::string> silent;
  for (const ControllerState& other : listed) {
    if (other.epoch > 0 || other.kind == ControllerState::Kind::other_cluster) return if_lasting({}, now);
    if (other.kind == ControllerState::Kind::silent) silent.push_back(other.address);
  }
  if (!silent.empty())
    return if_lasting(fmt::format("This node knows no voter yet, and waits for the controllers at {}. Start them, or "
                                  "correct controller.quorum.bootstrap.servers",
                                  fmt::join(silent, ", ")),
                      now);
  return if_lasting(
      "No quorum can form: this node knows no voter, and none of the listed controllers has ever seen an election. If "
      "the cluster is new and every node was formatted with --no-initial-controllers, stop one controller, empty its "
      "log directories, format it with --standalone, start it, and run: highwater grow --execute. Otherwise add the "
      "voters to controller.quorum.bootstrap.servers",
      now);
}

QuorumFinding QuorumDiagnosis::as_voter(std::size_t voters, std::span<const std::string> absent, Instant now) {
  if (voters - absent.size() > voters / 2) return if_lasting({}, now);
  return if_lasting(
      fmt::format("No controller can be elected without {} of the {} voters, and these are not found: {}. Start them. "
                  "If their addresses have changed, put the new ones into controller.quorum.bootstrap.servers, or "
                  "into controller.quorum.voters if that is set, and restart this node",
                  voters / 2 + 1, voters, fmt::join(absent, ", ")),
      now);
}

QuorumFinding QuorumDiagnosis::if_lasting(std::string text, Instant now) {
  if (std::exchange(suspicion_, text) != text) suspected_since_ = now;
  return now - suspected_since_ >= patience_ ? QuorumFinding{std::move(text)} : QuorumFinding{};
}

}  // namespace highwater::raft
