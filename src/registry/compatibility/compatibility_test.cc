#include "registry/compatibility/compatibility.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

namespace highwater::registry {
namespace {

using serde::Format;

// `found` is the start of the first incompatibility's text, or empty for a compatible change.
struct SchemaChange {
  std::string_view before, after, found;
};

std::string first_problem(Format format, std::string_view before, std::string_view after,
                          Policy policy = Policy::strict) {
  const auto writer = serde::ParsedSchema::parse(format, before), reader = serde::ParsedSchema::parse(format, after);
  REQUIRE_MESSAGE(writer.has_value(), writer.error().text);
  REQUIRE_MESSAGE(reader.has_value(), reader.error().text);
  CHECK(incompatibilities(**writer, **writer, policy).empty());
  const Incompatibilities found = incompatibilities(**reader, **writer, policy);
  return found.empty() ? "" : found[0].text();
}

void check_changes(Format format, std::initializer_list<SchemaChange> changes, std::string_view prefix = "",
                   Policy policy = Policy::strict) {
  for (const auto& [before, after, found] : changes) {
    const std::string problem =
        first_problem(format, fmt::format("{}{}", prefix, before), fmt::format("{}{}", prefix, after), policy);
    CHECK_MESSAGE((found.empty() ? problem.empty() : problem.starts_with(found)), before, " to ", after, ": ", problem);
  }
}

}  // namespace

TEST_CASE("JSON scalars may widen but not narrow") {
  check_changes(
      Format::json_schema,
      {{R"({"type":"integer","maximum":5})", R"({"type":"number","maximum":5.5})", ""},
       {R"({"type":"number"})", R"({"type":"integer"})", "TYPE_NARROWED at #"},
       {R"({"type":"string"})", R"({"type":"boolean"})",
        "TYPE_CHANGED at #: the writer has string, the reader boolean"},
       {R"({"minimum":9007199254740992})", R"({"minimum":9007199254740993})", "MINIMUM_INCREASED at #/minimum"},
       {R"({"multipleOf":0.5})", R"({"multipleOf":0.25})", ""},
       {R"({"multipleOf":0.25})", R"({"multipleOf":0.5})", "MULTIPLE_OF_EXPANDED"},
       {R"({"type":"string"})", R"({"type":"string","maxLength":80})", "MAX_LENGTH_ADDED"},
       {R"({"pattern":"^A"})", R"({"pattern":"^B"})", "PATTERN_CHANGED"},
       {R"({"const":"eur"})", R"({"enum":["usd","eur"]})", ""},
       {R"({"enum":["usd","eur"]})", R"({"enum":["eur"]})",
        "ENUM_ARRAY_NARROWED at #/enum: the reader lacks the value \"usd\""},
       {R"({"type":"string"})", "true", ""},
       {R"({"type":"string","connect.type":"bytes"})", R"({"type":"number","connect.type":"bytes"})", ""},
       {"false", R"({"type":"string"})", ""}});
}

TEST_CASE("JSON properties and items follow the content model") {
  check_changes(
      Format::json_schema,
      {{R"({"type":"object"})", R"({"properties":{"vat":{"type":"number"}}})",
        "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL at #/properties/vat"},
       {R"({"additionalProperties":false})", R"({"properties":{"vat":{"type":"number"}},"additionalProperties":false})",
        ""},
       {R"({"properties":{"vat":{"type":"number"}}})", R"({"type":"object"})", ""},
       {R"({"properties":{"vat":{}},"additionalProperties":false})", R"({"additionalProperties":false})",
        "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"},
       {R"({"patternProperties":{"^v":{"type":"integer"}}})", R"({"properties":{"vat":{"type":"number"}}})", ""},
       {R"({"properties":{"vat":{}}})", R"({"properties":{"vat":{}},"required":["vat"]})",
        "REQUIRED_ATTRIBUTE_ADDED at #/properties/vat"},
       {R"({"properties":{"vat":{}}})", R"({"properties":{"vat":{"default":0}},"required":["vat"]})", ""},
       {R"({"type":"object"})", R"({"type":"object","required":["vat"]})", ""},
       {R"({"properties":{"vat":{}}})", R"({"required":["vat"]})", ""},
       {R"({"type":"object"})", R"({"additionalProperties":false})", "ADDITIONAL_PROPERTIES_REMOVED"},
       {R"({"type":"object"})", R"({"dependentRequired":{"vat":["net"]}})", "DEPENDENCY_ARRAY_ADDED"},
       {R"({"items":{"properties":{"n":{"type":"number"}}}})", R"({"items":{"properties":{"n":{"type":"string"}}}})",
        "TYPE_CHANGED at #/items/properties/n"},
       {R"({"items":[{}],"additionalItems":false})", R"({"prefixItems":[{},{"type":"null"}],"items":false})", ""},
       {R"({"type":"array"})", R"({"items":{"type":"null"}})", "SCHEMA_ADDED at #/items"},
       {R"({"type":"array"})", R"({"unevaluatedItems":false})", "UNEVALUATED_ITEMS_REMOVED"},
       {R"({"type":"object"})", R"({"unevaluatedProperties":{"type":"null"}})", "UNEVALUATED_PROPERTIES_NARROWED"},
       {R"({"unevaluatedProperties":false})",
        R"({"properties":{"vat":{"type":"number"}},"unevaluatedProperties":false})", ""},
       {R"({"patternProperties":{"^x":{}}})",
        R"({"patternProperties":{"^x":{}},"properties":{"vat":{"type":"number"}}})", ""},
       {R"({"type":"array"})", R"({"uniqueItems":true})", "UNIQUE_ITEMS_ADDED"}});
}

TEST_CASE("the lenient policy lets optional properties come and go") {
  check_changes(
      Format::json_schema,
      {{R"({"type":"object"})", R"({"properties":{"vat":{"type":"number"}}})", ""},
       {R"({"properties":{"vat":{}},"additionalProperties":false})", R"({"additionalProperties":false})", ""},
       {R"({"type":"object"})", R"({"properties":{"vat":{"type":"number"}},"required":["vat"]})",
        "REQUIRED_PROPERTY_ADDED"},
       {R"({"properties":{"vat":{"type":"number"}}})", R"({"properties":{"vat":{"type":"string"}}})", "TYPE_CHANGED"}},
      "", Policy::lenient);
}

TEST_CASE("JSON alternatives may grow, and references are followed through cycles") {
  check_changes(
      Format::json_schema,
      {{R"({"type":"string"})", R"({"type":["null","string"]})", ""},
       {R"({"oneOf":[{"type":"null"},{"type":"integer"}]})",
        R"({"anyOf":[{"type":"number"},{"type":"array"},{"type":"null"}]})", ""},
       {R"({"type":["null","string","array"]})", R"({"type":["null","string"]})", "SUM_TYPE_NARROWED"},
       {R"({"allOf":[{"minimum":1}]})", R"({"allOf":[{"minimum":1},{"maximum":2}]})", "PRODUCT_TYPE_EXTENDED"},
       {R"({"not":{"type":"integer"}})", R"({"not":{"type":"number"}})", "NOT_TYPE_EXTENDED"},
       {R"({"properties":{"up":{"$ref":"#"},"n":{"type":"integer"}}})",
        R"({"properties":{"up":{"$ref":"#"},"n":{"type":"number"}}})", ""},
       {R"({"items":{"$ref":"#/$defs/a"},"$defs":{"a":{"type":"null"}}})", R"({"items":{"type":"string"}})",
        "TYPE_CHANGED at #/items"}});
}

TEST_CASE("Protobuf fields are matched by number and encoding") {
  check_changes(
      Format::protobuf,
      {{"message A { int32 a = 1; string b = 2; }", "message A { uint64 x = 1; bytes y = 2; bool z = 3; }", ""},
       {"message A { int32 a = 1; }", "message A { sint32 a = 1; }",
        "FIELD_SCALAR_KIND_CHANGED at A.a (field 1): the writer has int32, the reader sint32"},
       {"message A { A a = 1; } message B {}", "message A { B a = 1; } message B {}", "FIELD_NAMED_TYPE_CHANGED"},
       {"message A { repeated int32 a = 1; }", "message A { optional int32 a = 1; }", "FIELD_NUMERIC_LABEL_CHANGED"},
       {"message A { map<string, int32> a = 1; }", "message A { map<string, int64> b = 1; }", ""},
       {"message A { map<string, int32> a = 1; }", "message A { map<string, float> a = 1; }",
        "FIELD_SCALAR_KIND_CHANGED"},
       {"message A { map<string, int32> a = 1; }", "message A {}", ""},
       {"message A { message B {} }", "message A {}", "MESSAGE_REMOVED at A.B"},
       {"message A { oneof o { int32 a = 1; int32 b = 2; } }", "message A {}", ""},
       {"message A { oneof o { int32 a = 1; int32 b = 2; } }", "message A { oneof o { int32 a = 1; } int32 b = 2; }",
        ""},
       {"package a; message A {}", "package b; message A {}", "PACKAGE_CHANGED"},
       {"message A { int32 a = 1; }", "message A { oneof o { int32 a = 1; int32 b = 2; } }", ""},
       {"message A { int32 a = 1; int32 b = 2; }", "message A { oneof o { int32 a = 1; int32 b = 2; } }",
        "MULTIPLE_FIELDS_MOVED_TO_ONEOF at A.o"},
       {"message A { oneof o { int32 a = 1; int32 b = 2; } }", "message A { oneof o { int32 a = 1; } }",
        "ONEOF_FIELD_REMOVED at A.b"}},
      "syntax = 'proto3';");
  check_changes(Format::protobuf,
                {{"message A {}", "message A { required int32 a = 1; }", "REQUIRED_FIELD_ADDED at A.a"},
                 {"message A { required int32 a = 1; }", "message A {}", "REQUIRED_FIELD_REMOVED at A.a"}});
}

TEST_CASE("Avro follows its resolution rules, and no format reads another") {
  check_changes(Format::avro, {{R"("int")", R"("long")", ""}, {R"("long")", R"("int")", "TYPE_MISMATCH"}});
  const auto avro = serde::ParsedSchema::parse(Format::avro, R"("int")").value();
  const auto json = serde::ParsedSchema::parse(Format::json_schema, "{}").value();
  CHECK(backward_incompatibilities(*json, *avro).at(0).starts_with("SCHEMA_TYPE_CHANGED"));
}

TEST_CASE("schemas with ten thousand properties or alternatives are compared") {
  std::string properties = R"({"properties":{"last":{})", alternatives = R"({"oneOf":[{"type":"null"})";
  for (int i = 0; i < 10'000; ++i) {
    properties += fmt::format(R"(,"p{}":{{"type":"integer"}})", i);
    alternatives += fmt::format(R"(,{{"const":{}}})", i);
  }
  CHECK(first_problem(Format::json_schema, properties + "}}", properties + R"(},"required":["last"]})")
            .contains("properties/last"));
  CHECK(first_problem(Format::json_schema, alternatives + "]}", alternatives + R"(,{"type":"string"}]})") == "");
}

}  // namespace highwater::registry
