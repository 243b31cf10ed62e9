// Tasks that share a table in memory, under seeded restarts and rebalances.
#include "connect/connectors/origins/removals.h"

#include <doctest/doctest.h>

#include <list>
#include <set>

#include "common/foundation/base/try.h"
#include "connect/connectors/origins/test_topics.h"

namespace highwater::connect::origins {
namespace {

char operation_of(const Record& record) { return record.value.value[3].as_string()[0]; }
std::int64_t id_of(const Record& record) { return record.key.value[0].as_int(); }

struct Copy {
  struct Row {
    std::int64_t n = 0;
    std::string owner;  // empty if it is not listed
  };
  std::map<std::int64_t, Row> rows;
  TableOrigins origins;
  bool is_referenced = false;

  void write(const Record& record) {
    const Origin origin = origin_of(record);
    if (operation_of(record) == 'd') {
      rows.erase(id_of(record));
      return;
    }
    origins = origins.with(origin.name, rows.empty() ? Content::empty : Content::rows);
    if (origins.is_shared) origins.list = "list";
    rows[id_of(record)] = {record.value.value[1][1].as_int(), origins.is_shared ? origin.name : ""};
  }

  std::map<std::int64_t, std::int64_t> numbers() const {
    std::map<std::int64_t, std::int64_t> found;
    for (const auto& [id, row] : rows) found[id] = row.n;
    return found;
  }
};

class CopyTarget final : public RemovalTarget {
 public:
  explicit CopyTarget(Copy& copy) : copy_(copy) {}

  TaskResult<Facts> inspect() override {
    marks_.clear();
    seen_ = copy_.origins;
    return Facts{.origins = seen_, .has_rows = !copy_.rows.empty()};
  }
  TaskResult<bool> remove_all(const Scope& /*scope*/) override {
    if (copy_.origins != seen_ || copy_.is_referenced) return false;
    copy_.rows.clear();
    return true;
  }
  TaskResult<> mark(std::span<const MarkedRow> rows) override {
    for (const auto& [record, mark] : rows) marks_[id_of(*record)] |= mark;
    return {};
  }
  TaskResult<Outcome> remove(const Scope& scope, const std::function<TaskResult<>()>& catch_up) override {
    if (copy_.origins != seen_) return Outcome{Outcome::Kind::again};
    if (copy_.is_referenced) return Outcome{.kind = Outcome::Kind::refused, .reason = "a foreign key"};
    HW_TRY(catch_up());
    Outcome outcome;
    std::erase_if(copy_.rows, [&](const auto& entry) {
      const std::string& owner = entry.second.owner;
      const Whose listed = owner.empty() ? Whose::unknown : owner == scope.origin ? Whose::own : Whose::other;
      const Fate fate = fate_of(listed, scope.rest, marks_[entry.first]);
      outcome.doubtful += fate == Fate::doubtful ? 1 : 0;
      return fate == Fate::removed;
    });
    return outcome;
  }

 private:
  Copy& copy_;
  TableOrigins seen_;
  std::map<std::int64_t, unsigned> marks_;
};

struct Scene : TestCluster {
  Copy copy;
  std::int64_t now_ms = 0;
  std::int64_t ms_per_reading = 0;  // of the clock, so that work is interrupted
};

class CopyTask final : public TestContext, private RemovalTargets {
 public:
  CopyTask(Scene& scene, const kafka::Partitions& partitions) : TestContext(scene), scene_(scene) {
    for (const kafka::Partition& partition : partitions) next_[partition] = scene.committed[partition];
  }

  // Up to one record of each partition. Returns whether work remains.
  bool step() {
    scene_.now_ms += 500;
    bool has_work = !removals.empty();
    for (auto& [partition, next] : next_) {
      const std::vector<Record>& log =
          scene_.topics.logs[partition.topic][static_cast<std::size_t>(partition.index)].records;
      if (!removals.run()) return true;
      if (next == std::ssize(log)) continue;
      const Record& record = log[static_cast<std::size_t>(next++)];
      if (operation_of(record) != 't') scene_.copy.write(record);
      if (operation_of(record) == 't' && header_text(record, reread_begin_header).empty())
        REQUIRE(removals.add_truncate(record, "copy", Removals::Timing::next, ""));
      removals.add_reread_end(record);
      has_work = true;
    }
    return has_work;
  }

  void commit() {
    kafka::Offsets offsets = next_;
    removals.hold_back(offsets);
    for (const auto& [partition, offset] : offsets) scene_.committed[partition] = offset;
  }

  void finish() {
    for (int round = 0; step(); commit()) REQUIRE(++round < 10'000);
  }

  Removals removals{*this, *this, [this] { return scene_.now_ms += scene_.ms_per_reading; }};

 private:
  std::vector<std::string> tables_of(const Record& /*truncate*/) override { return {"copy"}; }
  Effect effect_of(const Record& record, const std::string& /*table*/) override {
    return operation_of(record) == 't' ? Effect::truncate : operation_of(record) == 'd' ? Effect::none : Effect::row;
  }
  std::unique_ptr<RemovalTarget> open_target(const std::string& /*table*/, const Record& /*truncate*/,
                                             std::span<const std::int64_t> /*boundary*/) override {
    return std::make_unique<CopyTarget>(scene_.copy);
  }

  Scene& scene_;
  kafka::Offsets next_;
};

void copy_all(Scene& scene) { CopyTask(scene, scene.partitions()).finish(); }

TEST_CASE("a copy ends equal, with any origins, topics, partitions and restarts") {
  for (std::uint64_t seed = 0; seed < 120; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Scene scene;
    scene.ms_per_reading = 300;
    const bool has_one_topic = seed % 2 == 0;
    for (const char* topic : {"p.db.t0", "p.db.t1", "p.db.t2"}) scene.topics.logs[topic].resize(1 + (seed % 3));
    TestShards source(random, seed % 5 == 0 ? 1 : 3, [&](const std::string& table, Record record) {
      scene.topics.append("p.db." + (has_one_topic ? "t0" : table), std::move(record));
    });
    std::list<CopyTask> tasks;
    for (int step = 0; step < 400; ++step) {
      if (step == 0 || random.below(40) == 0) {
        kafka::Partitions shares[2];
        for (const kafka::Partition& partition : scene.partitions()) shares[random.below(2)].insert(partition);
        tasks.clear();
        for (const kafka::Partitions& share : shares) tasks.emplace_back(scene, share);
      }
      CopyTask& task = random.below(4) == 0 ? tasks.front() : tasks.back();
      if (random.below(2) == 0) source.step();
      task.step();
      if (random.below(10) == 0) task.commit();
    }
    source.end_rereads();
    for (int round = 0; int{tasks.front().step()} + int{tasks.back().step()} > 0; ++round) {
      REQUIRE(round < 10'000);
      for (CopyTask& task : tasks) task.commit();
    }
    REQUIRE(scene.copy.numbers() == source.rows);
    CHECK(scene.gaps.empty());
  }
}

struct OneTopic : Scene {
  OneTopic() { topics.logs["t"].resize(1); }

  void send(const char* table, char operation, std::int64_t id, std::string_view header = {}) {
    Record record = test_event(table, operation, id, 0, 0);
    if (!header.empty()) add_test_header(record, header, "r1");
    topics.append("t", std::move(record));
  }
  std::set<std::int64_t> copied_ids() {
    copy_all(*this);
    std::set<std::int64_t> ids;
    for (const auto& [id, row] : copy.rows) ids.insert(id);
    return ids;
  }
  // As a release that knew no origins has left the copy.
  void forget_origins() {
    copy_all(*this);
    copy.origins = {};
    for (auto& [id, row] : copy.rows) row.owner.clear();
  }
};
using Ids = std::set<std::int64_t>;

TEST_CASE("a re-read removes no row before it ends") {
  OneTopic scene;
  for (const std::int64_t id : {1, 2, 3}) scene.send("a", 'c', id);
  scene.send("a", 't', 0, reread_begin_header);
  for (std::int64_t count = 0; count < 2500; ++count) scene.send("a", 'r', 1);
  CHECK(scene.copied_ids() == Ids{1, 2, 3});
  scene.send("a", 'r', 3, reread_end_header);
  SUBCASE("and then those that it has not sent") { CHECK(scene.copied_ids() == Ids{1, 3}); }
  SUBCASE("and none if the topic has lost its begin") {
    scene.topics.logs["t"][0].start = 4;
    CHECK(scene.copied_ids() == Ids{1, 2, 3});
    CHECK(scene.gaps.size() == 1);
  }
}

TEST_CASE("the topic tells the origins of a copy that does not know them") {
  OneTopic scene;
  scene.send("a", 'c', 1);
  scene.send("a", 'c', 2);
  SUBCASE("the origin after which it is named has all rows") {
    scene.forget_origins();
    scene.topics.logs["t"][0].start = 2;
    scene.send("copy", 't', 0);
    CHECK(scene.copied_ids().empty());
  }
  SUBCASE("another may be a shard, whose neighbours are idle") {
    scene.forget_origins();
    scene.topics.logs["t"][0].start = 2;
    scene.send("copy_2", 't', 0);
    CHECK(scene.copied_ids() == Ids{1, 2});
    CHECK(scene.gaps.size() == 1);
  }
  SUBCASE("an origin without rows removes none") {
    scene.forget_origins();
    scene.send("b", 't', 0);
    CHECK(scene.copied_ids() == Ids{1, 2});
    CHECK(scene.gaps.empty());
  }
  SUBCASE("a row that the topic has lost stays, and is reported") {
    scene.send("b", 'c', 3);
    scene.forget_origins();
    scene.topics.logs["t"][0].start = 1;
    scene.send("a", 't', 0);
    CHECK(scene.copied_ids() == Ids{1, 3});
    CHECK(scene.gaps.at(0).reason.contains("the sink cannot determine which source table 1 of the rows came from"));
  }
}

TEST_CASE("a refused removal holds the offsets, and later keeps the rows that have followed") {
  OneTopic scene;
  scene.send("a", 'c', 1);
  scene.send("a", 't', 0);
  scene.send("a", 'c', 2);
  scene.copy.is_referenced = true;
  CopyTask task(scene, scene.partitions());
  for (int round = 0; round < 5; ++round) task.step();
  task.commit();
  CHECK(task.removals.obstacle().contains("a foreign key"));
  CHECK(scene.committed[{"t", 0}] == 1);
  scene.copy.is_referenced = false;
  task.finish();
  CHECK(scene.copy.numbers() == std::map<std::int64_t, std::int64_t>{{2, 0}});
}

TEST_CASE("a backlog of truncate events is not read once for each") {
  OneTopic scene;
  scene.send("b", 'c', 0);
  for (std::int64_t count = 0; count < 2000; ++count) scene.send("a", count % 20 == 0 ? 't' : 'c', count);
  CHECK(scene.copied_ids().size() == 20);
  CHECK(scene.topics.decoded < 2 * 2000);
}

TEST_CASE("a truncate event among several partitions needs their ends in this topic") {
  Scene scene;
  scene.topics.logs["t"].resize(2);
  scene.topics.append("t", test_event("a", 't', 0, 0, 0));
  Record event = scene.topics.logs["t"][0].records[0];
  CopyTask task(scene, scene.partitions());
  CHECK(!task.removals.add_truncate(event, "copy", Removals::Timing::now, ""));
  event.headers[0].value.value = Value::string("topic:mirrored 0 0");
  CHECK(!task.removals.add_truncate(event, "copy", Removals::Timing::next, ""));
  event.headers.clear();
  CHECK(
      task.removals.add_truncate(event, "copy", Removals::Timing::next, "").error().text.contains("has 2 partitions"));
}

TEST_CASE("a tombstone has the origin of its delete, also with adjusted names") {
  const auto tombstone = [](const char* name) {
    return origin_of(
        {.key = {Schema::structure({{"id", Type::int64}}).with_name(name), Value::structure({Value::int64(1)})}});
  };
  const std::string dashed = origin_of(test_event("my-t é", 'd', 1, 0, 0)).name;
  CHECK(dashed == "p.db.my-t%20%c3%a9");
  CHECK(may_delete(tombstone("p.db.my_t__.Key"), dashed));
  CHECK(may_delete(tombstone("p.db.t_1.Key"), "p.db.t_1"));
  CHECK(!may_delete(tombstone("p.db.t_1.Key"), "p.db.t1"));
  CHECK(may_delete(tombstone("other"), "p.db.t1"));
}

TEST_CASE("the names of a copy and of its origin") {
  CHECK(is_named_after(R"("reports"."Order_items_copy")", "p.db.order_items"));
  CHECK(!is_named_after("`museums`", "p.db.eu"));
  CHECK(is_shard_of(R"("p_db_orders")", "p.db.orders_07"));
  CHECK(!is_shard_of("db.orders_07", "p.db.orders_07"));
  CHECK(!is_shard_of("db.sales", "p.db.orders_07"));
}

TEST_CASE("a delete does not remove a row that its origin has taken in doubt") {
  const TableOrigins table{.first = "eu.db.b", .first_has_rest = true, .is_shared = true, .since_us = 100'000'000};
  CHECK(TableOrigins::parse(table.text()) == table);
  Origin early{.name = "eu.db.a", .prefix_bytes = 3, .sent_us = 90'000'000};
  early.displaced = displaced_after(early, {.displaced = table.rival_of_rest(early)}, table);
  CHECK(deletion_of(early, early, table) == Deletion::keeps_for_rival);
  CHECK(deletion_of(early, early, {.first = "eu.db.b"}) == Deletion::removes);
}

TEST_CASE("a delete is in doubt for as long as another origin may have the row") {
  const TableOrigins table{.first = "eu.db.b", .first_has_rest = true, .is_shared = true, .since_us = 1};
  const TableOrigins adopted{.first = "us.db.a", .is_shared = true};
  Origin late{.name = "us.db.a", .prefix_bytes = 3, .changed_us = 1LL << 50, .sent_us = 1LL << 50};
  for (const TableOrigins& known : {table, adopted}) {
    const Origin unlisted{.displaced = known.rival_of_rest(late)};
    CHECK(deletion_of(late, unlisted, known) == Deletion::removes_in_doubt);
    Origin owner = late;
    owner.displaced = displaced_after(late, unlisted, known);
    CHECK(deletion_of(late, owner, known) == Deletion::removes_in_doubt);
    Origin repaired = late;
    repaired.is_repair = true;
    CHECK(displaced_after(repaired, owner, known).empty());
    CHECK(known.rival_of_rest(repaired).empty());
  }
  const Origin first{.name = "eu.db.b", .prefix_bytes = 3};
  CHECK(table.rival_of_rest(first).empty());
  CHECK(deletion_of(first, late, table) == Deletion::keeps_in_doubt);
  CHECK(displaced_after(first, late, table) == "~eu.db.b");
  late.displaced = displaced_after(late, first, table);
  CHECK(deletion_of(first, late, table) == Deletion::keeps);
  CHECK(displaced_after({.name = "us.db.c", .prefix_bytes = 3, .sent_us = 1LL << 51}, late, table) == any_origin);
}

TEST_CASE("a delete among adopted rows is a gap if anything suggests another origin") {
  const auto has_gap = [](const char* copy, const char* topic, const char* other_topic, TableGaps::Topics topics) {
    Scene scene;
    for (const char* name : {topic, other_topic}) scene.topics.logs[name].resize(1);
    CopyTask task(scene, {});
    REQUIRE(task.removals.gaps().check_adopted(copy, topic, origin_of(test_event("orders", 'd', 1, 0, 0)), topics));
    return !scene.gaps.empty();
  };
  using enum TableGaps::Topics;
  CHECK(!has_gap("orders_copy", "p.db.orders", "p.db.items", unknown));
  CHECK(has_gap("orders_copy", "p.db.orders", "p.db.items", all));
  CHECK(has_gap("sales", "p.db.orders", "p.db.items", unknown));
  CHECK(has_gap("orders", "orders", "p.db.items", unknown));
  CHECK(has_gap("orders", "p.db.orders", "q.db.orders", unknown));
  CHECK(has_gap("orders", "p.db.orders", "p.db.orders_old", unknown));
}

TEST_CASE("a truncate event under a new topic.prefix leaves a gap for the former one's rows") {
  OneTopic scene;
  scene.copy = {.rows = {{1, {}}}, .origins = {.first = "former.db.a", .first_has_rest = true}};
  scene.send("a", 't', 0);
  CHECK(scene.copied_ids() == Ids{1});
  CHECK(scene.gaps.size() == 1);
}

TEST_CASE("an older change of another origin does not replace a row") {
  const Origin owner{.name = "eu.db.b", .changed_us = 60'000'000, .sent_us = 10};
  CHECK(!may_write({.name = "eu.db.a", .prefix_bytes = 3, .changed_us = 60'000'000, .sent_us = 9}, owner));
  CHECK(may_write({.name = "eu.db.a", .prefix_bytes = 3, .sent_us = 10}, owner));
  CHECK(may_write({.name = "eu.db.b", .prefix_bytes = 3}, owner));
  CHECK(may_write({.name = "us.db.b", .prefix_bytes = 3, .changed_us = 59'000'000}, owner));
  CHECK(!may_write({.name = "us.db.b", .prefix_bytes = 3, .is_update = true, .changed_us = 61'000'000}, owner));
  CHECK(may_write({.name = "us.db.b", .prefix_bytes = 3, .is_update = true, .changed_us = 70'000'000}, owner));
  CHECK(!may_write({.name = "us.db.b", .prefix_bytes = 3, .changed_us = 50'000'000, .sent_us = 11}, owner));
}

}  // namespace
}  // namespace highwater::connect::origins
