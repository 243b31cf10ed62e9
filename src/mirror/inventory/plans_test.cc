#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "mirror/inventory/acl_plan.h"
#include "mirror/inventory/connector_plan.h"
#include "mirror/inventory/group_plan.h"
#include "mirror/inventory/schema_plan.h"

namespace highwater::connect::mirroring {
namespace {

using Stage = TopicEvidence::Stage;

GroupOffsets offsets_of_t(std::initializer_list<std::int64_t> offsets) {
  GroupOffsets all;
  for (const std::int64_t offset : offsets) all[{"t", static_cast<std::int32_t>(all.size())}].offset = offset;
  return all;
}
CopiedRanges ranges_of_t() { return {{{"t", 0}, {2, 100}}, {{"t", 1}, {0, 100}}}; }

NameFilter all_but_x() {
  const std::vector<ConfigKey> keys{{"exclude", KeyType::list, "x.*"}};
  return NameFilter::all_but(Config(keys, {}), "exclude");
}

ConnectorOffsets file_at(int position) {
  const Json partition = Json::object({{"filename", "a"}});
  return {{sorted_text(partition), {partition, Json::object({{"position", position}})}}};
}

struct Registries {
  SchemaVersions source, target;
  TopicScope scope{{"one", "two", "plain"}, {"moved"}};
  Items earlier;
  std::map<VersionKey, SchemaAttempt> imports, deletions;

  static SchemaVersion version(int id, const char* text, Json references = {}) {
    return SchemaVersion::of(Json::object({{"id", id}, {"schema", text}, {"references", std::move(references)}}));
  }
  void refuse(const VersionKey& key, SchemaAttempt::Outcome outcome = SchemaAttempt::Outcome::refused) {
    imports[key] = {outcome, source.at(key).hash, "no"};
  }
  SchemaPlan plan() const { return plan_schemas({source, target, all_but_x(), scope, earlier, imports, deletions}); }
};

}  // namespace

TEST_CASE("an inventory keeps what a task without the source cannot know, and drops it once the source says so") {
  Evidence seen{.topics = {{"in", {Stage::mirrored, "", {{{"min.insync.replicas", "local"}}}}},
                           {"taken", {Stage::refused, "other data"}},
                           {"_schemas", {Stage::excluded}}},
                .knows_refusals = true,
                .knows_exclusions = true,
                .is_new = true,
                .plans = {{ItemKind::group, Items{{"g", {}}}}, {ItemKind::subject, std::nullopt}}};
  const Inventory first = take_inventory(seen, {});
  std::vector<std::string> lines;
  for (const InventoryLine& line : describe_inventory(first)) lines.push_back(line.text);
  CHECK(lines == std::vector<std::string>{"topics: _schemas is not copied: Excluded by topics.exclude",
                                          "topics: taken is in conflict: other data",
                                          "in: the setting min.insync.replicas is not copied: local",
                                          "schemas: These items have not been read from the source yet"});
  CHECK(promotion_conflicts(first, {}).size() == 1);
  CHECK(promotion_conflicts(first, {"in"}).empty());

  Evidence blind{.topics = {{"in", {Stage::ended}}},
                 .plans = {{ItemKind::group, std::nullopt}, {ItemKind::subject, std::nullopt}}};
  CHECK(take_inventory(blind, first) == first);
  Evidence restarted = blind;
  restarted.topics.at("in").stage = Stage::admitted;
  CHECK(take_inventory(restarted, first).at(ItemKind::group).at("g").state == ItemState::pending);
  blind.knows_refusals = blind.knows_exclusions = true;
  CHECK(take_inventory(blind, first).at(ItemKind::topic).size() == 1);
}

TEST_CASE("an item survives its stored form") {
  const Item item{ItemState::conflict, "why", {"a", "b.c"}, "7", 3};
  CHECK(Item::from_json(item.to_json()) == item);
  CHECK(Item::from_json(Item().to_json()) == Item());
}

TEST_CASE("a group that was deleted on the source loses the offsets that it was given, and no others") {
  const GroupOffsets given = offsets_of_t({100, 100});
  const GroupPlan again = plan_group({offsets_of_t({10}), given, checksums_of(given)}, ranges_of_t());
  CHECK(again.commits == offsets_of_t({10}));
  CHECK(again.removals == kafka::Partitions{{"t", 1}});
  CHECK(again.given == checksums_of(offsets_of_t({10})));
  CHECK(plan_group({{}, given, checksums_of(given)}, ranges_of_t()).given.empty());
  CHECK(plan_group({{}, given, checksums_of(given)}, {}).removals.empty());
  CHECK(plan_group({{}, given, checksums_of(given), false}, ranges_of_t()).removals.empty());

  const GroupPlan own = plan_group({offsets_of_t({10}), offsets_of_t({99, 100}), checksums_of(given)}, ranges_of_t());
  CHECK((own.commits.empty() && own.removals.empty() && own.given.empty()));
  CHECK(own.conflict != "");
}

TEST_CASE("offsets are clamped to the copy") {
  CHECK(plan_group({offsets_of_t({0, 500}), {}, {}}, ranges_of_t()).commits == offsets_of_t({2, 100}));
}

TEST_CASE("a share group without a lag goes on at the end") {
  const ShareOffsets offsets{{{"t", 0}, {0, 0}}, {{"t", 1}, {4, 1}}, {{"t", 2}, {5, std::nullopt}}};
  CHECK(share_positions(offsets, {{{"t", 0}, 10}, {{"t", 1}, 10}, {{"t", 2}, 10}}) == offsets_of_t({10, 4, 5}));
  CHECK(describe_share_repeats(offsets, {{{"t", 0}, 10}, {{"t", 1}, 10}}).contains("up to 5 acknowledged"));
}

TEST_CASE("a member uses the source if it has a partition of the mirror, and can move unless it is at the end") {
  const kafka::MemberFacts member{.client_id = "app", .host = "/10.0.0.1", .partitions = {{"t", 1}}};
  CHECK(find_source_reader({member}, offsets_of_t({0, 99}), ranges_of_t())->behind == kafka::Partition{"t", 1});
  const auto idle = find_source_reader({member}, offsets_of_t({0, 100}), ranges_of_t());
  CHECK((!idle->behind && idle->members == "app at 10.0.0.1"));
  CHECK(!find_source_reader({{.partitions = {{"other", 0}}}}, offsets_of_t({0}), ranges_of_t()));
  CHECK(find_source_reader({kafka::MemberFacts()}, offsets_of_t({0}), ranges_of_t())->behind.has_value());
}

TEST_CASE("a connector's offsets replace old ones, but not those of another connector") {
  const TopicScope scope{{"lines"}, {}};
  const SourceConnector source{file_at(9), {"lines"}};
  CHECK(plan_connector({source, {}}, scope).changes.size() == 1);
  CHECK(plan_connector({source, {file_at(3), {"lines"}}}, scope).item.state == ItemState::copied);
  CHECK(plan_connector({source, {file_at(9), {}}, true}, scope).changes.empty());
  for (const ConnectorEvidence& other :
       {ConnectorEvidence{source, {}, true}, ConnectorEvidence{source, {file_at(3), {"own"}}},
        ConnectorEvidence{{{}, {"lines"}}, {file_at(3), {}}}}) {
    const ConnectorPlan plan = plan_connector(other, scope);
    CHECK((plan.changes.empty() && plan.item.state == ItemState::conflict));
  }
  const Item copied = plan_connector({source, {}}, scope).item;
  CHECK(plan_restoration(Item::from_json(copied.to_json()), file_at(20)).at(0).offset["position"].as_int() == 9);
  CHECK(plan_restoration(copied, file_at(9)).empty());
  CHECK(plan_restoration({.version = "1"}, file_at(20)).at(0).offset.is_null());
  const ConnectorEvidence deleted{source, {file_at(3), {}}};
  CHECK(plan_connector(deleted, scope).item.state == ItemState::conflict);
  CHECK(plan_connector(deleted, {{"lines"}, {}, {"lines"}}).item.state == ItemState::copied);
  CHECK(connector_remark(source, scope) == "");
  CHECK(connector_remark({{}, {"lines", "other"}}, scope).contains("other, which is not mirrored"));
  CHECK(connector_remark({}, scope).contains("unknown"));
  const Item given{.version = offsets_checksum(file_at(3))};
  CHECK(plan_connector({{{}, {"lines"}}, {file_at(3), {}}, false, &given}, scope).changes.at(0).offset.is_null());
}

TEST_CASE("a sink's gaps follow the source, but those that it has found on the target stay") {
  const TopicScope scope{{"lines"}, {}};
  const auto gaps = [](std::initializer_list<const char*> tables) {
    SourceConnector state{.topics = {"lines"}};
    for (const char* table : tables) {
      const Json partition = Json::object({{"table", table}});
      state.offsets[sorted_text(partition)] = {partition, Json::object({{"reason", "lost"}})};
    }
    return state;
  };
  const auto plan = [&](const SourceConnector& source, const SourceConnector& target, const Item* earlier) {
    return plan_connector({source, {target.offsets, {}}, false, earlier, true}, scope);
  };
  const Item copied = plan(gaps({"a"}), {}, nullptr).item;
  CHECK(copied.state == ItemState::copied);
  CHECK(plan(gaps({}), gaps({"a"}), &copied).changes.at(0).offset.is_null());
  const ConnectorPlan merged = plan(gaps({"a", "b"}), gaps({"a", "own"}), &copied);
  REQUIRE(merged.changes.size() == 1);
  CHECK(merged.changes[0].partition["table"].text() == "b");
  const ConnectorPlan other = plan(gaps({"a"}), gaps({"own"}), nullptr);
  CHECK((other.changes.empty() && other.item.state == ItemState::left_out));
}

TEST_CASE("Connect's topics are found by their usual names") {
  const Config none;
  CHECK(find_connect_topics(none, {"orders", "connection-offsets"}) == ConnectTopics());
  CHECK(find_connect_topics(none, {"my_connect_offsets", "my_connect_statuses"}) ==
        ConnectTopics{"my_connect_offsets", "my_connect_statuses", {}});
  CHECK(find_connect_topics(none, {"connect-offsets", "connect-status", "connect-cluster-offsets"}) ==
        ConnectTopics{"connect-offsets", "connect-status", {"connect-cluster-offsets"}});
}

TEST_CASE("a schema conflict holds back only the topics that may use its id") {
  Registries both;
  both.source = {{{"one-value", 1}, Registries::version(1, "a")}, {{"two-value", 1}, Registries::version(2, "b")}};
  both.target = {{{"local", 1}, Registries::version(1, "c")}, {{"two-value", 1}, Registries::version(2, "b")}};
  CHECK(both.plan().imports == std::vector<VersionKey>{{"one-value", 1}});
  both.refuse({"one-value", 1});
  CHECK(both.plan().held == TopicNames{"one"});
  CHECK(both.plan().subjects.at("one-value").state == ItemState::conflict);
  CHECK(both.plan().subjects.at("two-value").state == ItemState::copied);

  both.source[{"com.example.Event", 1}] = Registries::version(3, "d");
  both.refuse({"com.example.Event", 1}, SchemaAttempt::Outcome::invalid);
  CHECK(both.plan().held == TopicNames{"one"});
  both.refuse({"com.example.Event", 1});
  CHECK(both.plan().held == TopicNames{"one", "plain"});

  both.source[{"two-value", 2}] =
      Registries::version(4, "e", Json::array({Json::object({{"subject", "one-value"}, {"version", 1}})}));
  CHECK(both.plan().imports.empty());
  CHECK(both.plan().held.contains("two"));
}

TEST_CASE("references are imported first, also if they are excluded, and a moved topic's subject is left alone") {
  Registries both;
  both.source = {
      {{"a", 1}, Registries::version(2, "a", Json::array({Json::object({{"subject", "x"}, {"version", 1}})}))},
      {{"x", 1}, Registries::version(1, "x")},
      {{"moved-value", 1}, Registries::version(3, "m")}};
  CHECK(both.plan().imports == std::vector<VersionKey>{{"x", 1}, {"a", 1}});
  CHECK(both.plan().subjects.at("x").state == ItemState::left_out);
}

TEST_CASE("a deletion that the target refuses is left out, and new versions still follow") {
  Registries both;
  both.source = both.target = {{{"s", 1}, Registries::version(1, "a")}};
  both.source.at({"s", 1}).is_deleted = true;
  both.deletions[{"s", 1}] = {SchemaAttempt::Outcome::refused, both.target.at({"s", 1}).hash, "denied"};
  both.earlier = both.plan().subjects;
  CHECK(both.earlier.at("s").state == ItemState::left_out);
  both.source.emplace(VersionKey{"s", 2}, Registries::version(2, "b"));
  CHECK(both.plan().imports == std::vector<VersionKey>{{"s", 2}});
  CHECK(both.plan().subjects.at("s").state == ItemState::pending);
}

TEST_CASE("deletions follow, but only of versions that were copied") {
  Registries both;
  both.source = both.target = {{{"s", 1}, Registries::version(1, "a")}, {{"s", 2}, Registries::version(2, "b")}};
  both.earlier = both.plan().subjects;
  both.source.at({"s", 2}).is_deleted = true;
  CHECK(both.plan().deletions == std::vector<VersionKey>{{"s", 2}});
  const SchemaVersions source = std::exchange(both.source, {});
  CHECK(both.plan().deletions == std::vector<VersionKey>{{"s", 2}, {"s", 1}});

  both.source = {*source.begin()};
  both.earlier.clear();
  for (int pass = 0; pass < 2; ++pass, both.earlier = both.plan().subjects) {
    CHECK((both.plan().deletions.empty() && both.plan().held.empty()));
    CHECK(both.plan().subjects.at("s").state == ItemState::conflict);
  }
  both.target.at({"s", 1}).is_deleted = true;
  CHECK(both.plan().imports == std::vector<VersionKey>{{"s", 1}});
}

TEST_CASE("the target's ids stay far above the source's") {
  CHECK(id_to_reserve(3, 3) == 100'003);
  CHECK(!id_to_reserve(40'000, 100'003));
  CHECK(id_to_reserve(60'000, 100'003) == 160'000);
  CHECK(!id_to_reserve(INT32_MAX - 5, 0));
}

TEST_CASE("each ACL that concerns the mirror is listed") {
  using kafka::Acl;
  const Items items = list_acls({{.name = "or", .pattern = Acl::Pattern::prefixed, .principal = "User:a"},
                                 {.name = "other", .principal = "User:a"},
                                 {.resource = Acl::Resource::cluster, .name = "kafka-cluster", .principal = "User:a"}},
                                {{"orders"}, {}}, {}, {}, {}, {});
  CHECK(items.size() == 2);
  CHECK(items.at("ALLOW User:a DESCRIBE on topic prefix or").state == ItemState::copied);
  CHECK(items.at("ALLOW User:a DESCRIBE on cluster kafka-cluster").state == ItemState::left_out);

  Items own;
  list_target_acls({{.name = "orders", .principal = "User:b"},
                    {.name = "orders", .principal = "User:b", .permission = Acl::Permission::deny}},
                   {{"orders"}, {}}, {}, own);
  CHECK(own.at("ALLOW User:b DESCRIBE on topic orders").reason == "This ALLOW rule exists only on the target");
  CHECK(own.at("DENY User:b DESCRIBE on topic orders").state == ItemState::conflict);
}

}  // namespace highwater::connect::mirroring
