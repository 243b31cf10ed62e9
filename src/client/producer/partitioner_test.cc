#include "client/producer/partitioner.h"

#include <doctest/doctest.h>

#include <set>
#include <string_view>

namespace highwater::client {
namespace {

TEST_CASE("hashes and partitions of keys are those of Apache's Utils.murmur2") {
  struct Vector {
    std::string_view key;
    std::int32_t hash;
    std::int32_t of_six;
  };
  for (const Vector& each : {Vector{"", 275646681, 3}, Vector{"a", -1563381124, 4}, Vector{"21", -973932308, 0},
                             Vector{"abc", 479470107, 3}, Vector{"foobar", -790332482, 0},
                             Vector{"a-little-bit-long-string", -985981536, 2}, Vector{"über", -1718265917, 3}}) {
    CHECK(murmur2(as_bytes(each.key)) == each.hash);
    CHECK(partition_of_key(as_bytes(each.key), 6) == each.of_six);
  }
}

TEST_CASE("messages without a key fill a batch of one partition before the next, and reach all") {
  Random random(1);
  StickyPartitioner partitioner(1000);
  std::set<std::int32_t> reached;
  for (int batch = 0; batch < 100; ++batch) {
    const std::int32_t partition = partitioner.next(100, 4, random);
    reached.insert(partition);
    for (int message = 1; message < 10; ++message) CHECK(partitioner.next(100, 4, random) == partition);
  }
  CHECK(reached == std::set<std::int32_t>{0, 1, 2, 3});
}

}  // namespace
}  // namespace highwater::client
