#include <doctest/doctest.h>

#include "cli/kafka/metadata_shell/commands.h"
#include "cli/kafka/metadata_shell/paths.h"
#include "common/machines/metadata/loader.h"

namespace highwater::tools {
namespace {

using Strings = std::vector<std::string>;

const Uuid orders = Uuid::from_halves(7, 7);

metadata::ImageHandle small_image() {
  messages::FeatureLevelRecord version;
  version.name = "metadata.version";
  version.feature_level = 30;
  messages::TopicRecord topic;
  topic.name = "orders";
  topic.topic_id = orders;
  messages::PartitionRecord partition;
  partition.partition_id = 0;
  partition.topic_id = orders;
  partition.replicas = {1, 2};
  partition.isr = {2};
  partition.leader = 2;
  partition.leader_epoch = 3;
  partition.partition_epoch = 4;
  messages::ClientQuotaRecord quota;
  auto& user = quota.entity.emplace_back();
  user.entity_type = "user";
  user.entity_name = wire::Text("a(b)");
  quota.key = "request_percentage";
  quota.value = 50;
  const metadata::Records records = {{version, 0}, {topic, 0}, {partition, 2}, {quota, 0}};
  metadata::MetadataLoader loader(std::make_shared<const metadata::MetadataImage>());
  REQUIRE(loader.on_batch(records, {3, 1, 1'600'000'000'120}));
  return loader.publish()->image;
}

// Path and text of every file that the path means.
Strings files(std::string_view path, std::string_view here = "/") {
  Strings found;
  for (const FoundEntry& each : find_entries(make_tree(small_image()), path, here))
    found.push_back(each.text() + (each.entry.is_folder() ? "/" : ": " + each.entry.text));
  return found;
}

TEST_CASE("paths lead through the image, from the root or from where one is") {
  CHECK(files("/image/topics/byName/orders/name") == Strings{"/image/topics/byName/orders/name: orders"});
  CHECK(files("../byId//./", "/image/topics/byName") == Strings{"/image/topics/byId/"});
  CHECK(files("..") == Strings{"//"});
  CHECK(files("/image/topics/byName/nowhere").empty());
  CHECK(files("/image/topics/byName/orders/name/more").empty());
}

TEST_CASE("patterns take the names between two slashes") {
  CHECK(files("/image/topics/*/*/{name,id}") ==
        Strings{"/image/topics/byId/" + orders.to_text() + "/id: " + orders.to_text(),
                "/image/topics/byId/" + orders.to_text() + "/name: orders",
                "/image/topics/byName/orders/id: " + orders.to_text(), "/image/topics/byName/orders/name: orders"});
  CHECK(files("/image/topics/by?d") == Strings{"/image/topics/byId/"});
  CHECK(files("/image/topics/by{Id").empty());
}

TEST_CASE("things are told in the words of Kafka's classes") {
  CHECK(files("/image/topics/byName/orders/0")
            .front()
            .ends_with("PartitionRegistration(replicas=[1, 2], directories=[AAAAAAAAAAAAAAAAAAAAAA, "
                       "AAAAAAAAAAAAAAAAAAAAAA], isr=[2], "
                       "removingReplicas=[], addingReplicas=[], elr=[], lastKnownElr=[], leader=2, "
                       "leaderRecoveryState=RECOVERED, "
                       "leaderEpoch=3, partitionEpoch=4)"));
  CHECK(files("/image/provenance") ==
        Strings{"/image/provenance: offset 3, epoch 1, time 2020-09-13T12:26:40.12Z[UTC]"});
  CHECK(files("/image/clientQuotas/*/*") == Strings{"/image/clientQuotas/user(a\\(b\\))/request_percentage: 50.0"});
  CHECK(files("/image/features/*") == Strings{"/image/features/metadataVersion: Optional[4.3-IV0]"});
}

TEST_CASE("names stand in as many columns as fit") {
  CHECK(columns_text({"a", "b", "c"}, {}) == "a\nb\nc\n");
  CHECK(columns_text({"a", "b", "c"}, 80) == "a  b  c\n");
  CHECK(columns_text({"aaaa", "b", "c"}, 11) == "aaaa  c\nb     \n");
  CHECK(columns_text({"wider than the screen"}, 5) == "wider than the screen\n");
}

TEST_CASE("quotes and backslashes keep blanks in a word") {
  CHECK(split_line(R"(ls  "a b" c\ d '')") == Strings{"ls", "a b", "c d", ""});
  CHECK(split_line("").empty());
}

}  // namespace
}  // namespace highwater::tools
