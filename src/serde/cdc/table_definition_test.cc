#include "serde/cdc/table_definition.h"

#include <doctest/doctest.h>

#include "serde/cdc/column_ids.h"

namespace highwater::cdc {
namespace {

TEST_CASE("A definition keeps its schemas and types, and that of a dropped table its names") {
  const Schema row = Schema::structure({{"id", Type::int64}, {"price", Schema::decimal(6, 2).optional()}});
  TableDefinition table{.connector = "c",
                        .schema_name = "s",
                        .table_name = "t",
                        .key = Schema::structure({{"id", Type::int64}}),
                        .envelope = Schema::structure({{"after", row.optional()}}),
                        .types = {column_id_entry("price", "a \"b\"#2")},
                        .value_format = "JSON",
                        .has_schemas = false};
  const TableDefinition read = TableDefinition::parse(table.to_text()).value_or(TableDefinition());
  CHECK(read.key == table.key);
  CHECK(read.envelope.same_type(table.envelope));
  CHECK(column_id(read.types, "price") == "a \"b\"#2");
  CHECK(read.to_text() == table.to_text());
  table.is_dropped = true;
  const TableDefinition dropped = TableDefinition::parse(table.to_text()).value_or(TableDefinition());
  CHECK((dropped.is_dropped && dropped.table_name == "t" && !dropped.envelope));
  CHECK_FALSE(TableDefinition::parse(R"({"connector": "c", "envelope": 1})"));
}

TEST_CASE("A renamed column keeps its id, and no other column ever gets that") {
  ColumnIds ids;
  const auto follow = [&](const std::vector<ColumnIds::Successor>& columns) {
    ids.follow(columns);
    ids = ColumnIds(ids.to_json());
    std::vector<std::string> names;
    for (const ColumnIds::Successor& column : columns) names.push_back(column.name);
    return ids.other_ids(names);
  };
  CHECK(follow({{"a", ""}, {"b", ""}}).empty());
  CHECK(follow({{"b", "a"}, {"a", "b"}}) == OtherIds{{"a", "b"}, {"b", "a"}});
  CHECK(follow({{"c", "b"}, {"b", ""}}) == OtherIds{{"b", "b#2"}, {"c", "a"}});
  CHECK(follow({{"b", ""}, {"b#3", ""}, {"a", ""}}) == OtherIds{{"a", "a#2"}, {"b", "b#3"}, {"b#3", "b#3#2"}});
}

}  // namespace
}  // namespace highwater::cdc
