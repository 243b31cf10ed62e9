// Values that pass through a query, and updates that it skips, must not change its result.
#include <doctest/doctest.h>
#include <fmt/core.h>
#include <highwater/streams/local_executor.h>

#include <deque>
#include <list>
#include <map>
#include <ostream>
#include <random>

#include "sql/engine/engine.h"
#include "sql/execution/pass_through.h"
#include "sql/execution/topology.h"
#include "sql/syntax/parser.h"
#include "streams/operators/task.h"

namespace highwater::sql {
namespace {

class KnownTopics final : public Environment {
 public:
  SqlResult<std::optional<TopicSettings>> describe_topic(const std::string& name) override {
    return topics_.contains(name) ? std::optional(topics_.at(name)) : std::nullopt;
  }
  SqlResult<void> create_topic(const std::string& name, const TopicSettings& settings) override {
    topics_[name] = settings;
    return {};
  }
  RegistryPtr registry() override { return nullptr; }

 private:
  std::map<std::string, TopicSettings> topics_;
};

// Runs the query that writes O, with one partition, from the topic s.
class QueryTasks final : public streams::TaskHost {
 public:
  QueryTasks(const std::string& source, const std::string& statement, bool skips_versions = false) {
    for (const std::string& text : {source, statement}) {
      const auto command = engine_.prepare(parse_statement({text}).value(), {}, cluster_);
      REQUIRE_MESSAGE(command, command.error().text);
      REQUIRE(engine_.apply(*command));
    }
    const PersistentQuery& query = *engine_.query_of("O");
    passes_through = find_pass_through(*query.plan, *query.target).has_value();
    const auto topology =
        persistent_topology(*query.plan, *query.target, {.log = [this](const ProcessingError&) { ++logged; }});
    REQUIRE(topology);
    plan_ = streams::Plan::create(topology->graph.body()).value();
    for (const auto& [index, part] : plan_.subtopologies) {
      const streams::TaskOptions options{.subtopology = index,
                                         .combines_updates = true,
                                         .on_error = topology->on_error,
                                         .skips_versions = skips_versions};
      tasks_.emplace_back(plan_, options, *this).start();
    }
  }

  void pipe(const streams::OutputRecord& record) {
    queue_.emplace_back("s", record);
    deliver();
  }

  void flush() {
    for (streams::Task& task : tasks_) {
      task.flush();
      deliver();
    }
  }

  std::map<std::string, std::string> table() const {
    std::map<std::string, std::string> rows;
    for (const streams::OutputRecord& record : written) {
      rows.erase(record.key.value());
      if (record.value) rows[*record.key] = fmt::format("{} at {}", *record.value, record.timestamp);
    }
    return rows;
  }

  bool passes_through = false;
  int logged = 0;
  std::vector<streams::OutputRecord> written;

 private:
  streams::Result<void> send(std::size_t topic, kafka::Record& record, streams::NullableBytes) override {
    streams::OutputRecord copy{std::optional<std::string>(record.key), std::optional<std::string>(record.value),
                               record.timestamp.value_or(0)};
    for (const kafka::Header& header : record.headers) copy.headers.emplace_back(header.key, header.value);
    if (const streams::TopicSpec& spec = plan_.graph.topics[topic]; spec.is_internal) {
      queue_.emplace_back(spec.name, copy);
    } else {
      written.push_back(copy);
    }
    return {};
  }
  streams::Result<bool> read_global(std::size_t, std::string_view, std::string&) override { return false; }
  std::int64_t wall_clock() override { return 0; }

  void deliver() {
    for (; !queue_.empty(); queue_.pop_front()) {
      const auto& [topic, record] = queue_.front();
      std::vector<kafka::Header> headers;
      for (const auto& [name, value] : record.headers) headers.push_back({name, value});
      kafka::Received received{.topic = topic, .timestamp = record.timestamp, .key = record.key, .value = record.value};
      received.headers = headers;
      received.offset = next_offset_++;
      for (streams::Task& task : tasks_) {
        for (std::size_t input = 0; input < task.subtopology().inputs.size(); ++input) {
          if (plan_.graph.topics[task.subtopology().inputs[input]].name != topic) continue;
          task.prepare(input, received);
          task.process(input);
          REQUIRE_FALSE(task.error().has_value());
        }
      }
    }
  }

  KnownTopics cluster_;
  Engine engine_;
  std::int64_t next_offset_ = 0;
  streams::Plan plan_;
  std::list<streams::Task> tasks_;
  std::deque<std::pair<std::string, streams::OutputRecord>> queue_;
};

const std::string json_stream =
    "CREATE STREAM s (b BYTES, t STRING, n INT, d DOUBLE) WITH (kafka_topic='s', format='JSON', partitions=1);";

TEST_CASE("A value passes through only if it is in the form that the query would write") {
  const std::string usual = R"({"B":"AA==","T":"é","N":1,"D":0.5})";
  for (const std::string clauses : {"WHERE n > 0", "WHERE n > 0 PARTITION BY LEN(t)"}) {
    QueryTasks query(json_stream, fmt::format("CREATE STREAM o AS SELECT * FROM s {};", clauses));
    CHECK(query.passes_through);
    for (const std::string& value : std::vector<std::string>{
             usual, R"({"B":"AA==","T":"é","N":1,"D":0.5,"X":1})", usual, R"({"B":"AA==","t":"é","N":1,"D":0.5})",
             R"({"B":"AA==","T":"\u00e9","N":1,"D":0.5})", R"({"B":"AA==","T":"é","N":"1","D":0.5})",
             R"({"B":"AA==","T":"é","N":1,"D":5e-1})", R"({"T":"é","B":"AA==","N":1,"D":0.5})", usual + "\n",
             std::string("\0\0\0\0\7", 5) + usual}) {
      CAPTURE(value);
      query.pipe({.value = value, .headers = {{"__value_schema_id", "x"}, {"h", "y"}}});
      REQUIRE(query.written.size() == 1);
      CHECK(query.written[0].value == usual);
      CHECK(query.written[0].key == (clauses.contains("PARTITION") ? std::optional<std::string>("1") : std::nullopt));
      CHECK(query.written[0].headers.size() == 1);
      query.written.clear();
    }
    CHECK(query.logged == 0);
    query.pipe({.value = R"({"B":"AA==","T":"é","N":0,"D":0.5})"});
    query.pipe({.value = R"({"B":"AA==","T":"é","N":1,"D":"x"})"});
    query.pipe({.value = R"({"B":"?","T":"é","N":0,"D":0.5})"});
    CHECK(query.written.empty());
    CHECK(query.logged == 2);
  }
}

TEST_CASE("A query that changes its values passes none through") {
  for (const std::string select :
       {"AS SELECT b, t, n FROM s", "AS SELECT b, t, n + 1 AS n, d FROM s", "AS SELECT b, t AS u, n, d FROM s",
        "AS SELECT * FROM s PARTITION BY n", "WITH (value_format='DELIMITED') AS SELECT * FROM s"}) {
    CAPTURE(select);
    CHECK_FALSE(QueryTasks(json_stream, "CREATE STREAM o " + select + ";").passes_through);
  }
}

TEST_CASE("The timestamp column of a value that passes through is read") {
  QueryTasks query(
      "CREATE STREAM s (a BIGINT, b BIGINT, t STRING) WITH (kafka_topic='s', format='JSON', partitions=1);",
      "CREATE STREAM o WITH (timestamp='a') AS SELECT * FROM s;");
  CHECK(query.passes_through);
  query.pipe({.value = R"({"A":5,"B":6,"T":"x"})"});
  REQUIRE(query.written.size() == 1);
  CHECK(query.written[0].timestamp == 5);
  CHECK(query.written[0].value == R"({"A":5,"B":6,"T":"x"})");
}

const std::string delimited_stream =
    "CREATE STREAM s (g INT, v INT) WITH (kafka_topic='s', format='DELIMITED', partitions=1);";

TEST_CASE("With skips.versions, a result has one update per key and commit, and the same rows") {
  for (const std::string select :
       {"SELECT g, COUNT(DISTINCT v) AS n, COUNT(*) FILTER (WHERE v >= 0) AS c FROM s GROUP BY g",
        "SELECT g, COUNT(*) FILTER (WHERE v >= 0) AS c FROM s GROUP BY g HAVING SUM(v) % 3 = 0",
        "SELECT g, v, r FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY g ORDER BY v DESC) AS r FROM s) x WHERE r <= "
        "3"}) {
    CAPTURE(select);
    QueryTasks every(delimited_stream, "CREATE TABLE o AS " + select + ";");
    QueryTasks skipping(delimited_stream, "CREATE TABLE o AS " + select + ";", true);
    std::mt19937 random(1);
    for (std::int64_t time = 0; time < 1'000;) {
      const std::size_t before = skipping.written.size();
      for (const std::int64_t end = time + 50; time < end; ++time) {
        const streams::OutputRecord record{
            .value = fmt::format("{},{}", random() % 4, time + static_cast<int>(random() % 40)), .timestamp = time};
        every.pipe(record);
        skipping.pipe(record);
      }
      every.flush();
      skipping.flush();
      REQUIRE(skipping.table() == every.table());
      REQUIRE(skipping.written.size() - before <= 4 * 3);
    }
    CHECK(every.written.size() > 2 * skipping.written.size());
  }
}

TEST_CASE("With skips.versions, a row that returns to its old value is written again") {
  // A run that crashed may have written the value in between.
  for (const std::string having : {"", " HAVING SUM(v) > 1"}) {
    QueryTasks query(delimited_stream,
                     "CREATE TABLE o AS SELECT g, SUM(v) AS n FROM (SELECT * FROM s) GROUP BY g" + having + ";", true);
    query.pipe({.value = "1,1", .timestamp = 1});
    query.flush();
    query.written.clear();
    query.pipe({.value = "1,5", .timestamp = 2});
    query.pipe({.value = "1,-5", .timestamp = 3});
    query.flush();
    REQUIRE(query.written.size() == 1);
    CHECK(query.written[0].value == (having.empty() ? std::optional<std::string>("1") : std::nullopt));
  }
}

}  // namespace
}  // namespace highwater::sql
