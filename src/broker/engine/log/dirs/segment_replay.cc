#include "broker/engine/log/dirs/segment_replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

// Limits the memory for what the segments hold, while many logs are replayed at once.
constexpr std::uint64_t run_bytes_max = std::uint64_t{1} << 20;

std::unexpected<Failure> failed(const std::string& path, io::IoError error) {
  const char* remedy = error == io::IoError::no_space ? "free some space" : "fix the cause";
  return failure(fmt::format("the journal cannot be replayed into {}: {}; {} and try again", path,
                             io::io_error_text(error), remedy));
}

std::uint64_t end_of(const LiveEntry& live) { return std::uint64_t{live.entry.position} + live.entry.length; }

// As far as `bytes` reach.
Slice clipped(const Slice& bytes, std::size_t position, std::size_t length) {
  return position >= bytes.size() ? Slice() : bytes.part(position, std::min(length, bytes.size() - position));
}

// A power cut leaves the written bytes, or zeros. A batch with the same length, leader epoch and checksum is ours too,
// but damaged. That may be in its base offset, which recovery would accept in a compacted log.
bool is_remnant_of(ByteView found, ByteView batch) {
  const auto is_same_or_zero = [](std::uint8_t there, std::uint8_t own) { return there == own || there == 0; };
  if (std::ranges::equal(found, batch.first(found.size()), is_same_or_zero)) return true;
  const auto identity = [](ByteView bytes) {
    return bytes.first(records::header::attributes).subspan(records::header::length);
  };
  return found.size() >= records::header::attributes && std::ranges::equal(identity(found), identity(batch));
}

bool may_overwrite(const Slice& found, const Slice& batches) {
  if (as_text(batches.view()).starts_with(as_text(found.view()))) return true;
  records::BatchScanner scanner(batches.view());
  while (const auto batch = scanner.next())
    if (!is_remnant_of(clipped(found, batch->position, batch->bytes.size()).view(), batch->bytes)) return false;
  return true;
}

// The first entries that follow each other without a gap.
std::size_t count_run(std::span<const LiveEntry> entries) {
  std::size_t count = 1;
  while (count < entries.size() && entries[count].entry.position == end_of(entries[count - 1]) &&
         end_of(entries[count]) - entries.front().entry.position <= run_bytes_max)
    ++count;
  return count;
}

// What to write for a run of entries where the segment holds `found`: up to the first conflict. Equal bytes are written
// too, because after a failed sync the page cache shows bytes that no later sync would write.
std::vector<Slice> plan_run(std::span<const LiveEntry> run, const Slice& found, const std::string& path,
                            ReplayedSegment& replayed) {
  std::vector<Slice> slices;
  for (const auto& [entry, batches] : run) {
    const Slice there = clipped(found, entry.position - run.front().entry.position, entry.length);
    if (batches.empty()) {
      if ((there.size() != entry.length || crypto::crc32c(there.view()) != entry.crc) && !replayed.hole.has_value())
        replayed.hole = fmt::format("the journal's entry for byte {} of {} is damaged", entry.position, path);
      Slice& kept = slices.emplace_back(Slice::allocate(entry.length));
      std::ranges::fill(kept.writable(), 0);
      std::ranges::copy(there.view(), kept.writable().begin());
    } else if (may_overwrite(there, batches)) {
      slices.push_back(batches);
    } else {
      replayed.conflict =
          fmt::format("{} has batches at byte {} that differ from those in the journal", path, entry.position);
      break;
    }
    replayed.bytes += entry.length;
    replayed.recovery_point = entry.end;
  }
  return slices;
}

io::Task<Result<ReplayedSegment>> write_entries(io::File& file, std::string path, std::span<const LiveEntry> entries) {
  ReplayedSegment replayed;
  auto size = co_await file.size();
  if (!size.has_value()) co_return failed(path, size.error());
  while (!entries.empty() && !replayed.conflict.has_value()) {
    const auto run = entries.first(count_run(entries));
    entries = entries.subspan(run.size());
    const std::uint64_t position = run.front().entry.position;
    if (position > *size && !replayed.hole.has_value())
      replayed.hole = fmt::format("{} ends at byte {}, although {} bytes were synced", path, *size, position);
    const auto found = co_await file.read(position, end_of(run.back()) - position);
    if (!found.has_value() && found.error() != io::IoError::media) co_return failed(path, found.error());
    // The journal may have the only copy of unreadable bytes, and writing a bad block usually repairs it.
    const bool may_write =
        found.has_value() || std::ranges::none_of(run, [](const LiveEntry& live) { return live.batches.empty(); });
    const ReplayedSegment before = replayed;
    std::vector<Slice> slices = plan_run(run, found.value_or(Slice()), path, replayed);
    if (slices.empty()) break;
    io::IoStatus written = std::unexpected(io::IoError::media);
    if (may_write) written = co_await file.write(position, std::move(slices));
    if (!written.has_value() && (found.has_value() || written.error() != io::IoError::media))
      co_return failed(path, written.error());
    if (!written.has_value()) {
      replayed = before;
      replayed.conflict = fmt::format("{} cannot be read at byte {}, where the journal has entries", path, position);
      break;
    }
    *size = std::max(*size, end_of(run.back()));
  }
  const auto synced = co_await file.sync(io::SyncKind::data);
  if (!synced.has_value()) co_return failed(path, synced.error());
  co_return replayed;
}

}  // namespace

io::Task<Result<ReplayedSegment>> replay_segment(io::FileSystem& files, std::string folder,
                                                 std::vector<LiveEntry> entries) {
  const Offset base = entries.front().entry.segment;
  const auto listed = co_await files.list(folder);
  if (!listed.has_value()) co_return failed(folder, listed.error());
  for (const io::DirectoryEntry& entry : *listed) {
    const auto name = parse_offset_file_name(entry.name);
    if (!name.has_value() || name->suffix != suffix::log || name->offset <= base) continue;
    // A log is synced before it rolls, so it needs these entries no more.
    ReplayedSegment replayed;
    if (name->offset < entries.back().entry.end)
      replayed.conflict = fmt::format(
          "{} overlaps an earlier segment: according to the journal (the write-ahead log), its base offset belongs to "
          "that earlier segment",
          join_path(folder, entry.name));
    co_return replayed;
  }
  const std::string path = join_path(folder, offset_file_name(base, suffix::log));
  const auto file = co_await files.open(path, io::OpenMode::read_write);
  if (!file.has_value() && file.error() != io::IoError::not_found) co_return failed(path, file.error());
  if (!file.has_value())
    co_return ReplayedSegment{.recovery_point = entries.back().entry.end,
                              .hole = fmt::format("{} is missing, although the journal has entries for it", path),
                              .conflict = {}};
  auto replayed = co_await write_entries(**file, path, entries);
  co_return replayed;
}

}  // namespace highwater::engine
