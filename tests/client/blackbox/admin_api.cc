// The public admin API against the one node that admin_tools_test.py starts. Its topic "parcels" holds 9 records.
#include <doctest/doctest.h>
#include <highwater/client.h>
#include <highwater/maintenance.h>
#include <highwater/runtime.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <future>
#include <optional>
#include <string>
#include <vector>

namespace highwater::kafka {
namespace {

const Partition parcels{"parcels", 0};
constexpr std::int16_t unknown_topic_or_partition = 3, message_too_large = 10, invalid_replica_assignment = 39,
                       group_id_not_found = 69;

Config node_config() { return {{"bootstrap.servers", std::getenv("BOOTSTRAP_SERVERS")}}; }

// A change is visible a moment after it is acknowledged.
bool eventually(const auto& condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(100);
  while (!condition())
    if (std::chrono::steady_clock::now() > deadline) return false;
  return true;
}

TEST_CASE("a pending offset is an error and not a missing entry") {
  Config config = node_config();
  config["retries"] = "1";
  const auto offsets = Admin::open(config).value().group_offsets("pending");
  REQUIRE_FALSE(offsets.has_value());
  CHECK(offsets.error().text.contains("UNSTABLE_OFFSET_COMMIT"));
  CHECK(Admin::open(config).value().group_offsets("pending", Admin::Pending::ignore).value() == Offsets{{parcels, 2}});
}

TEST_CASE("offsets and records are deleted, and an unknown partition is named") {
  Admin admin = Admin::open(node_config()).value();
  REQUIRE(admin.set_group_offsets("other", {{parcels, 3}}).has_value());
  CHECK(admin.group_offsets("other").value().at(parcels) == 3);
  REQUIRE(admin.delete_group_offsets("other", {parcels}).has_value());
  CHECK(admin.group_offsets("other").value().empty());
  CHECK(admin.delete_records({{parcels, 4}}).value().at(parcels) == 4);
  CHECK(admin.delete_records({{{"absent", 0}, 4}}).error().text.contains("absent-0"));
  CHECK(admin.set_group_offsets("other", {{{"absent", 0}, 4}}).error().text.contains("absent-0"));
}

TEST_CASE("quotas and credentials are set and removed") {
  Admin admin = Admin::open(node_config()).value();
  const QuotaEntity entity{{"user", "ann"}, {"client-id", std::nullopt}};
  REQUIRE(admin.change_quotas(entity, {{"producer_byte_rate", 5000.0}}).has_value());
  CHECK(eventually([&] { return admin.describe_quotas(entity).value()["producer_byte_rate"] == 5000; }));
  REQUIRE(admin.change_quotas(entity, {{"producer_byte_rate", std::nullopt}}).has_value());
  CHECK(eventually([&] { return admin.describe_quotas(entity).value().empty(); }));
  REQUIRE(admin.set_scram_password("ann", "SCRAM-SHA-512", "pencil").has_value());
  CHECK(eventually([&] { return admin.list_scram_users().value().contains("ann"); }));
  REQUIRE(admin.delete_scram_password("ann", "SCRAM-SHA-512").has_value());
  CHECK(eventually([&] { return admin.list_scram_users().value().empty(); }));
}

TEST_CASE("replicas, directories and features are described and changed") {
  Admin admin = Admin::open(node_config()).value();
  const std::int32_t broker = admin.describe_cluster().value().brokers.at(0).id;
  CHECK(admin.describe_quorum().value().leader == broker);
  CHECK(admin.elect_leaders(Admin::Election::preferred, {parcels}).has_value());
  CHECK(admin.reassign(parcels, {broker}).has_value());
  CHECK_FALSE(admin.reassign(parcels, {77}).has_value());
  CHECK(admin.list_reassignments().value().empty());
  CHECK_FALSE(admin.cancel_reassignment(parcels).has_value());
  const LogDirectory directory = admin.describe_log_directories(broker).value().at(0);
  CHECK(std::ranges::count(directory.logs, parcels, &StoredLog::partition) == 1);
  CHECK(admin.move_log(broker, parcels, directory.path).has_value());
  CHECK_FALSE(admin.move_log(broker, parcels, directory.path + "-absent").has_value());
  CHECK(admin.upgrade_feature("metadata.version", admin.describe_features().value().at("metadata.version").level)
            .has_value());
  CHECK_FALSE(admin.upgrade_feature("metadata.version", 999).has_value());
  CHECK_FALSE(admin.unregister_broker(77).has_value());
  CHECK(admin.unregister_controller(77).error().code == 136);  // CONTROLLER_ID_NOT_REGISTERED
}

Admin admin_with_topic(const std::string& name, std::int32_t partitions) {
  Admin admin = Admin::open(node_config()).value();
  REQUIRE(admin.create_topic({.name = name, .partitions = partitions, .settings = {{"retention.ms", "99000"}}})
              .has_value());
  REQUIRE(eventually([&] { return admin.list_offsets({{name, partitions - 1}}, latest).begin()->second.has_value(); }));
  return admin;
}

TEST_CASE("a batch has a result for each topic, setting owner and partition") {
  Admin admin = admin_with_topic("batch", 2);
  const Metadata metadata = admin.describe_topics({"batch", "absent"}).value();
  const std::int32_t broker = metadata.brokers.at(0).id;
  CHECK(metadata.topics.size() == 2);
  CHECK(metadata.topics.at("batch").value().partitions.at(1).index == 1);
  CHECK(metadata.topics.at("absent").error().code == unknown_topic_or_partition);
  CHECK(admin.describe_all_topics().value().topics.at("__consumer_offsets").value().is_internal);

  const auto settings = admin.describe_settings_of(Owner::topic, {"batch", "parcels", "absent"},
                                                   {.keys = {"retention.ms"}, .with_synonyms = true});
  REQUIRE(settings.at("batch").value().size() == 1);
  const Setting& retention = settings.at("batch")->at("retention.ms");
  CHECK(retention.source == SettingSource::topic);
  CHECK(retention.synonyms.at(0).value == "99000");
  CHECK(settings.at("parcels").value().at("retention.ms").source != SettingSource::topic);
  CHECK(settings.at("absent").error().code == unknown_topic_or_partition);

  const auto ends = admin.list_offsets({parcels, {"batch", 1}, {"batch", 2}}, latest);
  CHECK(ends.at(parcels).value() == 9);
  CHECK(ends.at({"batch", 1}).value() == 0);
  CHECK(ends.at({"batch", 2}).error().text.contains("batch-2"));
  CHECK(admin.list_offsets({parcels}, INT64_MAX).at(parcels).value() == -1);
  CHECK(admin.list_log_ends({{broker, {parcels}}, {77, {parcels}}}) ==
        std::map<std::int32_t, Offsets>{{broker, {{parcels, 9}}}});
  CHECK(admin.describe_log_directories(broker, {parcels}).value().at(0).logs.size() == 1);
  const auto changed = admin.change_reassignments({{parcels, std::vector{broker}}, {{"batch", 0}, std::vector{77}}});
  CHECK(changed.at(parcels).has_value());
  CHECK(changed.at({"batch", 0}).error().code == invalid_replica_assignment);
  CHECK(admin.elect_all_leaders(Admin::Election::preferred).value().empty());
}

TEST_CASE("validation changes nothing") {
  Admin admin = admin_with_topic("validated", 1);
  const std::int32_t broker = admin.describe_cluster(Admin::Fenced::include).value().brokers.at(0).id;
  const NewTopic placed{.name = "placed", .assignments = {{broker}, {broker}, {broker}}};
  CHECK(admin.validate_topic(placed).has_value());
  CHECK_FALSE(admin.validate_topic({.name = "placed", .replicas = 9}).has_value());
  CHECK(admin.validate_settings(Owner::topic, "validated", {{"retention.ms", "1"}}).has_value());
  CHECK_FALSE(admin.validate_settings(Owner::topic, "validated", {{"retention.ms", "soon"}}).has_value());
  REQUIRE(admin.create_topic(placed).has_value());
  REQUIRE(eventually([&] { return admin.describe_topic("placed").has_value(); }));
  CHECK(admin.describe_topic("placed")->partitions.size() == 3);
  CHECK(admin.describe_settings(Owner::topic, "validated").value().at("retention.ms").value == "99000");
}

TEST_CASE("groups of both protocols are described together") {
  Admin admin = Admin::open(node_config()).value();
  REQUIRE(admin.set_group_offsets("simple", {{parcels, 5}}).has_value());
  Config config = node_config();
  config.insert({{"group.id", "modern"}, {"group.protocol", "consumer"}});
  Consumer consumer = Consumer::open(config).value();
  REQUIRE(consumer.subscribe({"parcels"}).has_value());
  REQUIRE(eventually([&] {
    const auto group = consumer.poll(Milliseconds(10)) ? admin.describe_group("modern") : GroupFacts{};
    return group && !group->members.empty() && !group->members[0].partitions.empty();
  }));
  // More than fit into one request.
  std::set<std::string> ids{"simple", "modern"};
  for (int i = 0; i < 1100; ++i) ids.insert("none-" + std::to_string(i));
  const auto groups = admin.describe_groups(ids);
  CHECK(std::ranges::count_if(groups, [](const auto& one) {
          return !one.second && one.second.error().code == group_id_not_found;
        }) == 1100);
  CHECK(groups.at("simple").value().type == "Classic");
  CHECK(groups.at("simple")->protocol.empty());
  const GroupFacts& modern = groups.at("modern").value();
  CHECK(modern.type == "Consumer");
  CHECK(modern.coordinator == admin.describe_cluster().value().brokers.at(0).id);
  CHECK(modern.members.at(0).partitions == Partitions{parcels});
  CHECK(modern.members.at(0).uses_consumer_protocol == true);
  CHECK(admin.describe_share_group("modern").error().code == group_id_not_found);
  CHECK(admin.describe_streams_group("modern").error().code == group_id_not_found);
}

TEST_CASE("ACLs are created, matched and deleted exactly") {
  Admin admin = Admin::open(node_config()).value();
  const Acl reads{
      .name = "par", .pattern = Acl::Pattern::prefixed, .principal = "User:ann", .operation = Acl::Operation::read};
  Acl writes = reads;
  writes.operation = Acl::Operation::write;
  const Acl joins{.resource = Acl::Resource::group,
                  .name = "parcels",
                  .principal = "User:ann",
                  .permission = Acl::Permission::deny};
  REQUIRE(admin.create_acls({reads, writes, joins}).has_value());
  CHECK(eventually([&] { return admin.list_acls().value() == std::vector{reads, writes, joins}; }));
  CHECK(admin.describe_acls(Acl::Resource::topic, "parcels").value() == std::vector{reads, writes});
  REQUIRE(admin.delete_acls({writes}).has_value());
  CHECK(eventually([&] { return admin.list_acls().value() == std::vector{reads, joins}; }));
  CHECK_FALSE(admin.create_acls({{.name = "parcels", .principal = "ann"}}).has_value());
}

TEST_CASE("quotas and credentials are listed with their details") {
  Admin admin = Admin::open(node_config()).value();
  const QuotaEntity entity{{"client-id", "report"}};
  REQUIRE(admin.change_quotas(entity, {{"consumer_byte_rate", 7000.0}}).has_value());
  REQUIRE(admin.set_scram_password("bob", "SCRAM-SHA-256", "pencil", 5000).has_value());
  REQUIRE(eventually([&] { return admin.describe_scram_users().value().contains("bob"); }));
  const ScramFacts credential = admin.describe_scram_users().value().at("bob").at(0);
  CHECK(credential.mechanism == "SCRAM-SHA-256");
  CHECK(credential.iterations == 5000);
  const QuotaFacts listed = admin.list_quotas({"client-id"}).value().at(0);
  CHECK(listed.entity == entity);
  CHECK(listed.quotas == Quotas{{"consumer_byte_rate", 7000.0}});
  CHECK(admin.list_quotas({"ip"}).value().empty());
  CHECK(admin.delete_scram_password("bob", "SCRAM-SHA-256").has_value());
}

TEST_CASE("a client with other options outlives its origin on a runtime") {
  const Runtime runtime = Runtime::open().value();
  Admin labelled = Admin::open(node_config(), runtime).value().with({.label = "Looking"}).with({.retries = 0});
  CHECK(runtime.counters().clients == 1);
  CHECK(labelled.describe_topic("parcels").has_value());
  CHECK(labelled.describe_topic("absent").error().text.starts_with("Looking: "));
  // With the client's own limit, each of these would outlast the test.
  const Admin patient =
      Admin::open({{"bootstrap.servers", "127.0.0.1:1"}, {"default.api.timeout.ms", "3600000"}}, runtime).value();
  for (const CallOptions& options : {CallOptions{.timeout = Milliseconds(1)},
                                     CallOptions{.unreachable_timeout = Milliseconds(1)}, CallOptions{.retries = 0}})
    CHECK(patient.with(options).describe_cluster().error().kind == Error::Kind::unreachable);
}

TEST_CASE("a single node is healthy and balanced, and cannot be drained") {
  Admin admin = Admin::open(node_config()).value();
  const ClusterHealth health = check_health(admin, Milliseconds(100'000)).value();
  CHECK(health.status != ClusterHealth::Status::critical);  // a nearly full disk degrades it
  CHECK(health.brokers.at(0).state == "up");
  CHECK(health.brokers.at(0).leaders == health.partitions);
  const std::int32_t broker = health.brokers[0].broker.id;

  const RebalancePlan plan = plan_rebalance(admin, {.sample = Milliseconds(0)}).value();
  CHECK(plan.moves.empty());
  CHECK(plan.brokers.at(0).after.bytes > 0);
  CHECK(cordon_drained_brokers(admin, plan).empty());
  CHECK(Rebalance::open(admin, plan).value().step().value());
  CHECK(Rebalance::open(admin, plan, 0).error().kind == Error::Kind::config);
  CHECK(plan_rebalance(admin, {.drain = {broker}, .sample = Milliseconds(0)}).error().code ==
        invalid_replica_assignment);

  const ReplicaMove move = measure_reassignments(admin, {{parcels, {.replicas = {broker, 77}, .adding = {77}}}}).at(0);
  CHECK(move.bytes_to_copy > 0);
  CHECK(move.bytes_copied == 0);
}

TEST_CASE("a throttle is set only for copies, and removed") {
  Admin admin = admin_with_topic("throttled", 1);
  const std::int32_t broker = admin.describe_cluster().value().brokers.at(0).id;
  const auto followers = [&] {
    return admin.describe_settings(Owner::topic, "throttled")
        .value()
        .at("follower.replication.throttled.replicas")
        .value;
  };
  CHECK_FALSE(throttle_reassignments(admin, {{{"throttled", 0}, std::vector{broker}}}).value());
  CHECK(throttle_reassignments(admin, {{{"throttled", 0}, std::vector{broker, 77}}}).value());
  CHECK(eventually([&] { return followers() == "0:77"; }));
  CHECK(remove_throttles(admin).value());
  CHECK(eventually([&] { return followers() == ""; }));
}

Deliveries send_all(Producer& producer, const std::vector<Record>& records, BadRecord policy) {
  auto promise = std::make_shared<std::promise<Deliveries>>();
  producer.send_all(records, policy, [promise](Deliveries deliveries) { promise->set_value(std::move(deliveries)); });
  return promise->get_future().get();
}

TEST_CASE("a bad record fails alone or with all others") {
  Admin admin = admin_with_topic("bulk", 1);
  Config config = node_config();
  config["buffer.memory"] = "20000";
  Producer producer = Producer::open(config).value();
  const std::string large(30'000, 'x'), small(1000, 'x');
  std::vector<Record> records(100, {.topic = "bulk", .value = small});
  records[1].partition = 1;
  records[2].value = large;
  CHECK(send_all(producer, records, BadRecord::fails_all).error().text.starts_with("record 2: "));
  const auto results = send_all(producer, records, BadRecord::fails_alone).value();
  CHECK(results.at(0).value().offset == 0);
  CHECK(results.at(1).error().code == unknown_topic_or_partition);
  CHECK(results.at(2).error().code == message_too_large);
  CHECK(results.at(99).value().offset == 97);
  CHECK(send_all(producer, {}, BadRecord::fails_all).value().empty());
  CHECK(send_all(producer, {{.topic = "bulk"}, {.topic = "parcels"}}, BadRecord::fails_alone).error().kind ==
        Error::Kind::config);
  producer.close();
  CHECK(send_all(producer, {{.topic = "bulk"}}, BadRecord::fails_all).value().at(0).error().kind ==
        Error::Kind::closed);
}

TEST_CASE("records that wait for their topic end when the producer closes") {
  Producer producer = Producer::open({{"bootstrap.servers", "127.0.0.1:1"}, {"max.block.ms", "3600000"}}).value();
  const std::vector<Record> records{{.topic = "bulk"}};
  std::optional<Deliveries> result;
  producer.send_all(records, BadRecord::fails_all, [&](Deliveries deliveries) { result = std::move(deliveries); });
  producer.close();
  REQUIRE(result.has_value());
  CHECK((!*result || !(*result)->at(0)));
}

}  // namespace
}  // namespace highwater::kafka
