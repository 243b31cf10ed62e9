#include "streams/runtime/key_placement.h"

#include <doctest/doctest.h>

#include <string>

namespace highwater::streams {
namespace {

// Returns how often the brokers were asked.
int take_placed_keys(KeyPlacement& placement, std::int32_t (*place)(std::string_view, std::int32_t)) {
  int checks = 0;
  for (int number = 0; number < 5000; ++number) {
    const std::string key = std::to_string(number);
    if (placement.may_have_moved(key, place(key, 4), 4)) {
      ++checks;
      placement.learn(key, place(key, 4), 4);
    }
    placement.add_records(1);
  }
  return checks;
}

TEST_CASE("Every moved key is suspected, also as the first record, and keys in their places cost two checks at most") {
  for (const client::DefaultPartitioner& producer : client::default_partitioners) {
    KeyPlacement learned;
    CHECK(take_placed_keys(learned, producer.partition) <= 2);
    for (int number = 0; number < 200; ++number) {
      const std::string key = std::to_string(number);
      const std::int32_t partition = producer.partition(key, 5);
      const bool has_moved = partition != producer.partition(key, 4);
      CHECK(learned.may_have_moved(key, partition, 4) == has_moved);
      if (has_moved) CHECK(KeyPlacement().may_have_moved(key, partition, 4));
    }
  }
}

TEST_CASE("A producer with its own partitioner causes few checks") {
  KeyPlacement placement;
  CHECK(take_placed_keys(placement, [](std::string_view, std::int32_t) { return 0; }) < 200);
}

}  // namespace
}  // namespace highwater::streams
