// Large reads that stay in the file: a sealed or active segment's bytes go from the page cache to the socket, and the
// log only says which. On the fetch path a copy into memory and one out of it are two thirds of the work.
//
// Unlike a read into memory such a run may end some batches early, at the last one that the index names: nobody looks
// at the bytes. Its next offset is the base offset of the batch or segment that follows.
//
// Such bytes are not checked, so they must be the pages that this process wrote. A page that was evicted and read again
// looks the same. Once any read of a segment may have gone to the disk, it is therefore read and checked first.
#include "broker/engine/log/storage/reading/log_send.h"

#include <algorithm>

#include "broker/engine/log/storage/reading/log_read.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

namespace {

// Reads by other processes, such as a backup, go unnoticed. Only recent segments are unlikely to have had one.
constexpr std::int64_t segment_age_max_ms = 15 * 60 * 1000;

}  // namespace

bool has_own_pages(const Segment& segment, WallTime now) {
  return now.ms - segment.created.ms <= segment_age_max_ms && !segment.log.had_disk_read();
}

OffsetPosition LogReader::end_of_read(const Segment& segment, std::uint64_t position, const ReadLimits& limits) const {
  OffsetPosition end{state_.limit_of(segment), static_cast<std::uint32_t>(segment.written)};
  // An entry names the last offset of the batch at its position: whatever lies before that is below the limit.
  if (limits.upper < end.offset) end = segment.offsets.lookup(limits.upper);
  if (end.position > position + limits.max_bytes) end = segment.offsets.last_at_position(position + limits.max_bytes);
  return end;
}

// Where the first batch lies that reaches `from`, looking from `position` on; nothing when that cannot be told cheaply.
io::Task<io::IoResult<std::optional<std::uint64_t>>> LogReader::find_first(Segment& segment, std::uint64_t position,
                                                                           Offset from) {
  const std::size_t window =
      2 * static_cast<std::size_t>(state_.settings.index_interval_bytes) + records::batch_header_size;
  if (window > sent_from_file_min) co_return std::nullopt;
  auto bytes = co_await read_bytes(segment, position, window);
  if (!bytes.has_value()) co_return std::unexpected(bytes.error());
  records::BatchScanner scanner(bytes->view());
  while (const auto batch = scanner.next()) {
    if (log::facts_of(*batch).last_offset >= from) co_return position + batch->position;
  }
  // The next batch is not whole in the window, but its header may be.
  const ByteView rest = bytes->view().subspan(scanner.position());
  if (rest.size() < records::batch_header_size) co_return std::nullopt;
  const records::BatchView batch(rest);
  if (batch.magic() != records::current_magic || batch.last_offset() < from) co_return std::nullopt;
  co_return position + scanner.position();
}

// Nothing was found when the result has no bytes. The cache is asked before the first header is read, because that read
// could bring the pages back from the disk.
io::Task<io::IoResult<LogRead>> LogReader::point_into_file(Segment& segment, ReadLimits limits) {
  LogRead result;
  result.next_offset = limits.from;
  if (!has_own_pages(segment, state_.reactor.wall_now()) || segment.written < sent_from_file_min) co_return result;
  auto file = co_await segment.log.use();
  if (!file.has_value()) co_return std::unexpected(file.error());
  const std::uint32_t indexed = segment.offsets.lookup(limits.from).position;
  const auto following = segment.offsets.first_at_position(indexed + 1);
  const std::uint64_t reach =
      following.has_value() ? std::min(following->position + limits.max_bytes, segment.written) : segment.written;
  if (reach <= indexed) co_return result;
  std::optional<FilePart> part = (*file)->cached_part(indexed, reach - indexed);
  if (!part.has_value()) segment.log.note_disk_read();
  if (!part.has_value() || part->length < sent_from_file_min) co_return result;

  auto place = co_await look_up(segment, limits.from);
  if (!place.has_value()) co_return std::unexpected(place.error());
  auto position = co_await skip_large_batches(segment, *place, limits.from);
  if (!position.has_value()) co_return std::unexpected(position.error());
  if (end_of_read(segment, *position, limits).position < *position + sent_from_file_min) co_return result;
  auto first = co_await find_first(segment, *position, limits.from);
  if (!first.has_value()) co_return std::unexpected(first.error());
  if (!first->has_value() || segment.log.had_disk_read()) co_return result;
  const std::uint64_t start = **first;
  OffsetPosition end = end_of_read(segment, start, limits);
  if (start < indexed || end.position > reach || end.position < start + sent_from_file_min) co_return result;
  if (end.position < segment.written) {
    // The index names that batch's last offset, but a pipelined fetch continues at its first.
    const auto header = co_await read_bytes(segment, end.position, sizeof(Offset));
    if (!header.has_value() || header->size() < sizeof(Offset) || segment.log.had_disk_read()) co_return result;
    end.offset = records::load_be<Offset>(header->data());
  }
  result.bytes = end.position - start;
  result.file = {std::move(part->file), start, result.bytes};
  result.next_offset = end.offset;
  co_return result;
}

}  // namespace highwater::engine
