// Share groups on a tiered topic.
#include <doctest/doctest.h>

#include "broker/engine/coordination/share_persister.h"
#include "broker/engine/remote/reads/test_tier.h"
#include "broker/engine/share/share_leader.h"
#include "broker/engine/share/share_node.h"
#include "broker/engine/share/share_partitions.h"
#include "broker/engine/share/test_dead_letter_topics.h"

namespace highwater::engine {
namespace {

// Every group is new, and every write succeeds.
struct NewGroups final : SharePersister {
  io::Future<share_state::Outcome> call(share_state::Key, share_state::Operation) override {
    share_state::Outcome outcome;
    outcome.start_offset = no_offset;
    return io::Future<share_state::Outcome>::ready(std::move(outcome));
  }
};

io::Task<void> share_remote_records(TestNode& node) {
  TestTier tier(node);
  TestLog log;
  log.add(2);
  log.write(1);
  co_await tier.roll(log);
  log.finish(1, records::ControlType::abort);
  log.add(2);
  co_await tier.roll(log);
  co_await tier.lead(log);
  const metadata::ImageHandle image = std::make_shared<const metadata::MetadataImage>();
  NewGroups persister;
  TestDeadLetterTopics dead_letters;
  SharePartitions shares({node.cores(), 0, std::make_shared<ShareNode>(node.cores(), configs::ConfigMap()), image,
                          node.host(), node.router(), persister, dead_letters, Logger(silent_log_sink(), "test")});
  ShareNode::Connection connection;
  ShareCaller caller{shares.node().begin_fetch({"group", "member"}, connection)->member, {}};
  caller.settings.read_committed = true;
  caller.settings.reset = share::OffsetReset::by_duration;
  caller.settings.reset_age_ms = INT64_MAX;
  const Instant begun = node.reactor().now();
  std::vector<Offset> acquired;
  while (acquired.empty() || acquired.back() != 5) {
    const ShareFetchOptions options{.budget = {{.max_records = 10, .batch_size = 10}, 1 << 20},
                                    .deadline = begun + Duration::from_seconds(2)};
    std::vector<TopicPartition> parts{test_partition()};
    const auto outcomes = co_await shares.fetch(caller, std::move(parts), options);
    REQUIRE_FALSE(outcomes[0].acquired.empty());
    for (const share::Acquired& range : outcomes[0].acquired)
      for (Offset offset = range.first; offset <= range.last; ++offset) acquired.push_back(offset);
  }
  std::erase(acquired, 3);  // a consumer skips the marker
  CHECK(acquired == std::vector<Offset>{0, 1, 4, 5});
  CHECK(node.host().counters().reads < 20);
}

TEST_CASE("a share group starts by time in remote segments and gets their committed records") {
  Rig().run(share_remote_records);
}

}  // namespace
}  // namespace highwater::engine
