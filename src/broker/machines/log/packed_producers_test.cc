#include "broker/machines/log/packed_producers.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <limits>
#include <map>
#include <vector>

#include "common/foundation/base/random.h"

namespace highwater::log {
namespace {

using Model = std::map<ProducerId, ProducerEntry>;

bool same(const ProducerEntry& a, const ProducerEntry& b) {
  return a.epoch == b.epoch && a.coordinator_epoch == b.coordinator_epoch && a.last_timestamp == b.last_timestamp &&
         a.txn_first_offset == b.txn_first_offset && a.marked_over == b.marked_over &&
         std::ranges::equal(a.batches(), b.batches());
}

bool same(const PackedProducers& packed, const Model& model) {
  const auto is_same = [](const auto& a, const auto& b) { return a.first == b.first && same(a.second, b.second); };
  std::vector<PackedProducers::Item> items;
  packed.each([&items](ProducerId producer, const ProducerEntry& entry) { items.emplace_back(producer, entry); });
  return packed.size() == model.size() && std::ranges::equal(items, model, is_same);
}

template <class Integer>
Integer any(Random& random) {
  constexpr std::array<Integer, 5> edges{0, 0, -1, std::numeric_limits<Integer>::min(),
                                         std::numeric_limits<Integer>::max()};
  if (random.below(2) == 0) return edges[random.below(edges.size())];
  return static_cast<Integer>(random.next() >> random.below(64));
}

ProducerEntry any_entry(Random& random) {
  ProducerEntry entry;
  entry.epoch = any<std::int16_t>(random);
  if (random.below(3) == 0) entry.coordinator_epoch = any<std::int32_t>(random);
  if (random.below(3) == 0) entry.txn_first_offset = any<std::int64_t>(random);
  if (random.below(3) == 0) entry.marked_over = {any<std::int64_t>(random)};
  entry.last_timestamp = any<std::int64_t>(random);
  for (std::uint64_t left = random.below(7); left > 0; --left)
    entry.remember({.last_sequence = any<std::int32_t>(random),
                    .offset_delta = any<std::int32_t>(random),
                    .last_offset = any<std::int64_t>(random),
                    .timestamp = any<std::int64_t>(random)});
  return entry;
}

// Ids ascend in several blocks, descend, repeat, or are made up.
ProducerId any_id(Random& random, std::int64_t step) {
  switch (random.below(8)) {
    case 0:
      return any<std::int64_t>(random);
    case 1:
      return -step;
    case 2:
    case 3:
      return (1000 * random.between(0, 2)) + (step / 4);
    default:
      return random.between(0, 3000);
  }
}

TEST_CASE("packed producers equal a map under any changes, and a copy keeps its content") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Random random(seed);
    PackedProducers packed;
    PackedProducers copy;
    Model model;
    Model copied;
    for (std::int64_t step = 0; step < 4000; ++step) {
      const ProducerId id = any_id(random, step);
      const std::optional<ProducerEntry> found = packed.find(id);
      REQUIRE((found ? model.contains(id) && same(*found, model[id]) : !model.contains(id)));
      if (random.below(4) == 0) {
        packed.erase(id);
        model.erase(id);
      } else {
        packed.put(id, model[id] = any_entry(random));
      }
      if (step % 500 != 0) continue;
      REQUIRE(same(copy, copied));
      copy = packed;
      copied = model;
    }
    REQUIRE(same(packed, model));
    for (ProducerId after = INT64_MIN; model.upper_bound(after) != model.end();)
      for (const auto& [id, entry] : packed.items_after(after, 100)) {
        REQUIRE(id == model.upper_bound(after)->first);
        after = id;
      }
    for (const auto& [id, entry] : model) packed.erase(id);
    CHECK(packed.page_count() == 0);
    CHECK(same(copy, copied));
  }
}

TEST_CASE("short-lived producers with ids from three brokers take less than 16 bytes each, and give them back") {
  constexpr std::int64_t count = 90'000;
  const std::int64_t before = counted_bytes(StateKind::producers);
  {
    PackedProducers packed;
    for (std::int64_t number = 0; number < count; ++number) {
      ProducerEntry entry;
      entry.epoch = 0;
      entry.last_timestamp = 1'800'000'000'000 + (80 * number);
      entry.remember({.last_sequence = 0, .last_offset = number, .timestamp = entry.last_timestamp});
      packed.put((number / 3000 * 3000) + (number % 3 * 1000) + (number % 3000 / 3), entry);
    }
    CHECK(packed.size() == count);
    CHECK(counted_bytes(StateKind::producers) - before < 16 * count);
  }
  CHECK(counted_bytes(StateKind::producers) == before);
}

}  // namespace
}  // namespace highwater::log
