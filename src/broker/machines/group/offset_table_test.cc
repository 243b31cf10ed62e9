#include "broker/machines/group/offset_table.h"

#include <doctest/doctest.h>

#include <map>

#include "common/foundation/base/random.h"

namespace highwater::group {
namespace {

CommittedOffset committed(std::int32_t partition, Offset offset) {
  CommittedOffset one;
  one.partition = partition;
  one.offset = offset;
  return one;
}

Uuid id(std::uint64_t number) { return Uuid::from_halves(0, number); }

}  // namespace

TEST_CASE("a table of offsets behaves like a map, in whatever order partitions come and go") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    OffsetTable table;
    std::map<std::int32_t, std::pair<Offset, Uuid>> model;
    const auto partitions = static_cast<std::int32_t>(1 + random.below(2'000));
    for (Offset step = 0; step < 6'000; ++step) {
      const bool in_order = seed % 3 == 0 && step < partitions;
      const auto partition = in_order ? static_cast<std::int32_t>(step)
                                      : static_cast<std::int32_t>(random.below(static_cast<std::uint64_t>(partitions)));
      if (random.below(10) < 3 && !in_order) {
        CHECK(table.erase(partition) == (model.erase(partition) == 1));
      } else {
        const Uuid topic = id(random.below(50) == 0 ? 2 : 1);
        CHECK(table.put(committed(partition, step), topic) == !model.contains(partition));
        model.insert_or_assign(partition, std::pair(step, topic));
      }
    }
    CHECK(table.size() == model.size());
    auto expected = model.begin();
    table.each([&](const CommittedOffset& one) {
      CHECK(one.partition == expected->first);
      CHECK(one.offset == expected->second.first);
      CHECK(table.topic_id_of(one) == expected->second.second);
      ++expected;
    });
    CHECK(expected == model.end());
    for (std::int32_t partition = -1; partition <= partitions; ++partition)
      CHECK((table.find(partition) != nullptr) == model.contains(partition));
  }
}

}  // namespace highwater::group
