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

#include "broker/engine/log/storage/file_names.h"
#include "broker/engine/log/storage/log_loader.h"
#include "broker/engine/log/storage/producer_rebuild.h"
#include "broker/engine/log/storage/segment_scanner.h"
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

std::string with(std::string path, std::string_view ending) {
  path.append(ending);
  return path;
}

}  // namespace

// Looks for a closed segment that is too long. Only where the next segment begins far enough away is the last offset
// read.
io::Task<Loaded<void>> LogLoader::find_overlong() {
  const auto& segments = store_.segments_;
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
  auto content = co_await store_.shared_.files.read_file(segment.path(suffix::index), index_file_bytes_max);
  const bool is_index = content.has_value() && index.decode(content->view(), segment.written);
  for (std::uint64_t from = is_index ? index.last().position : 0;; from = 0) {
    Offset last = segment.base;
    SegmentScanner scanner(store_.reactor_, segment.log, from, segment.written);
    for (;;) {
      auto more = co_await scanner.load();
      if (!more.has_value()) co_return std::unexpected(broken(segment, more.error()));
      if (!*more) break;
      while (const auto batch = scanner.next())
        if (!batch->is_current() || batch->has_header()) last = std::max(last, log::facts_of(*batch).last_offset);
    }
    if (from == 0 || scanner.end() == records::ScanEnd::clean) co_return last;
  }
}

// Returns one piece when there is nothing to split. No checksum covers the offset of a batch, so a large offset may be
// damage: later offsets are smaller then, or it reaches into the next segment, and nothing is split. A damaged batch
// and all that follows it stay in the last piece.
io::Task<Loaded<std::vector<LogLoader::Piece>>> LogLoader::plan_pieces(Segment& segment, Offset limit) {
  const std::vector<Piece> whole{{segment.base, 0}};
  std::vector<Piece> pieces = whole;
  Offset end = segment.base;
  SegmentScanner scanner(store_.reactor_, segment.log, 0, segment.written);
  for (;;) {
    auto more = co_await scanner.load();
    if (!more.has_value()) co_return std::unexpected(broken(segment, more.error()));
    if (!*more) co_return pieces;
    while (const auto batch = scanner.next()) {
      if (!is_intact(*batch)) co_return pieces;
      const std::optional<Offset> first = first_offset_of(*batch);
      if (!first.has_value()) co_return pieces;
      const Offset last = log::facts_of(*batch).last_offset;
      if (*first < end || last >= limit || last - *first > log::relative_offset_max) co_return whole;
      if (last - pieces.back().base > log::relative_offset_max) pieces.push_back({*first, scanner.batch_position()});
      end = last + 1;
    }
  }
}

io::Task<Loaded<void>> LogLoader::split() {
  const std::vector<Piece> pieces = std::exchange(pieces_, {});
  const auto found =
      std::ranges::find(store_.segments_, pieces.front().base, [](const auto& one) { return one->base; });
  Segment& segment = **found;
  store_.logger_.info("Splitting overflowed segment {} into {}", segment.log.path(), pieces.size());
  auto written = co_await write_pieces(segment, pieces);
  if (!written.has_value()) {
    for (const Piece& piece : pieces) co_await store_.remove_cleaned(piece.base);
    co_return written;
  }
  // As long as one part is called .cleaned, a start after a crash removes all parts.
  for (std::size_t i = pieces.size(); i-- != 0;) {
    for (const std::string_view kind : {suffix::txn_index, suffix::log}) {
      const std::string path = join_path(store_.directory_, offset_file_name(pieces[i].base, kind));
      auto renamed =
          co_await store_.shared_.files.file_system().rename(with(path, suffix::cleaned), with(path, suffix::swap));
      const bool is_absent = !renamed.has_value() && renamed.error() == IoError::not_found && kind == suffix::txn_index;
      if (!renamed.has_value() && !is_absent) co_return std::unexpected(broken(path, renamed.error()));
    }
    auto synced = co_await store_.shared_.files.sync_directory(store_.directory_);
    if (!synced.has_value()) co_return std::unexpected(broken(store_.directory_, synced.error()));
  }
  co_return Loaded<void>{};
}

// The pieces get no offset index and no time index: both are built when they are first needed.
io::Task<Loaded<void>> LogLoader::write_pieces(Segment& segment, const std::vector<Piece>& pieces) {
  OpenFiles& files = store_.shared_.files;
  auto aborted = co_await files.read_file(segment.path(suffix::txn_index), txn_index_bytes_max);
  if (!aborted.has_value() && aborted.error() != IoError::not_found)
    co_return std::unexpected(broken(segment.path(suffix::txn_index), aborted.error()));
  TxnIndex index;
  const bool is_index = aborted.has_value() && index.decode(aborted->view());
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    const bool is_last = i + 1 == pieces.size();
    const std::uint64_t end = is_last ? segment.written : pieces[i + 1].position;
    const auto path = [&](std::string_view kind) {
      return with(join_path(store_.directory_, offset_file_name(pieces[i].base, kind)), suffix::cleaned);
    };
    HW_CO_TRY(co_await copy_piece(segment, pieces[i].position, end, path(suffix::log)));
    if (!aborted.has_value()) continue;
    TxnIndex part;
    for (const AbortedTxn& txn : index.entries())
      if (txn.last_offset >= pieces[i].base && (is_last || txn.last_offset < pieces[i + 1].base)) part.append(txn);
    if (is_index && part.entries().empty()) continue;
    // Each piece gets a copy of a damaged index, so that it is rebuilt when it is read.
    Slice content = is_index ? Slice::copy_of(part.encode()) : *aborted;
    auto saved = co_await files.write_file(path(suffix::txn_index), std::move(content));
    if (!saved.has_value()) co_return std::unexpected(broken(path(suffix::txn_index), saved.error()));
  }
  co_return Loaded<void>{};
}

io::Task<Loaded<void>> LogLoader::copy_piece(Segment& segment, std::uint64_t from, std::uint64_t end,
                                             std::string path) {
  auto file = co_await store_.shared_.files.open(path, io::OpenMode::create_truncate);
  if (!file.has_value()) co_return std::unexpected(broken(path, file.error()));
  for (std::uint64_t position = from; position < end;) {
    const auto length = static_cast<std::size_t>(std::min<std::uint64_t>(SegmentScanner::window_bytes, end - position));
    auto bytes = co_await store_.read_bytes(segment, position, length);
    if (!bytes.has_value()) co_return std::unexpected(broken(segment, bytes.error()));
    if (bytes->empty()) co_return std::unexpected(broken(segment, IoError::other));
    const std::size_t size = bytes->size();
    std::vector<Slice> slices;
    slices.push_back(std::move(*bytes));
    auto wrote = co_await (*file)->write(position - from, std::move(slices));
    if (!wrote.has_value()) co_return std::unexpected(broken(path, wrote.error()));
    position += size;
  }
  // Retention goes by the modification time where records have no timestamps.
  auto modified = co_await store_.modified_at(segment);
  if (!modified.has_value()) co_return std::unexpected(broken(segment, modified.error()));
  (void)co_await (*file)->set_modified(*modified);
  auto synced = co_await (*file)->sync(io::SyncKind::data_and_metadata);
  if (!synced.has_value()) co_return std::unexpected(broken(path, synced.error()));
  co_return Loaded<void>{};
}

}  // namespace highwater::engine
