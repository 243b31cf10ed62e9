#include "toolkit/usage/map/use_map.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "common/foundation/base/random.h"

namespace highwater::usage {
namespace {

using enum Verdict::State;

Evidence cluster_with(std::set<std::string> topics) {
  return {.cluster = {.id = "here", .topics = std::move(topics)},
          .settings = {{Service::connect, "--connect"}, {Service::sql, "--sql"}, {Service::registry, "--registry"}}};
}

Report workers(std::vector<Dependent> dependents, const std::string& group = "connect-cluster") {
  return {Service::connect, group, group + "-configs", "here", std::move(dependents)};
}

Answer answer_of(const Report& report) { return {report.service, true, parse_report(to_json(report))}; }

Dependent sink(const std::string& name, const std::string& topic) {
  return {.name = name, .group = "connect-" + name, .topics = {{topic, Role::reads}}};
}

GroupEvidence reader(std::string id, const std::string& topic, const char* state, bool is_hidden = false) {
  return {std::move(id), is_hidden, "classic", "consumer", state, {{topic, Role::reads}}};
}

TEST_CASE("without a trace of a service, no URL is needed") {
  Evidence evidence = cluster_with({"a", "_schemas"});
  evidence.answers.push_back({Service::connect, false, failure("refused")});
  const UseMap map(evidence);
  CHECK(map.verdict_on("a").state == unused);
  CHECK(map.verdict_on("_schemas").reason == "Schema Registry needs it (state)");
}

TEST_CASE("a recent write keeps a topic, unless its known writer is removed too") {
  Evidence evidence = cluster_with({"named", "unnamed", "sourced", "offline", "idle"});
  evidence.cluster.writes = {.topics = {"named", "unnamed", "sourced"}, .unknown = {"offline"}};
  evidence.cluster.producers = {{"named", "shop\x1b", "User:ann", "192.0.2.1"}};
  evidence.answers = {answer_of(workers({{.name = "source", .topics = {{"sourced", Role::writes}}}}))};
  const UseMap map(evidence);
  CHECK(map.verdict_on("named").reason ==
        R"(producer shop\x1b writes it (in the last minute, as User:ann at 192.0.2.1))");
  CHECK(map.verdict_on("unnamed").reason == "a producer writes it (in the last minute)");
  CHECK(map.verdict_on("sourced", [](const Dependent& dependent) { return dependent.name == "source"; }).is_unused());
  CHECK((map.verdict_on("offline").is_unused() && map.gaps().at(0).concerns("offline")));
  CHECK(map.verdict_on("idle").is_unused());
}

TEST_CASE("each trace of a service makes the use unknown until that service answers") {
  for (int trace = 0; trace < 4; ++trace) {
    Evidence evidence = cluster_with({"a"});
    if (trace == 0) evidence.cluster.topics.insert("connect-cluster-configs");
    if (trace == 1) evidence.cluster.hidden_state_topics[Service::connect] = 1;
    if (trace == 2) evidence.cluster.groups.push_back({.id = "connect-cluster", .protocol = "connect"});
    if (trace == 3) evidence.cluster.groups.push_back({.is_hidden = true, .protocol = "connect"});
    CHECK(UseMap(evidence).verdict_on("a").state == unknown);
    CHECK(UseMap(evidence).verdict_on("a").reason.ends_with("Name it with --connect"));
    evidence.answers = {answer_of({.service = Service::connect, .cluster_id = "here"})};  // a worker without work
    CHECK(UseMap(evidence).verdict_on("a").state == unknown);
    evidence.answers = {answer_of(workers({}))};
    CHECK(UseMap(evidence).verdict_on("a").state == unused);
    evidence.answers[0].report->cluster_id = "elsewhere";
    CHECK(UseMap(evidence).verdict_on("a").state == unknown);
  }
}

TEST_CASE("two workers of one Connect cluster do not answer for another") {
  Evidence evidence = cluster_with({"a"});
  evidence.cluster.groups.assign(2, {.is_hidden = true, .protocol = "connect"});
  evidence.answers.assign(2, answer_of(workers({})));
  CHECK(UseMap(evidence).verdict_on("a").state == unknown);
  evidence.answers.push_back(answer_of(workers({}, "second")));
  CHECK(UseMap(evidence).verdict_on("a").state == unused);
}

TEST_CASE("a named service that fails makes the use unknown, unless it is the registry") {
  for (const Service service : {Service::connect, Service::sql, Service::registry}) {
    Evidence evidence = cluster_with({"a"});
    evidence.answers.push_back({service, true, failure("timed out")});
    const UseMap map(evidence);
    CHECK(map.gaps().size() == 1);
    CHECK(map.verdict_on("a").state == (service == Service::registry ? unused : unknown));
  }
  Evidence evidence = cluster_with({"a"});
  evidence.answers.push_back({Service::sql, true, workers({})});
  CHECK(UseMap(evidence).verdict_on("a").state == unknown);
  CHECK_FALSE(parse_report(Json::object()).has_value());
}

TEST_CASE("a plan that removes a sink frees its topic, but any other group keeps one") {
  Evidence evidence = cluster_with({"a", "b", "c"});
  evidence.answers = {answer_of(workers({sink("s", "a")}))};
  evidence.cluster.groups = {reader("connect-s", "a", "stable"), reader("connect-nightly", "b", "empty"),
                             reader("nightly", "c", "empty")};
  const UseMap map(evidence);
  CHECK(map.verdict_on("a").reason == "connector s reads it");
  CHECK(map.verdict_on("a", [](const Dependent& dependent) { return dependent.name == "s"; }).state == unused);
  CHECK(map.uses_of("b").size() == 1);
  CHECK(map.verdict_on("b").state == in_use);
  CHECK(map.verdict_on("c").reason == "consumer group nightly reads it (no members now)");
  CHECK(map.verdict_on("c").remedy.ends_with("highwater group delete 'nightly'"));
  CHECK(map.verdict_on("a").remedy.empty());
}

TEST_CASE("a hidden group counts whatever its name, unless a reported query accounts for it") {
  const auto all = [](const Dependent&) { return true; };
  const Dependent query{.kind = Kind::query, .group = "_confluent-ksql-x", .topics = {{"a", Role::reads}}};
  for (const char* state : {"empty", "stable"}) {
    Evidence evidence = cluster_with({"a", "b"});
    evidence.answers = {answer_of({.service = Service::sql, .dependents = {query}}),
                        answer_of(workers({sink("s", "a")}))};
    evidence.cluster.groups = {reader("_confluent-ksql-", "a", state, true),
                               reader("_confluent-ksql-", "b", state, true)};
    CHECK(UseMap(evidence).verdict_on("a", all).state == unused);
    CHECK(UseMap(evidence).verdict_on("b", all).state == in_use);
    for (const char* prefix : {"_confluent-ksql-", "connect-", ""}) {
      Evidence more = evidence;
      more.cluster.groups.push_back(reader(prefix, "a", state, true));
      CHECK(UseMap(more).verdict_on("a", all).reason.starts_with("a consumer group that you may not see reads it"));
    }
  }
}

TEST_CASE("a group that a sink shares keeps its other topics") {
  Evidence evidence = cluster_with({"a", "b"});
  evidence.answers = {answer_of(workers({{.name = "s", .group = "shared", .topics = {{"a", Role::reads}}}}))};
  evidence.cluster.groups = {reader("shared", "a", "stable")};
  evidence.cluster.groups[0].topics.insert({"b", Role::reads});
  CHECK(UseMap(evidence).verdict_on("a").reason == "connector s reads it");
  CHECK(UseMap(evidence).verdict_on("b").reason == "consumer group shared reads it");
}

TEST_CASE("a mirror writes the topics that name it, and reads those of its source cluster") {
  Evidence evidence = cluster_with({"copy", "original", "other"});
  evidence.cluster.mirrored["copy"] = "from b Xy1 (stopped)";
  Report far = workers(
      {{.kind = Kind::mirror, .name = "dr", .topics = {{"original", Role::writes}}, .source_cluster_id = "here"},
       sink("s", "other")});
  far.cluster_id = "elsewhere";
  evidence.answers = {answer_of(far)};
  const UseMap map(evidence);
  CHECK(map.verdict_on("copy").reason == "mirror from b writes it");
  CHECK(map.verdict_on("original").reason == "mirror dr reads it (copy to another cluster)");
  CHECK(map.verdict_on("other").state == unused);
  evidence.answers[0].withheld_topics = {"other"};
  CHECK(UseMap(evidence).verdict_on("other").state == unknown);
  CHECK(UseMap(evidence).verdict_on("own").state == unused);
}

TEST_CASE("a classic group needs the internal topics that Kafka Streams names after it") {
  Evidence evidence = cluster_with({"app-counts-changelog", "app-notes", "apple-x-changelog"});
  evidence.cluster.groups = {reader("app", "in", "empty")};
  const UseMap map(evidence);
  CHECK(map.verdict_on("app-counts-changelog").state == in_use);
  CHECK(map.verdict_on("app-notes").state == unused);
  CHECK(map.verdict_on("apple-x-changelog").state == unused);
}

TEST_CASE("a topic belongs to the owner of its writer, or else to those whom the narrowest ACL lets delete it") {
  Evidence evidence = cluster_with({"pay.in", "pay.eu.x", "pay.y", "z"});
  evidence.cluster.delete_rights = {{"pay.eu.", true, "Group:eu"}, {"pay.", true, "Group:pay"}};
  evidence.answers = {answer_of(workers({{.name = "src", .owner = "User:ann", .topics = {{"pay.in", Role::writes}}},
                                         {.name = "out", .owner = "User:bob", .topics = {{"z", Role::reads}}}}))};
  const UseMap map(evidence);
  using Names = std::vector<std::string>;
  CHECK(map.owner_of("pay.in").principals == Names{"User:ann"});
  CHECK(map.owner_of("pay.eu.x").principals == Names{"Group:eu"});
  CHECK(map.owner_of("pay.y").principals == Names{"Group:pay"});
  CHECK(map.owner_of("z").principals.empty());
}

TEST_CASE("whatever is hidden from a caller, her topics are unused exactly if they are, and she learns no name") {
  Random random(81);
  for (int round = 0; round < 500; ++round) {
    std::set<std::string> describable, used;
    const auto any_topic = [&] { return "t" + std::to_string(random.between(0, 11)) + "."; };
    for (int count = 0; count < 6; ++count) describable.insert(any_topic());
    std::vector<Dependent> dependents;
    for (auto count = random.between(0, 5); count > 0; --count) {
      const bool is_hidden = random.between(0, 1) == 0;
      const std::string name = (is_hidden ? "secret" : "own") + std::to_string(count);
      dependents.push_back(
          {.name = name, .is_hidden = is_hidden, .owner = name, .trouble = Trouble{"held", name}, .group = name});
      for (const Role role : {Role::reads, Role::needs}) {
        const std::string topic = any_topic();
        dependents.back().topics.insert({topic, role});
        used.insert(topic);
      }
    }
    restrict_to(describable, dependents);
    const std::string sent = to_json(workers(dependents)).dump();
    CHECK_FALSE(sent.contains("secret"));
    for (const std::string& topic : used) CHECK(sent.contains('"' + topic) == describable.contains(topic));
    Evidence evidence = cluster_with(describable);
    evidence.cluster.hidden_state_topics[Service::connect] = 1;
    evidence.answers = {answer_of(workers(dependents))};
    const UseMap map(evidence);
    for (const std::string& topic : describable)
      CHECK(map.verdict_on(topic).state == (used.contains(topic) ? in_use : unused));
  }
}

}  // namespace
}  // namespace highwater::usage
