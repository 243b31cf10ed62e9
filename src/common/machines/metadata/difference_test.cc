#include "common/machines/metadata/difference.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <array>
#include <map>
#include <string>

#include "common/foundation/base/random.h"
#include "common/machines/metadata/features.h"
#include "common/machines/metadata/loader.h"
#include "common/machines/metadata/snapshot.h"

namespace highwater::metadata {

namespace {

// A cluster that changes by chance: topics come, grow, are led by others, and go; settings too.
struct Changing {
  explicit Changing(std::uint64_t seed) : random(seed) {
    messages::FeatureLevelRecord release;
    release.name = metadata_version_feature;
    release.feature_level = newest_metadata_version;
    end.offset = 0;
    const auto fed = loader.on_batch(Records{{std::move(release), 0}}, end);
    REQUIRE(fed.has_value());
  }

  void change(int times) {
    for (int i = 0; i < times; ++i) {
      const Records records = step();
      end.offset += static_cast<Offset>(records.size());
      const auto fed = loader.on_batch(records, end);
      REQUIRE_MESSAGE(fed.has_value(), fed.error().text);
    }
  }

  Records step() {
    // An id is never given twice.
    const std::size_t place = random.next() % places.size();
    const Uuid id = Uuid::from_halves(9 + places[place], place + 1);
    const TopicImage* topic = loader.tail().find_topic(id);
    if (topic == nullptr) {
      messages::TopicRecord record;
      record.name = fmt::format("t{}", ++names);
      record.topic_id = id;
      return {{std::move(record), 0}, partition(id, 0)};
    }
    switch (random.next() % 5) {
      case 0: {
        ++places[place];
        messages::RemoveTopicRecord record;
        record.topic_id = id;
        return {{std::move(record), 0}};
      }
      case 1:
        return {partition(id, static_cast<std::int32_t>(topic->partitions.size()))};
      case 2: {
        messages::ConfigRecord record;
        record.resource_type = static_cast<std::int8_t>(ResourceType::topic);
        record.resource_name = topic->name;
        record.name = "retention.ms";
        record.value = std::to_string(random.next() % 3);
        return {{std::move(record), 0}};
      }
      default: {
        messages::PartitionChangeRecord record;
        record.topic_id = id;
        record.partition_id = 0;
        record.leader = static_cast<NodeId>(random.next() % 3);
        return {{std::move(record), 0}};
      }
    }
  }

  static MetadataRecord partition(const Uuid& id, std::int32_t index) {
    PartitionImage image;
    image.replicas = image.isr = {0, 1, 2};
    image.directories = std::vector<Uuid>(3, Uuid::from_halves(7, 7));
    image.leader = 0;
    image.leader_epoch = image.partition_epoch = 0;
    return partition_record(id, index, image, newest_metadata_version);
  }

  Random random;
  int names = 0;
  std::array<std::uint64_t, 12> places{};  // topics that were there before
  MetadataLoader loader{std::make_shared<const MetadataImage>()};
  BatchEnd end{-1, 1, 1000};
};

using Numbers = std::map<Uuid, std::uint32_t>;

Numbers numbers_of(const MetadataImage& image) {
  Numbers numbers;
  for (const auto& [id, topic] : image.topics_by_id()) numbers[id] = topic.number;
  return numbers;
}

}  // namespace

TEST_CASE("a snapshot in between tells the same changes as the records, and no partition changes its number") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    Changing cluster(seed);
    cluster.change(30);
    const ImageHandle before = cluster.loader.publish()->image;
    MetadataLoader late(before);
    cluster.change(20);
    const Publication by_records = *cluster.loader.publish();
    const Records content = image_records(*by_records.image);
    const auto replayed = late.on_snapshot({content, 0}, cluster.end);
    REQUIRE(replayed.has_value());
    const Publication by_snapshot = *late.publish();
    CHECK(by_snapshot.delta->base() == before);
    CHECK(image_records(*by_snapshot.image) == content);

    // Records name what came and went, and what changed back; a snapshot names what is different.
    for (const auto& [id, change] : by_snapshot.delta->topics()) {
      const auto told = by_records.delta->topics().find(id);
      REQUIRE(told != by_records.delta->topics().end());
      CHECK(change.created == (before->find_topic(id) == nullptr));
      CHECK(change.removed == (by_records.image->find_topic(id) == nullptr));
      for (const std::int32_t index : change.partitions) CHECK(told->second.partitions.contains(index));
    }
    for (const auto& [id, change] : by_records.delta->topics())
      for (const std::int32_t index : change.partitions) {
        const PartitionImage* old = before->find_partition({id, index});
        const bool same = old != nullptr && *old == *by_records.image->find_partition({id, index});
        const auto told = by_snapshot.delta->topics().find(id);
        const bool is_told = told != by_snapshot.delta->topics().end() && told->second.partitions.contains(index);
        CHECK(is_told == !same);
      }

    const Numbers old_numbers = numbers_of(*before);
    const Numbers new_numbers = numbers_of(*by_snapshot.image);
    for (const auto& [id, number] : new_numbers)
      if (const auto old = old_numbers.find(id); old != old_numbers.end()) CHECK(number == old->second);
  }
}

TEST_CASE("a snapshot that contradicts itself changes nothing") {
  Changing cluster(1);
  cluster.change(10);
  const ImageHandle before = cluster.loader.publish()->image;
  const Records content{Changing::partition(Uuid::from_halves(1, 1), 0)};
  CHECK(!cluster.loader.on_snapshot({content, 0}, cluster.end).has_value());
  CHECK(image_records(cluster.loader.tail()) == image_records(*before));
}

}  // namespace highwater::metadata
