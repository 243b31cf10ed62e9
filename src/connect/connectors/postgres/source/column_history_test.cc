#include "connect/connectors/postgres/source/column_history.h"

#include <doctest/doctest.h>

#include "connect/connectors/postgres/source/column_state.h"

namespace highwater::connect::postgres_source {
namespace {

using cdc::OtherIds;
using ColumnNames = std::vector<std::string>;

// An empty name stands for a dropped column.
Attributes attributes_named(const ColumnNames& names) {
  Attributes attributes;
  for (std::int64_t number = 1; const std::string& name : names) {
    if (!name.empty()) attributes.push_back({.column = {name, 23}, .number = number});
    ++number;
  }
  return attributes;
}

Relation relation_named(const ColumnNames& names, std::uint32_t id = 1) {
  return {id, "s", "t", false, map_items(names, [](const std::string& name) { return RelationColumn{name, 23}; })};
}

TEST_CASE("a stream that is behind the catalog states the ids that its columns had") {
  const auto streamed = [](const ColumnNames& columns, const ColumnNames& today, std::uint32_t id = 1) {
    ColumnHistory first, restarted;
    first.follow(relation_named({}), attributes_named({"id", "a", "b"}));
    restarted.load("s.t", first.to_json("s.t"));
    return restarted.follow_streamed(relation_named(columns, id), attributes_named(today));
  };
  CHECK(streamed({"id", "a", "b"}, {"id", "b", "a"}).empty());
  CHECK(streamed({"id", "x", "b"}, {"id", "b", "a"}) == OtherIds{{"x", "a"}, {"a", "b"}});
  CHECK(streamed({"id", "b", "a"}, {"id", "b", "a"}) == OtherIds{{"a", "b"}, {"b", "a"}});
  CHECK(streamed({"id", "a", "b", "new"}, {"id", "", "b", "a"}) == OtherIds{{"new", "a#2"}});
  CHECK(streamed({"id", "b", "a"}, {"id", "", "b", "a"}) == OtherIds{{"a", "a#2"}});
  CHECK(streamed({"id", "a", "b", "gone"}, {"id", "a", "b"}) == OtherIds{{"gone", "gone#0"}});
  CHECK(streamed({"b", "id"}, {"b", "id"}, 2).empty());
}

TEST_CASE("a column that came and went between two checks makes the values of a later one doubtful") {
  ColumnState state{.xmin_hash = 1, .names = "aaaaa"};
  CHECK(advance_columns(state, {.xmin_hash = 3, .names = "aaaaa-----"}) == ColumnChange::definition);
  CHECK(advance_columns(state, {.xmin_hash = 5, .names = "aaaaa----------bbbbb"}) == ColumnChange::values);
}

}  // namespace
}  // namespace highwater::connect::postgres_source
