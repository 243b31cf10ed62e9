#include "connect/connectors/datagen/generator.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <set>

#include "common/foundation/regex/regex.h"
#include "connect/connectors/datagen/quickstarts.h"

namespace highwater::connect::datagen {
namespace {

using Texts = std::set<std::string>;

Result<Generator> with_field(std::string_view type, std::string_view annotations) {
  return Generator::create(fmt::format(
      R"({{"type":"record","name":"r","fields":[{{"name":"f","type":{{"type":{},"arg.properties":{{{}}}}}}}]}})", type,
      annotations));
}

std::vector<serde::Value> generate(const Result<Generator>& generator, int count) {
  REQUIRE_MESSAGE(generator, (generator ? "" : generator.error().text));
  Position position{1, std::vector<std::int64_t>(generator->counter_count())};
  std::vector<serde::Value> records;
  while (count-- > 0) {
    const auto record = generator->next(position);
    REQUIRE_MESSAGE(record, (record ? "" : record.error().text));
    records.push_back(*record);
  }
  return records;
}

std::string sequence(std::string_view type, std::string_view annotations, int count) {
  std::string text;
  for (const serde::Value& record : generate(with_field(type, annotations), count))
    text += (text.empty() ? "" : " ") + serde::to_json(record[0]);
  return text;
}

Texts distinct(std::string_view type, std::string_view annotations) {
  Texts values;
  for (const serde::Value& record : generate(with_field(type, annotations), 200))
    values.insert(serde::to_json(record[0]));
  return values;
}

std::string refusal(std::string_view type, std::string_view annotations) {
  const auto generator = with_field(type, annotations);
  if (!generator) return generator.error().text;
  Position position{1, std::vector<std::int64_t>(generator->counter_count())};
  const auto record = generator->next(position);
  return record ? "accepted" : record.error().text;
}

constexpr std::string_view int_type = R"("int")";
constexpr std::string_view long_type = R"("long")";
constexpr std::string_view string_type = R"("string")";
constexpr std::string_view boolean_type = R"("boolean")";

TEST_CASE("a range has its minimum and lacks its maximum") {
  CHECK(distinct(int_type, R"("range":{"min":-1,"max":2})") == Texts{"-1", "0", "1"});
  CHECK(distinct(long_type, R"("range":{"min":9223372036854775806})") ==
        Texts{"9223372036854775806", "9223372036854775807"});
  CHECK(distinct(long_type, "").size() == 200);
  for (const char* type : {R"("bytes")", R"("fixed","name":"x","size":3)"}) {
    CHECK(distinct(std::string(type) + R"(,"logicalType":"decimal","precision":4,"scale":2)",
                   R"("range":{"min":-0.01,"max":0.02})") == Texts{"-0.01", "0.00", "0.01"});
  }
  for (const char* type : {R"("float")", R"("double")"}) {
    for (const serde::Value& record : generate(with_field(type, R"("range":{"min":0.5,"max":2})"), 50))
      CHECK((record[0].as_double() >= 0.5 && record[0].as_double() < 2));
  }
}

TEST_CASE("an iteration steps and restarts") {
  CHECK(sequence(long_type, R"("iteration":{"start":1,"step":10})", 3) == "1 11 21");
  CHECK(sequence(int_type, R"("iteration":{"start":0,"restart":5,"step":2,"initial":3})", 5) == "3 0 2 4 1");
  CHECK(sequence(int_type, R"("iteration":{"start":2,"restart":0})", 3) == "2 1 2");
  CHECK(sequence(int_type, R"("iteration":{"start":2147483646})", 3) == "2147483646 2147483647 2147483646");
  CHECK(sequence(R"("double")", R"("iteration":{"start":0.5,"restart":1,"step":0.25})", 3) == "0.5 0.75 0.5");
  CHECK(sequence(boolean_type, R"("iteration":{"start":true})", 3) == "true false true");
  CHECK(sequence(string_type, R"("iteration":{"start":9},"prefix":"a","suffix":"z")", 2) == R"("a9z" "a10z")");
  CHECK(sequence(R"("array","items":{"type":"int","arg.properties":{"iteration":{"start":0}}})", R"("length":2)", 2) ==
        "[0,1] [2,3]");
}

TEST_CASE("options, odds, lengths and keys limit the values") {
  CHECK(distinct(string_type, R"("options":["a","é"],"prefix":"_")") == Texts{R"("_a")", R"("_é")"});
  CHECK(distinct(R"("enum","name":"e","symbols":["A","B","C"])", R"("options":["C"])") == Texts{R"("C")"});
  CHECK(distinct(R"("array","items":["null","int"])", R"("options":[[],[1,null]])") == Texts{"[]", "[1,null]"});
  CHECK(distinct(boolean_type, R"("odds":1)") == Texts{"true"});
  CHECK(distinct(boolean_type, R"("odds":0)") == Texts{"false"});
  CHECK(distinct(R"("array","items":"null")", R"("length":{"min":1,"max":3})") == Texts{"[null]", "[null,null]"});
  CHECK(distinct(R"("map","values":"null")", R"("length":1,"keys":{"regex":"[ab]"})") ==
        Texts{R"({"a":null})", R"({"b":null})"});
  CHECK(distinct(string_type, R"("regex":"a*","length":{"min":2,"max":3})") == Texts{R"("aa")", R"("aaa")"});
  CHECK(generate(with_field(R"("bytes")", R"("length":5)"), 1)[0][0].as_string().size() == 5);
}

TEST_CASE("a generated string matches its regex") {
  CHECK(distinct(string_type, R"x("regex":"^(a|b[1-2])c?$")x") ==
        Texts{R"("a")", R"("ac")", R"("b1")", R"("b1c")", R"("b2")", R"("b2c")"});
  for (const char* regex : {"User_[1-9]{0,1}", R"(\d{3}-\w+\s\S\.\D\W)", "[^a-z]{2,}.", "(?:ab|)*x+?", "[a\\]-]{4}",
                            "[α-ω]{3}é", "[\\d_-]", ""}) {
    CAPTURE(regex);
    const Regex checker = Regex::compile(regex).value();
    for (const serde::Value& record : generate(with_field(string_type, R"("regex":)" + Json(regex).dump()), 30))
      CHECK(checker.matches(record[0].as_string()).value());
  }
}

TEST_CASE("an impossible annotation is refused with its field") {
  CHECK(refusal(int_type, R"("range":{"min":3,"max":3})") == R"(r.f: in "range", "min" must be less than "max")");
  CHECK(refusal(int_type, R"("range":{"max":3000000000})").contains("exceeds the limits"));
  CHECK(refusal(int_type, R"("range":{"min":"1"})").contains("min must be a number"));
  CHECK(refusal(int_type, R"("iteration":{"start":1,"restart":5,"step":-1})").contains("step"));
  CHECK(refusal(int_type, R"("iteration":{"step":1})").contains("start"));
  CHECK(refusal(int_type, R"("options":[1,"2"])").contains("option 2"));
  CHECK(refusal(int_type, R"("options":[])").contains("non-empty"));
  CHECK(refusal(boolean_type, R"("odds":1.5)").contains("odds"));
  CHECK(refusal(string_type, R"("length":-1)").contains("length"));
  CHECK(refusal(string_type, R"("regex":"a","length":2)").contains("field f: the regex gives no string"));
  for (const char* regex : {"(a", "a)", "[a", "[z-a]", "a{2", "a{3,1}", "(?=a)", "\\b", "*", "\\"})
    CHECK_MESSAGE(refusal(string_type, R"("regex":)" + Json(regex).dump()).contains("the regex has"), regex);
  CHECK(Generator::create(R"("int")").error().text == "the schema must be a record");
}

TEST_CASE("a record has a largest size, and a type that contains itself ends") {
  CHECK(refusal(string_type, R"x("regex":"((){99999}){99999}")x").contains("would exceed"));
  CHECK(refusal(R"("fixed","name":"x","size":2000000000)", "").contains("would exceed"));
  CHECK(generate(Generator::create(R"({"type":"record","name":"n","fields":[{"name":"next","type":["null","n"]},
      {"name":"children","type":{"type":"array","items":"n","arg.properties":{"length":{"max":2}}}}]})"),
                 20)
            .size() == 20);
}

TEST_CASE("annotations of a field act, and those without effect are reported") {
  const auto generator = Generator::create(R"({"type":"record","name":"r","fields":[
      {"name":"a","type":"int","arg.properties":{"options":[7],"regex":"x"}},{"name":"b","type":"int"}]})");
  const serde::Value record = generate(generator, 1)[0];
  CHECK(record[0].as_int() == 7);
  CHECK(record[1].as_int() != 7);
  CHECK(generator->warnings() == std::vector<std::string>{"The annotation regex has no effect on r.a"});
}

TEST_CASE("every quickstart generates records with its key") {
  for (const Quickstart& quickstart : quickstarts()) {
    CAPTURE(quickstart.name);
    const auto generator = Generator::create(quickstart.schema);
    const std::vector<serde::Value> records = generate(generator, 20);
    CHECK(generator->warnings().empty());
    CHECK(generator->schema().field_index(quickstart.key_field));
    CHECK(std::set(records.begin(), records.end()).size() > 3);
  }
}

}  // namespace
}  // namespace highwater::connect::datagen
