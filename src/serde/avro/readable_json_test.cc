#include "serde/avro/readable_json.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <tuple>

namespace highwater::serde::avro {
namespace {

using namespace std::string_literals;

// The texts here have ' for ".
class Readable {
 public:
  explicit Readable(const std::string& schema) : schema_(AvroSchema::parse(swapped(schema, '\'', '"')).value()) {}

  std::string shown(std::string_view bytes) const {
    std::string json;
    REQUIRE(to_readable_json(schema_->root(), bytes, json));
    return swapped(json, '"', '\'');
  }

  std::string encoded(const std::string& json) const {
    std::string bytes;
    const auto done = from_readable_json(schema_->root(), swapped(json, '\'', '"'), bytes);
    return done ? bytes : done.error().text;
  }

  // After the first `old` in the JSON of `bytes` has been replaced.
  std::string edited(std::string_view bytes, std::string_view old, std::string_view replacement) const {
    std::string json = shown(bytes), out;
    REQUIRE_MESSAGE(json.contains(old), json);
    json.replace(json.find(old), old.size(), replacement);
    const auto done = from_edited_json(schema_->root(), bytes, swapped(json, '\'', '"'), out);
    return done ? out : done.error().text;
  }

  bool takes(const std::string& json, JsonStyle style) const {
    std::string bytes;
    return schema_->from_json(swapped(json, '\'', '"'), bytes, style, "").has_value();
  }

 private:
  static std::string swapped(std::string text, char from, char to) {
    std::ranges::replace(text, from, to);
    return text;
  }

  std::shared_ptr<const AvroSchema> schema_;
};

std::string with_field(const std::string& name, const std::string& field = "n") {
  return "{'type':'record','name':'" + name + "','fields':[{'name':'" + field + "','type':'int'}]}";
}

}  // namespace

TEST_CASE("a branch is named where its value does not tell it, and what is shown encodes to the same bytes") {
  const std::string twins = "['null'," + with_field("Paid") + "," + with_field("Cancelled") + "]";
  const std::tuple<std::string, std::string, std::string> cases[] = {
      {twins, "\4\2", "{'Cancelled':{'n':1}}"},
      {twins, "\2\2", "{'Paid':{'n':1}}"},
      {twins, "\0"s, "null"},
      {"[" + with_field("A") + "," + with_field("B", "m") + "]", "\2\2", "{'m':1}"},
      {"[{'type':'map','values':" + with_field("A") + "},'A']", "\2\2", "{'A':{'n':1}}"},
      {"['int','long']", "\0\2"s, "{'int':1}"},
      {"['int','float']", "\2\0\0\x80\x3f"s, "{'float':1.0}"},
      {"['int','double','string']", "\2\0\0\0\0\0\0\xf0\x3f"s, "1.0"},
      {"['string',{'type':'enum','name':'E','symbols':['A']}]", "\2\0"s, "{'E':'A'}"},
      {"['string','bytes']", "\2\2\xff", "{'bytes':'/w=='}"},
      {"['string',{'type':'int','logicalType':'date'}]", "\2\0"s, "{'int':'1970-01-01'}"},
      {"{'type':'bytes','logicalType':'big-decimal'}", "\6\2\x0f\2", "1.5"},
      {"{'type':'fixed','name':'D','size':12,'logicalType':'duration'}", "\1\0\0\0\2\0\0\0\3\0\0\xff"s,
       "{'months':1,'days':2,'milliseconds':4278190083}"},
      {"{'type':'fixed','name':'U','size':16,'logicalType':'uuid'}", "0123456789abcde\xff",
       "'30313233-3435-3637-3839-6162636465ff'"}};
  for (const auto& [schema, bytes, json] : cases) {
    CHECK(Readable(schema).shown(bytes) == json);
    CHECK_MESSAGE(Readable(schema).encoded(json) == bytes, json);
  }
  CHECK(Readable(twins).encoded("{'n':1}").contains("fits both Paid and Cancelled"));
  CHECK(Readable("['int','long']").encoded("1") == "\2\2");
}

TEST_CASE("an edit of a record's JSON keeps the bytes of all other parts") {
  const Readable type(
      "{'type':'record','name':'R','fields':[{'name':'n','type':'int','default':9},"
      "{'name':'id','type':{'type':'string','logicalType':'uuid'}},"
      "{'name':'price','type':{'type':'bytes','logicalType':'decimal','precision':2}},"
      "{'name':'list','type':['null',{'type':'array','items':'string'}]},"
      "{'name':'map','type':{'type':'map','values':'int'}},"
      "{'name':'event','type':[" +
      with_field("Paid") + "," + with_field("Cancelled") + "]}]}");
  // None of these is what an encoder makes of its JSON.
  const std::string id = "\4zz", price = "\4\0\7"s, list = "\2\2\4x\xff\2\2y\0"s, map = "\2\2\xfe\x82\0\0"s;
  const std::string event = "\2\x86\0"s, rest = "more", original = "\2" + id + price + list + map + event + rest;
  CHECK(type.edited(original, "{'n':1,", " { 'n': 1, ") == original);
  CHECK(type.edited(original, "'n':1", "'n':2") == "\4" + original.substr(1));
  CHECK(type.edited(original, "'n':1,", "") == "\x12" + original.substr(1));
  CHECK(type.edited(original, "['x", "['w','x") == "\2" + id + price + "\2\6\2w\4x\xff\2y\0"s + map + event + rest);
  CHECK(type.edited(original, ":1},", ":2},") == "\2" + id + price + list + "\2\2\xfe\4\0"s + event + rest);
  CHECK(type.edited(original, "'n':3", "'n':4") == "\2" + id + price + list + map + "\2\x08" + rest);
  CHECK(type.edited(original, "Cancelled", "Paid") == "\2" + id + price + list + map + "\0\6"s + rest);
  CHECK(type.edited(original, "'zz'", "'z'").starts_with("field id: expected uuid"));
  CHECK(type.edited(original, "'id':'zz',", "") == "field id: it is required but missing");
  CHECK(type.edited(original, "'n':1", "'m':1").contains("no such field"));
}

TEST_CASE("a uuid must look like one, except in Avro's own JSON encoding") {
  const Readable type("{'type':'string','logicalType':'uuid'}");
  CHECK(type.takes("'123E4567-e89b-42d3-a456-426614174000'", JsonStyle::plain));
  for (const char* text :
       {"'zz'", "''", "'123e4567-e89b-42d3-a456-42661417400g'", "'123e4567e-89b-42d3-a456-426614174000'"})
    CHECK_MESSAGE(!type.takes(text, JsonStyle::plain), text);
  CHECK(type.takes("'zz'", JsonStyle::standard));
}

}  // namespace highwater::serde::avro
