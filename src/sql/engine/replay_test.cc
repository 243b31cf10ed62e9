#include <doctest/doctest.h>

#include <fstream>
#include <ostream>
#include <sstream>

#include "sql/engine/engine.h"
#include "sql/execution/topology.h"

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
// have the standard rules. `typed` of them must have PostgreSQL's, and `captured` of them plan version 6.
int replay_commands_of(const std::string& release, int typed = 0, int captured = 0) {
  std::ifstream file(HIGHWATER_FIXTURES "/sql/commands-" + release + ".jsonl");
  Engine engine;
  int queries = 0;
  int standard = 0;
  for (std::string line; std::getline(file, line);) {
    const Json stored = Json::parse(line).value();
    const Command command = Command::from_json(stored["command"]).value();
    CAPTURE(command.statement);
    const SqlResult<Applied> applied = engine.apply(command);
    REQUIRE_MESSAGE(applied.has_value(), (applied ? "" : applied.error().text));
    if (command.query_id.empty()) continue;
    const PersistentQuery& query = engine.queries().at(command.query_id);
    CHECK(steps_of(query.plan->text()) == steps_of(stored["steps"].text()));
    const Topology topology = persistent_topology(*query.plan, *query.target, {}).value();
    CHECK(state_layout_of(topology.graph.describe().value().text()) == state_layout_of(stored["topology"].text()));
    if (query.plan->rules.null_is_group) ++standard;
    if (query.plan->rules.expressions.postgres_types) --typed;
    if (query.plan->rules.version == PlanVersion::captured) --captured;
    ++queries;
  }
  CHECK(queries >= 40);
  CHECK(typed == 0);
  CHECK(captured == 0);
  return standard;
}

}  // namespace

TEST_CASE("the commands of each release replay to the same steps, stores and topics") {
  CHECK(replay_commands_of("1.0.0") == 0);
  CHECK(replay_commands_of("1.1.0") > 0);
  CHECK(replay_commands_of("1.2.0") > 0);
  CHECK(replay_commands_of("1.3.0", 7) > 0);
  CHECK(replay_commands_of("1.4.0", 12, 13) > 0);
}

}  // namespace highwater::sql
