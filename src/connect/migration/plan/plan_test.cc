#include "connect/migration/plan/plan.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>

namespace highwater::connect::migration {
namespace {

constexpr const char* postgres_class = "io.debezium.connector.postgresql.PostgresConnector";

Cluster apache_with(const std::string& debezium) {
  return {Json::object({{"version", "3.7.2"}, {"kafka_cluster_id", "k"}}),
          {{postgres_class, debezium}},
          Properties{{"key.converter", "String"}, {"value.converter", "Json"}}};
}

Cluster our_cluster() {
  return {Json::object({{"commit", "highwater-1"}, {"kafka_cluster_id", "k"}}), {}, Properties()};
}

Instance instance_in(const std::string& state, Properties config = {}) {
  config.emplace("connector.class", postgres_class);
  return {std::move(config), Json::object({{"connector", Json::object({{"state", state}})}})};
}

Plan plan_for(const Evidence& evidence, Direction direction = Direction::forward,
              const Cluster& old_cluster = apache_with("2.7.0.Final")) {
  return make_plan(old_cluster, our_cluster(), {&evidence, 1}, direction);
}

// Two clusters, and a connector that sends a record whenever it runs.
struct TwoClusters {
  Evidence now;
  int old_offset = 0, new_offset = -1, sent = 0;
  bool is_converted = false;  // the slot

  void run_connectors() {
    if (now.on_old->is_active()) {
      REQUIRE(!is_converted);
      REQUIRE(old_offset++ == sent++);
    }
    if (now.on_new && now.on_new->is_active()) {
      REQUIRE(is_converted);
      REQUIRE(new_offset++ == sent++);
    }
  }

  void take(Phase phase, const ConnectorPlan& plan) {
    now.progress = plan.progress;
    now.progress.phase = phase;
    now.progress = Progress::from_json(now.progress.to_json());
  }

  void take(Operation operation, const ConnectorPlan& plan) {
    const auto enter = [](std::optional<Instance>& instance, const std::string& state) {
      instance = instance_in(state, instance.value().config);
    };
    if (operation == Operation::create_new) now.on_new = instance_in("STOPPED", plan.translation.config);
    if (operation == Operation::delete_new) now.on_new.reset();
    if (operation == Operation::stop_old) enter(now.on_old, "STOPPED");
    if (operation == Operation::stop_new) enter(now.on_new, "STOPPED");
    if (operation == Operation::start_old) enter(now.on_old, plan.progress.state);
    if (operation == Operation::start_new) enter(now.on_new, plan.progress.state);
    if (operation == Operation::take_over) new_offset = old_offset;
    if (operation == Operation::return_offsets) old_offset = new_offset;
    is_converted = operation == Operation::take_over || (is_converted && operation != Operation::release);
  }

  void migrate(Direction direction, std::size_t steps = SIZE_MAX) {
    const ConnectorPlan plan = plan_for(now, direction).connectors.at(0);
    if (direction == Direction::back || now.progress.phase < Phase::returning) REQUIRE(plan.reasons.empty());
    for (std::size_t index = 0; index < steps && index < plan.steps.size(); ++index) {
      std::visit([&](auto step) { this->take(step, plan); }, plan.steps[index]);
      run_connectors();
    }
  }
};

TEST_CASE("migrations that are interrupted anywhere in either direction keep the offset and the state") {
  for (unsigned seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    std::mt19937 generator(seed);
    const std::string state = seed % 3 == 0 ? "RUNNING" : seed % 3 == 1 ? "PAUSED" : "STOPPED";
    TwoClusters clusters{{.on_old = instance_in(state)}};
    for (int round = 0; round < 6; ++round) {
      const Direction direction = generator() % 2 == 0 ? Direction::forward : Direction::back;
      clusters.migrate(direction, generator() % 11);
    }
    clusters.migrate(Direction::back);
    REQUIRE((clusters.now.on_old->state() == state && !clusters.now.on_new));
    clusters.migrate(Direction::forward);
    REQUIRE((clusters.now.on_old->state() == "STOPPED" && clusters.now.on_new.value().state() == state));
    REQUIRE(clusters.new_offset == clusters.sent);
  }
}

TEST_CASE("a migration writes out the defaults of the old Debezium release") {
  Instance source = instance_in(
      "RUNNING", {{"transforms", "row"}, {"transforms.row.type", "io.debezium.transforms.ExtractNewRecordState"}});
  const auto value = [&](const char* version, const char* key) -> std::string {
    return translate(source, apache_with(version)).config[key];
  };
  const char* mode = "transforms.row.delete.tombstone.handling.mode";
  CHECK(value("3.1.3.Final", mode) == "drop");
  CHECK(value("3.2.0.Final", mode) == "tombstone");
  CHECK(translate(source, apache_with("")).obstacles.size() == 1);
  CHECK(value("1.9.7.Final", "schema.name.adjustment.mode") == "avro");
  CHECK(value("2.0.0.Final", "schema.name.adjustment.mode").empty());
  CHECK(value("2.7.0.Final", "publication.autocreate.mode") == "filtered");
  source.config["transforms.row.drop.tombstones"] = "false";
  source.config["plugin.name"] = "pgoutput";
  source.config["value.converter.schemas.enable"] = "false";
  CHECK(value("2.7.0.Final", mode).empty());
  CHECK(value("2.7.0.Final", "publication.autocreate.mode").empty());
  CHECK(value("2.7.0.Final", "value.converter") == "Json");
  CHECK(value("2.7.0.Final", "value.converter.schemas.enable").empty());
}

TEST_CASE("a plan names what a release of Debezium loses in a move") {
  Instance source = instance_in("RUNNING");
  const auto differs = [&](const char* version, std::string_view words) {
    const Translation translation = translate(source, apache_with(version));
    return std::ranges::any_of(translation.differences, [&](const std::string& text) { return text.contains(words); });
  };
  CHECK((differs("3.5.0.Final", "source.origin") && !differs("3.4.3.Final", "source.origin")));
  CHECK((differs("3.7.0.Final", "newer than") && !differs("3.6.1.Final", "newer than")));
  CHECK((differs("2.1.0.Final", "last transaction") && !differs("2.2.0.Final", "last transaction")));
  for (const char* version : {"2.7.4.Final", "3.0.4.Final"})
    CHECK(!translate(source, apache_with(version)).commits_signals);
  for (const char* version : {"3.0.5.Final", "3.1.0.Final", ""})
    CHECK(translate(source, apache_with(version)).commits_signals);
  source.config["signal.kafka.consumer.offset.commit.enabled"] = "true";
  CHECK(translate(source, apache_with("2.7.4.Final")).commits_signals);
  CHECK(plan_for({.on_old = source}).notes.at(0).contains("Under Strimzi"));
}

TEST_CASE("a connector stays if its migration could lose or change records") {
  Evidence evidence{.on_old = instance_in("RUNNING")};
  Cluster apache = apache_with("2.7.0.Final");
  REQUIRE(!plan_for(evidence).connectors.at(0).steps.empty());
  SUBCASE("unknown converters") { apache.settings.reset(); }
  SUBCASE("no transactions") { (*apache.settings)["exactly.once.source.support"] = "enabled"; }
  SUBCASE("a stop drops the slot") { evidence.on_old->config["slot.drop.on.stop"] = "true"; }
  SUBCASE("its name is taken") { evidence.on_new = instance_in("STOPPED"); }
  SUBCASE("unknown offsets") { evidence.offsets = failure("timeout"); }
  SUBCASE("a snapshot") {
    evidence.offsets = Json::parse(R"([{"partition":{"server":"a"},"offset":{"snapshot":true}}])");
  }
  const ConnectorPlan plan = plan_for(evidence, Direction::forward, apache).connectors.at(0);
  CHECK((plan.steps.empty() && !plan.reasons.empty()));
}

TEST_CASE("the progress of a migration applies only to the cluster that the connector has left") {
  Evidence evidence{.on_old = instance_in("STOPPED"),
                    .on_new = instance_in("RUNNING"),
                    .progress = {.phase = Phase::moved, .origin = {"one", {"a:1", "b:1"}}}};
  evidence.progress = Progress::from_json(evidence.progress.to_json());
  const auto outcome = [&](Identity identity, Direction direction = Direction::forward) {
    Cluster apache = apache_with("2.7.0.Final");
    apache.identity = std::move(identity);
    return plan_for(evidence, direction, apache).connectors.at(0).outcome;
  };
  CHECK(outcome({"two", {"a:1"}}) == Outcome::stay);
  CHECK(outcome({"two", {"c:1"}}, Direction::back) == Outcome::stay);
  CHECK(outcome({"", {"c:1"}}, Direction::back) == Outcome::move);
  evidence.on_old->config["database.hostname"] = "other";
  CHECK(outcome({"", {"b:1", "c:1"}}) == Outcome::moved);
  CHECK(outcome({"one", {"c:1"}}) == Outcome::stay);
  evidence.on_old = instance_in("RUNNING");
  CHECK(outcome({"", {"c:1"}}) == Outcome::stay);
  CHECK(outcome({"one", {"c:1"}}) == Outcome::conflict);
  evidence.on_new.reset();
  CHECK(outcome({"two", {"c:1"}}) == Outcome::move);
}

TEST_CASE("a later configuration needs the settings of a migration while it has their plug-ins") {
  const std::set<std::string> edited{"key.converter", "key.converter.a", "transforms.t.b"};
  const Properties present{{"connector.class", "C"},
                           {"key.converter", "Json"},
                           {"key.converter.a", "1"},
                           {"transforms.t.type", "T"},
                           {"transforms.t.b", "2"}};
  CHECK(omitted_keys(edited, &present, {{"connector.class", "C"}, {"transforms.t.type", "T"}}) ==
        "key.converter, key.converter.a, transforms.t.b");
  CHECK(omitted_keys(edited, &present, {{"connector.class", "C"}, {"key.converter", "Avro"}}).empty());
  CHECK(omitted_keys(edited, nullptr, {}) == "key.converter");
}

TEST_CASE("a migration needs one Kafka cluster and the offsets API") {
  const auto obstacles = [](const char* key, const char* value) {
    Cluster apache = apache_with("2.7.0.Final");
    apache.root.set(key, value);
    return make_plan(apache, our_cluster(), {}, Direction::forward).obstacles.size();
  };
  CHECK(obstacles("kafka_cluster_id", "other") == 1);
  CHECK(obstacles("version", "3.5.2") == 1);
  CHECK(obstacles("version", "7.5.0-ccs") == 1);
  CHECK(obstacles("version", "7.6.0-ccs") == 0);
}

TEST_CASE("copying offsets removes those of an earlier connector") {
  const auto present =
      Json::parse(R"([{"partition":{"a":1,"b":2},"offset":{"n":1}},{"partition":{"a":2},"offset":{"n":1}}])");
  const auto wanted =
      Json::parse(R"([{"partition":{"b":2,"a":1},"offset":{"n":1}},{"partition":{"a":3},"offset":{"n":2}}])");
  CHECK(offset_changes(*present, *wanted).dump() ==
        R"([{"partition":{"a":3},"offset":{"n":2}},{"partition":{"a":2},"offset":null}])");
}

TEST_CASE("a connector does not return to a Debezium that cannot read its GTIDs") {
  const auto outcome = [](const char* version, const char* gtids) {
    const Json entry = Json::object({{"offset", Json::object({{"gtids", gtids}})}});
    const Evidence moved{.on_old = instance_in("STOPPED"),
                         .on_new = instance_in("RUNNING"),
                         .progress = {.phase = Phase::moved},
                         .offsets = Json::array({entry})};
    return plan_for(moved, Direction::back, apache_with(version)).connectors.at(0).outcome;
  };
  CHECK(outcome("2.4.2.Final", "0-1-7") == Outcome::stay);
  CHECK(outcome("2.4.2.Final", "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-7") == Outcome::move);
  CHECK(outcome("2.5.4.Final", "0-1-7") == Outcome::move);
}

}  // namespace
}  // namespace highwater::connect::migration
