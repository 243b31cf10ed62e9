#include "broker/machines/share/share_partition.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "common/foundation/base/random.h"

namespace highwater::share {
namespace {

using api::ErrorCode;
using Ranges = std::vector<Acquired>;
using Stored = std::vector<share_state::Batch>;

constexpr Holder ann = 1;
constexpr Holder bob = 2;

AckBatch ack(Offset first, Offset last, AckType type) { return {first, last, {static_cast<std::int8_t>(type)}}; }

// A share partition over a log of batches of ten records.
struct Queue {
  explicit Queue(GroupSettings settings = {}, const Stored& stored = {}) : state(0, stored, settings) {
    for (Offset first = 0; first < 1000; first += 10) log.push_back({first, first + 9});
  }

  Ranges fetch(Holder holder, std::int64_t records, AcquireMode mode = AcquireMode::batch_optimized,
               std::int64_t batch_size = 500) {
    const std::optional<Offset> from = state.next_offset();
    if (!from) return {};
    const auto begin = std::ranges::lower_bound(log, *from, {}, &LogBatch::last);
    auto end = std::ranges::lower_bound(log, state.last_wanted(records), {}, &LogBatch::last);
    if (end != log.end()) ++end;
    return state.acquire(holder, {mode, records, batch_size}, *from, {begin, end}, now);
  }
  Stored write() {
    Stored batches = state.begin_write().batches;
    state.write_succeeded();
    return batches;
  }
  ErrorCode acknowledge(Holder holder, const std::vector<AckBatch>& batches) {
    const AckResult result = state.acknowledge(holder, batches, now);
    CHECK(result.needs_write == state.has_changes());
    if (result.needs_write) write();
    return result.error;
  }

  SharePartition state;
  std::vector<LogBatch> log;
  Instant now;
};

TEST_CASE("a fetch takes whole batches, or exactly its limit in record_limit mode") {
  Queue queue;
  CHECK(queue.fetch(ann, 15) == Ranges{{0, 19, 1}});
  CHECK(queue.fetch(bob, 15, AcquireMode::record_limit) == Ranges{{20, 34, 1}});
  CHECK(queue.fetch(ann, 2, AcquireMode::record_limit) == Ranges{{35, 36, 1}});
  CHECK(queue.fetch(bob, 43, AcquireMode::batch_optimized, 15) == Ranges{{37, 39, 1}, {40, 59, 1}, {60, 79, 1}});
}

TEST_CASE("only the holder acknowledges, and a refused request changes nothing") {
  Queue queue;
  CHECK(queue.acknowledge(ann, {ack(0, 0, AckType::accept)}) == ErrorCode::invalid_record_state);
  queue.fetch(ann, 10);
  queue.fetch(bob, 10);
  CHECK(queue.acknowledge(ann, {ack(0, 4, AckType::accept), ack(5, 10, AckType::accept)}) ==
        ErrorCode::invalid_record_state);
  CHECK(queue.acknowledge(ann, {ack(0, 4, AckType::accept), ack(4, 9, AckType::reject)}) ==
        ErrorCode::invalid_record_state);
  CHECK(queue.acknowledge(bob, {ack(10, INT64_MAX, AckType::accept)}) == ErrorCode::invalid_request);
  CHECK(queue.state.acknowledge(ann, std::vector<AckBatch>{{0, 9, {1, 1, 1, 2, 2, 3, 0, 1, 1, 4}}}, queue.now).error ==
        ErrorCode::none);
  CHECK(queue.write() == Stored{{0, 2, 2, 1}, {3, 4, 0, 1}, {5, 6, 4, 1}, {7, 8, 2, 1}});
  CHECK(queue.state.start() == 3);
  CHECK(queue.acknowledge(ann, {ack(0, 2, AckType::accept)}) == ErrorCode::none);
  CHECK(queue.acknowledge(ann, {ack(7, 7, AckType::accept)}) == ErrorCode::invalid_record_state);
  CHECK(queue.fetch(bob, 1) == Ranges{{3, 4, 2}});
}

TEST_CASE("records return to their holder when the write fails") {
  Queue queue;
  queue.fetch(ann, 10);
  queue.state.acknowledge(ann, std::vector{ack(0, 4, AckType::accept), ack(5, 9, AckType::release)}, queue.now);
  const share_state::Write write = queue.state.begin_write();
  CHECK(write.start_offset == 0);
  CHECK(write.delivery_complete_count == 5);
  CHECK(queue.fetch(bob, 10) == Ranges{{10, 19, 1}});
  queue.state.write_failed(queue.now);
  CHECK(queue.acknowledge(ann, {ack(0, 9, AckType::accept)}) == ErrorCode::none);
  CHECK(queue.state.start() == 10);
}

TEST_CASE("a record is given up only when that is stored, so a late acknowledgement is never confirmed in vain") {
  Queue queue({}, {{0, 0, share_state::available, 4}});
  REQUIRE(queue.fetch(ann, 1) == Ranges{{0, 0, 5}});
  queue.now = queue.state.next_expiry();
  queue.state.expire(queue.now);
  queue.state.begin_write();
  queue.state.write_failed(queue.now);
  REQUIRE(queue.state.start() == 0);
  CHECK(queue.state.next_expiry() > queue.now);
  CHECK(queue.state.expire(queue.state.next_expiry()) == 1);
  CHECK(queue.write() == Stored{{0, 0, share_state::archived, 5}});
  CHECK(queue.state.start() == 1);
}

TEST_CASE("a lock expires unless it is renewed") {
  Queue queue;
  queue.fetch(ann, 10);
  queue.now = queue.now + Duration::from_seconds(20);
  CHECK(queue.acknowledge(ann, {ack(0, 2, AckType::renew)}) == ErrorCode::none);
  CHECK(queue.state.expire(queue.state.next_expiry()) == 7);
  CHECK(queue.write() == Stored{{3, 9, 0, 1}});
  CHECK(queue.state.next_expiry() == Instant() + Duration::from_seconds(50));
  queue.state.configure({.renew_enabled = false});
  CHECK(queue.acknowledge(ann, {ack(0, 2, AckType::renew)}) == ErrorCode::invalid_record_state);
}

TEST_CASE("repeated deliveries shrink, so that a poison record is given up alone") {
  Queue queue;
  queue.log.resize(1);
  for (const Acquired expected : Ranges{{0, 9, 1}, {0, 9, 2}, {0, 9, 3}, {0, 4, 4}, {0, 0, 5}, {1, 1, 5}}) {
    CHECK(queue.fetch(ann, 10) == Ranges{expected});
    queue.state.release_all(ann);
    queue.write();
  }
  CHECK(queue.state.start() == 2);
}

TEST_CASE("one slow record stops new deliveries at the in-flight limit, but not redeliveries") {
  Queue queue({.record_locks_max = 100});
  CHECK(queue.fetch(ann, 500) == Ranges{{0, 99, 1}});
  for (Offset offset = 2; offset < 100; ++offset) queue.acknowledge(ann, {ack(offset, offset, AckType::accept)});
  CHECK(queue.state.range_count() == 2);
  CHECK_FALSE(queue.state.next_offset().has_value());
  queue.acknowledge(ann, {ack(1, 1, AckType::release)});
  CHECK(queue.fetch(bob, 500) == Ranges{{1, 1, 2}});
  queue.state.move_start(5);
  CHECK(queue.fetch(bob, 10) == Ranges{{100, 109, 1}});
}

TEST_CASE("stored state continues with its gaps and delivery counts") {
  Queue queue({}, {{0, 4, 2, 1}, {20, 24, 0, 2}, {25, 29, 4, 1}, {INT64_MAX, INT64_MAX, 0, 0}});
  CHECK(queue.state.start() == 5);
  CHECK(queue.fetch(ann, 1) == Ranges{{5, 9, 1}});
  CHECK(queue.fetch(ann, 20) == Ranges{{10, 19, 1}, {20, 24, 3}, {30, 39, 1}});
}

TEST_CASE("compacted and aborted offsets are skipped") {
  Queue queue;
  queue.log = {{5000, 5009}, {5010, 5019, true}, {5020, 5020}, {5021, 5999, true}};
  CHECK(queue.fetch(ann, 1) == Ranges{{5000, 5009, 1}});
  CHECK(queue.fetch(ann, 12, AcquireMode::record_limit) == Ranges{{5020, 5020, 1}});
  queue.acknowledge(ann, {ack(5000, 5009, AckType::accept), ack(5020, 5020, AckType::gap)});
  CHECK(queue.state.start() == 6000);
}

using Letters = std::vector<DeadLetters>;

TEST_CASE("rejected records hold the start offset back until their dead letters are written and that is stored") {
  Queue queue;
  queue.state.set_dead_letters({.has_topic = true});
  queue.fetch(ann, 10);
  queue.state.acknowledge(ann, std::vector<AckBatch>{{0, 9, {3, 3, 3, 0, 1, 1, 1, 1, 1, 1}}}, queue.now);
  CHECK_FALSE(queue.state.has_due_dead_letters());
  CHECK(queue.write() == Stored{{0, 2, 3, 1}, {3, 3, 4, 1}, {4, 9, 2, 1}});
  CHECK(queue.acknowledge(ann, {ack(0, 0, AckType::accept)}) == ErrorCode::invalid_record_state);
  CHECK(queue.fetch(bob, 10) == Ranges{{10, 19, 1}});
  REQUIRE(queue.state.due_dead_letters(2) == Letters{{0, 1, 1}});
  queue.state.archive(queue.state.due_dead_letters(2));
  CHECK(queue.state.begin_write().delivery_complete_count == 9);
  queue.state.write_failed(queue.now);
  CHECK(queue.state.start() == 0);
  CHECK(queue.state.due_dead_letters(9) == Letters{{2, 2, 1}});
  CHECK(queue.state.expire(queue.state.next_expiry()) == 0);
  CHECK(queue.write() == Stored{{0, 1, 4, 1}});
  CHECK(queue.state.start() == 2);
  CHECK(queue.state.records_archiving() == 1);
}

TEST_CASE("at the delivery limit a release, a closed session and an expired lock each cause a dead letter") {
  Queue queue({}, {{0, 2, share_state::available, 4}});
  queue.state.set_dead_letters({.has_topic = true});
  for (const Holder holder : {ann, bob, ann}) queue.fetch(holder, 1);
  queue.state.acknowledge(ann, std::vector{ack(0, 0, AckType::release)}, queue.now);
  queue.state.release_all(bob);
  queue.state.expire(queue.state.next_expiry());
  CHECK(queue.write() == Stored{{0, 2, 3, 5}});
  constexpr auto cause = DeadLetterCause::delivery_limit;
  CHECK(queue.state.due_dead_letters(9) == Letters{{0, 0, 5, cause}, {1, 1, 5, cause}, {2, 2, 5, cause}});
}

TEST_CASE("stored dead letters are due again, with the cause that their delivery count suggests") {
  const Queue queue({}, {{0, 1, 3, 2}, {5, 5, 3, 5}});
  CHECK(queue.state.due_dead_letters(9) == Letters{{0, 1, 2}, {5, 5, 5, DeadLetterCause::delivery_limit}});
  CHECK(queue.state.next_offset() == 2);
}

TEST_CASE("records that retention deletes while they are acquired or archiving still get their dead letters") {
  Queue queue({}, {{0, 0, 3, 1}});
  queue.state.set_dead_letters({.has_topic = true});
  queue.fetch(ann, 9);
  queue.state.move_start(500);
  CHECK(queue.acknowledge(ann, {ack(1, 1, AckType::reject), ack(2, 9, AckType::release)}) == ErrorCode::none);
  queue.state.move_start(500);
  CHECK(queue.state.next_offset() == 500);
  CHECK(queue.state.due_dead_letters(9) == Letters{{0, 0, 1}, {1, 1, 1}});
  queue.state.archive(queue.state.due_dead_letters(9));
  queue.write();
  CHECK(queue.state.start() == 500);
}

TEST_CASE("malformed acknowledgement batches are recognized") {
  const auto is_good = [](const std::vector<AckBatch>& batches) { return is_well_formed(batches, AckType::reject); };
  CHECK(is_good({{0, 5, {1}}, {6, 7, {0, 3}}}));
  CHECK_FALSE(is_good({{5, 4, {1}}}));
  CHECK_FALSE(is_good({{0, 5, {1}}, {4, 7, {1}}}));
  CHECK_FALSE(is_good({{0, 5, {}}}));
  CHECK_FALSE(is_good({{-1, INT64_MAX, {1, 1}}}));
  CHECK_FALSE(is_good({{0, 0, {4}}}));
  CHECK_FALSE(is_good({{0, 0, {-1}}}));
}

// Random members, failing writes and new leaders, checked record by record.
struct History {
  explicit History(std::uint64_t seed) : has_dead_letter_topic(seed % 2 == 1), random(seed), queue(settings) {
    queue.log.resize(20);
    queue.state.set_dead_letters({.has_topic = has_dead_letter_topic});
  }

  void fetch(Holder holder) {
    const auto mode = static_cast<AcquireMode>(random.below(2));
    const std::int64_t most = random.between(1, 30);
    std::int64_t count = 0;
    for (const Acquired& range : queue.fetch(holder, most, mode, random.between(0, 25))) {
      for (Offset offset = range.first; offset <= range.last; ++offset, ++count) {
        REQUIRE(offset >= stored_start);
        REQUIRE((!stored.contains(offset) || stored.at(offset).state == share_state::available));
        REQUIRE(range.delivery_count <= settings.delivery_limit);
        REQUIRE((!stored.contains(offset) || range.delivery_count > stored.at(offset).delivery_count));
        REQUIRE(held.emplace(offset, holder).second);
        ++deliveries[offset];
      }
    }
    REQUIRE((mode == AcquireMode::batch_optimized || count <= most));
  }

  void acknowledge(Holder holder) {
    std::vector<AckBatch> batches;
    for (const auto& [offset, owner] : held)
      if (owner == holder && random.below(4) != 0)
        batches.push_back(ack(offset, offset, AckType(random.between(1, 4))));
    REQUIRE(queue.state.acknowledge(holder, batches, queue.now).error == ErrorCode::none);
  }

  void write() {
    if (!queue.state.has_changes()) return;
    const share_state::Write written = queue.state.begin_write();
    fetch(3);
    if (random.below(4) == 0) return queue.state.write_failed(queue.now);
    queue.state.write_succeeded();
    REQUIRE(written.start_offset >= stored_start);
    stored_start = written.start_offset;
    for (const share_state::Batch& batch : written.batches) {
      for (Offset offset = batch.first; offset <= batch.last; ++offset) {
        const bool needs_letter = has_dead_letter_topic && batch.state == share_state::archived;
        REQUIRE((needs_letter ? dead_letters.contains(offset) : held.erase(offset) == 1));
        stored[offset] = {offset, offset, batch.state, batch.delivery_count};
      }
    }
  }

  void write_dead_letters() {
    const Letters due = queue.state.due_dead_letters(random.between(1, 5));
    for (const DeadLetters& letters : due) {
      for (Offset offset = letters.first; offset <= letters.last; ++offset) {
        REQUIRE(stored.at(offset).state == share_state::archiving);
        dead_letters.insert(offset);
      }
    }
    queue.state.archive(due);
  }

  void change_leader() {
    Stored batches;
    for (const auto& [offset, batch] : stored) batches.push_back(batch);
    queue.state = SharePartition(stored_start, batches, settings);
    queue.state.set_dead_letters({.has_topic = has_dead_letter_topic});
    held.clear();
  }

  const GroupSettings settings{.record_locks_max = 60};
  const bool has_dead_letter_topic;
  Random random;
  Queue queue;
  Offset stored_start = 0;
  std::map<Offset, share_state::Batch> stored;
  std::map<Offset, Holder> held;
  std::map<Offset, int> deliveries;
  std::set<Offset> dead_letters;
};

TEST_CASE("every record is delivered to one member at a time, and never after its stored end") {
  for (std::uint64_t seed = 0; seed < 30; ++seed) {
    CAPTURE(seed);
    History history(seed);
    for (int step = 0; step < 5000 && history.queue.state.start() < 200; ++step) {
      const Holder holder = 1 + history.random.below(3);
      const std::uint64_t action = history.random.below(40);
      if (action < 16) history.fetch(holder);
      if (action >= 16 && action < 36) history.acknowledge(holder);
      if (action >= 36 && action < 39) history.queue.state.release_all(holder);
      if (action == 39) history.change_leader();
      if (action % 3 == 0) history.write_dead_letters();
      history.write();
    }
    CHECK(history.queue.state.start() == 200);
    CHECK(history.deliveries.size() == 200);
    CHECK(history.dead_letters.empty() != history.has_dead_letter_topic);
    for (const auto& [offset, batch] : history.stored) CHECK(batch.state != share_state::archiving);
  }
}

}  // namespace
}  // namespace highwater::share
