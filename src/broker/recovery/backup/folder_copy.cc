#include "broker/recovery/backup/folder_copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/quorum/metadata_log/meta_properties.h"
#include "broker/machines/log/offset_jump.h"
#include "broker/recovery/integrity/damaged_ranges.h"
#include "broker/recovery/offline/log_files.h"
#include "common/foundation/base/try.h"

namespace highwater::node::backup {

namespace {

// Also of a batch that is damaged elsewhere. A wrong start of an epoch would make the other copies diverge.
Result<Epoch> epoch_in_header(const io::ByteSource& source, const engine::DamagedRange& range) {
  std::array<std::uint8_t, records::size_up_to_magic> header{};
  HW_TRY(source.read(range.begin, header));
  return std::min(range.epoch, records::load_be<Epoch>(header.data() + records::header::leader_epoch));
}

// The folders in one directory of a backup.
class StoredFolders {
 public:
  StoredFolders(const StoredBackup& stored, std::size_t directory) : stored_(stored), directory_(directory) {}

  Result<void> read_root() {
    HW_ASSIGN(const std::string properties, stored_.text_of(stored_.folder(directory_, ""), meta_properties_name));
    if (const auto parsed = engine::parse_meta_properties(properties)) cluster_id_ = parsed->cluster_id.value_or("");
    HW_ASSIGN(starts_, stored_.checkpoints(directory_, {engine::log_start_checkpoint_name}));
    return {};
  }

  Result<FolderCopy> describe(std::string folder) {
    const StoredFolder files = stored_.folder(directory_, folder);
    FolderCopy found{std::move(folder), {}};
    found.has_gaps = files.others.contains(engine::extents_name);
    LogFiles log;
    for (const auto& [name, file] : files.others) {
      found.noted_end = parse_end_note_name(name).value_or(found.noted_end);
      if (name == engine::partition_metadata_name) found.metadata_crc = file->crc;
    }
    for (const auto& [base, file] : files.segments) {
      log.bases.push_back(base);
      found.segments.push_back(*file);
      found.segment_paths.push_back(stored_.path_of(*file));
    }
    if (const auto name = engine::parse_partition_directory(found.folder))
      if (const auto start = starts_.find({name->topic, name->index}); start != starts_.end())
        log.checkpointed_start = start->second;
    HW_ASSIGN(log.partition_metadata, stored_.text_of(files, engine::partition_metadata_name));
    HW_ASSIGN(log.epochs, stored_.text_of(files, engine::epoch_checkpoint_name));
    HW_ASSIGN(log.local_start, stored_.text_of(files, engine::local_start_name));
    bool is_whole = true;
    if (!log.bases.empty()) {
      HW_ASSIGN(is_whole, read_last_segment(found, log));
    }
    found.copy = copy_of(log);
    if (!is_whole) ++found.copy.known_end;  // at least one record is lost
    found.copy.known_end = std::max(found.copy.known_end, found.noted_end);
    if (found.copy.known_end > log.end) {
      HW_ASSIGN(found.checkpointed_end, checkpointed_end(found.folder));
      found.copy.known_end = std::max(found.copy.known_end, found.checkpointed_end);
    }
    found.copy.name = "the backup";
    found.copy.cluster_id = cluster_id_;
    return found;
  }

 private:
  // The checkpoints may lag behind the log, but do not exceed it. They are read only if a log needs them.
  Result<Offset> checkpointed_end(const std::string& folder) {
    if (!ends_.has_value()) {
      HW_ASSIGN(ends_, stored_.checkpoints(directory_, {engine::recovery_point_checkpoint_name,
                                                        engine::high_watermark_checkpoint_name}));
    }
    const auto name = engine::parse_partition_directory(folder);
    return name.has_value() ? (*ends_)[{name->topic, name->index}] : 0;
  }

  // A last batch whose base offset was damaged before the backup has moved the noted end too. Returns whether it was.
  Result<bool> correct_noted_end(FolderCopy& found, const records::RawBatch& last, Offset end_before) {
    HW_ASSIGN(const Offset checkpointed, checkpointed_end(found.folder));
    // The topic's policy is unknown here, and the test for a compacted log suits any log.
    if (!last.has_header() || !log::jumps_over({checkpointed, true}, log::facts_of(last), end_before)) return false;
    found.noted_end = checkpointed;
    return true;
  }

  // The checkpoint may lack the epochs that began in that segment. False if the log ends early, at damage.
  // A batch's checksum leaves out its base offset, so the log ends at its last gap if anything contradicts that gap.
  Result<bool> read_last_segment(FolderCopy& found, LogFiles& log) {
    struct Gap {
      Offset begin = 0;
      Offset width = 0;
      std::uint64_t position = 0;  // of the batch behind it
      Offset batch_end = 0;        // of that batch
    };
    const StoredFile& file = found.segments.back();
    const Offset noted_end = found.noted_end;
    log.end = log.bases.back();
    HW_ASSIGN(const auto source, stored_.host().open_to_read(stored_.path_of(file)));
    if (source == nullptr) return file.size == 0;
    log::EpochCache epochs = log::EpochCache::from_checkpoint_text(log.epochs).value_or(log::EpochCache());
    const auto note_epoch = [&epochs](Epoch epoch, Offset start) {
      if (epoch > epochs.latest().value_or(log::EpochEntry()).epoch) epochs.assign(epoch, start);
    };
    HW_ASSIGN(const auto damage, engine::find_damaged_ranges(*source, file.size, log.end, INT64_MAX / 2));
    auto range = damage.begin();
    Offset next = log.end;  // unless there is a gap
    bool is_whole = true;
    bool is_overlapped = false;  // the batches behind the gap
    bool is_misplaced = false;
    std::optional<Gap> gap;
    for (engine::SegmentScanner reader(*source, 0, file.size); reader.position() < file.size;) {
      const bool is_damaged = range != damage.end() && range->begin == reader.position();
      HW_ASSIGN(const auto batch, reader.read_next());
      is_whole = batch.has_value() && batch->first_field() >= log.end && batch->first_field() <= INT64_MAX / 2;
      is_overlapped = gap.has_value() && batch.has_value() && batch->first_field() < log.end &&
                      (log.end == gap->batch_end || batch->first_field() == log.end - gap->width);
      if (is_damaged && !is_overlapped && range->end < file.size) {
        HW_ASSIGN(const Epoch epoch, epoch_in_header(*source, *range));
        note_epoch(epoch, range->only_batch.value_or(log.end));
        found.damaged_from = found.damaged_from.value_or(log.end);
        next = range->past;
        reader.seek((range++)->end);
        continue;
      }
      // The headers of a damaged end count only if nothing else shows its offsets.
      if (is_damaged && log.end < noted_end) is_whole = false;
      if (!is_whole) break;
      const Offset end = (batch->is_current() ? batch->view().last_offset() : batch->first_field()) + 1;
      const bool follows_gap = batch->first_field() != next;
      if (follows_gap) gap = Gap{log.end, batch->first_field() - log.end, batch->position, end};
      if (follows_gap && reader.position() == file.size) {
        HW_ASSIGN(is_misplaced, correct_noted_end(found, *batch, log.end));
      }
      // The last sound batch ended at the noted end. Only those that were damaged then may follow it, without a gap.
      is_whole = !is_misplaced && end > log.end &&
                 (noted_end == 0 || end <= noted_end || (log.end >= noted_end && !follows_gap));
      if (!is_whole) break;
      log.end = next = end;
      if (batch->is_current()) note_epoch(batch->view().leader_epoch(), batch->first_field());
    }
    if (gap.has_value() && !is_misplaced && (noted_end == 0 || log.end != noted_end)) {
      HW_ASSIGN(is_misplaced, may_have_wrong_offsets(stored_.host(), found.segment_paths.back(), file));
    }
    if (gap.has_value() && (is_misplaced || is_overlapped)) {
      if (is_misplaced) found.misplaced_at = gap->position;
      log.end = gap->begin;
      epochs.truncate_from_end(log.end);
      is_whole = false;
    }
    log.epochs = epochs.checkpoint_text();
    return is_whole;
  }

  const StoredBackup& stored_;
  std::size_t directory_;
  std::string cluster_id_;
  engine::OffsetsByName starts_;
  std::optional<engine::OffsetsByName> ends_;
};

}  // namespace

Result<FolderCopy> describe_folder(const StoredBackup& stored, std::size_t directory, std::string folder) {
  StoredFolders folders(stored, directory);
  HW_TRY(folders.read_root());
  return folders.describe(std::move(folder));
}

Result<std::vector<FolderCopy>> describe_folders(const StoredBackup& stored) {
  std::vector<FolderCopy> all;
  for (std::size_t directory = 0; directory < stored.manifest().layout.log_dirs; ++directory) {
    StoredFolders folders(stored, directory);
    HW_TRY(folders.read_root());
    for (const auto& [place, files] : stored.folders()) {
      const std::string_view name = place.second;
      if (files.directory != directory || name == metadata_folder_name ||
          !engine::parse_partition_directory(name).has_value())
        continue;
      HW_ASSIGN(all.emplace_back(), folders.describe(std::string(name)));
    }
  }
  return all;
}

}  // namespace highwater::node::backup
