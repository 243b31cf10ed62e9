// The public admin API against the one node that admin_tools_test.py starts. Its topic "parcels" holds 9 records.
#include <doctest/doctest.h>
#include <highwater/client.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <optional>

namespace highwater::kafka {
namespace {

const Partition parcels{"parcels", 0};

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
}

}  // namespace
}  // namespace highwater::kafka
