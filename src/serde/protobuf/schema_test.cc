#include "serde/protobuf/schema.h"

#include <doctest/doctest.h>
#include <fmt/core.h>
#include <google/protobuf/descriptor.pb.h>

#include <vector>

#include "common/foundation/crypto/base64.h"

namespace highwater::serde::protobuf {
namespace {

auto valid_file(std::string_view text, const std::vector<Dependency>& dependencies = {}) {
  const auto schema = ProtobufSchema::parse(text, dependencies);
  REQUIRE_MESSAGE(schema.has_value(), schema.error().text);
  return *schema;
}

void check_file_refused(std::string_view text, std::string_view part,
                        const std::vector<Dependency>& dependencies = {}) {
  const auto schema = ProtobufSchema::parse(text, dependencies);
  REQUIRE_MESSAGE(!schema.has_value(), part);
  CHECK(schema.error().kind == Error::Kind::schema);
  CHECK_MESSAGE(schema.error().text.contains(part), schema.error().text);
}

constexpr std::string_view shop_file = R"(// A comment
syntax = 'proto3'; option java_package = "org.shop"; package shop;
import "google/type/money.proto"; import "google/protobuf/timestamp.proto";
enum State { OPEN = 0; SHIPPED = 2; PAID = 1 [deprecated = true]; }
message Order {
  message Line { string sku = 1; }
  oneof payment { string iban = 8; string card = 7; }
  map<string, Line> lines = 3;
  optional google.type.Money total = 2 [json_name = "sum", deprecated = true];
  reserved 20 to max, 9; reserved "old";
  repeated State states = 1;
}
service Shop { rpc Watch(Order) returns (stream Order.Line); })";

}  // namespace

TEST_CASE("the canonical text has the registry's layout and is its own canonical text") {
  const std::string canonical = valid_file(shop_file)->canonical();
  CHECK(canonical == R"(syntax = "proto3";
package shop;

import "google/type/money.proto";
import "google/protobuf/timestamp.proto";

option java_package = "org.shop";

message Order {
  reserved 20 to max, 9;
  reserved "old";

  map<string, Line> lines = 3;
  optional google.type.Money total = 2 [
    deprecated = true,
    json_name = "sum"
  ];
  repeated State states = 1;

  oneof payment {
    string iban = 8;
    string card = 7;
  }

  message Line {
    string sku = 1;
  }
}
enum State {
  OPEN = 0;
  SHIPPED = 2;
  PAID = 1 [deprecated = true];
}

service Shop {
  rpc Watch (Order) returns (stream Order.Line);
}
)");
  CHECK(valid_file(canonical)->canonical() == canonical);
  CHECK(valid_file(shop_file)->name() == "shop.Order");
}

TEST_CASE("normalization sorts and qualifies, and gives the same text for the serialized form") {
  const auto schema = valid_file(shop_file);
  const std::string normalized = schema->normalized();
  CHECK(normalized.contains("timestamp.proto\";\nimport \"google/type"));
  CHECK(normalized.contains("  reserved 9;\n  reserved 20 to max;\n"));
  CHECK(normalized.contains("  repeated .shop.State states = 1;\n  optional .google.type.Money total"));
  CHECK(normalized.contains("map<string, .shop.Order.Line> lines = 3;"));
  CHECK(valid_file(normalized)->normalized() == normalized);
  const auto copy = valid_file(schema->serialized());
  CHECK(copy->normalized() == normalized);
  CHECK(copy->serialized() == schema->serialized());
}

TEST_CASE("normalization orders enum aliases by name and extension ranges by number") {
  CHECK(
      valid_file("enum E { option allow_alias = true; reserved 5; B = 0; A = 0; } message M { extensions 9, 3 to 4; }")
          ->normalized() ==
      "\nmessage M {\n  extensions 3 to 4;\n  extensions 9;\n}\n"
      "enum E {\n  reserved 5;\n  option allow_alias = true;\n  A = 0;\n  B = 0;\n}\n");
}

TEST_CASE("proto2 keeps its defaults, groups, extensions and custom options in every form") {
  const auto schema = valid_file(R"(import "google/protobuf/descriptor.proto";
    message Rule { optional string owner = 1; repeated int32 levels = 2; }
    extend google.protobuf.FieldOptions { optional Rule rule = 5000; }
    message Old {
      required string name = 1 [default = "a\"é\n", (rule).owner = "me", (rule).levels = -4];
      optional bytes raw = 2 [default = "\001\377"];
      optional double ratio = 3 [default = -inf, (rule) = { levels: 1 levels: 2 owner: 'x' 'y' }];
      repeated group Part = 4 { optional int32 size = 1; }
      extensions 100 to 199;
    })");
  CHECK(valid_file(schema->canonical())->canonical() == schema->canonical());
  CHECK(schema->canonical().contains("repeated group Part = 4 {\n    optional int32 size = 1;\n  }\n"));
  CHECK(schema->normalized().contains("(rule) = {\n      levels: -4,\n      owner: \"me\"\n    }"));
  CHECK(valid_file(schema->serialized())->normalized() == schema->normalized());
  CHECK(!schema->without_extensions().contains("rule"));
  CHECK(!schema->without_extensions().contains("exten"));
  CHECK(valid_file(schema->without_extensions())->name() == "Rule");
}

TEST_CASE("an option without a definition stays in the text, and Confluent's need no import") {
  const auto schema = valid_file(R"(syntax = "proto3"; import "confluent/type/decimal.proto";
    message Price { confluent.type.Decimal net = 1 [(acme.secret) = true, (confluent.field_meta) = {
      params: [{ key: "scale", value: "2" }, { key: "precision", value: "9" }] }]; })");
  CHECK(schema->canonical().contains("(acme.secret) = true"));
  CHECK(schema->to_model({})->to_string() == "struct<net decimal(9, 2)?>");
  CHECK(valid_file(schema->serialized())->to_model({}).value() == schema->to_model({}).value());
}

TEST_CASE("a text that Confluent has printed stays the same, and so does its GUID") {
  const std::string text = R"(syntax = "proto3";

message M {
  reserved "old";
  reserved 7, 9;
  reserved 8;

  repeated .M.TagsEntry tags = 1 [(note) = "it\'s"];

  message TagsEntry {
    option map_entry = true;
)" + std::string("  \n") + R"(    string key = 1;
    string value = 2;
  }
}
)";
  CHECK(valid_file(text)->canonical() == text);
}

TEST_CASE("a stored file is usable without imports and options that its fields do not need") {
  const std::vector<Dependency> chain = {{"b", "message B {}"}, {"a", "import 'b';"}};
  for (const char* text :
       {"import 'gone'; message M { optional int32 a = 1 [(gone.tag) = 'x']; }",
        "message M { optional int32 a = 1 [no_such_option = true]; }", "import 'a'; message M { optional B a = 1; }"}) {
    CHECK(!ProtobufSchema::parse(text, chain));
    CHECK(ProtobufSchema::parse_stored(text, chain).value()->canonical() == unlinked_canonical(text).value());
  }
  CHECK(!ProtobufSchema::parse_stored("import 'gone'; message M { optional Gone a = 1; }"));
}

TEST_CASE("a file with a byte order mark and CRLF reads like the clean one") {
  CHECK(valid_file("\xEF\xBB\xBFsyntax = \"proto3\";\r\nmessage A {}\r\n")->canonical() ==
        "syntax = \"proto3\";\n\nmessage A {}\n");
}

TEST_CASE("imports come from the references, also in a diamond, and never from a file") {
  const std::vector<Dependency> diamond = {
      {"base.proto", "package b; message Base {}"},
      {"left.proto", "import public 'base.proto';"},
      {"right.proto", "import 'base.proto'; message Right { optional b.Base x = 1; }"}};
  const auto schema = valid_file(
      "import 'left.proto'; import 'right.proto'; message A { optional b.Base x = 1; optional Right y = 2; }", diamond);
  CHECK(schema->to_model({})->to_string() == "struct<x struct<>?, y struct<x struct<>?>?>");
  check_file_refused("import 'local.proto'; message A {}", "\"local.proto\" is neither built in");
  check_file_refused("import 'a';", "imports itself", {{"a", "import 'b';"}, {"b", "import 'a';"}});
  check_file_refused("import 'a';", "in import \"a\", A.x", {{"a", "message A { optional B x = 1; }"}});
}

TEST_CASE("invalid, huge and deeply nested files are refused with the place") {
  check_file_refused("syntax = \"proto3\";\nmessage A { int32 x 1; }", "line 2, column 21");
  check_file_refused("syntax = 'proto3'; message A { B x = 1; }", "A.x: \"B\" is not defined");
  check_file_refused("syntax = 'proto3'; message A { int32 x = 1; int32 y = 1; }", "A.y");
  check_file_refused(" \n", "empty");
  check_file_refused("nonsense", "base64");
  check_file_refused(std::string(max_schema_bytes + 1, ';'), "larger than");
  std::string deep, ranges = "message A { reserved 1";
  for (int i = 0; i < 100'000; ++i) deep += "message A {";
  for (int i = 0; i < 10'000; ++i) ranges += ", 1";
  check_file_refused(deep, "Nested more than");
  check_file_refused(ranges + "; }", "too many reserved ranges");
  check_file_refused("message " + std::string(5000, 'a') + " {}", "a name exceeds");
  pb::FileDescriptorProto broken;
  broken.add_message_type()->add_field()->set_oneof_index(7);
  check_file_refused(crypto::encode_base64(broken.SerializeAsString()), "Invalid Protobuf schema");
}

TEST_CASE("message indexes name a message by its position, without the entries of maps") {
  const auto schema =
      valid_file("syntax = 'proto3'; package p; message A { map<int32, int32> m = 1; message In {} } message B {}");
  using namespace std::string_literals;
  for (const auto& [name, expected] : {std::pair("p.A", "\0"s), {"p.B", "\2\2"s}, {"p.A.In", "\4\0\0"s}}) {
    std::string out;
    CHECK(schema->write_message_indexes(name, out));
    CHECK(out == expected);
    out += "rest";
    std::string_view bytes = out;
    CHECK(schema->read_message_indexes(bytes).value() == name);
    CHECK(bytes == "rest");
  }
  for (std::string_view bytes : {"", "\1", "\2\4", "\2\1", "\4\2", "\x7e\2\2"})
    CHECK(!schema->read_message_indexes(bytes));
  CHECK(schema->find_message("A.In"));
  CHECK(!schema->find_message("google.protobuf.Empty"));
}

TEST_CASE("the model has unions first, and no schema where a message contains itself") {
  CHECK(valid_file(shop_file)->to_model({})->to_string() ==
        "struct<payment_0 struct<iban string?, card string?>?, lines map<string?, struct<sku string?>?>?, "
        "total struct<currency_code string?, units int64?, nanos int32?>?, states array<string?>?>");
  CHECK(valid_file("syntax = 'proto3'; message Tree { repeated Tree children = 1; }")->to_model({})->to_string() ==
        "struct<children array<any>?>");
  std::string doubling = "syntax = 'proto3';";
  for (int i = 0; i < 60; ++i) doubling += fmt::format("message M{0} {{ M{1} a = 1; M{1} b = 2; }}", i, i + 1);
  CHECK(valid_file(doubling + "message M60 {}")->to_model({}).error().text.contains("more than"));
}

TEST_CASE("a model becomes a file that translates back to the same types") {
  const auto optional = [](const Schema& schema) { return schema.optional(); };
  const Schema line = optional(Schema::structure({{"n", optional(Type::int8)}}));
  const Schema model = Schema::structure(
      {{"price", optional(Schema::decimal(9, 2))},
       {"day", optional(Type::date)},
       {"lines", optional(Schema::array(line))},
       {"tags", optional(Schema::map(optional(Type::string), optional(Schema::array(optional(Type::time)))))}});
  const auto schema = ProtobufSchema::from_model(model, {.name = "a.b.Sale"}).value();
  CHECK(schema->name() == "a.b.Sale");
  CHECK(schema->to_model({})->to_string() == model.to_string());
  const Schema shop = valid_file(shop_file)->to_model({}).value();
  CHECK(ProtobufSchema::from_model(shop).value()->to_model({}).value() == shop);
}

TEST_CASE("optional scalars and foreign names follow the translation's options") {
  using Nullable = TranslationOptions::Nullable;
  const Schema model = Schema::structure({{"unit price", Schema(Type::float64).optional()}});
  CHECK(ProtobufSchema::from_model(model).error().text.starts_with("field unit price: "));
  const auto text = [&](Nullable nullable) {
    return ProtobufSchema::from_model(model, {.scrub_names = true, .nullable = nullable}).value()->canonical();
  };
  CHECK(text(Nullable::as_default) ==
        "syntax = \"proto3\";\n\nmessage ConnectDefault1 {\n  double unit_price = 1;\n}\n");
  CHECK(text(Nullable::as_optional).contains("optional double unit_price"));
  CHECK(text(Nullable::as_wrapper).contains("google.protobuf.DoubleValue unit_price"));
  CHECK(!ProtobufSchema::from_model(Type::string));
  CHECK(!ProtobufSchema::from_model(Schema::structure({{"grid", Schema::array(Schema::array(Type::int32))}})));
}

}  // namespace highwater::serde::protobuf
