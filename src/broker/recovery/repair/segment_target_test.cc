#include "broker/recovery/repair/segment_target.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <utility>

#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

// Returns whether the result counts.
io::Task<bool> scan_finds_no_damage(SegmentTargets& targets) {
  HostedPartition& hosted = *targets.find_online(test_partition());
  const SegmentTarget target = targets.of_open_log(hosted, *hosted.partition->store().segments().find(0));
  ScanObserver unthrottled;
  const auto damage = co_await targets.find_damage(target, unthrottled);
  if (targets.find_unchanged(target) == nullptr) co_return false;
  CHECK((damage.has_value() && damage->empty()));
  co_return true;
}

io::Task<void> scan_during_truncation(TestNode& node) {
  co_await node.start(1, 0);
  for (int i = 0; i < 10; ++i) {
    const auto outcome = co_await node.append(one_record("old"));
    CHECK(outcome.error == ErrorCode::none);
  }
  co_await wait_until_synced(node);
  Assignment assignment = test_assignment(test_partition());
  assignment.leader = 2;
  assignment.leader_epoch = 1;
  assignment.replicas = {test_node_id, 2};
  assignment.in_sync = {2};
  node.host().assign(std::move(assignment), {});

  SegmentTargets targets(node.reactor(), node.host().hosted());
  const LogStore& store = node.host().find(test_partition())->store();
  auto cut = node.cores().call<ErrorCode>(
      0, 0, [&node](Reply<ErrorCode> reply) { node.host().truncate(test_partition(), 4, std::move(reply)); });
  int scans_during_cut = 0;
  while (!cut.is_ready()) {
    if (!store.ready()) ++scans_during_cut;
    co_await scan_finds_no_damage(targets);
    co_await pause(node, Duration::from_us(10));
  }
  CHECK(scans_during_cut > 0);
  CHECK(store.end() == 4);
  const bool counts = co_await scan_finds_no_damage(targets);
  CHECK(counts);
}

TEST_CASE("the bytes that a truncation is removing are no damage") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) Rig(seed).run(scan_during_truncation);
}

}  // namespace
}  // namespace highwater::engine
