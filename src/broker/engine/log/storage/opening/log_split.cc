// Splits a segment whose offsets reach further above its base than an index can hold. Compaction in Apache Kafka before
// 2.0 made such segments, and clusters keep them through upgrades (KAFKA-6264). The steps and file names are those of
// LocalLog.splitOverflowedSegment, so that Highwater and Apache Kafka can each finish or undo what the other began:
//
//   1. Write each part as .cleaned.
//   2. Rename the parts to .swap, the last one first. Until all are renamed, a start after a crash removes them.
//   3. Load the log again: the .swap files replace the segment. A start after a crash does the same.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/opening/log_loader.h"
#include "broker/engine/log/storage/opening/producer_rebuild.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/segments/segment_writer.h"
#include "common/foundation/base/try.h"
#include "common/protocol/records/legacy.h"

namespace highwater::engine {

using io::IoError;

namespace {

// `batch` must be complete. A compressed batch of an old format names only the offset of its last record, so that its
// first record must be read.
std::optional<Offset> first_offset_of(const records::RawBatch& batch) {
  const log::BatchFacts facts = log::facts_of(batch);
  if (batch.is_current() || !records::LegacyView(batch.bytes).is_compressed()) return facts.base_offset;
  records::LegacyReader reader(batch.bytes);
  const auto record = reader.next();
  if (!record.has_value() || !record->has_value()) return std::nullopt;
  return (*record)->offset;
}

}  // namespace

// Looks for a closed segment that is too long. Only where the next segment begins far enough away is the last offset
// read.
io::Task<Loaded<void>> LogLoader::find_overlong() {
  const auto& segments = state_.segments;
  for (std::size_t i = 0; i + 1 < segments.size(); ++i) {
    Segment& segment = *segments[i];
    const Offset end = segments[i + 1]->base;
    if (segment.written == 0 || end - 1 - segment.base <= log::relative_offset_max) continue;
    auto last = co_await last_offset_of(segment);
    if (!last.has_value()) co_return std::unexpected(last.error());
    if (*last - segment.base <= log::relative_offset_max) continue;
    auto pieces = co_await plan_pieces(segment, end);
    if (!pieces.has_value()) co_return std::unexpected(pieces.error());
    pieces_ = std::move(*pieces);
    if (is_overlong()) co_return Loaded<void>{};
  }
  co_return Loaded<void>{};
}

// Reads from the last entry of the index on, or the whole segment when the index is damaged or points to no batch.
io::Task<Loaded<Offset>> LogLoader::last_offset_of(Segment& segment) {
  OffsetIndex index(segment.base);
  auto content = co_await state_.shared.files.read_file(segment.path(suffix::index), index_file_bytes_max);
  const bool is_index = content.has_value() && index.decode(content->view(), segment.written);
  for (std::uint64_t from = is_index ? index.last().position : 0;; from = 0) {
    Offset last = segment.base;
    SegmentScanner scanner(state_.reactor, segment.log, from, segment.written);
    const auto visit = [&](const records::RawBatch& batch) {
      if (!batch.is_current() || batch.has_header()) last = std::max(last, log::facts_of(batch).last_offset);
      return true;
    };
    const auto read = co_await scanner.for_each(visit);
    if (!read.has_value()) co_return std::unexpected(broken(segment, read.error()));
    if (from == 0 || scanner.end() == records::ScanEnd::clean) co_return last;
  }
}

// Returns one piece when there is nothing to split. No checksum covers the offset of a batch, so a large offset may be
// damage: later offsets are smaller then, or it reaches into the next segment, and nothing is split. A damaged batch
// and all that follows it stay in the last piece.
io::Task<Loaded<std::vector<LogLoader::Piece>>> LogLoader::plan_pieces(Segment& segment, Offset limit) {
  std::vector<Piece> pieces{{segment.base, 0}};
  Offset end = segment.base;
  std::uint64_t position = 0;
  const auto visit = [&](const records::RawBatch& batch, const log::BatchFacts& facts) {
    const std::optional<Offset> first = is_intact(batch) ? first_offset_of(batch) : std::nullopt;
    if (!first.has_value()) return false;
    const Offset last = facts.last_offset;
    if (*first < end || last >= limit || last - *first > log::relative_offset_max) {
      pieces.resize(1);
      return false;
    }
    if (last - pieces.back().base > log::relative_offset_max) pieces.push_back({*first, position});
    end = last + 1;
    position += batch.bytes.size();
    return true;
  };
  HW_CO_TRY(co_await check(segment, 0, framing_only(), visit));
  co_return pieces;
}

io::Task<Loaded<void>> LogLoader::split() {
  std::vector<Piece> pieces = std::exchange(pieces_, {});
  const auto found = std::ranges::find(state_.segments, pieces.front().base, [](const auto& one) { return one->base; });
  Segment& segment = **found;
  state_.logger.info("Splitting overflowed segment {} into {}", segment.log.path(), pieces.size());
  auto written = co_await write_pieces(segment, pieces);
  if (!written.has_value()) {
    for (const Piece& piece : pieces) co_await replacer_.remove_cleaned(piece.base);
    co_return written;
  }
  // As long as one part is called .cleaned, a start after a crash removes all parts.
  for (std::size_t i = pieces.size(); i-- != 0;) {
    const auto committed = co_await commit_swap(state_.shared.files, pieces[i].paths);
    if (!committed.has_value()) co_return std::unexpected(broken(pieces[i].paths.back(), committed.error()));
    HW_CO_TRY(co_await sync_folder());
  }
  co_return Loaded<void>{};
}

// The pieces get no offset index and no time index: both are built when they are first needed.
io::Task<Loaded<void>> LogLoader::write_pieces(Segment& segment, std::vector<Piece>& pieces) {
  OpenFiles& files = state_.shared.files;
  auto aborted = co_await files.read_file(segment.path(suffix::txn_index), txn_index_bytes_max);
  if (!aborted.has_value() && aborted.error() != IoError::not_found)
    co_return std::unexpected(broken(segment.path(suffix::txn_index), aborted.error()));
  const auto modified = co_await times_.modified_at(segment);
  if (!modified.has_value()) co_return std::unexpected(broken(segment, modified.error()));
  TxnIndex index;
  const bool is_index = aborted.has_value() && index.decode(aborted->view());
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    const bool is_last = i + 1 == pieces.size();
    const std::uint64_t end = is_last ? segment.written : pieces[i + 1].position;
    const auto add_file = [&, &paths = pieces[i].paths](std::string_view kind) {
      paths.insert(paths.begin(), join_path(state_.directory, offset_file_name(pieces[i].base, kind)));
      return paths.front() + std::string(suffix::cleaned);
    };
    const SegmentPart bytes{segment.log.path(), pieces[i].position, end};
    const auto copied = co_await write_parts(files, add_file(suffix::log), std::vector(1, bytes), *modified);
    if (!copied.has_value()) co_return std::unexpected(broken(segment, copied.error()));
    if (!aborted.has_value()) continue;
    TxnIndex part;
    for (const AbortedTxn& txn : index.entries())
      if (txn.last_offset >= pieces[i].base && (is_last || txn.last_offset < pieces[i + 1].base)) part.append(txn);
    if (is_index && part.entries().empty()) continue;
    // Each piece gets a copy of a damaged index, so that it is rebuilt when it is read.
    Slice content = is_index ? Slice::copy_of(part.encode()) : *aborted;
    const std::string path = add_file(suffix::txn_index);
    auto saved = co_await files.write_file(path, std::move(content));
    if (!saved.has_value()) co_return std::unexpected(broken(path, saved.error()));
  }
  co_return Loaded<void>{};
}

}  // namespace highwater::engine
