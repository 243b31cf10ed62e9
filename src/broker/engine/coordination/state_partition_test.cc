#include "broker/engine/coordination/state_partition.h"

#include <doctest/doctest.h>

namespace highwater::engine {

// The hashes are what Java 17's String.hashCode gives.
TEST_CASE("a name hashes as Java's String does") {
  CHECK(java_hash("") == 0);
  CHECK(java_hash("group") == 98629247);
  CHECK(java_hash("console-consumer-12345") == 158455506);
  CHECK(java_hash("\xC3\xA9") == 0xE9);
  // A character outside the basic plane is two units of UTF-16.
  CHECK(java_hash("\xF0\x9F\x98\x80") == 0xD83D * 31 + 0xDE00);
}

TEST_CASE("the smallest hash belongs to the first partition") {
  // "polygenelubricants" is known for the hash -2147483648.
  CHECK(java_hash("polygenelubricants") == INT32_MIN);
  CHECK(state_partition_of("polygenelubricants", 50) == 0);
}

TEST_CASE("every name has a partition") {
  for (const char* name : {"a", "b", "some-group", "\xFF\xFE"}) {
    CHECK(state_partition_of(name, 7) >= 0);
    CHECK(state_partition_of(name, 7) < 7);
  }
}

}  // namespace highwater::engine
