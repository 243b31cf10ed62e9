#include <doctest/doctest.h>

#include <fstream>
#include <ostream>
#include <sstream>

#include "sql/engine/engine.h"
#include "sql/execution/topology.h"
#include "sql/migration/statements.h"
#include "sql/migration/test_commands.h"

namespace highwater::sql {
namespace {

// Each step with its columns, without the remarks that follow them.
std::string steps_of(const std::string& explained) {
  std::istringstream lines(explained);
  std::string steps;
  for (std::string line; std::getline(lines, line);) {
    if (const std::size_t schema = line.find(" | Schema: "); schema != std::string::npos)
      steps += line.substr(0, line.find(" | ", schema + 1)) + "\n";
  }
  return steps;
}

// Each subtopology with its topics and stores, in order. Operators without state of their own may come and go.
std::string state_layout_of(const std::string& topology) {
  std::istringstream lines(topology);
  std::string layout;
  for (std::string line; std::getline(lines, line);) {
    if (line.contains("Sub-topology: ")) layout += line + "\n";
    if (!line.contains('(') || line.ends_with("(stores: [])")) continue;
    const std::string used = line.substr(line.find('(')) + "\n";
    if (!used.starts_with("(stores") || !layout.contains(used)) layout += used;
  }
  CHECK(layout.contains("(topics: ["));
  return layout;
}

// Each line has a command that the release stored, and what its EXPLAIN showed for the query. Returns how many queries
// have PostgreSQL's types.
int replay_commands_of(const std::string& release) {
  std::ifstream file(HIGHWATER_FIXTURES "/sql/commands-" + release + ".jsonl");
  Engine engine;
  int queries = 0;
  int typed = 0;
  for (std::string line; std::getline(file, line);) {
    const Json stored = Json::parse(line).value();
    const Command command = Command::from_json(migrated_command(stored["command"])).value();
    CAPTURE(command.statement);
    const SqlResult<Applied> applied = engine.apply(command);
    REQUIRE_MESSAGE(applied.has_value(), (applied ? "" : applied.error().text));
    if (command.query_id.empty()) continue;
    const PersistentQuery& query = engine.queries().at(command.query_id);
    CHECK(steps_of(query.plan->text()) == steps_of(stored["steps"].text()));
    const Topology topology =
        persistent_topology(*query.plan, *query.target, {.topic_prefix = "_confluent-ksql-default_"}).value();
    CHECK(state_layout_of(topology.graph.describe().value().text()) == state_layout_of(stored["topology"].text()));
    if (query.plan->rules.expressions.is_postgres) ++typed;
    ++queries;
  }
  CHECK(queries >= 40);
  return typed;
}

}  // namespace

TEST_CASE("the commands of each release replay to the same steps, stores and topics") {
  for (const char* release : {"1.0.0", "1.1.0", "1.2.0"}) CHECK(replay_commands_of(release) == 0);
  CHECK(replay_commands_of("1.3.0") == 7);
  CHECK(replay_commands_of("1.4.0") == 12);
  CHECK(replay_commands_of("2.0.0") == 39);
}

TEST_CASE("a stored statement keeps the meaning that its release gave it") {
  CHECK(without_time_precisions("a::timestamptz(6), b::TIMESTAMP (3), ROUND(6)") ==
        "a::timestamptz , b::TIMESTAMP (3), ROUND(6)");
  CHECK(with_earlier_meaning("SELECT a, t.doc -> 'x' ->> 0::int + 1 FROM t WHERE (f(d, 1)[2]) -> '1'::INT > 0") ==
        "SELECT a, (t.doc -> 'x' ->> 0)::int + 1 FROM t WHERE ((f(d, 1)[2]) -> '1')::INT > 0");
  CHECK(with_earlier_meaning("t + INTERVAL '1.5' DAY, INTERVAL '.5' SECOND (1), INTERVAL '2' DAY, '1.5' day") ==
        "t + INTERVAL '1.5 DAY', INTERVAL '.5 SECOND', INTERVAL '2' DAY, '1.5' day");
}

TEST_CASE("a command that no longer applies does not change the numbers of later queries") {
  std::ifstream file(HIGHWATER_FIXTURES "/sql/commands-1.0.0.jsonl");
  Engine engine;
  CHECK_FALSE(engine.apply(stored_in_format({.statement = "DROP STREAM missing;"}, 1)));
  std::uint64_t commands = 1;
  for (std::string line; engine.queries().empty() && std::getline(file, line); ++commands)
    REQUIRE(engine.apply(Command::from_json(migrated_command(Json::parse(line).value()["command"])).value()));
  CHECK(engine.queries().begin()->second.sequence == commands - 1);
}

}  // namespace highwater::sql
