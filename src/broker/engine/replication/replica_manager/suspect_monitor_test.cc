// When a suspect replica that is added to the ISR of a partition without a leader becomes sound.
#include <doctest/doctest.h>

#include <utility>

#include "broker/engine/log/dirs/suspect_files.h"
#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

constexpr NodeId old_leader = 2;

io::Task<void> leave_suspect_log(TestNode& node) {
  co_await node.start(1, 0);
  co_await node.stop();
  const auto marked = co_await write_suspect_marker(node.reactor().files(), "/data/topic-0", "a test");
  CHECK(marked.has_value());
}

// A reassignment moves the partition here. The change that completes it also removes the leader.
io::Task<void> join_leaderless_isr(TestNode& node, Offset leaders_high_watermark) {
  co_await node.open_directories();
  Assignment adding = test_assignment(test_partition(), metadata::lost_directory);
  adding.leader = old_leader;
  adding.leader_epoch = 1;
  adding.replicas = {test_node_id, old_leader};
  adding.in_sync = adding.removing = {old_leader};
  adding.adding = {test_node_id};
  node.host().assign(std::move(adding), {});
  (void)co_await node.host().settled();
  Partition& partition = *node.host().find(test_partition());
  REQUIRE(partition.is_suspect);
  (void)partition.copy({}, {.leader = old_leader, .leader_epoch = 1, .high_watermark = leaders_high_watermark});
  Assignment completed = test_assignment(test_partition(), metadata::lost_directory);
  completed.leader = no_node;
  completed.leader_epoch = 2;
  node.host().assign(std::move(completed), {});
  co_await pause(node, Duration::from_seconds(5));
}

bool is_marked(TestNode& node) { return disk_of(node).content("/data/topic-0/highwater-suspect").has_value(); }

io::Task<void> join_after_catching_up(TestNode& node) {
  co_await join_leaderless_isr(node, 0);
  CHECK_FALSE(node.host().find(test_partition())->is_suspect);
  CHECK_FALSE(is_marked(node));
  const auto reports = node.host().take_misplaced();
  REQUIRE(reports.size() == 1);
  CHECK_FALSE(reports.front().is_lost);
}

TEST_CASE("a suspect replica that had caught up is sound when it joins an ISR without a leader") {
  Rig rig;
  rig.run(leave_suspect_log);
  rig.run(join_after_catching_up);
}

io::Task<void> join_while_behind(TestNode& node) {
  co_await join_leaderless_isr(node, 10);
  CHECK(node.host().find(test_partition())->is_suspect);
  CHECK(is_marked(node));
}

TEST_CASE("a suspect replica that was behind stays suspect when it is put into an ISR without a leader") {
  Rig rig;
  rig.run(leave_suspect_log);
  rig.run(join_while_behind);
}

}  // namespace
}  // namespace highwater::engine
