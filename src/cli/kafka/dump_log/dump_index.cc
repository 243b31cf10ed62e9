#include "cli/kafka/dump_log/dump_index.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <optional>

#include "common/foundation/crypto/crc32c.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/record_reader.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

using records::load_be;

constexpr std::size_t offset_entry = 8, time_entry = 12, producer_entry = 46, aborted_entry = 34, snapshot_head = 10;

struct Position {
  Offset offset = 0;
  std::size_t position = 0;
};

template <class Integer>
Integer at(ByteView bytes, std::size_t place) {
  return load_be<Integer>(bytes.data() + place);
}

Position position_at(ByteView index, std::size_t number, Offset base) {
  const std::size_t begin = number * offset_entry;
  return {base + at<std::int32_t>(index, begin), at<std::uint32_t>(index, begin + 4)};
}

Outcome<void> check_sanity(ByteView index, std::size_t entry_size, Offset last, const IndexOptions& options) {
  constexpr std::string_view type = "org.apache.kafka.storage.internals.log.CorruptIndexException";
  const std::string path = std::filesystem::absolute(options.path).string();
  if (last < options.base)
    return thrown(
        std::string(type),
        fmt::format("Corrupt index found, index file ({}) has non-zero size but the last offset is {} which is "
                    "less than the base offset {}",
                    path, last, options.base));
  if (index.size() % entry_size != 0)
    return thrown(std::string(type),
                  fmt::format("Index file {} is corrupt, found {} bytes which is neither positive nor a multiple of {}",
                              path, index.size(), entry_size));
  say("{} passed sanity check.\n", options.path);
  return {};
}

std::optional<records::BatchView> batch_at(ByteView segment, std::size_t position) {
  if (position >= segment.size()) return std::nullopt;
  records::BatchScanner scanner(segment.subspan(position));
  const auto batch = scanner.next();
  if (!batch || !batch->has_header()) return std::nullopt;
  return batch->view();
}

// The first batch from `position` on that reaches `offset`.
std::optional<records::BatchView> batch_with(ByteView segment, std::size_t position, Offset offset) {
  if (position >= segment.size()) return std::nullopt;
  records::BatchScanner scanner(segment.subspan(position));
  while (const auto batch = scanner.next())
    if (batch->has_header() && batch->view().last_offset() >= offset) return batch->view();
  return std::nullopt;
}

std::int64_t newest_record(records::BatchView batch) {
  std::int64_t newest = records::no_timestamp;
  records::RecordReader reader(batch);
  for (auto record = reader.next(); record && *record; record = reader.next())
    newest = std::max(newest, (*record)->timestamp);
  return newest;
}

}  // namespace

Outcome<Mismatches> print_offset_index(ByteView index, ByteView segment, const IndexOptions& options) {
  const std::size_t count = index.size() / offset_entry;
  Mismatches mismatches;
  if (count == 0) {
    say("{} is empty.\n", options.path);
    return mismatches;
  }
  if (options.sanity_only) {
    const auto sane = check_sanity(index, offset_entry, position_at(index, count - 1, options.base).offset, options);
    if (!sane) return std::unexpected(sane.error());
    return mismatches;
  }
  for (std::size_t number = 0; number < count; ++number) {
    const Position entry = position_at(index, number, options.base);
    if (entry.offset == options.base && number > 0) break;  // a broker that was killed leaves zeros at the end
    const auto batch = batch_at(segment, entry.position);
    if (!batch)
      return thrown("java.util.NoSuchElementException",
                    fmt::format("no batch begins at position {}, to which the index points", entry.position));
    if (batch->last_offset() != entry.offset) mismatches.push_back({entry.offset, batch->last_offset()});
    if (!options.quiet) say("offset: {} position: {}\n", entry.offset, entry.position);
  }
  std::ranges::sort(mismatches, std::ranges::greater(), &Mismatch::index);
  return mismatches;
}

Outcome<TimeMismatches> print_time_index(ByteView index, ByteView offset_index, ByteView segment,
                                         const IndexOptions& options) {
  const std::size_t count = index.size() / time_entry;
  const auto offset_of = [&](std::size_t number) {
    return options.base + at<std::int32_t>(index, number * time_entry + 8);
  };
  TimeMismatches mismatches;
  if (options.sanity_only) {
    const auto sane = check_sanity(index, time_entry, count == 0 ? options.base : offset_of(count - 1), options);
    if (!sane) return std::unexpected(sane.error());
    return mismatches;
  }
  std::int64_t before = records::no_timestamp;
  std::size_t position = 0;
  for (std::size_t number = 0, place = 0; number < count; ++number) {
    const auto time = at<std::int64_t>(index, number * time_entry);
    const Offset offset = offset_of(number);
    if (offset == options.base && number > 0) break;
    for (; place < offset_index.size() / offset_entry; ++place) {
      const Position entry = position_at(offset_index, place, options.base);
      if (entry.offset > offset || (entry.offset == options.base && place > 0)) break;
      position = entry.position;
    }
    const auto batch = batch_with(segment, position, offset);
    if (!batch || batch->last_offset() != offset) {
      mismatches.offsets.push_back({offset, batch ? batch->last_offset() : -1});
    } else {
      if (const std::int64_t newest = newest_record(*batch); newest != time) mismatches.times.push_back({time, newest});
      if (before >= time) mismatches.order.push_back({time, before});
    }
    if (!options.quiet) say("timestamp: {} offset: {}\n", time, offset);
    before = time;
  }
  return mismatches;
}

void print_producers(ByteView snapshot) {
  if (snapshot.size() < snapshot_head) return complain("Snapshot is too short\n");
  if (const auto version = at<std::int16_t>(snapshot, 0); version != 1)
    return complain("Snapshot contained an unknown file version {}\n", version);
  const auto stored = at<std::uint32_t>(snapshot, 2);
  if (const std::uint32_t computed = crypto::crc32c(snapshot.subspan(6)); computed != stored)
    return complain("Snapshot is corrupt (CRC is no longer valid). Stored crc: {}. Computed crc: {}\n", stored,
                    computed);
  const ByteView entries = snapshot.subspan(snapshot_head);
  for (std::size_t begin = 0; begin + producer_entry <= entries.size(); begin += producer_entry) {
    const ByteView one = entries.subspan(begin, producer_entry);
    const auto last_sequence = at<std::int32_t>(one, 10), delta = at<std::int32_t>(one, 22);
    const auto last_offset = at<std::int64_t>(one, 14), time = at<std::int64_t>(one, 26),
               transaction = at<std::int64_t>(one, 38);
    std::string line =
        fmt::format("producerId: {} producerEpoch: {} coordinatorEpoch: {} currentTxnFirstOffset: {} lastTimestamp: {}",
                    at<std::int64_t>(one, 0), at<std::int16_t>(one, 8), at<std::int32_t>(one, 34),
                    transaction < 0 ? "OptionalLong.empty" : fmt::format("OptionalLong[{}]", transaction), time);
    if (last_offset >= 0)
      line += fmt::format(" firstSequence: {} lastSequence: {} lastOffset: {} offsetDelta: {} timestamp: {}",
                          records::sequence_before(last_sequence, delta), last_sequence, last_offset, delta, time);
    say("{}\n", line);
  }
}

void print_aborted(ByteView index) {
  for (std::size_t begin = 0; begin + aborted_entry <= index.size(); begin += aborted_entry) {
    const ByteView one = index.subspan(begin, aborted_entry);
    say("version: {} producerId: {} firstOffset: {} lastOffset: {} lastStableOffset: {}\n", at<std::int16_t>(one, 0),
        at<std::int64_t>(one, 2), at<std::int64_t>(one, 10), at<std::int64_t>(one, 18), at<std::int64_t>(one, 26));
  }
}

}  // namespace highwater::tools
