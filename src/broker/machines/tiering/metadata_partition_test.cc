#include "broker/machines/tiering/metadata_partition.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <iterator>

#include "broker/machines/tiering/fences.h"
#include "broker/machines/tiering/test_segments.h"
#include "common/protocol/records/batch_builder.h"

namespace highwater::tiering {
namespace {

using Cursor = MetadataPartition::Cursor;
using Bytes = std::vector<std::uint8_t>;

NamedPartition orders(std::int32_t index) { return {"orders", {Uuid::from_halves(1, 2), index}}; }

// A partition of the topic, with one record per batch.
struct TopicLog {
  void append(const Bytes& value) {
    batches.push_back(records::single_record_batch({.base_offset = std::ssize(batches), .leader_epoch = 4},
                                                   {.timestamp = 1, .value = records::Nullable::of(value)}));
  }
  void append(std::int32_t index, const SegmentChange& change) { append(encode_record(orders(index), change)); }
  void upload(std::int32_t index, std::uint64_t number) {
    const auto base = static_cast<Offset>(10 * number);
    append(index, test_segment(number, base, base + 10));
    append(index, test_update(number, SegmentState::copy_finished));
  }
  MetadataPartition::Applied feed(MetadataPartition& state, Cursor cursor, Offset count = 1000) const {
    Bytes fetched;
    const Offset from = state.position(cursor);
    for (Offset at = from; at < std::min(from + count, std::ssize(batches)); ++at)
      std::ranges::copy(batches[static_cast<std::size_t>(at)], std::back_inserter(fetched));
    return state.apply(cursor, fetched);
  }
  void load(MetadataPartition& state, std::int32_t index) const {
    feed(state, Cursor::tail);
    REQUIRE(state.is_at_tail(orders(index).id));
    state.finish_load(orders(index).id);
  }

  std::vector<Bytes> batches;
};

std::size_t finished_in(const MetadataPartition& state, std::int32_t index) {
  const SegmentIndex* segments = state.find_index(orders(index).id);
  REQUIRE(segments != nullptr);
  return segments->finished().size();
}

TEST_CASE("a partition has no index until it is loaded, and duplicates change nothing") {
  TopicLog topic;
  topic.upload(0, 0);
  topic.upload(0, 0);
  topic.upload(1, 1);
  MetadataPartition state;
  state.track(orders(0).id);
  topic.feed(state, Cursor::tail);
  CHECK(state.find_index(orders(0).id) == nullptr);
  state.finish_load(orders(0).id);
  CHECK(finished_in(state, 0) == 1);
  CHECK(state.find_index(orders(0).id)->unfinished().empty());
  CHECK(state.find_index(orders(1).id) == nullptr);
  CHECK(state.tail_epoch() == 4);
}

// KAFKA-16105
TEST_CASE("a partition that is tracked late is replayed from its first record while the tail goes on") {
  TopicLog topic;
  MetadataPartition state;
  state.track(orders(0).id);
  topic.upload(0, 0);
  topic.upload(1, 1);
  topic.upload(2, 2);
  topic.load(state, 0);
  state.track(orders(1).id);
  state.track(orders(3).id);
  CHECK(state.is_at_tail(orders(3).id));
  REQUIRE(state.continue_replay());
  CHECK(state.position(Cursor::replay) == 2);
  topic.feed(state, Cursor::replay, 3);
  state.track(orders(2).id);
  topic.upload(1, 3);
  topic.upload(0, 4);
  topic.feed(state, Cursor::tail);
  CHECK(finished_in(state, 0) == 2);
  CHECK(!state.is_at_tail(orders(1).id));
  topic.upload(1, 5);
  topic.feed(state, Cursor::replay);
  topic.load(state, 1);
  CHECK(finished_in(state, 1) == 3);
  REQUIRE(state.continue_replay());
  topic.feed(state, Cursor::replay);
  topic.load(state, 2);
  CHECK(finished_in(state, 2) == 1);
  CHECK(!state.continue_replay());
}

// KAFKA-19858
TEST_CASE("segments that a truncated topic has lost stay readable and are written again") {
  TopicLog topic;
  MetadataPartition state;
  const TopicPartition id = orders(0).id;
  state.track(id);
  for (std::uint64_t number = 0; number < 4; ++number) topic.upload(0, number);
  topic.load(state, 0);
  topic.batches.resize(3);
  topic.append(0, test_update(3, SegmentState::delete_started));
  topic.append(0, test_update(3, SegmentState::delete_finished));
  state.restart();
  topic.feed(state, Cursor::tail, 1);
  state.restart();
  CHECK(!state.is_loaded(id));
  CHECK(finished_in(state, 0) == 4);
  topic.load(state, 0);
  CHECK(finished_in(state, 0) == 3);

  std::size_t restored = 0;
  while (state.has_lost_records(id)) {
    const std::vector<SegmentChange> changes = state.lost_records(id, 1);
    for (const SegmentChange& change : changes) topic.append(0, change);
    restored += state.on_restored(id, changes);
  }
  CHECK(restored == 2);
  MetadataPartition other;
  other.track(id);
  topic.load(other, 0);
  CHECK(finished_in(other, 0) == 3);
}

// Otherwise Apache Kafka finds only the shorter one, or the one that is not sound.
TEST_CASE("a lost segment is written again after those that it contains or replaces") {
  TopicLog topic;
  MetadataPartition state;
  const TopicPartition id = orders(0).id;
  state.track(id);
  const std::vector<RemoteSegment> uploads{test_segment(3, 10, 20), test_segment(2, 0, 30), test_segment(1, 0, 30)};
  std::vector<Uuid> expected;
  for (const RemoteSegment& segment : uploads) {
    topic.append(0, segment);
    topic.append(0, SegmentUpdate{.id = segment.id});
    expected.push_back(segment.id);
  }
  const std::vector<const RemoteSegment*> replaced{&uploads[1]};
  for (const SegmentChange& change : fence_records(replaced, Standing::incomplete)) topic.append(0, change);
  topic.load(state, 0);
  state.restart();
  state.finish_load(id);

  std::vector<Uuid> written;
  while (state.has_lost_records(id)) {
    const std::vector<SegmentChange> changes = state.lost_records(id, 1);
    written.push_back(std::get<RemoteSegment>(changes.front()).id);
    REQUIRE(state.on_restored(id, changes) == 1);
  }
  CHECK(written == expected);
}

// RP #6683
TEST_CASE("partitions that nobody tracks are remembered for collection, again after a late upload") {
  TopicLog topic;
  MetadataPartition state;
  topic.upload(0, 0);
  topic.feed(state, Cursor::tail);
  CHECK(state.seen().at(orders(0).id).topic == "orders");
  state.note_collected(orders(0).id);
  const std::uint64_t changes = state.seen_changes();
  topic.upload(0, 1);
  topic.feed(state, Cursor::tail);
  CHECK(!state.seen().at(orders(0).id).is_collected);
  CHECK(state.seen_changes() > changes);
}

TEST_CASE("an unreadable record is reported and skipped, and a damaged batch stops the reading") {
  TopicLog topic;
  MetadataPartition state;
  topic.append(Bytes{1, 0, 0, 9});
  topic.upload(0, 0);
  topic.batches.back().back() ^= 1;
  const MetadataPartition::Applied applied = topic.feed(state, Cursor::tail);
  CHECK(applied.unreadable_records == 1);
  CHECK(applied.is_damaged);
  CHECK(state.position(Cursor::tail) == 2);
}

TEST_CASE("a partition is reported when the deletion of a finished segment begins") {
  TopicLog topic;
  MetadataPartition state;
  state.track(orders(0).id);
  topic.upload(0, 0);
  topic.upload(1, 1);
  topic.append(0, test_segment(2, 10, 20));
  topic.append(0, test_update(2, SegmentState::delete_started));
  topic.append(1, test_update(1, SegmentState::delete_started));
  CHECK(topic.feed(state, Cursor::tail).shrunk.empty());
  topic.append(0, test_update(0, SegmentState::delete_started));
  CHECK(topic.feed(state, Cursor::tail).shrunk == std::set{orders(0).id});
}

}  // namespace
}  // namespace highwater::tiering
