#include <doctest/doctest.h>
#include <highwater/serde/schema.h>

#include <cmath>
#include <limits>
#include <string>
#include <utility>

#include "common/foundation/base/random.h"

namespace highwater::serde {
namespace {

using namespace std::string_literals;

Decimal number(std::string_view text) { return Decimal::parse(text).value(); }
std::string text_of(const std::optional<Decimal>& result) { return result ? result->to_string() : "none"; }

TEST_CASE("A decimal keeps its digits and scale as text") {
  for (const std::string text : {"0", "0.00", "-0.001", "-9223372036854775808", "123456789012345678901234567890.10"}) {
    CHECK(number(text).to_string() == text);
  }
  CHECK(number("+.5").to_string() == "0.5");
  CHECK(number("2E+3").to_string() == "2000");
  CHECK(number("2E+3").to_java_string() == "2E+3");
  CHECK(number("0.00000012").to_java_string() == "1.2E-7");
  for (const std::string& text : {""s, "."s, "1.2.3"s, "1e"s, "1e99999"s, "--1"s, std::string(20'001, '9')}) {
    CHECK(!Decimal::parse(text));
  }
}

TEST_CASE("Decimal bytes are the shortest two's complement") {
  CHECK(number("127").to_bytes() == "\x7f");
  CHECK(number("128").to_bytes() == "\0\x80"s);
  CHECK(number("-128").to_bytes() == "\x80");
  CHECK(number("9223372036854775808").to_bytes() == "\0\x80\0\0\0\0\0\0\0"s);
  CHECK(text_of(Decimal::from_bytes("\xff\xff\xff", 2)) == "-0.01");
  CHECK(!Decimal::from_bytes("", 0));
}

TEST_CASE("Each rounding mode rounds as BigDecimal does") {
  const auto rounded = [](Rounding rounding) {
    std::string results;
    for (const char* text : {"2.5", "-2.5", "3.5", "1.1"})
      results += text_of(number(text).with_scale(0, rounding)) + " ";
    return results;
  };
  CHECK(rounded(Rounding::up) == "3 -3 4 2 ");
  CHECK(rounded(Rounding::down) == "2 -2 3 1 ");
  CHECK(rounded(Rounding::ceiling) == "3 -2 4 2 ");
  CHECK(rounded(Rounding::floor) == "2 -3 3 1 ");
  CHECK(rounded(Rounding::half_up) == "3 -3 4 1 ");
  CHECK(rounded(Rounding::half_down) == "2 -2 3 1 ");
  CHECK(rounded(Rounding::half_even) == "2 -2 4 1 ");
  CHECK(rounded(Rounding::unnecessary) == "none none none none ");
  CHECK(text_of(number("999").with_precision(2, Rounding::half_up)) == "1000");
  CHECK(!number("1").divide(number("0"), 0, Rounding::up));
}

TEST_CASE("Decimal arithmetic is exact on both sides of 64 bits") {
  Random random(1);
  const auto any = [&] {
    std::string digits = random.below(2) == 0 ? "-1" : "1";
    for (auto count = random.below(40); count > 0; --count) digits += static_cast<char>('0' + random.below(10));
    return number(digits + "e-" + std::to_string(random.below(22)));
  };
  for (int i = 0; i < 500; ++i) {
    const Decimal a = any();
    const Decimal b = any();
    CAPTURE(a.to_string() + " " + b.to_string());
    CHECK(a + b - b == a);
    CHECK(text_of((a * b).divide(b, a.scale(), Rounding::unnecessary)) == a.to_string());
    CHECK(a.divide(b, 0, Rounding::down).value() * b + a.remainder(b).value() == a);
    CHECK((a < b) == ((a - b).sign() < 0));
    CHECK(text_of(Decimal::from_bytes(a.to_bytes(), a.scale())) == a.to_string());
    CHECK(Value::decimal(a).as_decimal().to_string() == a.to_string());
    CHECK(Value::decimal(a).hash() == Value::decimal(a.with_scale(30).value()).hash());
  }
}

TEST_CASE("Doubles print and parse as in Java") {
  CHECK(double_text(1) == "1.0");
  CHECK(double_text(-0.0) == "-0.0");
  CHECK(double_text(1e7) == "1.0E7");
  CHECK(double_text(1.25e-4) == "1.25E-4");
  CHECK(double_text(std::numeric_limits<double>::denorm_min()) == "4.9E-324");
  CHECK(parse_double(" +1.5f ") == 1.5);
  CHECK(parse_double("-1e999") == -std::numeric_limits<double>::infinity());
  for (const char* text : {"", "inf", "1x", "/", "."}) CHECK(!parse_double(text));
}

TEST_CASE("Strings of any length survive copies and moves") {
  for (std::size_t size = 0; size < 20; ++size) {
    const std::string text(size, 'x');
    Value first = Value::string(text);
    const Value copy = first;
    const Value moved = std::move(first);
    CHECK(copy.as_string() == text);
    CHECK(moved.as_string() == text);
  }
}

TEST_CASE("Changing a container leaves its copies as they were") {
  Value changed = Value::array({Value::int32(1), Value::string("a string of more than 14 bytes")});
  const Value copy = changed;
  changed.mutable_items()[0] = Value::int32(2);
  CHECK(copy[0].as_int() == 1);
  CHECK(copy < changed);
  changed = changed[1];
  CHECK(changed == copy[1]);
}

TEST_CASE("Maps ignore their order and keep the last value of a key") {
  const Value a = Value::string("a");
  const Value b = Value::string("b");
  const Value map = Value::map({a, Value::int32(1), b, Value::int32(2), a, Value::int32(3)});
  const Value reversed = Value::map({b, Value::int64(2), a, Value::int64(3)});
  CHECK(map.key(0) == a);
  CHECK(map.find("a")->as_int() == 3);
  CHECK(map == reversed);
  CHECK(map.hash() == reversed.hash());
}

TEST_CASE("Values have a total order with null first and NaN last") {
  CHECK(Value() < Value::boolean(false));
  CHECK(Value::float64(-0.0) < Value::float32(0));
  CHECK(Value::float64(std::numeric_limits<double>::infinity()) < Value::float64(std::nan("")));
  CHECK(Value::string("z") < Value::string("é"));
}

TEST_CASE("Schemas compare by all attributes or by type") {
  const auto make = [] {
    return Schema::structure({{"id", Type::int64}, {"tags", Schema::array(Type::string).optional()}});
  };
  const Schema schema = make();
  CHECK(schema == make());
  CHECK(schema.hash() == make().hash());
  CHECK(schema != schema.with_doc("d"));
  CHECK(schema.same_type(schema.with_name("n").optional()));
  CHECK(schema.field_index("tags") == 1u);
  CHECK(!schema.field_index("TAGS"));
  CHECK(schema.depth() == 3);
  CHECK(schema.to_string() == "struct<id int64, tags array<string>?>");
}

}  // namespace
}  // namespace highwater::serde
