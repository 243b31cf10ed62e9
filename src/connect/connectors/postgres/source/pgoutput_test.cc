#include "connect/connectors/postgres/source/pgoutput.h"

#include <doctest/doctest.h>
#include <highwater/serde/codec.h>

#include <limits>
#include <random>

#include "connect/connectors/postgres/source/column_type.h"
#include "connect/connectors/postgres/source/position.h"
#include "serde/cdc/placeholder.h"

namespace highwater::connect::postgres_source {
namespace {

using namespace std::string_literals;

std::string framed(const std::string& message) { return "w\0\0\0\1\0\0\0\2"s + std::string(16, '\0') + message; }
std::string sample_update() { return framed("U\0\0\0\7K\0\1t\0\0\0\0011N\0\3t\0\0\0\2abnu"s); }

std::string parsed_as_json(const TypeInfo& info, std::string_view text) {
  const auto type = ColumnType::find(info, {});
  const auto value = type ? type->parse(text) : std::nullopt;
  return value ? serde::to_json(*value) : "refused";
}

TEST_CASE("an update has its old key, nulls and unchanged values") {
  Message message;
  const std::string bytes = sample_update();
  REQUIRE(parse_message(bytes, message));
  CHECK(format_lsn(message.lsn) == "1/2");
  CHECK(message.tables == std::vector<std::uint32_t>{7});
  CHECK(message.before.at(0).text == "1");
  CHECK(message.after.at(0).text == "ab");
  CHECK(message.after.at(1).kind == Cell::Kind::null);
  CHECK(message.after.at(2).kind == Cell::Kind::unchanged);
}

TEST_CASE("a message that ends early is refused") {
  for (const std::string& bytes : {sample_update(), framed("R\0\0\0\7s\0t\0d\0\1\1id\0\0\0\0\27\xff\xff\xff\xff"s),
                                   framed("T\0\0\0\1\0\0\0\0\7"s)}) {
    Message message;
    CHECK(parse_message(bytes, message));
    for (std::size_t size = 0; size < bytes.size(); ++size) CHECK(!parse_message(bytes.substr(0, size), message));
  }
}

TEST_CASE("a row of COPY keeps empty texts apart from nulls") {
  std::string buffer;
  Tuple cells;
  parse_copy_row("a\\tb\t\\N\t\\\\N\t\n", buffer, cells);
  REQUIRE(cells.size() == 4);
  CHECK(cells[0].text == "a\tb");
  CHECK(cells[1].kind == Cell::Kind::null);
  CHECK(cells[2].text == "\\N");
  CHECK(cells[3].kind == Cell::Kind::text);
}

TEST_CASE("text output becomes Debezium's values") {
  CHECK(parsed_as_json({"timestamp"}, "1969-12-31 23:59:59.5") == "-500000");
  CHECK(parsed_as_json({"timestamp", 3}, "1970-01-01 00:00:01.5") == "1500");
  CHECK(parsed_as_json({"timestamptz"}, "2024-02-29 10:00:00.12+00") == R"("2024-02-29T10:00:00.120000Z")");
  CHECK(parsed_as_json({"timetz"}, "01:00:00+02") == R"("23:00:00Z")");
  CHECK(parsed_as_json({"date"}, "0001-12-31 BC") == "-719163");
  CHECK(parsed_as_json({"interval"}, "P1DT-0.5S") == "86399500000");
  CHECK(parsed_as_json({"money"}, "-$1,234.50") == "-1234.50");
  CHECK(parsed_as_json({.name = "money", .money_scale = 0}, "¥1,234") == "1234.00");
  CHECK(parsed_as_json({.name = "money", .money_scale = 3}, "1.234 KD") == "refused");
  CHECK(parsed_as_json({"text", -1, true}, R"({a,"b,\"",NULL,"NULL"})") == R"(["a","b,\"",null,"NULL"])");
  CHECK(parsed_as_json({"int4", -1, true}, "{{1},{2}}") == "refused");
}

TEST_CASE("extreme values are exact or refused") {
  CHECK(parsed_as_json({"int4", -1, true}, "[0:0]={1}") == "refused");
  CHECK(parsed_as_json({"numeric"}, "NaN") == "refused");
  CHECK(parsed_as_json({"timestamp"}, "294276-12-31 23:59:59") == "refused");
  CHECK(parsed_as_json({"timestamptz", 0}, "294276-12-31 23:59:59+00") == R"("+294276-12-31T23:59:59Z")");
  CHECK(parsed_as_json({"timestamptz", 0}, "0044-03-15 12:00:00+00 BC") == R"("-0043-03-15T12:00:00Z")");
  CHECK(parsed_as_json({"timetz"}, "24:00:00+00") == R"("24:00:00Z")");
  CHECK(parsed_as_json({"money"}, "-$92,233,720,368,547,758.08") == "-92233720368547758.08");
  CHECK(parsed_as_json({"hstore"}, R"("a\""=>NULL, "b"=>"NULL")") == R"("{\"a\\\"\":null,\"b\":\"NULL\"}")");
  const auto parsed = [](const char* type, std::string_view text, const TypeOptions& options = {}) {
    return ColumnType::find({type}, options).value().parse(text);
  };
  CHECK(parsed("float4", "7.038531e-26") == Value::float32(7.038531e-26F));
  CHECK(parsed("float4", "1e-45") == Value::float32(1e-45F));
  CHECK(parsed("float8", "5e-324") == Value::float64(5e-324));
  CHECK(parsed("float8", "-Infinity") == Value::float64(-std::numeric_limits<double>::infinity()));
  CHECK(!parsed("numeric", "1" + std::string(400, '0'), {.modes = {capture::DecimalMode::floating}}));
  CHECK(parsed("numeric", "-Infinity", {.modes = {capture::DecimalMode::text}}) == Value::string("NEGATIVE_INFINITY"));
  CHECK(parsed("interval", "P-1MT-0.5S", {.has_text_intervals = true}) == Value::string("P0Y-1M0DT0H0M-0.5S"));
  CHECK(parsed("interval", "PT5M", {.has_text_intervals = true}) == Value::string("P0Y0M0DT0H5M0S"));
  CHECK(parsed("bytea", "\\xfbff", {.modes = {.binary = capture::BinaryMode::base64_url}}) == Value::string("-_8="));
}

TEST_CASE("the types of pgvector and PostGIS have Debezium's forms") {
  CHECK(parsed_as_json({"vector"}, "[1.5,-2.5]") == "[1.5,-2.5]");
  CHECK(parsed_as_json({"halfvec", -1, true}, R"({"[0.5]",NULL})") == "[[0.5],null]");
  CHECK(parsed_as_json({"sparsevec"}, "{1:1.5}/40000") == "refused");
  const auto parsed = [](const TypeInfo& info, std::string_view text) {
    return *ColumnType::find(info, {})->parse(text);
  };
  CHECK(parsed({"sparsevec"}, "{3:1.5}/5")[1] == Value::map({Value::integer(Type::int16, 3), Value::float64(1.5)}));
  const std::string point = "0101000020E6100000000000000000F03F0000000000000040";
  CHECK(parsed({"geography"}, point)[1] == Value::int32(4326));
  CHECK(parsed({"geometry", -1, true}, "{" + point + ":010700000000000000}")[1][1].is_null());
}

TEST_CASE("every type that can be stored out of line has a placeholder of its schema") {
  for (const std::string name :
       {"bool", "int2", "float4", "date", "timestamp", "uuid", "point", "numeric", "hstore", "varbit", "line"}) {
    using enum capture::DecimalMode;
    for (const auto mode : {precise, floating, text}) {
      const TypeOptions options{.modes = {mode}, .has_hstore_maps = true, .includes_unknown = true};
      for (const TypeInfo& info :
           {TypeInfo{name, -1, true}, TypeInfo{"numeric"}, TypeInfo{"numeric", (900 << 16) + 6}}) {
        const Schema schema = ColumnType::find(info, options).value().schema();
        const Value marker = cdc::unavailable_value(schema, cdc::default_placeholder);
        CHECK(marker.type() == schema.type());
        if (schema.type() == Type::array) CHECK(marker[0].type() == schema.element().type());
      }
    }
  }
}

TEST_CASE("any text gives a value of the column's type or a refusal") {
  std::mt19937 random(1);
  constexpr std::string_view letters = "0123456789999-+:. {}\",\\PTYMSx()=>";
  for (const char* name : {"date", "time", "timetz", "timestamp", "timestamptz", "interval", "numeric", "bytea",
                           "money", "hstore", "point", "vector", "sparsevec", "geometry"}) {
    for (int round = 0; round < 1000; ++round) {
      std::string text(random() % 30, ' ');
      for (char& letter : text) letter = letters[random() % letters.size()];
      const auto type = ColumnType::find({name, -1, round % 2 == 0}, {});
      if (const auto value = type ? type->parse(text) : std::nullopt) CHECK(value->type() == type->schema().type());
    }
  }
}

TEST_CASE("Debezium's offsets are positions unless they are within a snapshot") {
  const auto position = [](std::string_view text) {
    return Position::from_json(*Json::parse(text)).value_or(Position{-1});
  };
  CHECK(position(R"({"lsn":9,"lsn_commit":7})").lsn == 7);
  CHECK(!position(R"({"lsn":9})").is_own);
  CHECK(position(R"({"lsn":9,"snapshot":"INITIAL","snapshot_completed":false})").lsn == -1);
  CHECK(position(R"({"lsn":9,"snapshot":"INITIAL","snapshot_completed":true})").lsn == 9);
  CHECK(position(Position{1, 2, 3}.to_json().dump()).changes == 3);
  const Position open = position(R"({"lsn":9,"lsn_proc":9,"lsn_commit":7,"txId":5,"messageType":"DELETE"})");
  const Position kept = position(open.to_json().dump());
  CHECK((kept.lsn == 7 && kept.sent.value().lsn == 9 && kept.sent.value().transaction == 5));
  CHECK(!position(R"({"lsn":9,"lsn_proc":9,"lsn_commit":7,"txId":5,"messageType":"BEGIN"})").sent);
  CHECK(!position(R"({"lsn":9,"lsn_proc":9,"lsn_commit":7,"txId":5})").sent);
}

}  // namespace
}  // namespace highwater::connect::postgres_source
