#include <doctest/doctest.h>

#include "connect/connectors/postgres/source/column_state.h"
#include "connect/connectors/postgres/source/read_points.h"
#include "connect/connectors/postgres/source/streamed_tables.h"

namespace highwater::connect::postgres_source {
namespace {

TEST_CASE("a table's rows include the transactions that their snapshot saw, also after a restart") {
  ReadPoints points;
  points.add("s.t", {"100:105:100,103:false", 5000});
  points.add("s.standby", {"100:105::true", 6000});
  Json offset = Json::object();
  points.add_to(offset);
  points = ReadPoints(offset);
  CHECK(points.includes("s.t", 99, 4000));
  CHECK(points.includes("s.t", 104, 4999));
  CHECK_FALSE(points.includes("s.t", 103, 4000));
  CHECK_FALSE(points.includes("s.t", 105, 4000));
  CHECK_FALSE(points.includes("s.t", 99, 5000));
  CHECK_FALSE(points.includes("s.other", 99, 4000));
  CHECK(points.includes("s.standby", 103, 5999));
  CHECK_FALSE(points.includes("s.standby", 103, 6000));
  points.pass(6000);
  offset = Json::object();
  points.add_to(offset);
  CHECK(offset.size() == 0);
}

TEST_CASE("a change of columns changes values if it rewrites, renames or fills, and the key if it converts that") {
  const ColumnState first{.xmin_hash = 1, .files = 7, .names = "aaaaabbbbb", .labels = "11111", .keys = "1=700:23"};
  const auto change = [&](const auto& edit) {
    ColumnState state = first;
    ColumnState next = first;
    next.xmin_hash = 3;
    edit(next);
    return advance_columns(state, next);
  };
  using enum ColumnChange;
  CHECK(change([](ColumnState& next) { next.names += "ccccc"; }) == definition);
  CHECK(change([](ColumnState& next) { next.names = "aaaaa-----"; }) == dropped_column);
  CHECK(change([](ColumnState& next) { next.keys = "1=800:23"; }) == definition);
  CHECK(change([](ColumnState& next) { next.names = "aaaaa-----bbbbb"; }) == values);
  CHECK(change([](ColumnState& next) { next.names = "aaaaaccccc"; }) == values);
  CHECK(change([](ColumnState& next) { next.keys += ",2=800:23"; }) == key);
  CHECK(change([](ColumnState& next) { next.keys = "2=700:23"; }) == key);
  CHECK(change([](ColumnState& next) { next.keys = ""; }) == key);
  CHECK(change([](ColumnState& next) { next.last_filled = 3; }) == values);
  for (const auto& [keys, expected] :
       {std::pair{"1=700:23", values}, {"1=800:20", values}, {"1=800:23", key}, {"1=800:2950", key}}) {
    const auto rewrite = [text = keys](ColumnState& next) {
      next.files = 8;
      next.keys = text;
    };
    CHECK(change(rewrite) == expected);
  }

  ColumnState state;
  CHECK(advance_columns(state, first) == none);
  state.keys = unknown_keys;
  CHECK(advance_columns(state, first) == none);
  ColumnState vacuumed = first;
  vacuumed.files = 9;
  vacuumed.labels += "22222";
  CHECK(advance_columns(state, vacuumed) == none);
  vacuumed.labels = "3333322222";
  CHECK(advance_columns(state, vacuumed) == values);
}

Heap heap_of(std::uint32_t table, std::uint32_t file, std::uint32_t changed_by, std::uint32_t attached_by) {
  return {{.table = table, .file = file, .changed_by = {changed_by}, .attached_by = attached_by}, attached_by};
}

TEST_CASE("a partition's files show that it was detached or may have been truncated, also after a restart") {
  std::vector<Heap> heaps{heap_of(1, 1, 5, 5), heap_of(2, 2, 5, 5)};
  FileState state;
  CHECK(!FileState(state.to_json()).is_known());
  state.adopt(heaps, {1, 2});
  state.on_rows(1);
  state.on_truncate(9);
  state = FileState(state.to_json());
  CHECK((state.has_rows(1) && state.is_blank(2) && state.truncated_by() == 9));
  heaps.push_back(heap_of(3, 30, 6, 6));  // rewritten before it was attached
  CHECK(!state.follow_partitions(heaps, {}));
  CHECK(state.with_new_files(heaps).empty());
  heaps.push_back(heap_of(4, 40, 8, 7));  // and after that
  heaps[0].file = 10;
  CHECK(!state.follow_partitions(heaps, {}));
  CHECK(state.with_new_files(heaps).size() == 2);
  state.adopt(heaps, {1});
  CHECK((state.with_new_files(heaps).empty() && state.is_blank(1) && state.is_blank(2) && state.has_rows(4)));
  heaps[1] = heap_of(2, 2, 11, 11);
  CHECK(state.follow_partitions(heaps, {}));
}

TEST_CASE("a streamed table waits until the catalog shows its transaction") {
  StreamedTables tables;
  tables.add({"s.a", 1}, 99);
  tables.add({"s.b", 2, 3}, 103);
  Json offset = Json::object();
  tables.add_to(offset);
  tables = StreamedTables(offset);
  tables.remove(tables.visible(Visibility("100:105:103:false")));
  CHECK(tables.all() == StreamedTables::Entries{{{"s.b", 2, 3}, 103}});
}

}  // namespace
}  // namespace highwater::connect::postgres_source
