#include "broker/engine/replication/fetcher/catch_up.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/replication/fetcher/in_sync_points.h"
#include "common/foundation/base/random.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {
namespace {

using Action = CatchUp::Action;
using LastRecord = CatchUp::LastRecord;

std::vector<std::uint8_t> batches_at(const std::vector<Offset>& offsets) {
  std::vector<std::uint8_t> bytes;
  for (const Offset offset : offsets) {
    const std::vector<std::uint8_t> batch = records::single_record_batch({.base_offset = offset}, {.timestamp = 1});
    bytes.insert(bytes.end(), batch.begin(), batch.end());
  }
  return bytes;
}

TEST_CASE("missing offsets before, between and within batches are gaps") {
  const auto has_gap = [](const std::vector<std::uint8_t>& bytes, bool is_compacted = false) {
    return FetchedRange{bytes, 5, is_compacted}.has_gap();
  };
  CHECK_FALSE(has_gap({}));
  CHECK_FALSE(has_gap(batches_at({5, 6})));
  CHECK(has_gap(batches_at({6})));
  CHECK(has_gap(batches_at({5, 7})));
  CHECK(has_gap(records::empty_batch({.base_offset = 5}, 2, 1)));
  const std::vector<std::uint8_t> accepted_loss = records::empty_batch({.base_offset = 5}, 2, records::no_timestamp);
  CHECK_FALSE(has_gap(accepted_loss));
  CHECK(has_gap(accepted_loss, true));
}

TEST_CASE("noted gaps match only as a whole, and only while nothing more is missing") {
  OffsetGaps gaps;
  gaps.note({batches_at({0, 2, 3, 5, 6}), 0});
  gaps.note({batches_at({7, 9}), 7});
  // The number of matched batches, or -1 minus that number if the next one differs.
  const auto matched = [&gaps](Offset from, const std::vector<Offset>& offsets, bool is_empty = false) {
    const OffsetGaps::Match match = gaps.match(
        {batches_at(offsets), from}, is_empty ? OffsetGaps::Follower::empty : OffsetGaps::Follower::has_records);
    const auto count = static_cast<int>(match.bytes / batches_at({0}).size());
    return match.differs ? -1 - count : count;
  };
  CHECK(matched(0, {0, 2, 3, 5, 6, 7, 9, 10}) == 8);
  CHECK(matched(0, {0, 2, 3}) == 1);
  CHECK(matched(0, {0, 2, 5, 6}) == -2);
  CHECK(matched(0, {2, 3, 5}) == -1);
  CHECK(matched(6, {6, 7, 9, 11}) == -4);
  CHECK(matched(3, {3, 5, 6}) == -2);
  CHECK(matched(3, {3, 5, 6, 7, 9}, true) == 5);
}

// A leader that compacts as Kafka does, and a follower that obeys CatchUp. Each batch has one record.
struct CompactedPair {
  struct Entry {
    std::uint64_t key = 0;
    bool is_tombstone = false;
    std::optional<std::int64_t> horizon_ms = {};
  };
  using Log = std::map<Offset, Entry>;

  static std::map<std::uint64_t, Offset> values_of(const Log& log, Offset end) {
    std::map<std::uint64_t, Offset> values;
    for (const auto& [offset, entry] : log) {
      if (offset >= end) break;
      values[entry.key] = offset;
      if (entry.is_tombstone) values.erase(entry.key);
    }
    return values;
  }

  void write(std::uint64_t key, bool is_tombstone = false) { leader[leader_end++] = {key, is_tombstone}; }

  // The last record is in the active segment.
  void compact() {
    if (!retention_ms.has_value()) return;
    std::map<std::uint64_t, Offset> newest;
    for (const auto& [offset, entry] : leader)
      if (offset + 1 < leader_end) newest[entry.key] = offset;
    for (auto at = leader.begin(); at != leader.end() && at->first + 1 < leader_end;) {
      Entry& entry = at->second;
      const bool goes = newest[entry.key] != at->first || entry.horizon_ms.value_or(INT64_MAX) <= now_ms;
      if (entry.is_tombstone && !entry.horizon_ms.has_value()) entry.horizon_ms = now_ms + *retention_ms;
      at = goes ? leader.erase(at) : std::next(at);
    }
  }

  // Writes a tombstone for key 0 and removes it again.
  void delete_without_trace() {
    write(0, true);
    write(999);
    compact();
    now_ms += *retention_ms;
    compact();
  }

  // Each change is one metadata record.
  void configure(std::optional<std::int64_t> value) {
    retention_ms = value;
    ++metadata_offset;
  }

  Action fetch(std::size_t count = 3) {
    const Completeness asked{{now_ms}, metadata_offset, retention_ms.value_or(Completeness::not_compacted)};
    const std::optional<Completeness> complete = catch_up.completeness(end);
    const bool is_recent = complete.has_value() && complete->metadata_offset == metadata_offset &&
                           complete->is_recent(asked.time, asked.retention_ms);
    const Offset high_watermark = std::min(stale_high_watermark, leader_end);
    const Offset from = catch_up.survey_offset(end).value_or(end);
    REQUIRE((from == end || from < high_watermark));
    std::vector<Offset> offsets;
    for (auto at = leader.lower_bound(from); at != leader.end() && offsets.size() < count; ++at)
      offsets.push_back(at->first);
    const std::vector<std::uint8_t> bytes = batches_at(offsets);
    const CatchUp::Decision decision =
        catch_up.on_response({{bytes, from, retention_ms.has_value()}, end, end > 0, high_watermark, asked, is_recent});
    if (decision.action == Action::append) {
      REQUIRE(from == end);
      records::for_each_batch(ByteView(bytes).first(decision.bytes), [this](const records::RawBatch& batch) {
        follower[batch.first_field()] = leader.at(batch.first_field());
        end = batch.first_field() + 1;
      });
      catch_up.on_appended(
          end, stale_high_watermark == INT64_MAX ? LastRecord::of_leaders_epoch : LastRecord::of_earlier_epoch);
    } else if (decision.action == Action::copy_again) {
      follower.clear();
      end = 0;
      ++restarts;
      catch_up.on_restarted(0);
    }
    return decision.action;
  }

  // Each fetch takes `step_ms`. Returns whether the follower then has the leader's values.
  bool catches_up(std::int64_t step_ms = 0) {
    for (int left = 5'000; left > 0 && end < leader_end; --left) {
      now_ms += step_ms;
      fetch();
    }
    return end == leader_end && values_of(follower, end) == values_of(leader, end);
  }

  // Keys 0 to 19, with a gap before each.
  void fill() {
    for (std::uint64_t i = 0; i < 40; ++i) write(i / 2);
    compact();
  }

  std::int64_t now_ms = 1'000'000;
  std::optional<std::int64_t> retention_ms = 1'000;
  Offset metadata_offset = 0;
  Offset stale_high_watermark = INT64_MAX;
  Log leader;
  Offset leader_end = 0;
  Log follower;
  Offset end = 0;
  CatchUp catch_up;
  int restarts = 0;
};

TEST_CASE("a follower that was caught up a short while ago passes a gap") {
  CompactedPair pair;
  pair.fill();
  REQUIRE(pair.catches_up());
  pair.fill();
  pair.now_ms += 499;
  CHECK(pair.catches_up());
  CHECK(pair.restarts == 0);
}

TEST_CASE("a follower that was away copies the log again, whatever the settings are now") {
  CompactedPair pair;
  pair.fill();
  REQUIRE(pair.catches_up());
  SUBCASE("unchanged") { pair.delete_without_trace(); }
  SUBCASE("raised") {
    pair.delete_without_trace();
    pair.configure(86'400'000);
  }
  SUBCASE("no longer compacted") {
    pair.delete_without_trace();
    pair.configure(std::nullopt);
  }
  SUBCASE("lowered and raised again while it was stopped") {
    pair.configure(86'400'000);
    pair.fetch();
    pair.configure(0);
    pair.delete_without_trace();
    pair.configure(86'400'000);
  }
  SUBCASE("after a restart, at once") {
    pair.configure(0);
    pair.delete_without_trace();
    pair.configure(86'400'000);
    pair.catch_up = {};
  }
  CHECK(pair.catches_up());
  CHECK(pair.restarts == 1);
}

TEST_CASE("a log is complete as of the request, and by the lower of two retentions") {
  CatchUp catch_up;
  const std::vector<std::uint8_t> next = batches_at({10});
  REQUIRE(catch_up.on_response({{next, 10, true}, 10, true, 11, {{4'000}, 7, 1'000}}).action == Action::append);
  catch_up.on_appended(11, LastRecord::of_leaders_epoch);
  CHECK_FALSE(catch_up.completeness(10).has_value());
  const Completeness complete = catch_up.completeness(11).value_or(Completeness{});
  CHECK(complete.is_recent({4'499}, 86'400'000));
  CHECK_FALSE(complete.is_recent({4'500}, 86'400'000));
  CHECK_FALSE(complete.is_recent({4'100}, 200));
  CHECK_FALSE(complete.is_recent({3'500}, 1'000));
}

TEST_CASE("a node that was cut off waits until its metadata has reached the present, whatever the clocks differ by") {
  using Verdict = MetadataAge::Verdict;
  MetadataAge age;
  CHECK(age.check({100'000}, {99'500}) == Verdict::current);
  CHECK(age.check({200'000}, {99'500}) == Verdict::wait);
  CHECK(age.check({204'000}, {199'000}) == Verdict::wait);
  CHECK(age.check({205'000}, {200'000}) == Verdict::current);
  CHECK(age.check({205'999}, {200'500}) == Verdict::current);
  CHECK(age.check({206'000}, {201'000}) == Verdict::wait);
  CHECK(age.check({900'000}, {207'000}) == Verdict::wait);  // it was cut off again
  CHECK(age.check({930'000}, {207'000}) == Verdict::outdated);
}

TEST_CASE("a note of the last time in sync is read back, unless any byte has changed") {
  const std::string text = InSyncPoint{17, 3, {{1'700'000'000'000}, 250, 86'400'000}}.text();
  CHECK(InSyncPoint::parse(text).value_or(InSyncPoint{}).text() == text);
  for (std::size_t at = 0; at < text.size(); ++at) {
    std::string changed = text;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    CHECK_FALSE(InSyncPoint::parse(changed).has_value());
    CHECK_FALSE(InSyncPoint::parse(text.substr(0, at)).has_value());
  }
}

TEST_CASE("a copy that takes longer than delete.retention.ms ends, and keeps no deleted key") {
  CompactedPair pair;
  int restarts = 0;
  SUBCASE("with a survey first") {
    pair.configure(0);
    pair.fill();
  }
  SUBCASE("with a survey once it is too slow") {
    pair.configure(CatchUp::short_retention_ms);
    pair.fill();
    restarts = 1;
  }
  SUBCASE("if the leader deletes a key that was copied") {
    pair.fill();
    while (pair.end == 0) pair.fetch();
    pair.delete_without_trace();
    restarts = 2;  // the gaps that the first attempt saw early are outdated
  }
  CHECK(pair.catches_up(CatchUp::short_retention_ms));
  CHECK(pair.restarts == restarts);
}

TEST_CASE("a copy gets past gaps above an outdated high watermark") {
  CompactedPair pair;
  pair.configure(0);
  pair.fill();
  pair.stale_high_watermark = 20;
  CHECK(pair.catches_up(1));
}

TEST_CASE("no history leaves a follower at the log end with other values than the leader's") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    CompactedPair pair;
    for (int step = 0; step < 400; ++step) {
      const std::uint64_t choice = random.below(100);
      if (choice < 35) {
        pair.write(random.below(12), random.below(3) == 0);
      } else if (choice < 45) {
        pair.compact();
      } else if (choice < 55) {
        pair.now_ms += static_cast<std::int64_t>(random.below(1'500));
      } else if (choice < 58) {
        const std::optional<std::int64_t> settings[] = {0, 1'000, 86'400'000, std::nullopt};
        pair.configure(settings[random.below(4)]);
      } else if (choice < 60) {
        pair.catch_up = {};
      } else if (pair.fetch(1 + random.below(3)) == Action::append && pair.end == pair.leader_end) {
        REQUIRE(pair.catches_up());
      }
    }
    REQUIRE(pair.catches_up(700));
  }
}

}  // namespace
}  // namespace highwater::engine
