// Tells from the answers of the configured controllers why a node finds no leader, or that the leader of another quorum
// is among them. Pure. A finding changes nothing in the quorum.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::raft {

// What the controller at one address has answered.
struct ControllerState {
  enum class Kind : std::uint8_t { silent, other_cluster, member, leader };
  std::string address;
  Kind kind = Kind::silent;
  NodeId leader = no_node;  // as it knows it
  Epoch epoch = 0;
};

struct QuorumFinding {
  std::string text = {};                         // the cause and the remedy; empty if nothing is wrong
  std::vector<std::string> other_quorums = {};   // addresses of controllers with this cluster's id
  std::vector<std::string> other_clusters = {};  // and with another id

  bool operator==(const QuorumFinding&) const = default;
};

class QuorumDiagnosis {
 public:
  // `patience` must exceed an election, and the time after which a leader without a majority resigns.
  explicit QuorumDiagnosis(Duration patience) : patience_(patience) {}

  QuorumFinding as_leader(NodeId self, Epoch epoch, std::span<const ControllerState> listed, Instant now);
  // Of a starting node that has never heard of a voter.
  QuorumFinding without_voters(std::span<const ControllerState> listed, Instant now);
  // Of a starting voter. `absent` describes those of the `voters` that it finds at no address.
  QuorumFinding as_voter(std::size_t voters, std::span<const std::string> absent, Instant now);

 private:
  QuorumFinding if_lasting(std::string text, Instant now);

  Duration patience_;
  std::string suspicion_;
  Instant suspected_since_;
  Epoch led_epoch_ = no_epoch;
  std::map<std::string, Instant> leading_since_;  // by address, within `led_epoch_`
};

}  // namespace highwater::raft
