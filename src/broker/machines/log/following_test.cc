#include "broker/machines/log/following.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "common/foundation/base/random.h"

namespace highwater::log {
namespace {

TEST_CASE("what is asked for is durable, or of no consequence to the leader") {
  CHECK(may_ask_behind(10, 10, 0));
  CHECK_FALSE(may_ask_behind(10, 9, 0));
  CHECK_FALSE(may_ask_behind(10, 9, 10));  // it would come into the in-sync set with what its disk lacks
  CHECK(may_ask_behind(10, 9, 11));
}

// The epoch of each record, by offset.
using Epochs = std::vector<Epoch>;

EpochCache cache_of(const Epochs& log) {
  EpochCache cache;
  for (std::size_t i = 0; i < log.size(); ++i) cache.assign(log[i], static_cast<Offset>(i));
  return cache;
}

// What the leader finds wrong with a fetch of the follower, as Fetch answers it.
std::optional<EpochEnd> divergence(const Epochs& leader, const Epochs& follower) {
  if (follower.empty()) return std::nullopt;
  const EpochEnd end = cache_of(leader).end_offset_for(follower.back(), static_cast<Offset>(leader.size()));
  if (end.epoch < follower.back() || end.end_offset < static_cast<Offset>(follower.size())) return end;
  return std::nullopt;
}

Epochs random_tail(Random& random, Epochs log, Epoch epochs) {
  for (Epoch epoch = log.empty() ? 0 : log.back(); epoch < epochs; ++epoch)
    for (std::int64_t records = random.between(0, 3); records > 0; --records) log.push_back(epoch);
  return log;
}

TEST_CASE("a follower cuts back to what both logs share, and no further than to the end of an epoch") {
  Random random(7);
  for (int round = 0; round < 2000; ++round) {
    CAPTURE(round);
    const Epochs common = random_tail(random, {}, 3);
    // An epoch has one leader, so that behind what they share the two have no epoch in common.
    Epochs leader = common;
    Epochs follower = common;
    for (Epoch epoch = 3; epoch < 9; ++epoch) {
      Epochs& log = random.between(0, 1) == 0 ? leader : follower;
      for (std::int64_t records = random.between(0, 3); records > 0; --records) log.push_back(epoch);
    }
    leader.push_back(9);
    int cuts = 0;
    while (const auto leaders = divergence(leader, follower)) {
      const Offset end = shared_end(cache_of(follower), static_cast<Offset>(follower.size()), *leaders);
      REQUIRE(end < static_cast<Offset>(follower.size()));
      follower.resize(static_cast<std::size_t>(end));
      REQUIRE(++cuts < 10);
    }
    REQUIRE(follower == common);
  }
}

}  // namespace
}  // namespace highwater::log
