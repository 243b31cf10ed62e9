// A leader whose leader-epoch-checkpoint disagrees with its batches must not make a follower drop committed records.
#include <string>

#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

constexpr NodeId asking_follower = 2;

void lead_in_epoch(TestNode& node, Epoch epoch) {
  Assignment assignment = test_assignment(test_partition());
  assignment.leader_epoch = epoch;
  assignment.replicas = {test_node_id, asking_follower};
  node.host().assign(std::move(assignment), {});
}

// Offsets 0 to 3 in epoch 0, 4 to 7 in epoch 1, and 8 in epoch 3. The active segment is empty.
io::Task<void> write_three_epochs(TestNode& node) {
  co_await node.start(1, 0);
  for (Offset offset = 0; offset < 9; ++offset) {
    if (offset == 4 || offset == 8) lead_in_epoch(node, offset == 4 ? 1 : 3);
    const AppendOutcome outcome = co_await node.append(one_record("value"));
    REQUIRE(outcome.base_offset == offset);
  }
  const bool rolled = co_await node.host().find(test_partition())->store().roll_at(9);
  REQUIRE(rolled);
  co_await node.stop();
}

// "none" if the follower may keep its log.
io::Task<std::string> divergence_for(TestNode& node, Epoch last_epoch, Offset end) {
  std::vector<ReadPart> parts;
  parts.push_back({.partition = test_partition(), .offset = end, .last_fetched_epoch = last_epoch, .max_bytes = 1000});
  ReadOptions options;
  options.replica = asking_follower;
  options.deadline = node.reactor().now();
  const auto outcomes = co_await node.router().read(std::move(parts), options);
  CHECK(outcomes.front().error == ErrorCode::none);
  const auto& diverging = outcomes.front().diverging;
  co_return diverging ? std::to_string(diverging->epoch) + " ends at " + std::to_string(diverging->end_offset) : "none";
}

template <Epoch LastEpoch, Offset End>
io::Task<void> follower_keeps_its_log(TestNode& node) {
  co_await node.start(1, 5);
  lead_in_epoch(node, 6);
  const std::string answer = co_await divergence_for(node, LastEpoch, End);
  CHECK(answer == "none");
  const LogStore& store = node.host().find(test_partition())->store();
  CHECK(store.admission().epochs().checkpoint_text() == "0\n4\n0 0\n1 4\n3 8\n6 9\n");
}

io::Task<void> follower_drops_only_its_own(TestNode& node) {
  co_await node.start(1, 5);
  lead_in_epoch(node, 6);
  std::string answer = co_await divergence_for(node, 2, 12);
  CHECK(answer == "1 ends at 8");
  answer = co_await divergence_for(node, 1, 12);
  CHECK(answer == "1 ends at 8");
  answer = co_await divergence_for(node, 1, 8);
  CHECK(answer == "none");
}

void run_with_checkpoint(const std::string& checkpoint, Script script) {
  CAPTURE(checkpoint);
  Rig rig;
  rig.run(write_three_epochs);
  rig.machine.disk().put("/data/topic-0/leader-epoch-checkpoint", checkpoint);
  rig.run(script);
}

TEST_CASE("a follower and one batch outvote the leader's epoch checkpoint") {
  run_with_checkpoint("0\n2\n0 0\n1 4\n", follower_keeps_its_log<3, 9>);
  run_with_checkpoint("0\n1\n0 0\n", follower_keeps_its_log<1, 6>);
  run_with_checkpoint("0\n3\n0 0\n1 2\n3 8\n", follower_keeps_its_log<0, 4>);
}

TEST_CASE("a follower that has diverged drops no more because the leader's epoch checkpoint is outdated") {
  run_with_checkpoint("0\n1\n0 0\n", follower_drops_only_its_own);
  run_with_checkpoint("0\n3\n0 0\n1 4\n3 8\n", follower_drops_only_its_own);
}

}  // namespace
}  // namespace highwater::engine
