#include "broker/node/monitoring/replica_sync.h"

#include <doctest/doctest.h>

#include <memory>

#include "common/machines/metadata/delta.h"
#include "common/machines/metadata/features.h"
#include "common/machines/metadata/snapshot.h"

namespace highwater::node::monitoring {
namespace {

Result<void> broker_two_in(metadata::PartitionImage partition) {
  messages::TopicRecord topic;
  topic.name = "orders";
  topic.topic_id = Uuid::from_halves(1, 42);
  partition.directories.assign(partition.replicas.size(), Uuid::from_halves(7, 7));
  metadata::MetadataDelta delta(std::make_shared<const metadata::MetadataImage>());
  REQUIRE(delta.apply({topic, 0}).has_value());
  const auto record = metadata::partition_record(topic.topic_id, 0, partition, metadata::newest_metadata_version);
  REQUIRE(delta.apply(record).has_value());
  return check_replicas_in_sync(delta.current(), 2);
}

}  // namespace

TEST_CASE("a broker is in sync when it is in the ISR of each of its partitions") {
  CHECK(broker_two_in({.replicas = {1, 2, 3}, .isr = {1, 2}, .leader = 1}).has_value());
  CHECK(broker_two_in({.replicas = {1, 3}, .isr = {1}, .leader = 1}).has_value());
  const Result<void> behind = broker_two_in({.replicas = {1, 2, 3}, .isr = {1, 3}, .leader = 1});
  REQUIRE_FALSE(behind.has_value());
  CHECK(behind.error().text == "replicas that are not in sync: 1");
}

TEST_CASE("replicas that are being added or have no leader do not keep a broker out of sync") {
  CHECK(broker_two_in({.replicas = {1, 2}, .isr = {1}, .adding = {2}, .leader = 1}).has_value());
  CHECK(broker_two_in({.replicas = {1, 2}, .elr = {1}}).has_value());
}

}  // namespace highwater::node::monitoring
