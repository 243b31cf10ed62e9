#include "broker/machines/raft/quorum_diagnosis.h"

#include <doctest/doctest.h>

namespace highwater::raft {
namespace {

using StateKind = ControllerState::Kind;
using Addresses = std::vector<std::string>;

Instant at_second(int second) { return Instant{} + Duration::from_seconds(second); }

}  // namespace

TEST_CASE("a leader reports the controllers of other quorums") {
  QuorumDiagnosis diagnosis(Duration::from_seconds(5));
  std::vector<ControllerState> listed{{"b:1"}, {"c:1", StateKind::member, 1, 7}};
  const auto rivals = [&](int second, Epoch epoch = 7) {
    const QuorumFinding finding = diagnosis.as_leader(1, epoch, listed, at_second(second));
    CHECK(finding.text.contains("is split") == !finding.other_quorums.empty());
    return finding.other_quorums;
  };
  REQUIRE(diagnosis.as_leader(1, 7, listed, at_second(0)) == QuorumFinding{});

  SUBCASE("another leader of its own epoch, at once") {
    listed[0] = {"b:1", StateKind::member, 3, 7};
    CHECK(rivals(1) == Addresses{"b:1"});
    listed[0] = {"b:1"};
    CHECK(rivals(2).empty());
  }
  SUBCASE("the leader of another epoch, once one of the two would have resigned") {
    listed[0] = {"b:1", StateKind::leader, 2, 6};
    CHECK(rivals(1).empty());
    CHECK(rivals(5).empty());
    CHECK(rivals(6) == Addresses{"b:1"});
    CHECK(rivals(7, 8).empty());
  }
  SUBCASE("not a follower that remembers a former leader, nor the node itself under another name") {
    listed = {{"b:1", StateKind::member, 3, 6}, {"c:1", StateKind::leader, 1, 7}};
    CHECK(rivals(1).empty());
    CHECK(rivals(100).empty());
  }
  SUBCASE("another cluster id") {
    listed[0].kind = StateKind::other_cluster;
    const QuorumFinding finding = diagnosis.as_leader(1, 7, listed, at_second(1));
    CHECK(finding.other_clusters == Addresses{"b:1"});
    CHECK(finding.text.contains("b:1 have another cluster id"));
  }
}

TEST_CASE("a node without voters advises to format only if all listed controllers answer and none has had a leader") {
  QuorumDiagnosis diagnosis(Duration::from_seconds(5));
  std::vector<ControllerState> listed{{"b:1"}, {"c:1", StateKind::member}};
  const auto text = [&](int second) { return diagnosis.without_voters(listed, at_second(second)).text; };
  CHECK(text(10).empty());
  CHECK(text(15).contains("waits for the controllers at b:1."));
  listed[0].kind = StateKind::member;
  CHECK(text(16).empty());
  CHECK(text(21).contains("--standalone"));
  listed[0].epoch = 1;
  CHECK(text(22).empty());
  CHECK(text(100).empty());
}

TEST_CASE("a starting voter names the voters that it lacks for a majority") {
  QuorumDiagnosis diagnosis(Duration::from_seconds(5));
  const Addresses absent{"node 2 at b:1", "node 3 at c:1"};
  CHECK(diagnosis.as_voter(5, absent, at_second(0)).text.empty());
  CHECK(diagnosis.as_voter(5, absent, at_second(10)).text.empty());
  CHECK(diagnosis.as_voter(4, absent, at_second(11)).text.empty());
  CHECK(diagnosis.as_voter(4, absent, at_second(16)).text.contains("3 of the 4 voters"));
}

}  // namespace highwater::raft
