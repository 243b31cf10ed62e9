#include "broker/machines/tiering/metadata_compaction.h"

#include <doctest/doctest.h>

#include <array>
#include <iterator>

#include "broker/machines/tiering/fences.h"
#include "broker/machines/tiering/test_segments.h"
#include "common/foundation/base/random.h"
#include "common/protocol/records/batch_builder.h"

namespace highwater::tiering {
namespace {

constexpr std::int32_t compacted_partitions = 3;  // the first keeps its segments for good

NamedPartition events(std::int32_t index) { return {"events", {Uuid::from_halves(1, 2), index}}; }

struct AllTopics final : KnownTopics {
  bool exists(const Uuid& /*topic_id*/) const override { return true; }
};
constexpr AllTopics all_topics;

// A partition of the topic, and leaders that upload, fence and delete. `truth` has only their records.
struct BusyTopic {
  explicit BusyTopic(std::uint64_t seed) : random(seed) {}

  void append(const std::vector<MetadataRecord>& written) {
    records::BatchBuilder builder{records::BatchOptions{.base_offset = end}};
    for (const MetadataRecord& record : written) {
      const std::vector<std::uint8_t> value = encode_record(record.partition, record.change);
      builder.append({.timestamp = 1, .value = records::Nullable::of(value)});
    }
    const auto batch = builder.finish();
    batches[end].assign(batch.begin(), batch.end());
    end += std::ssize(written);
  }
  void write(const NamedPartition& partition, const std::vector<SegmentChange>& changes) {
    std::vector<MetadataRecord> written;
    for (const SegmentChange& change : changes) {
      written.push_back({partition, change});
      if (partition.id == claims_partition) continue;
      SegmentIndex& index = truth[partition.id.index];
      if (const auto* segment = std::get_if<RemoteSegment>(&change)) index.add(*segment);
      if (const auto* update = std::get_if<SegmentUpdate>(&change)) index.update(*update);
    }
    append(written);
  }
  void claim() {
    claims.push_back(test_id(++numbers));
    write({std::string(claims_topic), claims_partition}, claim_records(claims.back(), marker, 1, WallTime{end}));
  }
  void step() {
    if (random.below(100) == 0) return claim();
    const auto index =
        static_cast<std::int32_t>(random.below(20) == 0 ? 0 : 1 + random.below(compacted_partitions - 1));
    const SegmentIndex& segments = truth[index];
    const auto advance = [&](const RemoteSegment& segment, SegmentState state) {
      write(events(index), {SegmentUpdate{segment.id, state, 1, end, {}}});
    };
    if (!segments.unfinished().empty()) {
      const RemoteSegment& segment = **segments.unfinished().begin();
      if (segment.state == SegmentState::delete_started) return advance(segment, SegmentState::delete_finished);
      if (segment.standing == Standing::given_up) return advance(segment, SegmentState::delete_started);
      if (random.below(20) != 0) return advance(segment, SegmentState::copy_finished);
      abandoned.emplace_back(index, segment);
      return write(events(index), fence_records(std::array{&segment}, Standing::given_up));
    }
    if (index > 0 && segments.finished().size() > random.below(12))
      return advance(**segments.finished().begin(), SegmentState::delete_started);
    if (!segments.finished().empty() && random.below(20) == 0)
      return write(events(index), fence_records(std::array{*segments.finished().rbegin()}, Standing::incomplete));
    const auto base = static_cast<Offset>(10 * ++numbers);
    write(events(index), {test_segment(numbers, base, base + 10)});
  }

  void feed(MetadataCompaction& compaction) const {
    for (auto at = batches.lower_bound(compaction.position()); at != batches.end(); ++at)
      REQUIRE(compaction.apply(at->second).has_value());
  }
  // The leaders write between the choice of the copies and their arrival. An interrupted one removes nothing.
  bool compact(bool is_interrupted) {
    const Offset cut = end;
    MetadataCompaction compaction(batches.begin()->first, cut, all_topics);
    feed(compaction);
    for (int pass = 0; pass < 8; ++pass) {
      bool has_written = false;
      for (compaction.begin_pass(); !compaction.has_passed();) {
        const std::vector<MetadataRecord> copies = compaction.next_records(1 + random.below(10));
        if (copies.empty()) continue;
        has_written = true;
        for (std::uint64_t left = is_interrupted ? 0 : random.below(8); left > 0; --left) step();
        append(copies);
        feed(compaction);
        if (is_interrupted && random.below(3) == 0) return false;
      }
      if (has_written) continue;
      REQUIRE(compaction.has_same_marker());
      write({std::string(claims_topic), claims_partition}, superseding_records(cut));
      batches.erase(batches.begin(), batches.find(cut));
      return true;
    }
    return false;
  }

  void check_new_reader() {
    MetadataPartition reader;
    for (std::int32_t index = 0; index < compacted_partitions; ++index) reader.track(events(index).id);
    const Offset start = batches.begin()->first;
    reader.skip_to(MetadataPartition::Cursor::tail, start);
    for (const auto& entry : batches) reader.apply(MetadataPartition::Cursor::tail, entry.second);
    CHECK(reader.superseded_end() == start);
    CHECK(reader.claims().marker() == marker);
    for (const Uuid& id : claims) CHECK(reader.claims().is_known(id));
    for (std::int32_t index = 0; index < compacted_partitions; ++index) {
      reader.finish_load(events(index).id);
      const SegmentIndex& found = *reader.find_index(events(index).id);
      const SegmentIndex& expected = truth[index];
      CHECK(found.finished().size() == expected.finished().size());
      CHECK(found.unfinished().size() == expected.unfinished().size());
      CHECK(found.deleted_end() >= expected.deleted_end());
      for (const SegmentIndex::Segments* segments : {&expected.finished(), &expected.unfinished()})
        for (const RemoteSegment* segment : *segments) {
          const RemoteSegment* read = found.find(segment->id);
          REQUIRE(read != nullptr);
          CHECK((read->state == segment->state && read->standing == segment->standing));
        }
    }
    for (const auto& [index, segment] : abandoned)
      CHECK(!is_foreign(segment.id, segment.base_offset, *reader.find_index(events(index).id)));
  }

  Random random;
  const Marker marker{test_id(0), "prefix/"};
  std::map<Offset, std::vector<std::uint8_t>> batches;
  Offset end = 0;
  std::uint64_t numbers = 0;
  std::map<std::int32_t, SegmentIndex> truth;
  std::vector<Uuid> claims;
  std::vector<std::pair<std::int32_t, RemoteSegment>> abandoned;
};

TEST_CASE("a reader of a compacted log knows what its leaders have written, and the log stays short") {
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    CAPTURE(seed);
    BusyTopic topic(seed);
    topic.claim();
    for (int round = 0; round < 4; ++round) {
      for (int i = 0; i < 400; ++i) topic.step();
      if (round % 2 == 1) topic.compact(true);
      REQUIRE(topic.compact(false));
      topic.check_new_reader();
    }
    CHECK(topic.end - topic.batches.begin()->first < 700);
  }
}

TEST_CASE("a log with a record that cannot be read is not compacted") {
  const std::vector<std::uint8_t> value{9, 9, 9};
  const auto batch = records::single_record_batch({}, {.timestamp = 1, .value = records::Nullable::of(value)});
  MetadataCompaction compaction(0, 1, all_topics);
  CHECK(!compaction.apply(batch).has_value());
}

}  // namespace
}  // namespace highwater::tiering
