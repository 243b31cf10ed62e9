#include <doctest/doctest.h>

#include <random>
#include <string>
#include <utility>

#include "common/foundation/json/json.h"
#include "toolkit/decoders/message_pack.h"
#include "toolkit/decoders/raw_protobuf.h"

namespace highwater::decoding {
namespace {

std::string unhex(std::string_view digits) {
  std::string bytes;
  for (std::size_t i = 0; i < digits.size(); i += 2)
    bytes += static_cast<char>(std::stoi(std::string(digits.substr(i, 2)), nullptr, 16));
  return bytes;
}

using Case = std::pair<std::string_view, std::string_view>;

constexpr Case message_pack_cases[] = {
    {"82a16101a16293c0c2c3", R"({"a":1,"b":[null,false,true]})"},
    {"95ffd080d1ff00d2ffffff00d38000000000000000", "[-1,-128,-256,-256,-9223372036854775808]"},
    {"94ccffcd0100ceffffffffcfffffffffffffffff", "[255,256,4294967295,18446744073709551615]"},
    {"93ca3fc00000cb3fb999999999999acb7ff8000000000000", R"([1.5,0.1,"NaN"])"},
    {"dc0004d90122da000161db0000000162c40200ff", R"(["\"","a","b","AP8="])"},
    {"df0000000201dd00000000c3de0000", R"({"1":[],"true":{}})"},
    {"d6ff65e11a80", R"("2024-03-01T00:00:00.000000000Z")"},
    {"d7ff0000001465e11a80", R"("2024-03-01T00:00:00.000000005Z")"},
    {"c70cff00000005ffffffffffffffff", R"("1969-12-31T23:59:59.000000005Z")"},
    {"d40561", R"({"extension":5,"data":"YQ=="})"},
};

constexpr Case protobuf_cases[] = {
    {"08960112026869", R"({"1":150,"2":"hi"})"},
    {"08ffffffffffffffffff01", R"({"1":-1})"},
    {"100108021003", R"({"1":2,"2":[1,3]})"},
    {"0a020807120200ff1a00", R"({"1":{"1":7},"2":"AP8=","3":""})"},
    {"0a0c0a0a6162636465666768696a", R"({"1":{"1":"abcdefghij"}})"},
    {"09000000000000f83f1107000000000000001d0000c03f2507000000", R"({"1":1.5,"2":7,"3":1.5,"4":7})"},
    {"0b10010c", R"({"1":{"2":1}})"},
    {"00000000070008", ""},
    {"0000000007000801", R"({"1":1})"},
    {"00000000070402000801", R"({"1":1})"},
};

}  // namespace

TEST_CASE("MessagePack of every family becomes JSON, and no part of it passes for a value") {
  for (const auto& [digits, json] : message_pack_cases) {
    const std::string bytes = unhex(digits);
    CHECK(message_pack_json(bytes).value_or("") == json);
    CHECK(!message_pack_json(bytes + '\x01'));
    for (std::size_t size = 0; size < bytes.size(); ++size) CHECK(!message_pack_json(bytes.substr(0, size)));
  }
  for (const char* digits : {"c1", "ddffffffff", "819001", "c9ffffffff01"}) CHECK(!message_pack_json(unhex(digits)));
  CHECK(!message_pack_json(std::string(100'000, '\x91')));
}

TEST_CASE("Protobuf without a schema has field numbers as names") {
  for (const auto& [digits, json] : protobuf_cases) CHECK(raw_protobuf_json(unhex(digits)).value_or("") == json);
  CHECK(looks_like_protobuf(unhex("08960112026869")));
  for (const char* digits : {"", "100108021003", "0b10010c", "0896", "000000000000002a"})
    CHECK(!looks_like_protobuf(unhex(digits)));
}

TEST_CASE("damaged MessagePack and Protobuf give an error or valid JSON") {
  std::mt19937 random(1);
  const auto damage = [&](std::string_view digits, const auto& decode) {
    for (int round = 0; round < 300; ++round) {
      std::string bytes = unhex(digits);
      for (int i = 0; i < 2; ++i) bytes[random() % bytes.size()] = static_cast<char>(random());
      if (const auto json = decode(bytes)) CHECK_MESSAGE(Json::parse(*json), *json);
    }
  };
  for (const auto& [digits, json] : message_pack_cases) damage(digits, message_pack_json);
  for (const auto& [digits, json] : protobuf_cases) damage(digits, raw_protobuf_json);
}

TEST_CASE("random identifiers are rarely taken for MessagePack or Protobuf") {
  std::mt19937 random(1);
  int mistaken = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::string bytes(16, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random());
    if (looks_like_protobuf(bytes) || (starts_like_message_pack(bytes) && message_pack_json(bytes))) ++mistaken;
  }
  CHECK(mistaken < 60);
}

}  // namespace highwater::decoding
