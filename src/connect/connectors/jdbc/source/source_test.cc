#include <doctest/doctest.h>

#include "connect/connectors/jdbc/source/late_commits.h"
#include "connect/connectors/jdbc/source/query_limit.h"
#include "connect/connectors/jdbc/source/row_order.h"

namespace highwater::connect::jdbc_source {
namespace {

using Open = std::vector<OpenTransaction>;

ResultColumn numeric_column(int precision, int scale) {
  return {.name = "n", .type = "numeric", .modifier = (precision << 16 | (scale & 0x7ff)) + 4};
}

Result<TypedValue> read_cell(const ResultColumn& column, std::string_view text, const Options& options) {
  return RowFormat("t", {column}, options).read(std::vector<Cell>{text});
}

TEST_CASE("a bound waits for the transactions that were open when it was taken, and for no later ones") {
  LateCommits commits(1000);
  CHECK(commits.advance(5, Open{}, 0).bound == 5);
  CHECK(commits.advance(7, Open{{"a", "1", true}}, 0).awaited.process == "1");
  CHECK(!commits.advance(8, Open{{"a", "1", true}, {"b", "2", true}}, 9000).bound);
  CHECK(commits.advance(9, Open{{"b", "2", true}}, 9001).bound == 7);
  CHECK(!commits.advance(9, Open{{"b", "2", true}}, 9002).bound);
}

TEST_CASE("a transaction that does not write is abandoned once, until it writes") {
  LateCommits commits(1000);
  const Open reading{{"a", "1", false}};
  CHECK(!commits.advance(1, reading, 0).bound);
  const auto verdict = commits.advance(2, reading, 1000);
  CHECK((verdict.bound == 1 && verdict.abandoned.size() == 1));
  const auto next = commits.advance(3, reading, 1001);
  CHECK((next.bound == 3 && next.abandoned.empty()));
  CHECK(!commits.advance(4, Open{{"a", "1", true}}, 1002).bound);
}

TEST_CASE("a limit on a query's rows is told from one on a value, and from text") {
  for (const char* query : {"SELECT * FROM t ORDER BY id LIMIT 2", "select * from (select * from t limit 5) x",
                            "(TABLE t LIMIT/**/1)", "SELECT (SELECT 1), ')' FROM t FETCH FIRST 3 ROWS ONLY"})
    CHECK_MESSAGE(limits_rows(query, SqlDialect::postgres), query);
  for (const char* query : {"SELECT 'LIMIT 1', $a$ LIMIT 2 $a$, \"limit 3\", no_limit FROM t -- LIMIT 4",
                            "TABLE t LIMIT ALL", "SELECT * FROM t, LATERAL (SELECT * FROM (TABLE u LIMIT 1) v) w",
                            "SELECT (SELECT a FROM u LIMIT 1) FROM t", "'", "$"})
    CHECK_MESSAGE(!limits_rows(query, SqlDialect::postgres), query);
  CHECK(!limits_rows(R"(SELECT 'a\' LIMIT 1' FROM t # LIMIT 2)", SqlDialect::mysql));
  CHECK(limits_rows("SELECT * FROM `t` LIMIT 5, 10", SqlDialect::mysql));
}

TEST_CASE("an offset has Confluent's members, also before 1970") {
  const Position position{.time_us = -1'250'001, .id = 7};
  CHECK(position.to_json().dump() == R"({"timestamp_nanos":749999000,"incrementing":7,"timestamp":-1251})");
  CHECK(*Position::from_json(position.to_json()) == position);
  CHECK(Position::from_json(Json::object({{"timestamp", 1500}}))->time_us == 1'500'000);
  CHECK(!Position::from_json(Json::object({{"timestamp", INT64_MAX}})));
  CHECK(!Position::from_json(Json::object({{"lsn", 1}})));
}

TEST_CASE("numeric.mapping chooses the type, and a number that does not fit it is refused") {
  const Options best_fit{.numeric_mapping = NumericMapping::best_fit};
  CHECK(read_cell(numeric_column(2, 0), "99", best_fit)->value[0].type() == Type::int8);
  CHECK(read_cell(numeric_column(2, -3), "99000", best_fit)->value[0].type() == Type::int32);
  CHECK(read_cell(numeric_column(19, 0), "1", best_fit)->value[0].type() == Type::decimal);
  CHECK(read_cell(numeric_column(10, 2), "0.10", best_fit)->value[0] == Value::float64(0.1));
  CHECK(!read_cell(numeric_column(18, 2), "1234567890123456.78", best_fit));
  CHECK(read_cell(numeric_column(18, 2), "1234567890123456.78",
                  {.numeric_mapping = NumericMapping::best_fit_eager_double}));
  CHECK(!read_cell(numeric_column(10, 2), "NaN", {}));
  CHECK(read_cell({.type = "numeric"}, "1.5", best_fit)->schema.fields()[0].schema.scale() == 127);
  CHECK(!read_cell({.type = "date"}, "infinity", {}));
}

TEST_CASE("timestamps follow db.timezone and timestamp.granularity") {
  Options options{.zone = *datetime::TimeZone::find("+01:00")};
  const auto read = [&](const char* type, const char* text) { return read_cell({.type = type}, text, options); };
  CHECK(read("timestamp", "1970-01-01 01:00:00.0015")->value[0] == Value::timestamp(1));
  CHECK(read("timestamptz", "1970-01-01 00:00:01+00")->value[0] == Value::timestamp(1000));
  options.granularity = "nanos_iso_datetime_string";
  CHECK(read("timestamp", "2020-01-01 01:00:00.5")->value[0].as_string() == "2020-01-01T01:00:00.500000000");
  options.granularity = "nanos_long";
  CHECK(!read("timestamp", "2500-01-01 00:00:00"));
}

TEST_CASE("a query ends before the times that rows can still get") {
  const Options options{
      .uses_time = true, .time_columns = {.columns = {"AT"}}, .zone = *datetime::TimeZone::find("Europe/Berlin")};
  const std::vector<ResultColumn> columns{{.name = "at", .type = "timestamp", .modifier = 0, .is_required = true}};
  const auto order = RowOrder::find(columns, {"s", "t"}, options);
  const auto ends_at = [&](const char* now, const char* seconds) {
    return order->query("t", {}, *parse_instant(now, {})).contains(seconds);
  };
  CHECK(ends_at("2025-01-01 00:00:10.9+00", "'3610.000000 seconds'"));
  // It is 02:30 for the first time.
  CHECK(ends_at("2025-10-26 00:30:00+00", "'5400.000000 seconds'"));
}

}  // namespace
}  // namespace highwater::connect::jdbc_source
