#include "broker/engine/log/storage/segments/segment_extents.h"

#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/files/replace_latest.h"
#include "broker/engine/log/storage/log_state.h"
#include "broker/engine/log/storage/opening/log_loader.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/protocol/records/big_endian.h"

namespace highwater::engine {

using records::load_be;
using records::store_be;

namespace {

constexpr std::size_t checksum_at = 2;
constexpr std::size_t header_bytes = 6;
constexpr std::size_t entry_bytes = 24;
constexpr std::size_t file_bytes_max = std::size_t{64} << 20;

// A damaged file says nothing.
template <class Visit>
void for_each_extent(ByteView file, Visit visit) {
  if (file.size() % entry_bytes != header_bytes || load_be<std::int16_t>(file.data()) != 0) return;
  if (load_be<std::uint32_t>(file.data() + checksum_at) != crypto::crc32c(file.subspan(header_bytes))) return;
  for (std::size_t at = header_bytes; at < file.size(); at += entry_bytes) {
    const std::uint8_t* in = file.data() + at;
    visit(load_be<std::int64_t>(in), load_be<std::uint64_t>(in + 8), load_be<std::int64_t>(in + 16));
  }
}

}  // namespace

SegmentExtents::Entries SegmentExtents::decode(ByteView file) {
  Entries entries;
  for_each_extent(file, [&entries](Offset base, std::uint64_t size, Offset next) { entries[base] = {size, next}; });
  return entries;
}

io::Task<void> LogLoader::find_shortened() {
  shortened_.clear();
  if (!recovery::finds_losses(plan()) || !evidence_.is_compacted || evidence_.syncs_each_write) co_return;
  const auto file = co_await state_.shared.files.read_file(join_path(state_.directory, extents_name), file_bytes_max);
  if (!file.has_value()) co_return;
  for_each_extent(file->view(), [this](Offset base, std::uint64_t size, Offset /*next*/) {
    const Segment& segment = *state_.segment_at(base);
    if (segment.base == base && segment.sealed && segment.written < size) shortened_.insert(base);
  });
}

Slice SegmentExtents::encode() const {
  std::vector<std::uint8_t> bytes(header_bytes);
  const auto& segments = state_.segments;
  for (std::size_t i = 0; i + 1 < segments.size(); ++i) {
    const Segment& segment = *segments[i];
    if (!segment.sealed && (!segment.on_disk || segment.written != segment.size)) break;
    const bool is_changing = changing_ && segment.base >= changing_->first && segment.base <= changing_->second;
    if (is_changing) continue;
    Entry entry{segment.written, segments[i + 1]->base};
    if (segment.extent != Segment::Extent::trusted) {
      const auto old = contradicted_.find(segment.base);
      entry = old != contradicted_.end() ? old->second : Entry{segment.written, no_offset};
    }
    bytes.resize(bytes.size() + entry_bytes);
    std::uint8_t* out = bytes.data() + bytes.size() - entry_bytes;
    store_be(out, segment.base);
    store_be(out + 8, entry.size);
    store_be(out + 16, entry.next);
  }
  store_be(bytes.data() + checksum_at, crypto::crc32c(ByteView(bytes).subspan(header_bytes)));
  return Slice::copy_of(bytes);
}

io::Task<void> SegmentExtents::load(const OpenPlan& plan) {
  is_loaded_ = true;
  io::IoResult<Slice> file = std::unexpected(io::IoError::not_found);
  if (std::exchange(may_have_file_, true))
    file = co_await state_.shared.files.read_file(join_path(state_.directory, extents_name), file_bytes_max);
  const bool is_compacted = plan.was_compacted || state_.settings.cleanup_compact;
  const bool has_file = file.has_value() || file.error() != io::IoError::not_found;
  is_kept_ = is_compacted || has_file;
  if (!has_file) saved_cuts_ = state_.cuts;
  Entries entries = file.has_value() ? decode(file->view()) : Entries{};
  if (!entries.empty()) saved_checksum_ = load_be<std::uint32_t>(file->data() + checksum_at);
  const bool syncs_late = !plan.was_closed_cleanly && state_.settings.durability != configs::Durability::fsync;
  const auto& segments = state_.segments;
  for (std::size_t i = 0; i + 1 < segments.size(); ++i) {
    Segment& segment = *segments[i];
    const Offset next = segments[i + 1]->base;
    auto entry = entries.lower_bound(segment.base);
    if (entry != entries.end() && entry->first != segment.base) {
      // A segment has no entry while compaction exchanges it. The entry of its successor still shows if that is lost.
      const Entry implied{segment.written, entry->first};
      entry = implied.next < next ? entries.emplace(segment.base, implied).first : entries.end();
    }
    // A power cut may shorten what was never synced. Recovery has cut a compacted log there.
    if (entry == entries.end() || (syncs_late && !is_compacted && next > plan.recovery_point)) {
      if (!is_compacted) segment.extent = Segment::Extent::unknown;
      continue;
    }
    const auto [size, recorded_next] = entry->second;
    if (size == segment.written && recorded_next == next) continue;
    const bool is_changed = size != segment.written || recorded_next > next;
    segment.extent = is_compacted && is_changed ? Segment::Extent::changed : Segment::Extent::unknown;
    contradicted_.insert(*entry);
  }
  // If it cannot be written now, it is at the next roll.
  if (segments.size() > 1) (void)co_await save();
}

std::vector<Offset> SegmentExtents::contradicted() const {
  std::vector<Offset> bases;
  for (const auto& [base, entry] : contradicted_)
    if (entry.next != no_offset) bases.push_back(base);
  return bases;
}

io::Task<io::IoStatus> SegmentExtents::save() {
  is_kept_ = is_kept_ || state_.settings.cleanup_compact;
  // Without compaction, even a file without entries says something: that the log has gaps.
  const bool says_nothing = state_.segments.size() == 1 && state_.settings.cleanup_compact;
  if (!is_loaded_ || !is_kept_ || says_nothing) co_return io::IoStatus{};
  Slice content = encode();
  auto checksum = load_be<std::uint32_t>(content.data() + checksum_at);
  const std::uint64_t cuts = state_.cuts;
  if (saved_checksum_ == checksum) {
    saved_cuts_ = cuts;
    co_return io::IoStatus{};
  }
  std::uint64_t number = 0;
  const auto make = [&] {
    if (number != 0) content = encode();
    checksum = load_be<std::uint32_t>(content.data() + checksum_at);
    saved_checksum_.reset();
    number = ++saves_;
    return io::NewFile{join_path(state_.directory, extents_name), content};
  };
  const auto saved = co_await replace_latest(state_.shared.files, state_.directory, make);
  if (saved.has_value() && number == saves_) saved_checksum_ = checksum;
  if (saved.has_value()) saved_cuts_ = cuts;
  co_return saved;
}

// A start trusts a compacted segment without an entry, which is right only if it was synced. An entry from before a
// truncation would show it as damaged, and so would a missing one for a gap in another log.
bool SegmentExtents::may_save_late() const {
  const configs::TopicSettings& settings = state_.settings;
  return settings.cleanup_compact && settings.durability == configs::Durability::fsync && saved_cuts_ == state_.cuts;
}

io::Task<io::IoStatus> SegmentExtents::begin_change(Offset first, Offset last) {
  changing_.emplace(first, last);
  const auto saved = co_await save();
  if (saved.has_value() || saved.error() != io::IoError::no_space) co_return saved;
  // Compaction is what frees a full disk, so it goes on without the file.
  for (const char* ending : {".tmp", ""}) {
    std::string path = join_path(state_.directory, extents_name) + ending;
    const auto removed = co_await state_.shared.files.file_system().remove(std::move(path));
    if (!removed.has_value() && removed.error() != io::IoError::not_found) co_return removed;
  }
  const auto synced = co_await state_.shared.files.sync_directory(state_.directory);
  co_return synced;
}

io::Task<void> SegmentExtents::end_change() {
  changing_.reset();
  // If this fails, the file only lacks some segments.
  (void)co_await save();
}

}  // namespace highwater::engine
