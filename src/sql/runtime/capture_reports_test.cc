#include "sql/runtime/capture_reports.h"

#include <doctest/doctest.h>

#include <ostream>

namespace highwater::sql {
namespace {

struct ReportingWorkers {
  static Instant at(std::int64_t seconds) { return Instant() + Duration::from_seconds(seconds); }

  void report(const cdc::CaptureStatus& status, const cdc::CaptureOutputs& outputs, std::int64_t seconds) {
    reports.add("outputs:g/" + status.connector, outputs.to_text(), seconds * 1000, at(seconds));
    reports.add("state:g/" + status.connector, status.to_text(), seconds * 1000, at(seconds));
  }
  void list(const std::string& connector, const std::vector<cdc::Gap>& gaps) {
    reports.add("gaps:g/" + connector, cdc::gaps_to_text(gaps), 0, at(0));
  }
  std::string trouble(const std::string& topic, std::int64_t seconds) const {
    const auto found = reports.trouble_of(topic, at(seconds));
    return found ? found->connector + " " + found->predicate("T") : "";
  }

  CaptureReports reports;
};

TEST_CASE_FIXTURE(ReportingWorkers, "a connector speaks for its prefix and its topics until it is silent") {
  report({"a"}, {"shop", {"routed"}}, 100);
  CHECK(reports.covers("shop.public.t"));
  CHECK(reports.covers("routed"));
  CHECK_FALSE(reports.covers("shops.public.t"));
  CHECK(trouble("routed", 109) == "");
  CHECK(trouble("routed", 110) == "a has lost its worker, which has been silent since 1970-01-01T00:01:40Z");
}

TEST_CASE_FIXTURE(ReportingWorkers, "a topic is stated while its connector starts or is stopped, and not without one") {
  using enum cdc::CaptureState;
  const auto is_stated = [&](const std::string& topic) { return !reports.staters_of(topic, at(5)).empty(); };
  CHECK_FALSE(is_stated("p.one"));
  report({.connector = "a", .state = behind, .states_ends = true}, {"p"}, 5);
  CHECK(is_stated("p.one"));
  const cdc::CaptureOutputs all{.prefix = "p", .captured = std::set<std::string>{"p.*"}};
  report({.connector = "a", .state = snapshot, .states_ends = true}, all, 5);
  CHECK(is_stated("p.one"));
  const cdc::CaptureStatement statement{{{"p.one", {"id", {3, 0}}}}, {"p.held"}, "0/1", 20, 9};
  reports.add_statement("g/a", cdc::CaptureStatement::parse(statement.to_text()), 100, 5000);
  CHECK(reports.statement_of("g/a")->statement.to_text() == statement.to_text());
  CHECK(reports.statement_of("g/a")->as_of_ms == 4980);
  report({.connector = "a", .state = stopped, .states_ends = true}, all, 5);
  CHECK(is_stated("p.one"));
  CHECK(is_stated("p.held"));
  CHECK_FALSE(is_stated("p.foreign"));
  report({"a"}, all, 5);
  CHECK_FALSE(is_stated("p.one"));
  report({.connector = "a", .state = deleted, .states_ends = true}, all, 5);
  CHECK_FALSE(is_stated("p.one"));
  CHECK(reports.valid_statements(at(5)).at("g/a").topics.empty());
}

TEST_CASE_FIXTURE(ReportingWorkers, "a re-read and a gap concern only their tables") {
  list("a", {{.table = "p.one", .cause = cdc::unsent_rows_cause, .since_ms = 1000}, {"p.two"}});
  report({"a"}, {"p"}, 5);
  CHECK(reports.gaps_of("p.one", at(5)).at(0).gap.cause == cdc::unsent_rows_cause);
  CHECK(reports.gaps_of("p.two", at(5)) == std::vector<ConnectorGap>{{"a", {"p.two"}}});
  CHECK(reports.gaps_of("p.three", at(5)).empty());
  CHECK(trouble("p.two", 5) == "");
}

TEST_CASE_FIXTURE(ReportingWorkers, "a gap outlasts a stop of its connector, and with its offsets also a successor") {
  list("old", {{"*"}, {.table = "p.t", .ends = cdc::PartitionEnds{"id", {7}}}});
  report({"old", cdc::CaptureState::stopped}, {"p", {"p.t"}}, 40);
  CHECK(reports.gaps_of("p.t", at(40)).size() == 2);
  CHECK(reports.gaps_of("other.t", at(40)).empty());
  report({"old", cdc::CaptureState::deleted}, {"p", {"p.t"}}, 50);
  report({.connector = "new", .started_ms = 60'000}, {"p"}, 60);
  const std::vector<ConnectorGap> left = reports.gaps_of("p.t", at(60));
  REQUIRE(left.size() == 1);
  CHECK(left[0].gap.ends.has_value());
}

TEST_CASE_FIXTURE(ReportingWorkers, "a successor ends the trouble of a connector, but one with other tables does not") {
  report({"old", cdc::CaptureState::deleted}, {"p", {"p.one"}}, 50);
  report({.connector = "other", .started_ms = 1000}, {"p", {"p.two"}}, 60);
  CHECK(trouble("p.one", 60).starts_with("old was deleted"));
  CHECK(trouble("p.two", 60) == "");
  report({.connector = "new", .started_ms = 60'000}, {"p"}, 60);
  CHECK(trouble("p.one", 60) == "");
}

cdc::CaptureOutputs capturing(std::set<std::string> topics, cdc::CaptureStatus::Topics ended = {}) {
  return {.prefix = "p", .captured = std::move(topics), .ended = std::move(ended)};
}

TEST_CASE_FIXTURE(ReportingWorkers, "a topic that no connector captures is in trouble until one does") {
  report({"earlier", cdc::CaptureState::deleted}, capturing({"p.one"}), 1);
  report({"a"}, capturing({"p.two", "daily-*"}, {{"p.one", 3000}}), 5);
  CHECK(trouble("p.one", 5).starts_with("a has not captured T since 1970-01-01T00:00:03Z"));
  CHECK_FALSE(reports.is_attended("p.one", at(5)));
  CHECK(trouble("p.two", 5) == "");
  reports.add("writer:daily-1", "g/a", 0, at(5));
  CHECK(trouble("daily-1", 5) == "");
  report({"b"}, capturing({"p.one"}), 6);
  CHECK(trouble("p.one", 6) == "");
}

TEST_CASE_FIXTURE(ReportingWorkers, "a topic keeps its writer when that forgets it") {
  reports.add("writer:old.t", "g/a", 0, at(1));
  report({"a"}, capturing({"p.t"}), 1);
  CHECK(trouble("old.t", 1).starts_with("a has not captured T"));
}

TEST_CASE_FIXTURE(ReportingWorkers, "a restart of a connector with the same prefix does not hide a deletion") {
  report({"old", cdc::CaptureState::deleted}, capturing({"p.one"}), 50);
  report({.connector = "other", .started_ms = 60'000}, capturing({"p.two"}), 60);
  CHECK(trouble("p.one", 60).starts_with("old was deleted"));
  CHECK(trouble("p.two", 60) == "");
}

TEST_CASE_FIXTURE(ReportingWorkers, "each connector of a merged topic counts") {
  report({"east"}, {"east", {"all"}}, 1);
  report({"west", cdc::CaptureState::stopped}, {"west", {"all"}}, 1);
  CHECK(trouble("all", 2).starts_with("west has been stopped"));
}

TEST_CASE_FIXTURE(ReportingWorkers, "foreign records are ignored, and an unknown state is no reason for trust") {
  for (const char* key : {"", "state:", "outputs:x", "other:x"}) CHECK_FALSE(reports.add(key, "[", -1, at(0)));
  report({"a"}, {"p"}, 1);
  reports.add("state:g/a", R"({"connector":"a","state":"later","since":9223372036854775807})", 0, at(1));
  CHECK(trouble("p.t", 1).ends_with("behind since 9999-12-31T23:59:59Z"));
}

TEST_CASE_FIXTURE(ReportingWorkers, "the kept records have a maximum size") {
  report({"a"}, {"p"}, 1);
  const std::string name(CaptureReports::max_bytes / 4, 'x');
  for (const char* connector : {"b", "b", "b", "c", "d", "e"}) report({connector}, {connector, {name}}, 1);
  CHECK(reports.covers("d.t"));
  CHECK_FALSE(reports.covers("e.t"));
  report({"a", cdc::CaptureState::stopped}, {"p"}, 2);
  CHECK(trouble("p.t", 2).starts_with("a has been stopped"));
  reports.add("outputs:g/b", std::nullopt, 0, at(2));
  report({"e"}, {"e", {name}}, 2);
  CHECK(reports.covers("e.t"));
}

}  // namespace
}  // namespace highwater::sql
