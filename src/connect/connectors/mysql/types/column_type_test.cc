#include <doctest/doctest.h>

#include <string>

#include "connect/connectors/mysql/types/test_support.h"

namespace highwater::connect::mysql_types {
namespace {

using namespace std::string_view_literals;
namespace binlog = mysql_binlog;
using Logged = binlog::ColumnType;

// The value that both the text and the cell give.
Value both(const std::string& definition, std::string_view text, const binlog::Cell& cell,
           const TypeOptions& options = {}) {
  INFO(definition);
  const ColumnType type = type_of(definition, options);
  const auto read = type.from_text(text);
  const auto logged = type.from_binlog(cell);
  REQUIRE(read);
  REQUIRE(logged);
  CHECK(*read == *logged);
  CHECK(read->type() == logged->type());
  CHECK((read->is_null() || read->type() == type.schema().type()));
  return *read;
}

template <class T>
std::string error_of(const Result<T>& result) {
  return result ? "" : result.error().text;
}

Value default_of(const std::string& definition) { return type_of(definition).schema().default_value(); }

TEST_CASE("an unsigned number widens or fails, and never wraps") {
  CHECK(both("tinyint unsigned", "255", binlog::Integer{-1, 255}) == Value::int32(255));
  CHECK(both("tinyint", "-1", binlog::Integer{-1, 255}) == Value::int32(-1));
  CHECK(both("integer zerofill", "04294967295", binlog::Integer{-1, 4294967295}) == Value::int64(4294967295));
  const binlog::Integer largest{-1, ~std::uint64_t{0}};
  CHECK(error_of(type_of("serial").from_binlog(largest)).contains("bigint.unsigned.handling.mode"));
  CHECK(error_of(type_of("serial").from_text("9223372036854775808")).contains("bigint.unsigned.handling.mode"));
  CHECK(
      both("serial", "18446744073709551615", largest, {.has_precise_unsigned_bigint = true}).as_decimal().to_string() ==
      "18446744073709551615");
}

TEST_CASE("a TINYINT is a boolean by its name or by the converter") {
  using enum TypeOptions::Booleans;
  CHECK(both("bool", "2", binlog::Integer{2, 2}) == Value::boolean(true));
  CHECK(both("tinyint(1)", "-1", binlog::Integer{-1, 255}, {.booleans = tinyint_1}) == Value::boolean(true));
  for (const char* type : {"tinyint(1) signed", "int1(1)"})
    CHECK(type_of(type, {.booleans = tinyint_1}).schema().type() == Type::boolean);
  CHECK(type_of("tinyint(1)").schema().type() == Type::int16);
  CHECK(type_of("tinyint", {.booleans = tinyint_1}).schema().type() == Type::int16);
  CHECK(type_of("tinyint", {.booleans = every_tinyint}).schema().type() == Type::boolean);
}

TEST_CASE("decimals and floats keep their digits in each mode") {
  const binlog::Decimal cell{"\x7E\xCD"sv, 4, 2};
  CHECK(both("decimal(4,2)", "-1.50", cell).as_decimal().to_string() == "-1.50");
  CHECK(both("decimal(4,2)", "-01.50", cell, {.modes = {.decimal = capture::DecimalMode::text}}) ==
        Value::string("-1.50"));
  CHECK(both("decimal(4,2)", "-1.50", cell, {.modes = {.decimal = capture::DecimalMode::floating}}).as_double() ==
        -1.5);
  CHECK(both("float", "1.2345677614212036", 1.2345678F) == Value::float32(1.2345678F));
  CHECK(both("float(7,3)", "1.1", 1.1F).type() == Type::float64);
  CHECK(both("real", "1.23456789012345", 1.23456789012345).as_double() == 1.23456789012345);
  CHECK(type_of("float").select_expression("`c`") == "`c` * 1e0");
}

TEST_CASE("a zero date is null, or the epoch in a required column") {
  CHECK(both("date", "0000-00-00", binlog::Date{}).is_null());
  for (const char* text : {"2024-00-10", "1987-05-00", "0000-05-10"})
    CHECK(error_of(type_of("date").from_text(text)).contains("is zero"));
  CHECK(both("date not null default '2020-01-01'", "0000-00-00", binlog::Date{}) == Value::int32(0));
  CHECK(both("datetime not null", "0000-00-00 01:00:00", binlog::DateTime{{}, 3'600'000'000}) == Value::int64(0));
  CHECK(both("timestamp null", "0000-00-00 00:00:00", binlog::Timestamp{}).is_null());
  CHECK(both("timestamp not null", "0000-00-00 00:00:00", binlog::Timestamp{}) ==
        Value::string("1970-01-01T00:00:00Z"));
  CHECK(error_of(type_of("date").from_text("2023-02-29")).contains("does not exist"));
}

TEST_CASE("times have the unit of their schema") {
  CHECK(both("date", "0001-01-01", binlog::Date{1, 1, 1}) == Value::int32(11323));
  CHECK(both("date", "0001-01-01", binlog::Date{1, 1, 1}, {.adjusts_years = false}) == Value::int32(-719162));
  const binlog::DateTime last{{1969, 12, 31}, 86'399'999'000};
  CHECK(both("datetime(3)", "1969-12-31 23:59:59.999", last) == Value::int64(-1));
  CHECK(both("datetime(4)", "1969-12-31 23:59:59.9990", last) == Value::int64(-1000));
  CHECK(both("time(1)", "-838:59:58.5", binlog::Time{-3'020'398'500'000}) == Value::int64(-3'020'398'500'000));
  CHECK(both("timestamp(3)", "2023-11-14 22:13:20.500", binlog::Timestamp{1'700'000'000'500'000}, {.is_key = true}) ==
        Value::string("2023-11-14T22:13:20.500Z"));
  CHECK(type_of("timestamp(3)").from_text("2000-01-01 00:00:10.000").value() == Value::string("2000-01-01T00:00:10Z"));
  const ColumnType coarse = type_of("time", {.modes = {.time = capture::TimeMode::connect}});
  CHECK(coarse.from_text("24:00:00").value() == Value::time(86'400'000));
  CHECK(error_of(coarse.from_text("-00:00:01")).contains("time.precision.mode"));
}

TEST_CASE("a time fails in a mode that cannot hold it") {
  using enum TypeOptions::Times;
  const binlog::DateTime early{{1000, 1, 2}, 500'000};
  CHECK(both("datetime(3)", "1000-01-02 00:00:00.500", early, {.times = isostring}) ==
        Value::string("1000-01-02T00:00:00.5Z"));
  CHECK(both("date", "1000-01-02", early.date, {.times = isostring}) == Value::string("1000-01-02Z"));
  CHECK(both("time", "00:00:10", binlog::Time{10'000'000}, {.times = isostring}) == Value::string("00:00:10Z"));
  CHECK(!type_of("time", {.times = isostring}).from_text("24:00:00"));
  CHECK(both("time", "-00:00:01", binlog::Time{-1'000'000}, {.times = nanoseconds}) == Value::int64(-1'000'000'000));
  CHECK(error_of(type_of("datetime", {.times = nanoseconds}).from_binlog(early)).contains("1677"));
}

TEST_CASE("bytes, bits and addresses get back their trailing zeros") {
  CHECK(both("binary(3)", "a\0\0"sv, binlog::String{"a"}) == Value::bytes("a\0\0"sv));
  CHECK(both("binary(2)", "a\0"sv, binlog::String{"a"}, {.modes = {.binary = capture::BinaryMode::hex}}) ==
        Value::string("6100"));
  CHECK(both("bit(17)", "\0\2\1"sv, binlog::Bits{0x201}) == Value::bytes("\1\2\0"sv));
  both("uuid", "12340000-0000-0000-0000-000000000000", binlog::String{"\x12\x34"});
  both("inet4", "192.0.2.0", binlog::String{"\xC0\0\2"sv});
  both("inet6", "2001:db8::", binlog::String{"\x20\x01\x0D\xB8"});
  both("inet6", "::", binlog::String{});
  both("inet6", "::ffff:192.0.2.1", binlog::String{"\0\0\0\0\0\0\0\0\0\0\xFF\xFF\xC0\0\2\1"sv});
}

TEST_CASE("labels come from the definition, and one that it lacks is an error") {
  CHECK(both("enum('a,b','é') charset latin1", "\xE9", binlog::EnumIndex{2}) == Value::string("é"));
  CHECK(type_of("enum('a,b','c')").schema().parameter("allowed") == "a\\,b,c");
  both("enum('a')", "", binlog::EnumIndex{0});
  both("set('a','b','c')", "a,c", binlog::SetMembers{5});
  CHECK(!type_of("enum('a')").from_binlog(binlog::EnumIndex{2}));
  CHECK(!type_of("set('a')").from_binlog(binlog::SetMembers{3}));
}

TEST_CASE("points and vectors are taken apart") {
  constexpr auto point = "\xE6\x10\0\0\1\1\0\0\0\0\0\0\0\0\0\xF8\x3F\0\0\0\0\0\0\0\xC0"sv;
  CHECK(both("point", point, binlog::Geometry{point}) ==
        Value::structure({Value::float64(1.5), Value::float64(-2), Value::bytes(point.substr(4)), Value::int32(4326)}));
  CHECK(!type_of("point").from_text(point.substr(0, 24)));
  constexpr auto floats = "\0\0\xC0\x3F\0\0\0\xC0"sv;
  CHECK(both("vector(2)", floats, binlog::Vector{floats}) == Value::array({Value::float32(1.5), Value::float32(-2)}));
  CHECK(!type_of("vector(2)").from_text("abc"));
}

TEST_CASE("a missing value is an error") {
  CHECK(type_of("int").from_text(std::nullopt).value().is_null());
  CHECK(!type_of("int not null").from_binlog(binlog::Null{}));
  CHECK(error_of(type_of("int").from_binlog(binlog::Absent{})).contains("binlog_row_image"));
}

TEST_CASE("a default is the value that the server stores") {
  CHECK(default_of("bool default false") == Value::boolean(false));
  CHECK(default_of("int default ' 1.5'") == Value::int32(2));
  CHECK(default_of("bigint default 9007199254740993") == Value::int64(9007199254740993));
  CHECK(default_of("decimal(4,2) default -1.005").as_decimal().to_string() == "-1.01");
  CHECK(default_of("bit(10) default 513") == default_of("bit(10) default b'1000000001'"));
  CHECK(default_of("year default '0'") == Value::int32(2000));
  CHECK(default_of("enum('a','b') default 2") == Value::string("b"));
  CHECK(default_of("varchar(9) charset utf16 default 'it''s'") == Value::string("it's"));
  CHECK(default_of("datetime default now()") == Value::int64(0));
  CHECK(default_of("int default (1 + 2)").is_null());
}

TEST_CASE("a table map that does not fit the definition is refused") {
  const auto problem = [](const std::string& definition, Logged type, std::uint32_t length = 0, auto... change) {
    binlog::ColumnFormat logged;
    logged.type = type;
    logged.length = length;
    (change(logged), ...);
    return error_of(type_of(definition).check(logged));
  };
  CHECK(problem("varchar(10)", Logged::varchar, 40).empty());
  CHECK(problem("varchar(10)", Logged::varchar, 10).contains("size"));
  CHECK(problem("int", Logged::big).contains("type code 8"));
  CHECK(problem("decimal(5,2)", Logged::decimal, 5).contains("size"));
  CHECK(problem("datetime(3)", Logged::datetime).contains("size"));
  CHECK(problem("datetime(3)", Logged::old_datetime).empty());
  CHECK(problem("int", Logged::integer, 0, [](auto& logged) { logged.is_unsigned = true; }).contains("unsigned"));
  CHECK(problem("int", Logged::integer, 0, [](auto& logged) { logged.name = "d"; }).contains("name is d"));
  CHECK(problem("text", Logged::blob, 2, [](auto& logged) { logged.collation = 8; }).contains("latin1"));
  CHECK(problem("blob", Logged::blob, 2, [](auto& logged) { logged.collation = 255; }).contains("utf8mb4"));
}

TEST_CASE("a literal sorts like its column and cannot contain SQL") {
  CHECK(type_of("varchar(9) charset latin1").sql_literal("'\xE9").value() == "_latin1 X'27e9'");
  CHECK(type_of("enum('z','a')").sql_literal("a").value() == "2");
  CHECK(type_of("set('z','a','b')").sql_literal("z,b").value() == "5");
  CHECK(type_of("bit(10)").sql_literal("\2\1").value() == "513");
  CHECK(type_of("float").sql_literal("1.5").value() == "1.5e0");
  CHECK(type_of("datetime").sql_literal("2024-00-00 01:02:03").value() == "'2024-00-00 01:02:03'");
  for (const char* definition : {"int", "double", "date", "uuid", "enum('a')", "json"})
    CHECK(!type_of(definition).sql_literal("1' OR '1"));
}

TEST_CASE("text is converted to UTF-8, and bytes that are no character are an error") {
  const auto text = [](std::string_view name, std::string_view bytes) {
    const auto value = Charset::find(name).value().to_value(bytes);
    return value ? std::string(value->as_string()) : value.error().text.substr(0, 6);
  };
  CHECK(text("latin1", "\x80\x81\xFF") == "€\u0081ÿ");
  CHECK(text("utf16", "\xD8\x3D\xDE\0"sv) == "😀");
  CHECK(text("gb18030", "\xD6\xD0\x81\x30\x81\x30\x94\x39\xFC\x36") == "中\u0080😀");
  CHECK(text("ujis", "\x8F\xB0\xA1\x8F\xF5\xA1") == "丂\uE3AC");
  CHECK(text("utf8", "12345678\xC3") == "byte 9");
  CHECK(text("ascii", "\x80") == "byte 1");
  CHECK(text("ucs2", "\0a\xD8\0"sv) == "byte 3");
  CHECK(text("sjis", "a\x81") == "byte 2");
  CHECK(!Charset::find("ebcdic"));
  CHECK(Charset::of_collation(1032) == "latin1");
  CHECK(Charset::of_collation(0).empty());
}

TEST_CASE("a column of an unknown character set can be read as far as it is ASCII") {
  const mysql_schema::Column column{.name = "c", .type = mysql_schema::DataType::varchar, .charset = "future"};
  CHECK(!ColumnType::make(column, {}));
  const ColumnType type = ColumnType::make(column, {.takes_unknown_charsets = true}).value();
  CHECK(type.from_text("plain") == Value::string("plain"));
  CHECK(!type.from_text("\xe9"));
}

}  // namespace
}  // namespace highwater::connect::mysql_types
