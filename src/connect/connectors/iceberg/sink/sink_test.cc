#include "connect/connectors/iceberg/sink/sink.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <utility>

#include "connect/connectors/iceberg/sink/change_events.h"
#include "connect/connectors/iceberg/sink/file_layout.h"
#include "connect/connectors/iceberg/sink/marks.h"
#include "connect/connectors/iceberg/sink/schema_changes.h"
#include "connect/connectors/iceberg/sink/stored_rows.h"
#include "connect/connectors/iceberg/sink/test_cluster.h"

namespace highwater::connect::iceberg::test_cluster {
namespace {

TEST_CASE("each record is in its table once, whatever fails") {
  const Config configs[] = {config_of({{"iceberg.tables.dynamic-enabled", "true"}}),
                            config_of({{"iceberg.tables", "db.a,db.b"},
                                       {"iceberg.table.db.a.route-regex", ".*a"},
                                       {"iceberg.table.db.b.route-regex", ".*b"}})};
  for (std::uint64_t seed = 0; seed < 24; ++seed) {
    CAPTURE(seed);
    World world{.random = Random(seed)};
    Cluster cluster(world, configs[seed % 2]);
    // Records of an earlier topic, or offsets of expired snapshots, could not follow a rollback.
    const bool rolls_back = seed % 3 == 0;
    for (int topic = 1; topic <= (rolls_back ? 1 : 2); ++topic) {
      std::ranges::fill(world.log, std::vector<TypedValue>());
      std::ranges::fill(world.committed, 0);
      world.topic_id = std::to_string(topic);
      cluster.rebalance();
      world.failure_ppm = 60'000;
      for (int step = 0; step < 150; ++step) {
        if (step % 3 == 0) world.produce(world.random.below(partition_count), table_names[world.random.below(2)]);
        using enum World::Maintenance;
        for (auto& [name, table] : world.tables)
          if (world.random.below(25) == 0)
            world.maintain(table, step % 3 == 0 ? compaction : rolls_back ? rollback : expiry);
        cluster.step();
      }
      cluster.catch_up();
    }
    for (const char* name : table_names) {
      REQUIRE(world.rows(name) == world.expected[name]);
      CHECK(world.manifests(name).size() < 4);
    }
  }
}

// A source table of `id`, `n` and a large `text`, and its change events.
struct KeyedSource {
  World& world;
  std::map<std::int64_t, std::pair<std::int64_t, std::string>> rows;

  void change(std::int64_t id) {
    const std::uint64_t draw = rows.contains(id) ? world.random.below(3) : 0;
    auto& [number, text] = rows[id];
    number = world.random.between(0, 2);
    if (draw == 0) text = std::to_string(world.random.below(1000));
    const std::pair<const char*, Value> fields[] = {
        {"id", Value::int64(id)},
        {"n", Value::int64(number)},
        {"text", Value::string(draw == 1 ? "__debezium_unavailable_value" : text)},
        {"to", Value::string("db.a")},
        {"op", Value::string(draw == 2 ? "D" : "U")}};
    std::vector<Value> members;
    for (const auto& [name, value] : fields) members.insert(members.end(), {Value::string(name), value});
    world.log[id % partition_count].push_back({{}, Value::map(std::move(members))});
    if (draw == 2) rows.erase(id);
  }

  decltype(rows) copied_rows() const {
    decltype(rows) copied;
    MemoryTable table(world, "db.a");
    const std::size_t columns[] = {0, 1, 2};
    REQUIRE(read_stored_rows(table, "main", TableMetadata::parse(world.tables.at("db.a")).value().schema, columns, {},
                             [&](const Value& row) {
                               CHECK(copied.try_emplace(row[0].as_int(), row[1].as_int(), row[2].as_string()).second);
                             }));
    return copied;
  }
};

TEST_CASE("a table has the last row of each key, whatever fails") {
  for (std::uint64_t seed = 0; seed < 16; ++seed) {
    CAPTURE(seed);
    const Config config = config_of({{"iceberg.tables.dynamic-enabled", "true"},
                                     {"iceberg.tables.cdc-field", "op"},
                                     {"iceberg.tables.default-id-columns", "id"},
                                     {"iceberg.tables.default-partition-by", seed % 2 == 0 ? "n" : "bucket(id, 2)"}});
    World world{.random = Random(seed), .failure_ppm = 20'000};
    KeyedSource source{world};
    Cluster cluster(world, config);
    for (int step = 0; step < 200; ++step) {
      if (step % 2 == 0) source.change(world.random.between(0, 11));
      using enum World::Maintenance;
      for (auto& [name, table] : world.tables)
        if (world.random.below(25) == 0)
          world.maintain(table, step % 3 == 0 ? compaction : seed < 8 ? rollback : expiry);
      cluster.step();
    }
    for (std::int64_t id = 100; id < 100 + partition_count; ++id) source.change(id);
    cluster.finish();
    REQUIRE(source.copied_rows() == source.rows);
    CHECK(world.manifests("db.a").size() < 8);
  }
}

std::map<std::int64_t, std::int64_t> numbers_by_id(World& world) {
  std::map<std::int64_t, std::int64_t> copied;
  MemoryTable table(world, "db.a");
  const std::size_t columns[] = {0, 1};
  REQUIRE(
      read_stored_rows(table, "main", TableMetadata::parse(world.tables.at("db.a")).value().schema, columns, {},
                       [&](const Value& row) { CHECK(copied.try_emplace(row[0].as_int(), row[1].as_int()).second); }));
  return copied;
}

Config copy_config(Properties settings = {}) {
  settings.insert({{"iceberg.tables", "db.a"},
                   {"iceberg.tables.route-field", ""},
                   {"iceberg.tables.upsert-mode-enabled", "true"},
                   {"iceberg.tables.default-partition-by", ""}});
  return config_of(std::move(settings));
}

TEST_CASE("truncate events and re-reads remove the rows of their origin, whatever fails") {
  for (std::uint64_t seed = 0; seed < 12; ++seed) {
    CAPTURE(seed);
    // Without the column of origins, the topic tells them.
    const Config config = copy_config({{"iceberg.tables.evolve-schema-enabled", seed % 4 == 3 ? "false" : "true"}});
    World world{.random = Random(seed), .failure_ppm = 10'000};
    world.events.logs["t"].resize(partition_count);
    origins::TestShards source(world.random, seed % 3 == 0 ? 1 : 3, [&](const std::string& /*table*/, Record record) {
      world.events.append("t", std::move(record));
    });
    Cluster cluster(world, config);
    for (int step = 0; step < 200; ++step) {
      if (step % 2 == 0) source.step();
      if (world.tables.contains("db.a") && world.random.below(25) == 0)
        world.maintain(world.tables["db.a"], World::Maintenance::compaction);
      cluster.step();
    }
    source.end_rereads();
    cluster.finish();
    cluster.finish();
    REQUIRE(numbers_by_id(world) == source.rows);
    CHECK(world.tables["db.a"]["schemas"].dump().contains("_highwater_origin") == (seed % 3 != 0 && seed % 4 != 3));
  }
}

TEST_CASE("a row that moves to another origin stays, in any order of arrival") {
  using origins::test_event;
  const Record delete_event = test_event("a_1", 'd', 0, 1, 2);
  const Record events[] = {test_event("a_1", 'c', 0, 1, 1), delete_event, test_event("a_2", 'c', 0, 2, 3)};
  const std::vector<std::size_t> orders[] = {{0, 1, 2}, {0, 2, 1}, {2, 0, 1}};
  for (const std::vector<std::size_t>& order : orders) {
    for (const std::size_t per_commit : {1U, 4U}) {
      World world{.random = Random(1)};
      world.events.logs["t"].resize(partition_count);
      const Config config = copy_config();
      Runner runner(world, config, {{"t", 0}});
      for (const std::size_t index : order) {
        world.events.append("t", events[index]);
        if (index == 1) world.events.append("t", {.key = delete_event.key});
      }
      for (std::size_t done = 0; done < 4; done += per_commit) {
        runner.put(per_commit);
        runner.commit();
      }
      CHECK(numbers_by_id(world) == std::map<std::int64_t, std::int64_t>{{0, 2}});
    }
  }
}

TEST_CASE("a row that has moved before the table knew both origins stays, and leaves a gap") {
  using origins::test_event;
  for (const std::size_t per_commit : {1U, 3U}) {
    for (const bool is_backlog : {false, true}) {
      World world{.random = Random(1)};
      world.events.logs["t"].resize(partition_count);
      const Config config = copy_config();
      Runner runner(world, config, {{"t", 0}});
      world.events.append("t", test_event("eu", 'c', 0, 1, is_backlog ? 3 : 1));
      world.events.append("t", test_event("us", 'c', 0, 1, is_backlog ? 1 : 2));
      world.events.append("t", test_event(is_backlog ? "us" : "eu", 'd', 0, 1, is_backlog ? 2 : 3));
      for (std::size_t done = 0; done < 3; done += per_commit) {
        runner.put(per_commit);
        runner.commit();
      }
      CHECK(numbers_by_id(world) == std::map<std::int64_t, std::int64_t>{{0, 1}});
      CHECK(world.gaps.contains("move") == is_backlog);
    }
  }
}

TEST_CASE("a row that two origins have written is gone without a gap only after both have deleted it") {
  struct History {
    std::string_view changes;  // the shard and the operation of each
    std::vector<std::int64_t> times;
    bool has_row, has_gap;
  };
  const History histories[] = {{"1c2c1d2d", {1, 2, 3, 4}, false, false}, {"1c2c1d", {1, 2, 3}, true, false},
                               {"2c1c1d2d", {2, 1, 3, 4}, false, false}, {"1c2c2d", {1, 2, 3}, false, true},
                               {"2c1c2d", {2, 1, 3}, false, true},       {"1c2c1u1d", {1, 2, 3, 4}, false, true},
                               {"1c2c2t", {1, 2, 3}, false, true}};
  for (const History& history : histories) {
    for (const std::size_t per_commit : {1U, 2U, 4U}) {
      CAPTURE(history.changes);
      CAPTURE(per_commit);
      World world{.random = Random(1)};
      world.events.logs["t"].resize(partition_count);
      const Config config = copy_config();
      Runner runner(world, config, {{"t", 0}});
      for (std::size_t index = 0; index < history.times.size(); ++index) {
        const std::string shard = std::string("a_") + history.changes[2 * index];
        world.events.append("t",
                            origins::test_event(shard, history.changes[(2 * index) + 1], 0, 7, history.times[index]));
      }
      for (int round = 0; round < 6; ++round) {
        runner.put(per_commit);
        runner.commit();
        runner.flush();
      }
      const std::map<std::int64_t, std::int64_t> rows = numbers_by_id(world);
      // A delete in the commit of its origin's write leaves the other's stored row.
      CHECK((rows.empty() ? !history.has_row : rows.at(0) == 7 && (history.has_row || history.has_gap)));
      CHECK((world.gaps.contains("origins") ? history.has_gap : !history.has_gap || !rows.empty()));
    }
  }
}

TEST_CASE("a re-read of more rows than fit in memory removes only those that are gone") {
  World world{.random = Random(1)};
  world.events.logs["t"].resize(partition_count);
  const Config config = copy_config({{"highwater.iceberg.buffer.bytes", "8192"}});
  Cluster cluster(world, config);
  std::map<std::int64_t, std::int64_t> rows;
  for (std::int64_t id = 0; id < 1500; ++id) world.events.append("t", origins::test_event("a", 'c', id, 0, 0));
  Record record = origins::test_event("a", 't', 0, 0, 0);
  origins::add_test_header(record, reread_begin_header, "r1");
  for (std::int64_t id = 300; id < 1500; ++id)
    world.events.append("t", std::exchange(record, origins::test_event("a", 'r', id, rows[id] = 1, 0)));
  origins::add_test_header(record, reread_end_header, "r1");
  world.events.append("t", record);
  cluster.finish();
  CHECK(numbers_by_id(world) == rows);
}

TEST_CASE("a partition's column that is null in the first record gets its type from a later one") {
  const auto type_for = [](const char* partition_by, const Value& later) {
    World world{.random = Random(1)};
    const Config config = config_of({{"iceberg.tables", "db.a"},
                                     {"iceberg.tables.route-field", ""},
                                     {"iceberg.tables.default-partition-by", partition_by}});
    for (const Value& value : {Value(), later})
      world.log[0].push_back({{}, Value::map({Value::string("n"), Value::int64(1), Value::string("p"), value})});
    Runner runner(world, config, {{"t", 0}});
    runner.put(2);
    return TableMetadata::parse(world.tables.at("db.a")).value().schema.root.children.at(1).type_name();
  };
  CHECK(type_for("p", Value::int64(7)) == "long");
  CHECK(type_for("day(p)", Value()) == "timestamptz");
  CHECK(type_for("bucket(p, 2)", Value()) == "string");
}

TEST_CASE("a captured row that only its table refuses has a remedy") {
  const TableOptions options = TableOptions::of(copy_config(), "db.a");
  const auto row_of = [](int scale, std::string_view number) {
    return TypedValue{Schema::structure({{"price", Schema::decimal(12, scale)}}),
                      Value::structure({Value::decimal(*serde::Decimal::parse(number))})};
  };
  const RowConverter narrow(columns_for(row_of(2, "1.50"), options.rows), options.rows);
  CHECK(narrow.convert(row_of(4, "1.2300")));
  const TypedValue wide = row_of(4, "1.2345");
  CHECK(remedy_for(narrow.convert(wide).error(), wide, options, nullptr)
            .value_or("")
            .contains("ADD COLUMN price_new decimal(38, 4)"));
  const TypedValue impossible = row_of(4, "1e40");
  CHECK(!remedy_for(narrow.convert(impossible).error(), impossible, options, nullptr));
}

TEST_CASE("a text that a column of numbers changes is a gap if the source had numbers there") {
  const auto has_gap = [](const TypedValue& first, const char* text) {
    World world{.random = Random(1)};
    world.events.logs["t"].resize(partition_count);
    const Config config = copy_config();
    Runner runner(world, config, {{"t", 0}});
    const auto send = [&](const TypedValue& price) {
      const Schema row = Schema::structure({{"id", Type::int64}, {"price", price.schema}}).with_name("t.Value");
      world.events.append("t", {.key = origins::test_event("a", 'c', 0, 0, 0).key,
                                .value = {row, Value::structure({Value::int64(0), price.value})}});
      runner.put(1);
    };
    send(first.schema.type() == Type::string ? TypedValue{Type::float64, Value::float64(1)} : first);
    // The table's owner has chosen the type, and the topic has only texts.
    if (first.schema.type() == Type::string) world.events.logs["t"][0].start = 1;
    send({Type::string, Value::string(text)});
    return world.gaps.contains("type");
  };
  const TypedValue decimal{Schema::decimal(38, 1), Value::decimal(*serde::Decimal::parse("2.5"))};
  const TypedValue number{Type::float64, Value::float64(2.5)};
  CHECK(has_gap(decimal, "3.10"));
  CHECK(has_gap(decimal, "3"));
  CHECK(has_gap(number, "3.10"));
  CHECK(!has_gap(decimal, "3.1"));
  CHECK(!has_gap(number, "3.1"));
  CHECK(!has_gap({Type::string, Value::string("2.50")}, "3.10"));
}

TEST_CASE("an update without its row holds up the commit while the source sends older changes") {
  World world{.random = Random(1)};
  world.events.logs["t"].resize(partition_count);
  const Config config = copy_config({{"iceberg.control.commit.interval-ms", "1"}});
  Runner runner(world, config, {{"t", 0}});
  const auto send = [&](std::int64_t id, const char* text) {
    const Schema row = Schema::structure({{"id", Type::int64}, {"text", Type::string}}).with_name("t.Value");
    world.events.append("t", {.key = origins::test_event("a", 'c', id, 0, 0).key,
                              .value = {row, Value::structure({Value::int64(id), Value::string(text)})}});
    runner.put(1);
  };
  send(0, cdc::default_placeholder);
  for (int count = 0; count < 500; ++count) send(partition_count, "other");
  runner.flush();
  CHECK(world.committed[0] == 0);
  send(0, "whole");
  runner.put(0);
  runner.flush();
  CHECK(world.committed[0] == 502);
}

TEST_CASE("an update without its row is settled by a later truncate event, whichever task reads that") {
  for (const kafka::Partitions& own : {kafka::Partitions{{"t", 1}}, kafka::Partitions{{"t", 0}, {"t", 1}}}) {
    World world{.random = Random(1)};
    world.events.logs["t"].resize(partition_count);
    const Config config = copy_config({{"iceberg.control.commit.interval-ms", "1"}});
    Runner runner(world, config, own);
    const auto send = [&](std::int64_t id, const char* text) {
      const Schema row = Schema::structure({{"id", Type::int64}, {"text", Type::string}}).with_name("t.Value");
      Record record{.key = origins::test_event("a", 'c', id, 0, 0).key,
                    .value = {row, Value::structure({Value::int64(id), Value::string(text)})}};
      record.headers.push_back({std::string(source_block_header),
                                cdc::member_named(origins::test_event("a", 'c', id, 0, 0).value, "source")});
      world.events.append("t", std::move(record));
    };
    send(1, cdc::default_placeholder);
    world.events.append("t", origins::test_event("a", 't', 0, 0, 0));
    send(1 + partition_count, "whole");
    for (int count = 0; count < 200; ++count) runner.put(10);
    runner.flush();
    CHECK(world.committed[1] == 2);
  }
}

TEST_CASE("a field may change between a boolean and the numbers 0 and 1") {
  const auto row_of = [](const Value& value) {
    return TypedValue{Schema::structure({{"flag", value.type()}}), Value::structure({value})};
  };
  const TypedValue truth = row_of(Value::boolean(true)), one = row_of(Value::int32(1));
  const RowConverter booleans(columns_for(truth, {}), {}), numbers(columns_for(one, {}), {});
  CHECK(booleans.convert(one).value() == truth.value);
  CHECK(numbers.convert(truth).value() == one.value);
  CHECK(booleans.convert(row_of(Value::int32(2))).error().is_general);
}

TEST_CASE("a delete file has no bounds for a UUID, even for a single one") {
  TableMetadata table = sample_table();
  table.schema.root.children[0].kind = Kind::uuid;
  const KeyColumns key = KeyColumns::create(table.schema.root, identifier_names(table.schema), {}).value();
  const PartitionSpec unpartitioned{.id = 1};
  const auto has_bounds = [](const FileLayout& layout) {
    const std::string id(16, 'a');
    serde::parquet::FileMetrics metrics{.rows = 1};
    metrics.columns.push_back({.column = &layout.parquet_schema->columns().front(), .lower = id, .upper = id});
    const DataFile file = layout.describe("f", Value(), std::move(metrics));
    return file.columns.at(0).lower.has_value() || file.columns.at(0).upper.has_value();
  };
  CHECK(has_bounds(FileLayout::create(table, {}, 1 << 20).value()));
  CHECK(!has_bounds(FileLayout::create(table, {}, 1 << 20, &key, &unpartitioned).value()));
}

TEST_CASE("a large commit deletes only stored keys, unless another commit comes first") {
  const Config config = config_of({{"iceberg.tables.dynamic-enabled", "true"},
                                   {"iceberg.tables.cdc-field", "op"},
                                   {"iceberg.tables.default-id-columns", "id"}});
  World world{.random = Random(1)};
  KeyedSource source{world};
  Runner runner(world, config, {{"t", 0}});
  const auto load = [&](std::int64_t first) {
    for (std::int64_t index = first; index < first + 1000; ++index) source.change(partition_count * index);
    runner.put(1000);
    runner.commit();
  };
  const auto deletes = [&] {
    return TableMetadata::parse(world.tables["db.a"]).value().head("main")->summary.at("added-equality-deletes");
  };
  load(0);
  load(990);
  CHECK(deletes() == "10");
  world.on_write = [&] { world.maintain(world.tables["db.a"], World::Maintenance::compaction); };
  load(1980);
  CHECK(deletes() == "1000");
  CHECK(source.copied_rows() == source.rows);
}

TEST_CASE("rows that are sent again and again leave no more than twice their number, whatever fails") {
  World world{.random = Random(1), .failure_ppm = 20'000};
  world.events.logs["t"].resize(partition_count);
  const Config config = copy_config();
  Runner runner(world, config, {{"t", 0}});
  std::map<std::int64_t, std::int64_t> rows;
  for (std::int64_t round = 0; round < 4; ++round) {
    // The first row is not sent again after the last round but one.
    for (std::int64_t id = round < 3 ? 0 : partition_count; id < 2000 * std::int64_t{partition_count};
         id += partition_count)
      world.events.append("t", origins::test_event("a", 'r', id, rows[id] = round, 0));
    while (world.committed[0] < std::ssize(world.events.logs["t"][0].records)) {
      runner.put(1000);
      runner.commit();
      runner.flush();
    }
  }
  world.failure_ppm = 0;
  CHECK(numbers_by_id(world) == rows);
  const TableMetadata table = TableMetadata::parse(world.tables["db.a"]).value();
  CHECK(positive_property(table.head("main")->summary, "total-records", 0) <= 4000);
  CHECK(positive_property(table.head("main")->summary, "total-equality-deletes", 0) <= 4000);
}

TEST_CASE("a table that is restored while no task runs gets its records again") {
  World world{.random = Random(1)};
  const Config config = config_of({{"iceberg.tables.dynamic-enabled", "true"}});
  const auto run = [&](int rounds) {
    Runner runner(world, config, {{"t", 0}});
    for (int round = 0; round < rounds; ++round) {
      runner.put(10);
      runner.commit();
      runner.flush();
    }
  };
  for (const char* name : table_names) world.produce(0, name);
  run(1);
  const Json backup = world.tables["db.a"];
  for (const char* name : table_names) world.produce(0, name);
  run(1);
  world.tables["db.a"] = backup;
  SUBCASE("without a new record") {}
  SUBCASE("before a new record") { world.produce(0, "db.a"); }
  SUBCASE("after a task that stored its marks, but no offsets") {
    run(1);
    world.committed[0] = 4;
  }
  run(2);
  for (const char* name : table_names) CHECK(world.rows(name) == world.expected[name]);
}

TEST_CASE("a commit that only the numbers of rows confirm is a warning") {
  World world{.random = Random(1)};
  const Config config = config_of({{"iceberg.tables.dynamic-enabled", "true"}});
  const auto append = [&](const char* connector) {
    world.produce(0, "db.a");
    Runner runner(world, config, {{"t", 0}}, connector);
    runner.put(10);
    runner.commit();
    runner.flush();
  };
  append("c");
  append("c");
  bool is_rolled_back = false;
  SUBCASE("with its files") {}
  SUBCASE("after a rollback") { is_rolled_back = true; }
  if (is_rolled_back) world.maintain(world.tables["db.a"], World::Maintenance::rollback);
  append("other");
  world.maintain(world.tables["db.a"], World::Maintenance::expiry);
  append("c");
  CHECK(world.warning.contains("cannot confirm") == is_rolled_back);
}

TEST_CASE("a partition that feeds more tables than it has marks for is a warning") {
  World world{.random = Random(1)};
  const Config config = config_of({{"iceberg.tables.dynamic-enabled", "true"}});
  Runner runner(world, config, {{"t", 0}});
  const auto append = [&](std::size_t first, std::size_t end) {
    for (std::size_t index = first; index < end; ++index) world.produce(0, ("db.t" + std::to_string(index)).c_str());
    runner.put(end - first);
    runner.commit();
  };
  append(0, max_tables - 1);
  CHECK(world.warning.empty());
  append(max_tables - 1, max_tables + 1);
  CHECK(world.warning.contains("catalog is restored from a backup"));
}

TEST_CASE("the marks of a partition keep the tables with the highest offsets") {
  Marks marks;
  for (std::int64_t next = 0; std::cmp_less_equal(next, max_tables); ++next)
    marks.raise("db.t" + std::to_string(next), {"uuid", "key", next});
  const Marks parsed = Marks::parse(marks.text()).value();
  CHECK(parsed.tables.size() == max_tables);
  CHECK(!parsed.tables.contains("db.t0"));
  for (const char* text : {"", "[]", R"({"db.t":1})", R"({"t":["uuid","key",1]})"}) CHECK(!Marks::parse(text));
}

TEST_CASE("more partitions than fit in memory become more files of one commit") {
  World world{.random = Random(1)};
  const Config config = config_of({{"iceberg.tables.dynamic-enabled", "true"},
                                   {"highwater.iceberg.buffer.bytes", "1048576"},
                                   {"highwater.iceberg.unknown.fields", "ignore"},
                                   {"iceberg.tables.evolve-schema-enabled", "false"}});
  Runner runner(world, config, {{"t", 0}});
  for (int count = 0; count < 1500; ++count) world.produce(0, "db.a");
  runner.put(1500);
  CHECK(world.files.size() > 500);
  runner.flush();
  CHECK(world.committed[0] == 0);
  SUBCASE("which a commit publishes") {
    runner.commit();
    CHECK(world.rows("db.a") == world.expected["db.a"]);
    CHECK(world.tables["db.a"]["snapshots"].size() == 1);
  }
  SUBCASE("which a failed task removes") {
    runner.replace_task();
    CHECK(world.files.empty());
  }
}

TEST_CASE("open files are written again if their table can no longer read them") {
  World world{.random = Random(1)};
  const Config config = config_of({{"iceberg.tables.dynamic-enabled", "true"}});
  Runner runner(world, config, {{"t", 0}});
  world.produce(0, "db.a");
  runner.put(1);
  Json& table = world.tables["db.a"];
  const auto replace = [&](std::string_view from, std::string_view to) {
    std::string text = table.dump();
    table = Json::parse(text.replace(text.find(from), from.size(), to)).value();
  };
  SUBCASE("a column has another type") { replace(R"("string")", R"("binary")"); }
  SUBCASE("the partition spec is removed") {
    replace(R"("spec-id":0)", R"("spec-id":1)");
    table.set("default-spec-id", 1);
  }
  runner.commit();
  CHECK(table["snapshots"].size() == 0);
  CHECK(world.files.empty());
}

TEST_CASE("manifests that were copied to another location are not merged") {
  World world{.random = Random(1)};
  const Config config = config_of({{"iceberg.tables.dynamic-enabled", "true"}});
  Runner runner(world, config, {{"t", 0}});
  for (int commit = 0; commit < 4; ++commit) {
    if (commit == 3) world.tables["db.a"].set("location", "moved");
    world.produce(0, "db.a");
    runner.put(1);
    runner.commit();
  }
  CHECK(world.manifests("db.a").size() == 4);
}

}  // namespace
}  // namespace highwater::connect::iceberg::test_cluster
