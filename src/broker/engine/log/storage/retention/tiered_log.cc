#include "broker/engine/log/storage/retention/tiered_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::engine {

using records::load_be;
using records::store_be;

namespace {

constexpr std::size_t local_start_checksum_at = 2;
constexpr std::size_t local_start_offsets_at = 6;
constexpr std::size_t local_start_epochs_at = 22;
constexpr std::size_t epoch_entry_bytes = 12;

}  // namespace

Slice encode_local_start(const LocalStart& content) {
  std::vector<std::uint8_t> bytes(local_start_epochs_at + content.epochs.entries().size() * epoch_entry_bytes);
  store_be(bytes.data() + local_start_offsets_at, content.log_start);
  store_be(bytes.data() + local_start_offsets_at + 8, content.local_start);
  std::uint8_t* out = bytes.data() + local_start_epochs_at;
  for (const log::EpochEntry& entry : content.epochs.entries()) {
    store_be(out, entry.epoch);
    store_be(out + 4, entry.start_offset);
    out += epoch_entry_bytes;
  }
  store_be(bytes.data() + local_start_checksum_at, crypto::crc32c(ByteView(bytes).subspan(local_start_offsets_at)));
  return Slice::copy_of(bytes);
}

std::optional<LocalStart> decode_local_start(ByteView file) {
  if (file.size() < local_start_epochs_at || (file.size() - local_start_epochs_at) % epoch_entry_bytes != 0)
    return std::nullopt;
  const auto checksum = load_be<std::uint32_t>(file.data() + local_start_checksum_at);
  if (load_be<std::int16_t>(file.data()) != 0 || checksum != crypto::crc32c(file.subspan(local_start_offsets_at)))
    return std::nullopt;
  LocalStart content{load_be<std::int64_t>(file.data() + local_start_offsets_at),
                     load_be<std::int64_t>(file.data() + local_start_offsets_at + 8)};
  if (content.log_start < 0 || content.local_start < content.log_start) return std::nullopt;
  for (std::size_t at = local_start_epochs_at; at < file.size(); at += epoch_entry_bytes) {
    const log::EpochEntry entry{load_be<std::int32_t>(file.data() + at), load_be<std::int64_t>(file.data() + at + 4)};
    if (entry.epoch < 0 || entry.start_offset < 0) return std::nullopt;
    content.epochs.assign(entry.epoch, entry.start_offset);
  }
  return content;
}

log::EpochCache join_epochs(log::EpochCache below, Offset boundary, const log::EpochCache& above) {
  below.truncate_from_end(boundary);
  for (const log::EpochEntry& entry : above.entries()) {
    const auto latest = below.latest();
    if (!latest.has_value() || entry.epoch > latest->epoch)
      below.assign(entry.epoch, std::max(entry.start_offset, boundary));
  }
  return below;
}

std::optional<LogStore::SegmentSpan> LogStore::closed_segment_at(Offset offset) const {
  if (state_ != State::ready) return std::nullopt;
  const Segment* segment = segment_at(std::max(offset, local_start()));
  const Segment* next = segment_after(segment->base);
  if (!segment->sealed || next == nullptr || !next->on_disk) return std::nullopt;
  return SegmentSpan{segment->base, next->base, segment->size};
}

LogStore::Backlog LogStore::backlog_from(Offset offset) const {
  Backlog backlog{.active_bytes = segments_.back()->size};
  const Offset first = segment_base_of(std::max(offset, local_start()));
  for (std::size_t i = segments_.size() - 1; i-- > 0 && segments_[i]->base >= first;) {
    ++backlog.closed_segments;
    backlog.closed_bytes += segments_[i]->size;
  }
  return backlog;
}

bool LogStore::lacks_remote_epochs() const {
  return start() < local_start() && !admission_.epochs().epoch_at(start()).has_value();
}

// The local start may move before it is durable, because readers find the records in the store.
io::Task<bool> TieredLog::drop_local(Offset end) {
  if (end <= store_.local_start()) co_return true;
  const auto may_drop = [this, end] {
    return store_.ready() && store_.has_local_retention() && end <= store_.uploaded_end().value_or(0) &&
           store_.segment_base_of(end) == end;
  };
  if (!may_drop()) co_return false;
  const bool is_passed_on = co_await pass_on_lost_snapshot(end);
  if (end <= store_.local_start()) co_return true;
  if (!is_passed_on || !may_drop()) co_return false;
  store_.log_start().set_local_floor(end);
  store_.tail().forget_below(end);
  const auto saved = co_await save();
  // Removing segments is what frees a full disk, so it goes on without the file.
  if (!saved.has_value()) (void)co_await remove_file();
  co_return true;
}

// Records of message formats 0 and 1 have no epoch either, so the first batch is read.
io::Task<Offset> TieredLog::start_with_epoch() {
  const Offset start = store_.start();
  const Offset first = store_.admission().epochs().earliest().value_or(log::EpochEntry()).start_offset;
  const bool is_candidate = start == store_.local_start() && start < first && first < store_.written_end();
  // An empty first segment stands for lost records.
  if (!is_candidate || store_.segment_at(start)->size == 0) co_return no_offset;
  const std::uint64_t version = store_.version();
  const ReadLimits limits{
      .from = start, .upper = first + 1, .max_bytes = 1, .first = ReadLimits::FirstBatch::whole, .is_checked = true};
  const auto read = co_await store_.read(limits);
  if (!read.has_value() || read->slices.empty() || store_.version() != version) co_return no_offset;
  const auto batch = records::BatchScanner(read->slices.front().view()).next();
  co_return batch.has_value() && batch->first_field() == first ? first : no_offset;
}

io::Task<io::IoResult<std::int64_t>> TieredLog::newest_timestamp(Offset offset) {
  Segment& segment = *store_.segment_at(offset);
  const Segment::Pin pin(segment);
  auto newest = co_await store_.times().newest_in(segment);
  co_return newest;
}

void TieredLog::restore_epochs(log::EpochCache remote, Offset end) {
  log::EpochCache& known = store_.admission().mutable_epochs();
  known = join_epochs(std::move(remote), end, known);
  known.truncate_from_start(store_.start());
  store_.note_epochs_changed();
  // If these writes fail, the epochs are restored again after the next start.
  store_.tasks().spawn(store_.record_start());
  store_.tasks().spawn(store_.log_start().record_local_start());
}

io::NewFile TieredLog::file() {
  store_.log_start().note_local_start_file();
  LocalStart content{store_.start(), store_.local_start(), store_.admission().epochs()};
  content.epochs.truncate_from_end(content.local_start);
  return {join_path(store_.directory(), local_start_name), encode_local_start(content)};
}

// Calls on one path keep their order, so the newest content wins.
io::Task<io::IoStatus> TieredLog::save() {
  io::NewFile next = file();
  const auto saved =
      co_await store_.shared().files.file_system().replace_file(std::move(next.path), std::move(next.content));
  co_return saved;
}

io::Task<io::IoStatus> TieredLog::remove_file() {
  if (!store_.log_start().has_local_start_file()) co_return io::IoStatus{};
  auto done = co_await store_.shared().files.file_system().remove(join_path(store_.directory(), local_start_name));
  if (done.has_value()) done = co_await store_.shared().files.sync_directory(store_.directory());
  co_return done.has_value() || done.error() != io::IoError::not_found ? done : io::IoStatus{};
}

}  // namespace highwater::engine
