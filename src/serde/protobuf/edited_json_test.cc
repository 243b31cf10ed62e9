#include "serde/protobuf/edited_json.h"

#include <doctest/doctest.h>

#include <string>

namespace highwater::serde::protobuf {
namespace {

// After the first `old` in the JSON of `bytes` has been replaced.
std::string after_edit(std::string_view bytes, std::string_view old, std::string_view replacement) {
  static const auto schema = ProtobufSchema::parse(R"(syntax = "proto3";
    message Order { int32 n = 1; repeated Item items = 2; repeated int32 sizes = 3; oneof payer { int32 card = 4; int32 bank = 5; } }
    message Item { int32 count = 1; })")
                                 .value();
  std::string json, out;
  REQUIRE(schema->to_json(bytes, json, JsonStyle::plain, ""));
  REQUIRE_MESSAGE(json.contains(old), json);
  json.replace(json.find(old), old.size(), replacement);
  const auto done = from_edited_json(*schema, "", bytes, json, out);
  return done ? out : done.error().text;
}

}  // namespace

TEST_CASE("an edit of a message's JSON keeps unknown fields, and the bytes and order of the others") {
  const std::string unknown = "\x78\7", unpacked = "\x18\1\x18\2", n = "\x08\1";
  const std::string first = "\x12\4\x08\5\x78\1", second = "\x12\4\x78\2\x08\6";
  const std::string original = unknown + unpacked + first + second + n;
  CHECK(after_edit(original, "{", " { ") == original);
  CHECK(after_edit(original, R"("n":1)", R"("n":2)") == unknown + unpacked + first + second + "\x08\2");
  CHECK(after_edit(original, R"("n":1)", R"("card":3)") == unknown + unpacked + first + second + "\x20\3");
  CHECK(after_edit(original, R"("count":6)", R"("count":7)") == unknown + unpacked + first + "\x12\4\x78\2\x08\7" + n);
  CHECK(after_edit(original, R"({"count":5},)", "") == unknown + unpacked + second + n);
  CHECK(after_edit("\x20\1\x28\2", R"(,"bank":2)", "").contains("would undo the edit"));
}

}  // namespace highwater::serde::protobuf
