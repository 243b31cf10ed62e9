// What other registries and earlier releases stored stays usable.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "registry/operations/configuration.h"
#include "registry/operations/deletion.h"
#include "registry/operations/metadata_keys.h"
#include "registry/operations/test_registry.h"

namespace highwater::registry {
namespace {

// Made with Tink's Python library: a keyset under the secret "open sesame", and "s3cret" under its key.
constexpr std::string_view keyset =
    R"({"encryptedKeyset":"obOpFCbViKeRbf9lk588NK8T7+RBqTkKfQobJjMl7UpO1xt6kZDlUQF7I2WJ/VdynvXoqFlXhqN1UP5xrGIErkLFHxnTRZ)"
    R"(I7QTkLvhJackvbBwvOk8VzJyiPxgy0gt5nh8hVbJNltJw/ky4ernssYK3QT4atAeTo"})";
constexpr std::string_view ciphertext = "ATtjYbqGXo59fbDGdoraD6+7jl6/LwGeiyMX9i/ET0oUr3AzgyKL";

Json with_token(std::string_view token) {
  Json body = json("{'schema':'\\'int\\'','metadata':{'properties':{'owner':'a'},'sensitive':['token']}}");
  body.find("metadata")->find("properties")->add("token", token);
  return body;
}

Json proto(std::string_view body) { return schema_body("PROTOBUF", "syntax = \"proto3\";\n" + std::string(body)); }

void set_mode(TestRegistry& registry, const char* mode) {
  REQUIRE(registry.commit(update_mode(registry.state, "", Json::object({{"mode", mode}}), Force::yes)));
}

}  // namespace

TEST_CASE("the first schema keeps an id, also when it is deleted and the topic is compacted") {
  TestRegistry registry;
  REQUIRE(registry.load({"first", 1}, 11, schema_body("AVRO", "'int'")));
  CHECK(!registry.load({"second", 1}, 11, schema_body("AVRO", "'long'")));
  CHECK(!registry.load({"first", 1}, 11, schema_body("AVRO", "'long'")));
  CHECK(registry.load({":.x:second", 1}, 11, schema_body("AVRO", "'long'")));
  CHECK(registry.state.schema(".", 11)->text == R"("int")");
  CHECK(registry.state.versions("second").empty());
  REQUIRE(registry.commit(delete_version(registry.state, {"first", 1}, Deletion::soft)));
  CHECK(std::ranges::any_of(registry.log,
                            [](const Record& one) { return one.key == schema_key({"second", 1}) && !one.value; }));
  CHECK(!registry.load({"third", 1}, 11, schema_body("AVRO", "'long'")));
}

TEST_CASE("a schema is found in another spelling, and the same spelling goes first") {
  TestRegistry registry;
  const Json one = schema_body("AVRO", "{'type':'bytes','logicalType':'decimal','precision':9,'scale':2}");
  const Json other = schema_body("AVRO", "{'type':'bytes','scale':2,'logicalType':'decimal','precision':9}");
  REQUIRE(registry.add("a", one));
  CHECK(registry.add("a", other).value()["version"] == 1);
  CHECK(code_of(registry.look_up("a", schema_body("AVRO", "'bytes'"))) == 40403);
  REQUIRE(registry.commit(delete_subject(registry.state, "a", Deletion::soft)));
  CHECK(registry.add("a", other).value()["id"] == 1);

  REQUIRE((registry.load({"b", 1}, 1, one) && registry.load({"b", 2}, 2, other)));
  CHECK(registry.look_up("b", one).value()["id"] == 1);
  CHECK(registry.look_up("b", other).value()["id"] == 2);

  REQUIRE(registry.load({"c", 1}, 3, schema_body("JSON", "{'type':'number','maximum':1E+3}")));
  CHECK(registry.look_up("c", schema_body("JSON", "{'maximum':1000,'type':'number'}")).value()["id"] == 3);
  CHECK(code_of(registry.look_up("c", schema_body("JSON", "{'type':'number','maximum':1e4}"))) == 40403);
}

TEST_CASE("a schema with rules has Confluent's GUID, and keeps that of an earlier release") {
  TestRegistry registry;
  Json body = json(
      "{'schema':'\\'double\\'','ruleSet':{'domainRules':[{'name':'r','kind':'CONDITION','mode':'WRITE','type':'CEL',"
      "'expr':'true'}]}}");
  const std::string current = "75bf7617-a910-2fb8-d22c-a5c43f52181e";
  const Guid earlier = md5_of(std::string("\"double\"\1rCONDITIONWRITECELtrue") + '\0');
  REQUIRE(registry.load({"a", 1}, 1, body));
  CHECK(registry.add("a", body).value()["guid"] == current);
  body.add("guid", guid_text(earlier));
  REQUIRE(registry.load({":.x:a", 1}, 1, body));
  CHECK(registry.add(":.x:a", body).value()["guid"] == guid_text(earlier));
  CHECK(registry.state.ids_of(earlier).size() == 2);
  CHECK(registry.state.ids_of(parse_guid(current).value_or(Guid())).size() == 2);
}

TEST_CASE("an import keeps a registry's text, and so its GUID") {
  for (const char* mode : {"IMPORT", "FORWARD"}) {
    TestRegistry registry;
    set_mode(registry, mode);
    Json body = proto("\nmessage M {\n  int32 a = 0x10;\n}\n");
    CHECK(code_of(registry.add("a", body)) == 42205);
    body.add("id", 7);
    CHECK(registry.add("a", body).value()["guid"] == guid_text(md5_of(body["schema"].text())));
    set_mode(registry, "READWRITE");
    CHECK(registry.add("a", proto("message M { int32 a = 16; }")).value()["id"] == 7);
    CHECK(code_of(update_mode(registry.state, "a", json("{'mode':'FORWARD'}"), Force::no)) == 42204);
  }
}

TEST_CASE("encrypted metadata is left out until its key is known") {
  TestRegistry registry;
  Json stored = with_token(ciphertext);
  stored.find("metadata")->find("properties")->add("__enc__", "true");
  const Guid guid = Schema::read(with_token("s3cret")).value().digest();
  stored.add("guid", guid_text(guid));
  REQUIRE((registry.load({"a", 1}, 1, stored) && registry.load({"b", 1}, 1, stored)));
  CHECK(registry.look_up("a", with_token("s3cret")).value()["metadata"]["properties"] == json("{'owner':'a'}"));
  CHECK(code_of(registry.look_up("a", with_token("other"))) == 40403);
  CHECK(code_of(registry.add("a", schema_body("AVRO", "'long'"))) == 42205);
  REQUIRE(registry.commit(delete_version(registry.state, {"b", 1}, Deletion::soft)));
  CHECK(registry.log.back().value.value_or("").contains(ciphertext));
  CHECK(registry.state.encrypted_count() == 2);

  CHECK(!MetadataKeys({"wrong"}).add_keyset(keyset));
  MetadataKeys keys({"new", "open sesame"});
  for (const char* malformed : {"", "{}", R"({"encryptedKeyset":"AAAA"})"}) CHECK(!keys.add_keyset(malformed));
  REQUIRE(keys.add_keyset(keyset));
  registry.state.set_decrypt([&](std::string_view text) { return keys.decrypt(text); });
  CHECK(registry.state.encrypted_count() == 0);
  CHECK(registry.add("c", with_token("s3cret")).value()["id"] == 1);
  CHECK(registry.add("a", schema_body("AVRO", "'long'")).value()["metadata"]["properties"]["token"] == "s3cret");
}

TEST_CASE("sensitive metadata is stored encrypted, and is read again after a change of the secret") {
  TestRegistry writer;
  const Json added = writer.add("a", with_token("s3cret")).value();
  const auto nonce = [](std::size_t size) { return std::string(size, 'n'); };
  const Record record = MetadataKeys({"old"}).encrypted(writer.log.back(), nonce);
  CHECK(!record.value.value_or("s3cret").contains("s3cret"));
  Json value = Json::parse(record.value.value_or("")).value();
  value.erase("guid");  // Confluent's registry has only md5
  TestRegistry reader;
  REQUIRE(reader.load({"a", 1}, 1, value));
  CHECK(guid_text(reader.state.schema(".", 1)->guid) == added["guid"].text());
  reader.state.set_decrypt([keys = MetadataKeys({"new", "old"})](std::string_view text) { return keys.decrypt(text); });
  CHECK(reader.look_up("a", with_token("s3cret")).value() == added);
}

TEST_CASE("a stored Protobuf file that lacks an import is found, shared and evolved") {
  TestRegistry registry{State()};
  const auto loose = [](const std::string& fields) {
    return proto("import \"tags.proto\"; message M { string a = 1 [(tags.more) = \"x\"]; " + fields + "}");
  };
  CHECK(code_of(registry.add("a", loose(""))) == 42201);
  REQUIRE(registry.load({"a", 1}, 14, loose("  ")));
  CHECK(registry.look_up("a", loose("")).value()["id"] == 14);
  CHECK(registry.add("a", loose("")).value()["id"] == 14);
  CHECK(formatted_text(registry.state, ".", *registry.state.schema(".", 14), "serialized"));
  CHECK(registry.add("a", loose("int32 b = 2;")).value()["id"] == 15);
  CHECK(registry.add("b", loose("int32 b = 2;")).value()["id"] == 15);
  CHECK(code_of(registry.add("a", loose("string b = 2;"))) == 40901);
  CHECK(registry.add("a", proto("message M { string a = 1; }")).value()["version"] == 3);
}

TEST_CASE("a stored schema that cannot be parsed is found by its syntax") {
  TestRegistry registry{State()};
  REQUIRE(registry.load({"p", 1}, 1, proto("message M { Unknown a = 1; }")));
  CHECK(registry.add("p", proto("message M {\n  Unknown a = 1;\n}")).value()["id"] == 1);
  CHECK(code_of(registry.look_up("p", proto("message M { Other a = 1; }"))) == 42201);
  CHECK(code_of(registry.add("p", proto("message M { string a = 1; }"))) == 40901);
  REQUIRE(registry.load({"j", 1}, 2, schema_body("JSON", "{'$ref':'gone.json','title':'T'}")));
  CHECK(registry.look_up("j", schema_body("JSON", "{'title':'T','$ref':'gone.json'}")).value()["id"] == 2);
}

TEST_CASE("a default of the wrong type is refused only in a new schema") {
  TestRegistry registry;
  const Json body =
      schema_body("AVRO", "{'type':'record','name':'R','fields':[{'name':'b','type':'string','default':null}]}");
  const auto check = [&] { return code_of(test_schema(registry.state, SchemaRequest::read("a", body).value(), {})); };
  CHECK(code_of(registry.add("a", body)) == 42201);
  CHECK(check() == 42201);
  REQUIRE(registry.load({"a", 1}, 5, body));
  CHECK(registry.add("a", body).value()["id"] == 5);
  CHECK(check() == 0);
}

}  // namespace highwater::registry
