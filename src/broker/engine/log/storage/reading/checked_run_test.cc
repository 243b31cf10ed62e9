#include "broker/engine/log/storage/reading/checked_run.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/foundation/base/random.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {
namespace {

// Batches of one record, from a few bytes to beyond a window. A compacted one has gaps.
struct SegmentInMemory final : io::ReadableFileHandle {
  SegmentInMemory(Random& random, std::uint64_t gap_max) {
    const std::uint64_t scale = std::uint64_t{1} << (8 + random.below(12));
    for (Offset offset = 0; bytes.size() < (1 << 20) && offsets.size() < 400;) {
      const std::string value(random.below(scale), 'v');
      records::BatchOptions options;
      options.base_offset = offset;
      records::NewRecord record;
      record.value = records::Nullable::of(as_bytes(value));
      const std::vector<std::uint8_t> batch = records::single_record_batch(options, record);
      offsets.push_back(offset);
      positions.push_back(bytes.size());
      bytes.insert(bytes.end(), batch.begin(), batch.end());
      offset += 1 + static_cast<Offset>(random.below(gap_max + 1));
    }
    positions.push_back(bytes.size());
  }
  std::size_t read(std::uint64_t offset, MutableBytes buffer) const override {
    const ByteView part = ByteView(bytes).subspan(offset, buffer.size());
    std::ranges::copy(part, buffer.begin());
    return part.size();
  }

  std::vector<std::uint8_t> bytes;
  std::vector<Offset> offsets;
  std::vector<std::size_t> positions;
};

TEST_CASE("a run has the batches that a check of the whole read would serve, also with gaps and damage") {
  for (std::uint64_t seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    SegmentInMemory segment(random, seed % 2);
    const std::size_t count = segment.offsets.size();
    const std::size_t first = random.below(count);
    const std::size_t upper = first + 1 + random.below(count - first);
    const ReadLimits limits{.from = segment.offsets[first],
                            .upper = upper == count ? INT64_MAX : segment.offsets[upper],
                            .max_bytes = random.below(1 << 20),
                            .first = ReadLimits::FirstBatch::whole};
    const std::size_t begin = segment.positions[first];
    std::size_t past = first + 1;
    while (past < upper && segment.positions[past + 1] - begin <= limits.max_bytes) ++past;
    const ByteView wanted = ByteView(segment.bytes).subspan(begin, segment.positions[past] - begin);
    // The last byte of a batch is under its checksum.
    if (seed % 3 == 0) segment.bytes[segment.positions[first + 1 + random.below(past - first)] - 1] ^= 1;

    const CheckedRun run =
        check_run(segment, {segment.positions[random.below(first + 1)], segment.bytes.size(), limits, {}});
    const SoundPrefix expected = sound_prefix(wanted, {});
    CHECK(expected.has_fault == (seed % 3 == 0));
    CHECK(run.batches.bytes == expected.bytes);
    CHECK(run.batches.next_offset == expected.next_offset);
    CHECK((run.position == begin && run.first_offset == limits.from));
  }
}

TEST_CASE("a run from any position of damaged bytes ends, and has only sound batches") {
  for (std::uint64_t seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    SegmentInMemory segment(random, 0);
    const std::size_t hit = random.below(segment.offsets.size());
    segment.bytes[segment.positions[hit] + 8 + random.below(4)] ^= static_cast<std::uint8_t>(1 + random.below(255));
    const ReadLimits limits{.from = segment.offsets[hit], .upper = INT64_MAX, .max_bytes = SIZE_MAX / 2};
    CHECK(check_run(segment, {0, segment.bytes.size(), limits, {}}).batches.bytes == 0);
    const CheckedRun run = check_run(segment, {random.below(segment.bytes.size()), segment.bytes.size(), limits, {}});
    CHECK(sound_prefix(ByteView(segment.bytes).subspan(run.position, run.batches.bytes), {}).bytes ==
          run.batches.bytes);
  }
}

}  // namespace
}  // namespace highwater::engine
