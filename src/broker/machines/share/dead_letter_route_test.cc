#include "broker/machines/share/dead_letter_route.h"

#include <doctest/doctest.h>

#include "broker/machines/share/test_dead_letters.h"

namespace highwater::share {
namespace {

using Action = DeadLetterRoute::Action;
using metadata::ResourceType;

DeadLetterRoute route_in(const DeadLetterMetadata& cluster, const configs::ConfigMap& file = {}) {
  return route_dead_letters(*cluster.image, dead_letter_rules(file, 1, *cluster.image), "group", 7);
}

TEST_CASE("dead letters need share.version 2 and a name, but those that are due outlast a downgrade") {
  DeadLetterMetadata cluster;
  cluster.create_topic(1);
  CHECK(has_dead_letter_topic(*cluster.image, "group"));
  CHECK_FALSE(has_dead_letter_topic(*cluster.image, "other"));
  cluster.set_share_version(1);
  CHECK_FALSE(has_dead_letter_topic(*cluster.image, "group"));
  CHECK(route_in(cluster).action == Action::write);
  cluster.set_share_version(2);
  cluster.set_for_group("errors.deadletterqueue.topic.name", "");
  CHECK_FALSE(has_dead_letter_topic(*cluster.image, "group"));
  CHECK(route_in(cluster).action == Action::discard);
}

TEST_CASE("the source partition selects the dead-letter partition, and the topic's size limit precedes the broker's") {
  DeadLetterMetadata cluster;
  cluster.create_topic(5);
  const configs::ConfigMap file{{"message.max.bytes", "5000"}};
  const DeadLetterRoute route = route_in(cluster, file);
  CHECK(route.partition.index == 2);
  CHECK(route.leader == 2);
  CHECK(route.batch_bytes_max == 5000);
  CHECK_FALSE(route.copies_records);
  cluster.set_for_topic("max.message.bytes", "700");
  cluster.set_for_group("errors.deadletterqueue.copy.record.enable", "TRUE");
  CHECK(route_in(cluster, file).batch_bytes_max == 700);
  CHECK(route_in(cluster, file).copies_records);
}

TEST_CASE("dead letters wait for a topic that exists, has a permitted name and accepts them") {
  DeadLetterMetadata cluster;
  CHECK(route_in(cluster).obstacle == DeadLetterObstacle::topic_missing);
  cluster.set(ResourceType::broker, "", "errors.deadletterqueue.auto.create.topics.enable", "true");
  CHECK(route_in(cluster).action == Action::create_topic);
  const configs::ConfigMap file{{"errors.deadletterqueue.topic.name.prefix", "dead."}};
  CHECK(route_in(cluster, file).obstacle == DeadLetterObstacle::invalid_name);
  cluster.set(ResourceType::broker, "1", "errors.deadletterqueue.topic.name.prefix", "");
  CHECK(route_in(cluster, file).action == Action::create_topic);
  cluster.create_topic(1);
  cluster.set_for_topic("errors.deadletterqueue.group.enable", "false");
  CHECK(route_in(cluster).obstacle == DeadLetterObstacle::topic_not_enabled);
  cluster.set_for_group("errors.deadletterqueue.topic.name", "__consumer_offsets");
  CHECK(route_in(cluster).obstacle == DeadLetterObstacle::invalid_name);
  cluster.set_for_group("errors.deadletterqueue.topic.name", "dlq.a b");
  CHECK(route_in(cluster).obstacle == DeadLetterObstacle::invalid_name);
}

TEST_CASE("Kafka's no-op manager class, or none, switches dead letters off") {
  DeadLetterMetadata cluster;
  cluster.create_topic(1);
  for (const char* name : {"", "org.apache.kafka.server.share.dlq.NoOpShareGroupDLQManager"})
    CHECK(route_in(cluster, {{"group.share.dlq.manager.class.name", name}}).action == Action::discard);
}

TEST_CASE("a dead-letter topic is compacted by its own policy or the broker's") {
  DeadLetterMetadata cluster;
  cluster.create_topic(1);
  CHECK_FALSE(route_in(cluster).is_compacted);
  CHECK(route_in(cluster, {{"log.cleanup.policy", "compact"}}).is_compacted);
  cluster.set_for_topic("cleanup.policy", "delete,compact");
  CHECK(route_in(cluster).is_compacted);
}

TEST_CASE("a created dead-letter topic has the broker's replication factor only if that is set") {
  const DeadLetterMetadata cluster;
  const DeadLetterRules rules = dead_letter_rules({{"default.replication.factor", "3"}}, 1, *cluster.image);
  CHECK(rules.replication_factor == 3);
  CHECK(rules.partitions == -1);
}

}  // namespace
}  // namespace highwater::share
