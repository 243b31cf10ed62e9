#include "checkers/table_history.h"

#include <doctest/doctest.h>

namespace highwater::sim {

using Outcome = TableHistory::Outcome;

TEST_CASE("a table has the last committed value of each key and no other") {
  TableHistory history;
  history.ended({{"a", "1"}, {"b", "1"}, {"c", "1"}}, Outcome::committed);
  history.ended({{"a", ""}, {"b", "2"}}, Outcome::committed);
  history.ended({{"c", ""}, {"d", "3"}}, Outcome::aborted);
  CHECK(history.check({{"b", "2"}, {"c", "1"}}).empty());
  CHECK(history.check({{"a", ""}, {"b", "2"}, {"c", "1"}}).empty());
  CHECK(history.check({{"b", "2"}}) == std::vector<std::string>{"the committed value of key c is gone"});
  CHECK(history.check({{"a", "1"}, {"b", "2"}, {"c", "1"}}).size() == 1);
  CHECK(history.check({{"b", "1"}, {"c", "1"}}).size() == 1);
  CHECK(history.check({{"b", "2"}, {"c", "1"}, {"d", "3"}}).size() == 1);
}

TEST_CASE("a commit without an answer allows both values until the next commit of the key") {
  TableHistory history;
  history.ended({{"a", "1"}}, Outcome::committed);
  history.ended({{"a", "2"}}, Outcome::unknown);
  CHECK(history.check({{"a", "1"}}).empty());
  CHECK(history.check({{"a", "2"}}).empty());
  CHECK(history.check({}).size() == 1);
  history.ended({{"a", "3"}}, Outcome::committed);
  CHECK(history.check({{"a", "2"}}).size() == 1);
}

}  // namespace highwater::sim
