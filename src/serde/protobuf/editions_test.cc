// The expected bytes, JSON and serialized files are those of protoc 35 and its Python library.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <string>
#include <string_view>
#include <vector>

#include "serde/protobuf/schema.h"

namespace highwater::serde::protobuf {
namespace {

using namespace std::string_literals;

auto accepted(std::string_view text, const std::vector<Dependency>& dependencies = {}) {
  const auto schema = ProtobufSchema::parse(text, dependencies);
  REQUIRE_MESSAGE(schema.has_value(), schema.error().text);
  return *schema;
}

std::string file_problem(std::string_view text, const std::vector<Dependency>& dependencies = {}) {
  const auto schema = ProtobufSchema::parse(text, dependencies);
  return schema ? "" : schema.error().text;
}

std::string payload_of(const ProtobufSchema& schema, std::string_view json) {
  std::string out;
  const auto done = schema.from_json(json, out, JsonStyle::standard, "");
  return done ? out : done.error().text;
}

std::string mapping_of(const ProtobufSchema& schema, std::string_view payload) {
  std::string out;
  const auto done = schema.to_json(payload, out, JsonStyle::standard, "");
  return done ? out : done.error().text;
}

std::string in_hex(std::string_view bytes) {
  std::string out;
  for (const char byte : bytes) out += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return out;
}

constexpr std::string_view file_of_2023 = R"(edition = "2023"; package e; import "google/protobuf/any.proto";
  option features.message_encoding = DELIMITED;
  message M {
    int32 kept = 1; int32 omitted = 2 [features.field_presence = IMPLICIT];
    int32 needed = 3 [features.field_presence = LEGACY_REQUIRED];
    repeated int32 dense = 4; repeated int32 loose = 5 [features.repeated_field_encoding = EXPANDED];
    Part part = 6; Part prefixed = 7 [features = { message_encoding: LENGTH_PREFIXED }];
    map<string, Part> parts = 8; Open open = 9; Closed closed = 10; google.protobuf.Any any = 11;
    reserved old, older;
    message Part { int64 big_number = 1; }
  }
  enum Open { ZERO = 0; }
  enum Closed { option features.enum_type = CLOSED; ONE = 1; })";

constexpr std::string_view serialized_of_2023 =
    "CgdlLnByb3RvEgFlGhlnb29nbGUvcHJvdG9idWYvYW55LnByb3RvIvgCCgFNEgwKBGtlcHQYASABKAUSFgoHb21pdHRlZBgCIAEoBUIFqgECCAISFQ"
    "oGbmVlZGVkGAMgASgFQgWqAQIIAxINCgVkZW5zZRgEIAMoBRIUCgVsb29zZRgFIAMoBUIFqgECGAISFwoEcGFydBgGIAEoCzIJLmUuTS5QYXJ0EiIK"
    "CHByZWZpeGVkGAcgASgLMgkuZS5NLlBhcnRCBaoBAigBEh4KBXBhcnRzGAggAygLMg8uZS5NLlBhcnRzRW50cnkSFQoEb3BlbhgJIAEoDjIHLmUuT3"
    "BlbhIZCgZjbG9zZWQYCiABKA4yCS5lLkNsb3NlZBIhCgNhbnkYCyABKAsyFC5nb29nbGUucHJvdG9idWYuQW55GjcKClBhcnRzRW50cnkSCwoDa2V5"
    "GAEgASgJEhgKBXZhbHVlGAIgASgLMgkuZS5NLlBhcnQ6AjgBGhoKBFBhcnQSEgoKYmlnX251bWJlchgBIAEoA1IDb2xkUgVvbGRlcioQCgRPcGVuEg"
    "gKBFpFUk8QACoXCgZDbG9zZWQSBwoDT05FEAEaBDoCEAJCBZIDAigCYghlZGl0aW9uc3DoBw==";

}  // namespace

TEST_CASE("the features of an edition decide presence, packing, groups and enums, in every form of the file") {
  const auto source = accepted(file_of_2023);
  const std::string record = R"({"kept":0,"omitted":0,"needed":0,"dense":[1,2],"loose":[1,2],"part":{"bigNumber":"1"},)"
                             R"("prefixed":{"bigNumber":"2"},"parts":{"a":{"bigNumber":"3"}},"open":7,"closed":"ONE",)"
                             R"("any":{"@type":"t/e.M.Part","bigNumber":"4"}})";
  for (const std::string& text :
       {source->canonical(), source->normalized(), source->serialized(), std::string(serialized_of_2023)}) {
    CAPTURE(text);
    const auto schema = accepted(text);
    CHECK(schema->normalized() == source->normalized());
    CHECK(in_hex(payload_of(*schema, record)) ==
          "080018002202010228012802330801343a02080242070a016112020803480750015b0a0a742f652e4d2e50617274120208045c");
    CHECK(mapping_of(*schema, payload_of(*schema, record)) == record);
    CHECK(mapping_of(*schema, "\x18\0\x50\x07"s) == R"({"omitted":0,"needed":0,"dense":[],"loose":[],"parts":{}})");
    CHECK(payload_of(*schema, "{}") == "field needed: it is required but missing");
    CHECK(payload_of(*schema, R"({"needed":1,"closed":7})") == "field closed: enum e.Closed has no such constant");
  }
  CHECK(source->canonical().starts_with("edition = \"2023\";\npackage e;\n"));
  CHECK(source->canonical().contains("  reserved old, older;\n\n  int32 kept = 1;\n"));
}

TEST_CASE("edition 2024 keeps visibility and option imports, which need not be registered") {
  const auto schema = accepted(R"(edition = "2024"; import option "google/protobuf/go_features.proto";
    option features.(pb.go).api_level = API_OPEN;
    export message A { local enum E { E_ZERO = 0; } string s = 1 [debug_redact = true]; })");
  CHECK(schema->canonical().contains("import option \"google/protobuf/go_features.proto\";"));
  CHECK(schema->canonical().contains("export message A {\n  string s = 1 [debug_redact = true];\n\n  local enum E {"));
  CHECK(accepted(schema->serialized())->content() == schema->content());
  CHECK(accepted("CgdmLnByb3RvIigKAUESDgoBcxgBIAEoCUIDgAEBIhEKAUUSCgoGRV9aRVJPEAAwAVgCQgiSAwXSPgIQAWIIZWRpdGlvbnNw6Qd6I"
                 "Wdvb2dsZS9wcm90b2J1Zi9nb19mZWF0dXJlcy5wcm90bw==")
            ->content() == schema->content());
  CHECK(file_problem("edition = '2024'; import option 'own.proto'; message export { export local = 1 [(own) = 1]; }") ==
        "");
}

TEST_CASE("proto3 files that only old releases refuse keep the behaviour of proto3") {
  const std::vector<Dependency> types = {
      {"e.proto",
       "edition = '2023'; enum Open { ZERO = 0; } enum Closed { option features.enum_type = CLOSED; ONE = 1; }"}};
  for (const std::string_view cause : {"string user_name = 5; string username = 6;", "Open open = 5;"}) {
    const auto schema = accepted(fmt::format(R"(syntax = "proto3"; import "e.proto"; message M {{ int32 n = 1;
      optional int32 maybe = 2; repeated int32 list = 3; oneof k {{ E e = 4; }} enum E {{ A = 0; }} {} }})",
                                             cause),
                                 types);
    CHECK(in_hex(payload_of(*schema, R"({"n":0,"maybe":0,"list":[1],"e":9})")) == "10001a01012009");
    CHECK(mapping_of(*schema, "").starts_with(R"({"n":0,"list":[],)"));
    CHECK(schema->normalized().contains("  int32 n = 1;\n  optional int32 maybe = 2;\n"));
    CHECK(accepted(schema->serialized(), types)->normalized() == schema->normalized());
  }
  CHECK(file_problem("syntax = 'proto3'; import 'e.proto'; message M { optional Closed c = 1; }", types)
            .contains("closed enum"));
}

TEST_CASE("current options and built-in files are accepted") {
  const auto schema = accepted(R"(syntax = "proto2"; import "google/protobuf/descriptor.proto";
    import "google/protobuf/java_features.proto"; import "confluent/type/variant.proto";
    extend google.protobuf.FieldOptions {
      optional double low = 5000 [retention = RETENTION_SOURCE, targets = TARGET_TYPE_FIELD, targets = TARGET_TYPE_FILE]; }
    message M { optional confluent.type.Variant v = 1 [(low) = -inf, (confluent.field_meta).rules = { name: "r" }];
      optional google.protobuf.Edition edition = 2;
      extensions 9 [declaration = { number: 9, full_name: ".x", type: "int32" }]; })");
  CHECK(schema->canonical().contains("(low) = -inf"));
  CHECK(accepted(schema->serialized())->content() == schema->content());
}

TEST_CASE("files that protoc refuses for their features are refused") {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"edition = '2099';", "2023 and 2024"},
      {"edition = '2023'; message M { optional int32 a = 1; }", "a: a file that uses Protobuf editions"},
      {"edition = '2023';\nmessage M { reserved a;\n  int32 b 1; }", "line 3, column 11"},
      {"edition = '2023'; enum E { A = 1; }", "must be zero"},
      {"edition = '2023'; option features.field_presence = SOMETIMES;", "SOMETIMES"},
      {"edition = '2023'; message M { int32 a = 1 [features.field_presence = IMPLICIT, default = 1]; }", "default"},
      {"edition = '2023'; export message M {}", "line 1"},
      {"syntax = 'proto3'; message M { int32 a_b = 1; int32 aB = 2; }", "same JSON name"},
      {"syntax = 'proto3'; message M { int32 a_b = 1; required int32 ab = 2; }", "Required"}};
  for (const auto& [text, part] : cases) CHECK_MESSAGE(file_problem(text).contains(part), text, file_problem(text));
}

}  // namespace highwater::serde::protobuf
