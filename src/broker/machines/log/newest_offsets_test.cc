#include "broker/machines/log/newest_offsets.h"

#include <doctest/doctest.h>

#include <string>

namespace highwater::log {
namespace {

TEST_CASE("the newest offset of each key is known, of others none") {
  NewestOffsets offsets({.bytes = 1 << 20}, 1000, 7);
  for (Offset at = 0; at < 1000; ++at) REQUIRE(offsets.note(as_bytes(std::to_string(at % 300)), at));
  CHECK(offsets.size() == 300);
  for (Offset key = 0; key < 300; ++key) {
    const Offset newest = key < 100 ? 900 + key : 600 + key;
    CHECK(offsets.find(as_bytes(std::to_string(key))) == newest);
  }
  CHECK(offsets.find(as_bytes("another")) == no_offset);
  CHECK(offsets.covered_end() == 1000);
}

TEST_CASE("an empty key is a key") {
  NewestOffsets offsets({.bytes = 1000}, 10, 7);
  CHECK(offsets.find(ByteView{}) == no_offset);
  CHECK(offsets.note(ByteView{}, 0));
  CHECK(offsets.find(ByteView{}) == 0);
}

TEST_CASE("a full table refuses new keys, notes newer offsets of those it has, and finds all") {
  NewestOffsets offsets({.bytes = 100 * 24, .load_factor = 0.5}, 1'000'000, 7);
  CHECK(offsets.room() == 50);
  Offset at = 0;
  while (offsets.note(as_bytes(std::to_string(at)), at)) ++at;
  CHECK(at == 50);
  CHECK(offsets.covered_end() == 50);
  CHECK(offsets.note(as_bytes("7"), 60));
  CHECK(offsets.find(as_bytes("7")) == 60);
  CHECK(offsets.find(as_bytes("50")) == no_offset);
}

TEST_CASE("there is room for one key, whatever the limits say") {
  for (const double load : {0.0, 0.9, 7.0}) {
    NewestOffsets offsets({.bytes = 0, .load_factor = load}, 100, 7);
    CHECK(offsets.note(as_bytes("a"), 3));
    CHECK_FALSE(offsets.note(as_bytes("b"), 4));
    CHECK(offsets.find(as_bytes("b")) == no_offset);
  }
}

TEST_CASE("few keys take little memory") {
  const NewestOffsets offsets({.bytes = std::uint64_t{128} << 20}, 9, 7);
  CHECK(offsets.room() >= 9);
  CHECK(offsets.room() < 20);
}

}  // namespace
}  // namespace highwater::log
