#include "connect/verify/repair/repair_plan.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <map>
#include <random>

namespace highwater::connect::repair {
namespace {

using Lines = std::vector<std::string>;

TableFacts table_of(std::string name, std::uint64_t missing, std::uint64_t own_rows,
                    std::vector<std::size_t> parents = {}) {
  return {.name = name,
          .sources = {{.name = name, .missing = missing}},
          .own_rows = own_rows,
          .parents = std::move(parents)};
}

Lines planned(const std::vector<TableFacts>& tables, std::uint64_t limit = 0) {
  const RepairPlan plan = plan_repair(tables, limit);
  Lines lines;
  for (std::size_t stage = 0; stage < plan.stages.size(); ++stage)
    for (const Step& step : plan.stages[stage])
      lines.push_back(fmt::format("{} {}: {}", stage + 1, tables[step.table].name, step.text));
  for (const Omission& omission : plan.omissions) lines.push_back(tables[omission.table].name + ": " + omission.text);
  return lines;
}

}  // namespace

TEST_CASE("equal tables have an empty plan") { CHECK(planned({table_of("a", 0, 0), {"b"}}).empty()); }

TEST_CASE("children are deleted first, and parents are sent first") {
  CHECK(planned({table_of("items", 1, 2, {1}), table_of("orders", 3, 1), table_of("notes", 1, 0)}) ==
        Lines{"1 items: delete 2 rows that this pipeline wrote", "2 orders: delete 1 row that this pipeline wrote",
              "3 orders: send 3 rows of orders again", "3 notes: send 1 row of notes again",
              "4 items: send 1 row of items again"});
}

TEST_CASE("tables in a cycle are requested together") {
  CHECK(planned({table_of("a", 1, 0, {0, 1}), table_of("b", 1, 0, {0}), table_of("c", 1, 0, {1})}) ==
        Lines{"1 a: send 1 row of a again", "1 b: send 1 row of b again", "2 c: send 1 row of c again"});
}

TEST_CASE("the rows of other writers are deleted only if all of them are within the limit") {
  std::vector tables{table_of("a", 0, 1), table_of("b", 0, 0), table_of("c", 0, 0)};
  tables[0].other_rows = 2;
  tables[1].other_rows = 1;
  tables[2].other_rows = 50;
  tables[2].delete_obstacle = "it takes none";
  const std::string others = "that this pipeline is not known to have written";
  for (const std::uint64_t limit : {0U, 2U})
    CHECK(planned(tables, limit) ==
          Lines{"1 a: delete 1 row that this pipeline wrote",
                "a: the repair keeps 2 rows " + others +
                    "; to delete such rows, add --delete-other-rows 3 (the maximum number to delete)",
                "b: the repair keeps 1 row " + others +
                    "; to delete such rows, add --delete-other-rows 3 (the maximum number to delete)",
                "c: the repair keeps 50 rows that only the copy has, because it takes none"});
  CHECK(planned(tables, 3) == Lines{"1 a: delete 1 row that this pipeline wrote and 2 rows " + others,
                                    "1 b: delete 1 row " + others,
                                    "c: the repair keeps 50 rows that only the copy has, because it takes none"});
}

TEST_CASE("nothing is requested for a table whose rows cannot follow, nor for its children") {
  std::vector tables{table_of("orders", 1, 1), table_of("items", 1, 1, {0}), table_of("parts", 1, 0, {1}),
                     table_of("log", 0, 1, {0})};
  tables[0].sources[0].obstacle = "it is paused";
  CHECK(planned(tables) == Lines{"1 log: delete 1 row that this pipeline wrote",
                                 "orders: cannot be repaired, because it is paused",
                                 "items: cannot be repaired, because its foreign key needs the missing rows of orders",
                                 "parts: cannot be repaired, because its foreign key needs the missing rows of items"});
}

TEST_CASE("a parent that was not chosen gets its missing rows, and no deletes") {
  std::vector tables{table_of("orders", 1, 5), table_of("items", 1, 0, {0}), table_of("unrelated", 1, 0)};
  tables[0].is_chosen = tables[2].is_chosen = false;
  CHECK(planned(tables) == Lines{"1 orders: send 1 row of orders again, because a foreign key refers to this table",
                                 "2 items: send 1 row of items again"});
}

TEST_CASE("a whole table is sent only once") {
  std::vector tables{table_of("a", 6000, 0)};
  tables[0].sources[0].has_keys = false;
  CHECK(planned(tables) == Lines{"1 a: send all rows of a again"});
  tables[0].sources[0].was_sent_whole = true;
  CHECK(planned(tables) == Lines{"a: all rows of a were sent again, and some still differ"});
}

TEST_CASE("every foreign key without a cycle orders the stages") {
  for (std::uint32_t seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    std::vector<TableFacts> tables;
    for (std::size_t table = 0; table < 8; ++table) {
      tables.push_back(table_of("t", random() % 2, random() % 2));
      for (std::size_t parent = table + 1; parent < 8; ++parent)
        if (random() % 3 == 0) tables.back().parents.push_back(parent);
    }
    const RepairPlan plan = plan_repair(tables, 0);
    std::map<std::size_t, std::size_t> deletes, sends;  // the stages, by table
    for (std::size_t stage = 0; stage < plan.stages.size(); ++stage) {
      REQUIRE(!plan.stages[stage].empty());
      for (const Step& step : plan.stages[stage])
        (step.action == Step::Action::delete_rows ? deletes : sends)[step.table] = stage;
    }
    for (std::size_t table = 0; table < tables.size(); ++table) {
      CHECK(deletes.count(table) == tables[table].own_rows);
      CHECK(sends.count(table) == tables[table].sources[0].missing);
      for (const std::size_t parent : tables[table].parents) {
        if (deletes.contains(table) && deletes.contains(parent)) CHECK(deletes[table] < deletes[parent]);
        if (sends.contains(table) && sends.contains(parent)) CHECK(sends[parent] < sends[table]);
      }
    }
  }
}

}  // namespace highwater::connect::repair
