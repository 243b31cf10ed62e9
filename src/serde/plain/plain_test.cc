#include <doctest/doctest.h>
#include <highwater/serde/codec.h>
#include <highwater/serde/parsed_schema.h>

#include <string>

#include "serde/plain/iso_time.h"

namespace highwater::serde {
namespace {

Schema maybe(const Schema& schema) { return schema.optional(); }

std::string shown(const Result<Value>& value, const Schema& schema) {
  return value ? to_json(*value, schema) : "error: " + value.error().text;
}

std::string read_json(std::string_view text, const Schema& target = {}, const CodecOptions& options = {}) {
  return shown(json_decoder(target, options)->decode(text), target);
}

std::string written(const EncoderPtr& encoder, const Value& value) {
  std::string out;
  const auto done = encoder->encode(value, out);
  return done ? out : "error: " + done.error().text;
}

TEST_CASE("JSON without a schema keeps order and every digit") {
  for (const std::string text :
       {R"({"b":[1,-9223372036854775808,18446744073709551616,0.10,null,true],"a":{"x":"é\n"}})", "7", "\"\"", "null",
        "[]", "{}", "-0.0", "123456789012345678901234567890.123456789012345678901234567890"}) {
    CHECK(read_json(text) == text);
  }
  CHECK(read_json("\xEF\xBB\xBF { \"a\" : 1 , \"a\" : 2 }\r\n") == R"({"a":2})");
  CHECK(read_json("0.10", {}, {.fractions_as_double = true}) == "0.1");
}

TEST_CASE("Malformed JSON is refused") {
  for (const std::string text : {"",
                                 " ",
                                 "{",
                                 "[",
                                 "]",
                                 "}",
                                 "1,2",
                                 "1] [2",
                                 "1]",
                                 "[1",
                                 "[[1]",
                                 "{\"a\":[1}",
                                 "{\"a\"}",
                                 "{\"a\":}",
                                 "[1,]",
                                 "01",
                                 "1.",
                                 "-",
                                 "1e",
                                 "nul",
                                 "truex",
                                 "\"a",
                                 "\"\\x\"",
                                 "\"\xff\"",
                                 "{} x",
                                 "{\"a\":1,}",
                                 "1e99999999999",
                                 "{\"a\":{\"a\":1}",
                                 "1 2"}) {
    CAPTURE(text);
    CHECK(!json_decoder()->decode(text));
    CHECK(!json_decoder(Schema::structure({{"b", maybe(Type::int32)}}))->decode("{\"b\":" + text + "}"));
  }
  CHECK(read_json(std::string(100'000, '[') + std::string(100'000, ']')).contains("levels deep"));
}

TEST_CASE("Half of a surrogate pair reads as the replacement character") {
  CHECK(read_json(R"({"\udc00":"a\ud83d\ud83d\ude00\\ud83d"})") == "{\"\uFFFD\":\"a\uFFFD😀\\\\ud83d\"}");
  CHECK(read_json(R"("\ud83d\u0041")") == "\"\uFFFDA\"");
}

TEST_CASE("A JSON decoder reads the fields of its target") {
  const Schema line = Schema::structure({{"price", Schema::decimal(5, 2)}});
  const Schema order = Schema::structure({{"ID", Type::int32},
                                          {"note", maybe(Type::string).with_default(Value::string("none"))},
                                          {"lines", maybe(Schema::array(line))}});
  CHECK(read_json(R"({"x":{"y":[1,{}]},"ID":1,"lines":[{"price":1.5}]})", order) ==
        R"({"ID":1,"note":"none","lines":[{"price":1.50}]})");
  CHECK(read_json(R"({"id":1})", order) == "error: field ID: it is required but missing");
  CHECK(read_json(R"({"ID":1,"id":2,"NOTE":null})", order, {.ignore_case = true}) ==
        R"({"ID":1,"note":null,"lines":null})");
  CHECK(read_json(R"({"ID":1,"note":null})", order, {.null_as_default = true}).contains("none"));
  CHECK(read_json(R"({"ID":1,"lines":[{"price":1},{"price":"x"}]})", order) ==
        "error: field lines[1].price: expected decimal but found string");
}

TEST_CASE("Numbers convert only if they fit") {
  CHECK(read_json("127", Type::int8) == "127");
  CHECK(read_json("128", Type::int8).contains("out of range"));
  CHECK(read_json("9223372036854775808", Type::int64).contains("out of range"));
  CHECK(read_json("2.0", Type::int32) == "2");
  CHECK(read_json("2.5", Type::int32).contains("fraction"));
  CHECK(read_json("1e39", Type::float32).contains("out of range"));
  CHECK(read_json("3.4028235E38", Type::float32) == "3.4028235E38");
  CHECK(read_json("7.038531E-26", Type::float32) == "7.038531E-26");
  CHECK(read_json("\"NaN\"", Type::float64) == "\"NaN\"");
  CHECK(read_json("1.005", Schema::decimal(5, 2)).contains("does not fit"));
  CHECK(read_json("1000", Schema::decimal(5, 2)).contains("does not fit"));
  CHECK(read_json("86400001", Type::time).contains("out of range"));
}

TEST_CASE("Lenient decoding reads strings as numbers and anything as a string") {
  const CodecOptions lenient{.lenient = true};
  CHECK(read_json("\"12\"", Type::int32).starts_with("error"));
  CHECK(read_json("\"12\"", Type::int32, lenient) == "12");
  CHECK(read_json("-2.9", Type::int32, lenient) == "-2");
  CHECK(read_json("\"TRUE\"", Type::boolean, lenient) == "true");
  CHECK(read_json("1.50", Type::string, lenient) == "\"1.50\"");
  CHECK(read_json(R"([1,{"b":1,"a":2}])", Type::string, lenient) == R"("[1, {\"a\":2,\"b\":1}]")");
}

TEST_CASE("JSON has base64 for bytes and pairs for other keys than strings") {
  const Schema map = Schema::map(Type::int32, Type::bytes);
  CHECK(read_json(R"([[1,"AP8="]])", map) == R"([[1,"AP8="]])");
  CHECK(read_json(R"({"1":"AP8="})", map) == R"([[1,"AP8="]])");
  CHECK(read_json("[[1]]", map).contains("[key, value]"));
  const CodecOptions base64{.decimals_as_base64 = true};
  CHECK(written(json_encoder(Schema::decimal(0, 2), base64), Value::int32(1)) == "\"ZA==\"");
  CHECK(read_json("\"ZA==\"", Schema::decimal(0, 2), base64) == "1.00");
}

TEST_CASE("A JSON encoder refuses a value of another type") {
  const auto encoder = json_encoder(Schema::structure({{"a", Type::int32}}));
  CHECK(written(encoder, Value::structure({Value::int64(1)})) == R"({"a":1})");
  CHECK(written(encoder, Value::structure({Value()})) == "error: field a: expected int32 but found null");
  CHECK(written(encoder, Value::structure({})).starts_with("error"));
}

TEST_CASE("ISO 8601 text reads as temporal types") {
  CHECK(read_json("\"1970-01-03\"", Type::date) == "2");
  CHECK(read_json("\"00:01:01.5\"", Type::time) == "61500");
  CHECK(read_json("\"2000-01-01T01:00:00+01:00\"", Type::timestamp) == "946684800000");
  CHECK(parse_iso_time(Type::timestamp, "1969-12-31T23:59:59.9999Z") == -1);
  CHECK(parse_iso_time(Type::timestamp, "1970-01-01 00:00:00.000001", 1000) == 1);
  CHECK(!parse_iso_time(Type::timestamp, "9999-01-01", 1'000'000));
  CHECK(!parse_iso_time(Type::date, "2023-02-29"));
}

TEST_CASE("Delimited lines round-trip with quotes and nulls") {
  const Schema row =
      Schema::structure({{"s", maybe(Type::string)}, {"n", maybe(Type::int32)}, {"b", maybe(Type::bytes)}});
  const auto decoder = *delimited_decoder(row);
  for (const std::string line : {"a,1,AP8=", ",,", "\"a,\"\"b\"\"\n\",-1,", "\" a\",,"}) {
    const auto value = decoder->decode(line);
    REQUIRE(value);
    CHECK(written(*delimited_encoder(row), *value) == line);
  }
  CHECK(shown(decoder->decode("a,1,\r\n"), row) == R"({"s":"a","n":1,"b":null})");
  CHECK(shown(decoder->decode("a,1"), row) == "error: expected 3 columns but found 2");
  CHECK(shown(decoder->decode("a,1.5,"), row).contains("field n"));
  CHECK(!decoder->decode("\"a,1,"));
  CHECK(!delimited_decoder(Schema::array(Type::int32)));
  CHECK(!delimited_encoder(row, ""));
}

TEST_CASE("A delimited line as Windows saves it gives the same row") {
  const Schema row = Schema::structure({{"n", maybe(Type::int32)}, {"s", maybe(Type::string)}});
  const auto decoder = *delimited_decoder(row);
  for (const std::string mark : {"", "\xEF\xBB\xBF"}) {
    for (const char* end : {"", "\r", "\r\n", "\r\r\n", "\r\n\r\n"}) {
      CHECK(shown(decoder->decode(mark + "1,Oslo" + end), row) == R"({"n":1,"s":"Oslo"})");
      CHECK(shown(decoder->decode(mark + "\"1\",\"a\r\"" + end), row) == R"({"n":1,"s":"a\r"})");
      CHECK(shown(decoder->decode(mark + "1," + end), row) == R"({"n":1,"s":null})");
      CHECK(shown((*delimited_decoder(Type::int32))->decode(mark + "7" + end), {}) == "7");
    }
  }
  const std::string utf16 = {'\xFF', '\xFE', '1', 0, ',', 0, 'a', 0, '\r', 0};
  CHECK(decoder->decode(utf16).error().text.contains("iconv"));
}

TEST_CASE("Primitives have the bytes of Kafka's serializers") {
  CHECK(written(*primitive_encoder(Type::int16), Value::int32(-2)) == "\xff\xfe");
  CHECK(written(*primitive_encoder(Type::float32), Value::float32(1.1f)) == "\x3f\x8c\xcc\xcd");
  CHECK(shown((*primitive_decoder(Type::int64))->decode(std::string("\x80\0\0\0\0\0\0\0", 8)), {}) ==
        "-9223372036854775808");
  CHECK(!(*primitive_decoder(Type::int32))->decode("abc"));
  CHECK((*primitive_decoder(Type::string))->decode("a\xff")->as_string() == "a\xEF\xBF\xBD");
  CHECK(!primitive_encoder(Type::decimal));
}

TEST_CASE("Conversion matches struct fields and map keys by name") {
  const Schema source = Schema::structure({{"a", Type::int32}, {"b", Type::string}});
  const Schema target = Schema::structure({{"B", Type::string}, {"a", Type::float64}, {"c", maybe(Type::date)}});
  const Value value = Value::structure({Value::int32(1), Value::string("x")});
  const auto map = convert(value, source, {});
  CHECK(shown(map, {}) == R"({"a":1,"b":"x"})");
  CHECK(shown(convert(value, source, target, {.ignore_case = true}), target) == R"({"B":"x","a":1.0,"c":null})");
  CHECK(convert(*map, {}, source).value() == value);
  CHECK(!convert(value, source, target));
  CHECK(!convert(Value::date(1), Type::date, Type::timestamp));
}

TEST_CASE("Format names parse in any case") {
  CHECK(parse_format("json") == Format::json_schema);
  CHECK(!parse_format("xml"));
}

}  // namespace
}  // namespace highwater::serde
