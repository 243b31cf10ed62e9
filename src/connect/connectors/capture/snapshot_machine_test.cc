// What the seeded histories do not reach: stored offsets of other origins, the limits, and the times of retries.
#include <doctest/doctest.h>

#include "connect/connectors/capture/test_source.h"

namespace highwater::connect::capture::test_capture {
namespace {

// A quiet database with one row in each table.
struct QuietSite {
  explicit QuietSite(Dialect dialect, Properties settings = {{"highwater.copy", "true"}})
      : connector(std::move(settings)), site(dialect, connector, random, now_ms) {
    site.is_busy = false;
    for (const std::string& table : model_tables)
      site.database.commit_alone({{.table = table, .after = {{1, Row{.n = 1}}}}});
    site.offset = Json::object({{"transaction", model_tables.size()}});
  }

  // The operations of the records that follow without any wait.
  std::string run(ModelSource& source) const {
    std::string operations;
    for (int polls = 0; polls < 100; ++polls) {
      const auto batch = source.poll_batch(10);
      REQUIRE(batch);
      for (const Record& record : *batch) operations += record.value.value[envelope_field::op].as_string();
    }
    return operations;
  }

  Connector connector;
  Random random{1};
  std::int64_t now_ms = 1'000'000;
  Site site;
};

TEST_CASE("a whole read that an earlier release has interrupted begins again") {
  QuietSite quiet(Dialect::postgres);
  quiet.site.offset.add("snapshot_queue", R"({"definition": "whole", "replacement": "r1",
                                              "tables": [["db.parents", "", "", true, null, {"replaces": true}]]})");
  const auto source = start_model_source(quiet.site);
  CHECK(source->machine().will_replace(keyed_table));
  CHECK(quiet.run(*source) == "tr");
}

TEST_CASE("an edited offset may have a replacement that no request asks for") {
  for (const std::string tables : {"[]", R"([["db.parents", "", ""]])"}) {
    QuietSite quiet(Dialect::mysql);
    quiet.site.offset.add("snapshot_queue", R"({"replacement": "r1", "tables": )" + tables + "}");
    CHECK(quiet.run(*start_model_source(quiet.site)) == (tables == "[]" ? "" : "r"));
  }
}

TEST_CASE("a table that ordinary writes keep asking for rests between its replacements") {
  for (const Reread read : {Reread::replace, Reread::replace_next}) {
    QuietSite quiet(Dialect::mysql);
    const auto source = start_model_source(quiet.site);
    REQUIRE(source->machine().require(keyed_table, read));
    CHECK(quiet.run(*source) == "tr");
    REQUIRE(source->machine().require(keyed_table, read));
    CHECK(quiet.run(*source) == (read == Reread::replace ? "tr" : ""));
    quiet.now_ms += 1000;
    CHECK(quiet.run(*source) == (read == Reread::replace ? "" : "tr"));
  }
}

TEST_CASE("a table that may not be read is a gap until it may, and other tables do not wait for it") {
  QuietSite quiet(Dialect::postgres);
  quiet.site.lasting_failure = ReadFailure::Kind::denied;
  const auto source = start_model_source(quiet.site);
  REQUIRE(source->machine().require(other_table, Reread::replace));
  CHECK(quiet.run(*source) == "");
  CHECK(quiet.site.gaps.size() == 1);
  REQUIRE(source->machine().require(keyed_table, Reread::add));
  CHECK(quiet.run(*source) == "r");
  quiet.site.lasting_failure.reset();
  quiet.now_ms += 1000;
  CHECK(quiet.run(*source) == "tr");
  CHECK(quiet.site.gaps.empty());
}

TEST_CASE("a read closes only the gaps that are older than its first rows, also across a restart") {
  QuietSite quiet(Dialect::postgres, {{"highwater.copy", "false"}});
  ModelDatabase& database = quiet.site.database;
  const Entry signal{.kind = Entry::Kind::signal, .table = keyed_table, .signal_type = "execute-snapshot"};
  quiet.site.chunk_rows = 1;
  for (const std::int64_t id : {2, 3}) database.commit_alone({{.table = keyed_table, .after = {{id, Row()}}}});
  database.commit_alone({signal});
  auto source = start_model_source(quiet.site);
  REQUIRE(source->poll_batch(10));
  database.commit_alone(
      {{.kind = Entry::Kind::table_event, .table = keyed_table, .event = TableEvent::altered_values}});
  REQUIRE(source->poll_batch(10));
  quiet.site.offset = source->offset();
  source = start_model_source(quiet.site);
  CHECK(quiet.run(*source) == "r");
  CHECK(quiet.site.gaps.size() == 1);
  database.commit_alone({signal});
  CHECK(quiet.run(*source) == "rrr");
  CHECK(quiet.site.gaps.empty());
}

TEST_CASE("the status shows a wait that lasts, and no longer after it") {
  QuietSite quiet(Dialect::postgres);
  ModelDatabase& database = quiet.site.database;
  while (database.visible().back()) database.write();
  quiet.site.offset.set("transaction", database.log().size());
  const auto source = start_model_source(quiet.site);
  REQUIRE(source->machine().require(keyed_table, Reread::add));
  for (int attempt = 0; attempt < 3; ++attempt, quiet.now_ms += 100) {
    CHECK(source->status() == "");
    REQUIRE(source->poll_batch(0));
  }
  CHECK(source->status() == "The incremental snapshot of db.parents waits for a commit to become visible");
  database.show_all();
  REQUIRE(source->poll_batch(0));
  CHECK(source->status() == "");
}

}  // namespace
}  // namespace highwater::connect::capture::test_capture
