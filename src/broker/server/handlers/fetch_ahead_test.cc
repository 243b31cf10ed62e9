// The leader's side of fetching ahead (docs/dev/formats/wire.md).
#include <doctest/doctest.h>

#include <memory>
#include <utility>

#include "broker/engine/test_node/test_rig.h"
#include "broker/server/handlers/fetch_sessions.h"
#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/test_asking.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"

namespace highwater::server {
namespace {

struct AheadFetch {
  NodeId replica = 2;
  bool can_fetch_ahead = true;
  Offset fetch_offset = 0;
  Offset ahead_offset = no_offset;
  Epoch ahead_epoch = 0;
  std::int32_t max_bytes = 1 << 20;
};

struct AheadAnswer {
  bool reads_ahead = false;
  Offset high_watermark = 0;
  bool has_records = false;
  bool diverges = false;

  bool operator==(const AheadAnswer&) const = default;
};

io::Task<AheadAnswer> fetch_once(engine::TestNode& node, AheadFetch asked) {
  metadata::ImageHandle image = std::make_shared<const metadata::MetadataImage>();
  metadata::MetadataDelta delta(image);
  const Uuid topic = engine::test_partition().topic_id;
  REQUIRE(delta.apply(asking::topic("topic", topic)).has_value());
  REQUIRE(delta.apply(asking::partition(topic, 0, engine::test_node_id)).has_value());
  image = delta.finish({.offset = 1, .epoch = 1});
  configs::BrokerSettings settings;
  settings.fetch.max_bytes = 1 << 20;
  FetchSessions sessions({}, Random(1));
  Doors doors;
  doors.reactor = &node.reactor();
  doors.settings = &settings;
  doors.partitions = &node.router();
  doors.fetch_sessions = &sessions;

  messages::FetchRequest request;
  request.replica_state.replica_id = asked.replica;
  request.can_fetch_ahead = asked.can_fetch_ahead;
  request.topics.emplace_back().topic_id = topic;
  auto& partition = request.topics.back().partitions.emplace_back();
  partition.fetch_offset = asked.fetch_offset;
  partition.ahead_offset = asked.ahead_offset;
  partition.ahead_epoch = asked.ahead_epoch;
  partition.partition_max_bytes = asked.max_bytes;
  RequestHeader header;
  header.version = 15;
  Peer peer;
  RequestContext context{{}, header, peer, doors, image, node.reactor().now()};
  const messages::FetchResponse response = co_await fetch(request, context);
  const auto& data = response.responses.at(0).partitions.at(0);
  CHECK(data.error_code == 0);
  co_return AheadAnswer{response.reads_ahead, data.high_watermark, !data.records->empty(),
                        data.diverging_epoch.epoch != no_epoch};
}

// The leader has three records. The fetches build on each other.
io::Task<void> fetch_ahead_in_turn(engine::TestNode& node) {
  co_await node.start(1, 0);
  engine::Assignment assignment = engine::test_assignment(engine::test_partition());
  assignment.replicas = assignment.in_sync = {engine::test_node_id, 2};
  assignment.partition_epoch = 1;
  node.host().assign(std::move(assignment), {});
  for (int i = 0; i < 3; ++i) co_await node.append(engine::one_record("x"), engine::Acks::leader);

  const std::pair<AheadFetch, AheadAnswer> steps[] = {
      {{.ahead_offset = 3}, {.reads_ahead = true}},
      {{.ahead_offset = 2}, {.reads_ahead = true, .has_records = true}},
      {{.fetch_offset = 1, .ahead_offset = 2, .max_bytes = 0}, {.reads_ahead = true, .high_watermark = 1}},
      {{.fetch_offset = 2, .ahead_offset = 4}, {.reads_ahead = true, .high_watermark = 1, .diverges = true}},
      {{.can_fetch_ahead = false, .fetch_offset = 1, .ahead_offset = 3}, {.high_watermark = 1, .has_records = true}},
      {{.replica = no_node, .ahead_offset = 3}, {.high_watermark = 1, .has_records = true}},
      {{.fetch_offset = 2, .ahead_offset = 1}, {.reads_ahead = true, .high_watermark = 2, .has_records = true}},
      {{.fetch_offset = 3}, {.reads_ahead = true, .high_watermark = 3}},
  };
  for (const auto& step : steps) {
    const AheadAnswer answer = co_await fetch_once(node, step.first);
    CHECK_MESSAGE(answer == step.second, "step ", &step - steps);
  }
}

TEST_CASE("a leader reads from a follower's log end and counts its synced end, only if the follower asks for that") {
  engine::Rig rig;
  rig.run(fetch_ahead_in_turn);
}

}  // namespace
}  // namespace highwater::server
