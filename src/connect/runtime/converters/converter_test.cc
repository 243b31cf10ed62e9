#include "connect/runtime/converters/converter.h"

#include <doctest/doctest.h>

#include <algorithm>

namespace highwater::connect {
namespace {

ConverterPtr make(std::string_view name, const Properties& settings = {}) {
  const auto type = std::ranges::find_if(converter_classes(),
                                         [&](const auto& known) { return names_class(name, known.name, "Converter"); });
  Config config(type->keys, settings);
  ConverterPtr converter = type->create(config, ConverterRole::value);
  REQUIRE(config.errors().empty());
  return converter;
}

std::string reencoded(Converter& from, Converter& to, std::string_view bytes) {
  const auto value = from.decode(bytes, {});
  if (!value) return "refused";
  const auto encoded = to.encode("topic", *value);
  return encoded ? std::string(encoded->value_or("(null)")) : "refused";
}

TEST_CASE("an envelope keeps every type and attribute") {
  const std::string envelope =
      R"({"schema":{"type":"struct","fields":[{"type":"int8","optional":false,"doc":"d","default":3,"field":"a"},)"
      R"({"type":"bytes","optional":true,"name":"org.apache.kafka.connect.data.Decimal","version":1,)"
      R"("parameters":{"scale":"2","connect.decimal.precision":"9"},"field":"b"},)"
      R"({"type":"int32","optional":false,"name":"org.apache.kafka.connect.data.Date","version":1,"field":"c"},)"
      R"({"type":"array","items":{"type":"double","optional":true},"optional":false,"field":"d"},)"
      R"({"type":"map","keys":{"type":"int32","optional":false},"values":{"type":"bytes","optional":false},)"
      R"("optional":false,"parameters":{"p":"q"},"field":"e"}],"optional":false,"name":"N","version":4},)"
      R"("payload":{"a":1,"b":"BNI=","c":19000,"d":[1.5,null],"e":[[1,"AP8="]]}})";
  const ConverterPtr json = make("Json");
  for (int repeat = 0; repeat < 2; ++repeat) CHECK(reencoded(*json, *json, envelope) == envelope);
  CHECK(reencoded(*json, *make("Json", {{"schemas.enable", "false"}, {"decimal.format", "numeric"}}), envelope)
            .contains(R"("b":12.34)"));
}

TEST_CASE("a default replaces null only on request") {
  const auto payload = [](const std::string& name, const Properties& settings) {
    const ConverterPtr json = make("Json", settings);
    const std::string text = reencoded(
        *json, *json,
        R"({"schema":{"type":"struct","fields":[{"type":"int8","optional":true,"default":3,"field":"a"}],"name":")" +
            name + R"("},"payload":{"a":null}})");
    return text.substr(text.rfind('{'));
  };
  CHECK(payload("p.db.t.Value", {}) == R"({"a":null}})");
  CHECK(payload("p.db.t.Value", {{"replace.null.with.default", "true"}}) == R"({"a":3}})");
  CHECK(payload("order", {}) == R"({"a":null}})");
}

TEST_CASE("an envelope reads the same in any layout and with a full cache") {
  const ConverterPtr json = make("Json", {{"schemas.cache.size", "1"}});
  const ConverterPtr text = make("String");
  CHECK(reencoded(*json, *text, R"({"schema":{"type":"int32"},"payload":1})") == "1");
  CHECK(reencoded(*json, *text, R"( { "payload" : "x", "schema" : {"type":"string"} } )") == "x");
  CHECK(reencoded(*json, *text, R"({"schema":{"type":"int32","parameters":{"a":"","payload":""}},"payload":2})") ==
        "2");
  CHECK(reencoded(*json, *text, R"({"schema":null,"payload":{"a":[1]}})") == "{a=[1]}");
  CHECK(reencoded(*json, *json, R"({"schema":null,"payload":null})") == "(null)");
}

TEST_CASE("a malformed envelope is refused") {
  const ConverterPtr json = make("Json");
  for (const char* bytes :
       {"{", "{}", R"({"a":1})", R"({"schema":{"type":"int32"},"payload":1,"more":2})",
        R"({"schema":{"type":"x"},"payload":1})", R"({"schema":{"type":"int32"},"payload":"x"})",
        R"({"schema":{"type":"int32"},"payload":null})", R"({"schema":{"type":"array"},"payload":[]})",
        R"({"schema":{"type":"map","values":{"type":"int8"}},"payload":{}})",
        R"({"schema":{"type":"struct","fields":[null]},"payload":{}})",
        R"({"schema":{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal"},"payload":"AA=="})",
        R"({"schema":})"}) {
    CAPTURE(bytes);
    CHECK_FALSE(json->decode(bytes, {}));
  }
}

TEST_CASE("plain converters keep their bytes and refuse other types") {
  const std::string_view seven("\0\0\0\7", 4);
  CHECK(reencoded(*make("Integer"), *make("Integer"), seven) == seven);
  CHECK(reencoded(*make("Integer"), *make("SimpleHeader"), seven) == "7");
  CHECK(reencoded(*make("Long"), *make("String"), seven) == "refused");
  CHECK(reencoded(*make("String"), *make("ByteArray"), "text") == "refused");
  CHECK(reencoded(*make("ByteArray"), *make("ByteArray"), "\xff") == "\xff");
  CHECK(reencoded(*make("String", {{"converter.encoding", "iso-8859-1"}}), *make("String"), "\xe9") == "é");
  CHECK(reencoded(*make("String"), *make("String", {{"converter.encoding", "ISO-8859-1"}}), "é€") == "\xe9?");
}

}  // namespace
}  // namespace highwater::connect
