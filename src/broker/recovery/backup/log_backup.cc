#include "broker/recovery/backup/log_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <string_view>

#include "broker/engine/log/dirs/folder_evidence.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/quorum/metadata_log/snapshot_file.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::node::backup {

using engine::join_path;
using engine::segment_base;
namespace suffix = engine::suffix;

namespace {

constexpr int listings_max = 100;
constexpr Duration listing_pause = Duration::from_ms(2);

// The last segment's indexes are left out: they lag behind it, and recovery makes them anew.
template <class Segments>
bool belongs_to(const Segments& segments, const std::string& name) {
  constexpr std::array fixed{engine::partition_metadata_name, engine::epoch_checkpoint_name,
                             engine::suspect_marker_name,     engine::extents_name,
                             engine::local_start_name,        engine::recovery_point_checkpoint_name,
                             engine::refusal_note_name,       std::string_view("quorum-state")};
  if (std::ranges::find(fixed, name) != fixed.end() || engine::parse_snapshot_file_name(name).has_value()) return true;
  const auto parsed = engine::parse_offset_file_name(name);
  if (!parsed.has_value() || !segments.contains(parsed->offset)) return false;
  const std::string_view kind = parsed->suffix;
  const bool is_index = kind == suffix::index || kind == suffix::time_index || kind == suffix::txn_index;
  return kind == suffix::snapshot || (is_index && parsed->offset != segments.rbegin()->first);
}

bool is_swap_file(const std::string& name) {
  return name.ends_with(suffix::swap) && engine::parse_offset_file_name(name).has_value();
}

Offset offset_behind(const records::RawBatch& batch) {
  return std::min<Offset>(batch.has_header() ? batch.view().last_offset() : batch.first_field(), INT64_MAX - 1) + 1;
}

// Behind the last sound batch from `position` on.
Result<std::optional<Offset>> end_of_batches(const SegmentCopy& segment, std::uint64_t position) {
  HW_ASSIGN(const auto file, segment.open());
  std::optional<Offset> end;
  for (engine::SegmentScanner reader(*file, position, segment.facts().size);
       reader.position() < segment.facts().size;) {
    HW_ASSIGN(const auto batch, reader.read_next());
    if (!batch.has_value()) break;
    if (!batch->is_current() || is_intact(*batch)) end = offset_behind(*batch);
  }
  return end;
}

// All of the segment is read only if it was cut, or ends in damage.
Result<std::optional<Offset>> end_of_segment(const SegmentCopy& segment) {
  HW_ASSIGN(const auto end, end_of_batches(segment, segment.last_batch()));
  if (end.has_value()) return end;
  return end_of_batches(segment, 0);
}

}  // namespace

std::string LogBackup::segment_source(Offset base) const {
  return join_path(source_, engine::offset_file_name(base, suffix::log));
}

SegmentCopy& LogBackup::segment(Offset base) {
  return segments_
      .try_emplace(base, host_, segment_source(base), join_path(target_, engine::offset_file_name(base, suffix::log)))
      .first->second;
}

Result<void> LogBackup::drop_segment(Offset base) {
  HW_TRY(host_.remove_tree(segment(base).target()));
  segments_.erase(base);
  return {};
}

Result<std::optional<LogBackup::Listing>> LogBackup::list_source() const {
  HW_ASSIGN(const auto entries, host_.list(source_));
  if (!entries.has_value()) return std::nullopt;
  Listing listing;
  for (const io::DirectoryEntry& entry : *entries)
    if (const auto base = segment_base(entry.name)) listing.segments[*base] = {};
  for (const io::DirectoryEntry& entry : *entries) {
    const auto base = segment_base(entry.name);
    if (is_swap_file(entry.name)) listing.is_changing = true;
    if (!base.has_value() && !belongs_to(listing.segments, entry.name)) continue;
    HW_ASSIGN(const auto facts, host_.status(join_path(source_, entry.name)));
    if (!facts.has_value()) listing.is_changing = true;
    (base.has_value() ? listing.segments[*base] : listing.others[entry.name]) = facts.value_or(io::FileStatus{});
  }
  if (!listing.segments.empty()) {
    io::FileStatus& growing = listing.segments.rbegin()->second;
    growing = {.inode = growing.inode};
  }
  return listing;
}

Result<bool> LogBackup::copy_others(const Listing& listing, Copier& copier) {
  for (auto at = others_.begin(); at != others_.end();) {
    const auto listed = listing.others.find(at->first);
    if (listed != listing.others.end() && listed->second == at->second.facts) {
      ++at;
      continue;
    }
    HW_TRY(host_.remove_tree(join_path(target_, at->first)));
    if (at->first == engine::partition_metadata_name) topic_id_.reset();
    at = others_.erase(at);
  }
  for (const auto& [name, facts] : listing.others) {
    if (others_.contains(name)) continue;
    HW_ASSIGN(const auto content, host_.read_file(join_path(source_, name)));
    if (!content.has_value() || content->size() != facts.size) return false;
    HW_TRY(host_.write_file(join_path(target_, name), *content));
    others_[name] = {facts, crypto::crc32c(as_bytes(*content))};
    HW_TRY(copier.add(facts.size));
    if (name != engine::partition_metadata_name) continue;
    if (const auto id = engine::parse_partition_metadata(*content)) topic_id_ = *id;
  }
  return true;
}

Result<bool> LogBackup::extend_segment(Offset base, Copier& copier) {
  HW_ASSIGN(const bool is_extended, segment(base).extend(copier));
  if (!is_extended) HW_TRY(drop_segment(base));
  return is_extended;
}

Result<bool> LogBackup::copy_segments(const Listing& listing, Copier& copier, Closed closed) {
  std::vector<Offset> outdated;
  for (const auto& [base, copy] : segments_) {
    const auto listed = listing.segments.find(base);
    if (listed == listing.segments.end() || listed->second.inode != copy.facts().inode ||
        (copy.is_linked() && listed->second != copy.facts()))
      outdated.push_back(base);
  }
  for (const Offset base : outdated) HW_TRY(drop_segment(base));
  for (const auto& [base, facts] : listing.segments) {
    const bool is_last = base == listing.segments.rbegin()->first;
    const auto known = segments_.find(base);
    if (known != segments_.end() && !is_last && known->second.facts() == facts) continue;
    if (known == segments_.end() && !is_last && closed == Closed::link) {
      HW_ASSIGN(const bool is_linked, segment(base).link(facts));
      if (is_linked) continue;
    }
    if (is_last) read_after_ = host_.wall_now();
    HW_ASSIGN(const bool is_extended, extend_segment(base, copier));
    if (!is_extended || segment(base).facts().inode != facts.inode) return false;
  }
  read_before_ = host_.wall_now();
  return true;
}

// A listing is not atomic, so the copy counts only if the next one is the same. The other files come first: they may
// lag behind the segments, as after a crash, but must not be ahead.
CopyResult<bool> LogBackup::copy_folder(Copier& copier, Closed closed) {
  HW_TRY(host_.make_directories(target_));
  HW_ASSIGN(std::optional<Listing> listing, list_source());
  for (int left = listings_max; left > 0 && listing.has_value(); --left) {
    bool is_copied = false;
    if (listing->is_changing) {
      host_.pause(listing_pause);
    } else {
      HW_ASSIGN(is_copied, copy_others(*listing, copier));
    }
    if (is_copied) {
      HW_ASSIGN(is_copied, copy_segments(*listing, copier, closed));
    }
    HW_ASSIGN(std::optional<Listing> next, list_source());
    if (is_copied && next == listing) return true;
    listing = std::move(next);
  }
  if (!listing.has_value()) return false;
  if (listing->is_changing)
    return changed(fmt::format("{} holds an unfinished compaction; if the node is stopped, start it once", source_));
  return changed(fmt::format("{} changes faster than it can be copied", source_));
}

CopyResult<bool> LogBackup::refresh(Copier& copier) {
  HW_ASSIGN(const bool exists, copy_folder(copier, copier.may_link ? Closed::link : Closed::copy));
  kept_ = {};
  if (exists && has_segments()) {
    const auto& [base, last] = *segments_.rbegin();
    kept_ = {base, last.facts().size};
    kept_batch_ = last.last_batch();
  }
  end_ = kept_;
  return exists;
}

CopyResult<bool> LogBackup::copy_new(Copier& copier) {
  HW_ASSIGN(const bool exists, copy_folder(copier, Closed::copy));
  read_after_ = read_before_ = {};
  if (exists && has_segments()) {
    kept_ = {segments_.begin()->first, 0};
    end_ = {segments_.rbegin()->first, segments_.rbegin()->second.facts().size};
  }
  return exists;
}

CopyResult<bool> LogBackup::read_end() {
  HW_ASSIGN(const auto entries, host_.list(source_));
  if (!entries.has_value()) return false;
  later_bases_.clear();
  for (const io::DirectoryEntry& entry : *entries)
    if (const auto base = segment_base(entry.name); base > kept_.first) later_bases_.push_back(*base);
  const Offset base = later_bases_.empty() ? kept_.first : later_bases_.back();
  HW_ASSIGN(const auto facts, host_.status(segment_source(base)));
  end_ = {base, facts.has_value() ? facts->size : 0};
  end_inode_ = facts.has_value() ? facts->inode : 0;
  if (!facts.has_value() || end_ < kept_ || (base == kept_.first && end_inode_ != segment(base).facts().inode))
    return changed(fmt::format("{} was truncated or replaced", segment_source(base)));
  return true;
}

CopyResult<void> LogBackup::extend(Copier& copier) {
  std::vector<Offset> bases = std::exchange(later_bases_, {});
  bases.insert(bases.begin(), kept_.first);
  for (const Offset base : bases) {
    HW_ASSIGN(const bool is_extended, extend_segment(base, copier));
    if (!is_extended || (base == end_.first && segment(base).facts().inode != end_inode_))
      return changed(fmt::format("{} was truncated or replaced", segment_source(base)));
  }
  return {};
}

CopyResult<LogCut> LogBackup::scan(std::string topic, std::int32_t index, WallTime moment) const {
  const LogCut::Terms terms{std::move(topic), index, moment, read_after_, read_before_};
  LogCut cut(terms, {kept_.first, kept_batch_, kept_.first});
  bool has_ended = false;
  for (auto at = segments_.find(kept_.first); at != segments_.end() && !has_ended; ++at) {
    const auto& [base, copy] = *at;
    const bool is_first = base == kept_.first;
    const bool is_last = std::next(at) == segments_.end();
    HW_ASSIGN(const auto file, copy.open());
    engine::SegmentScanner reader(*file, is_first ? kept_batch_ : 0, copy.facts().size);
    Offset end = base;
    std::int64_t count = 0;
    while (Position{base, reader.position()} < end_) {
      HW_ASSIGN(const auto batch, reader.read_next());
      if (!batch.has_value()) break;
      end = offset_behind(*batch);
      count += batch->has_header() ? batch->view().record_count() : 1;
      const LogPlace behind{base, reader.position(), end};
      if (Position{base, reader.position()} <= kept_) {
        cut = LogCut(terms, behind);
      } else if (!has_ended) {
        has_ended = !cut.add(*batch, behind);
      }
    }
    if (reader.position() < (is_last ? (is_first ? kept_.second : 0) : copy.facts().size))
      return changed(fmt::format("{} has no complete batch at byte {}", segment_source(base), reader.position()));
    if (is_last) break;
    // Only the first and the last are known to be files that the node appended to.
    const bool is_known = is_first && kept_.second > 0;
    if (end != std::next(at)->first || (!is_known && count != end - base))
      return changed(fmt::format("{} was compacted", segment_source(base)));
  }
  return cut;
}

Result<void> LogBackup::cut(const LogPlace& end) {
  while (segments_.rbegin()->first > end.segment) HW_TRY(drop_segment(segments_.rbegin()->first));
  HW_TRY(segment(end.segment).truncate(end.position));
  for (auto at = others_.begin(); at != others_.end();) {
    const bool stays = belongs_to(segments_, at->first);
    if (!stays) HW_TRY(host_.remove_tree(join_path(target_, at->first)));
    at = stays ? std::next(at) : others_.erase(at);
  }
  return {};
}

Result<void> LogBackup::list_files(std::size_t directory, const std::string& folder, Copier& copier,
                                   std::vector<StoredFile>& files) const {
  const auto add_note = [&](std::string_view name, std::string_view text) {
    files.push_back({directory, join_path(folder, name), text.size(), crypto::crc32c(as_bytes(text)), -1});
    return host_.write_file(join_path(target_, name), text);
  };
  const bool is_partition = !folder.starts_with("__cluster_metadata-");
  // Otherwise a folder that is restored alone looks like a copy that has left its journal behind.
  if (is_partition) HW_TRY(add_note(engine::replay_note_name, engine::backup_note_text));
  if (is_partition && has_segments()) {
    HW_ASSIGN(const auto end, end_of_segment(segments_.rbegin()->second));
    if (end.has_value()) HW_TRY(add_note(end_note_name(*end), ""));
  }
  for (const auto& [name, other] : others_)
    files.push_back({directory, join_path(folder, name), other.facts.size, other.crc, other.facts.modified_ns});
  // Without gaps, a wrong base offset overlaps a neighbour. With them, only the file's checksum shows it.
  const bool has_gaps = others_.contains(std::string(engine::extents_name));
  for (const auto& [base, copy] : segments_) {
    std::optional<std::uint32_t> crc;
    if (!copy.is_linked() || has_gaps) {
      HW_ASSIGN(crc, copy.checksum(copier));
    }
    if (copy.is_linked()) copier.linked_bytes += copy.facts().size;
    files.push_back({directory, join_path(folder, engine::offset_file_name(base, suffix::log)), copy.facts().size, crc,
                     copy.facts().modified_ns});
  }
  return {};
}

}  // namespace highwater::node::backup
