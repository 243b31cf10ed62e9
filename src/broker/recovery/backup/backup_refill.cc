// `highwater accept-loss --backup`: copies the batches that the recovery plan takes from backups into a stopped log.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/segments/batch_sequence.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/segments/segment_writer.h"
#include "broker/recovery/backup/commands.h"
#include "broker/recovery/backup/expired_records.h"
#include "broker/recovery/backup/folder_copy.h"
#include "broker/recovery/backup/node_directories.h"
#include "broker/recovery/integrity/accepted_loss.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::node::backup {

namespace {

using LostRange = engine::AcceptedLoss::Range;

class BackupRefill final : public LogRefill {
 public:
  explicit BackupRefill(std::vector<StoredBackup> backups) : backups_(std::move(backups)) {}

  io::Task<void> refuse_expired(const configs::BrokerSettings& settings) override {
    std::string path = engine::join_path(settings.metadata_log_dir, metadata_folder_name);
    auto read = co_await TopicRetention::read(host_.reactor(), std::move(path), settings);
    if (read.has_value()) retention_ = std::move(*read);
  }

  Result<std::vector<restore::Extent>> plan(const Log& log) override {
    folder_ = engine::join_path(log.root, log.name);
    HW_TRY(find_sources(log));
    history_end_ = 0;
    for (bool is_sound = false; !is_sound;) {
      HW_TRY(plan_once(log));
      is_sound = whole_.has_value() || std::ranges::all_of(patches_, [&](Patch& patch) { return check(log, patch); });
    }
    HW_TRY(check_retention(log));
    HW_TRY(remark_wrong_offsets());
    for (const std::string& line : remarks_) print_to(stdout, "{}: {}\n", log.name, line);
    std::vector<restore::Extent> refilled;
    for (const Patch& patch : patches_) {
      refilled.push_back({patch.pieces.front().begin, patch.pieces.back().end});
      print_to(stdout, "{}: offsets {} to {} are restored from a backup\n", log.name, refilled.back().begin,
               refilled.back().end - 1);
    }
    return refilled;
  }

  Offset lost_end() const override {
    // A whole folder is copied with its damage.
    Offset end = std::max(history_end_, whole_.has_value() ? sources_[*whole_].found.noted_end : 0);
    for (const Source& source : sources_) {
      const FolderCopy& found = source.found;
      if (found.copy.extents.back().end < found.noted_end) end = std::max(end, found.noted_end);
      end = std::max(end, found.checkpointed_end);
      if (found.misplaced_at.has_value()) end = std::max(end, found.copy.known_end);
    }
    return end;
  }

  bool brings_gaps() const override { return whole_.has_value() && sources_[*whole_].found.has_gaps; }

  void preview(engine::DamagedLog& log) const override {
    if (!whole_.has_value()) {
      for (auto& [name, parts] : patched_segments()) log.rewritten[name] = std::move(parts);
      return;
    }
    const FolderCopy& found = sources_[*whole_].found;
    log.folder = parent_path(found.segment_paths.front());
    log.only_files.clear();
    for (const StoredFile& file : whole_files_) log.only_files[std::string(file.name())] = kept_size(file);
  }

  io::Task<Result<void>> put_back() override {
    if (whole_.has_value()) co_return co_await copy_folder(backups_[sources_[*whole_].backup]);
    const NewSegments segments = patched_segments();
    for (const auto& [name, parts] : segments)
      HW_CO_TRY(co_await write_segment(engine::join_path(folder_, name), parts));
    co_return Result<void>{};
  }

 private:
  using NewSegments = std::vector<std::pair<std::string, std::vector<engine::SegmentPart>>>;  // by file name
  struct Source {
    std::size_t backup = 0;
    std::size_t directory = 0;
    FolderCopy found;
  };
  // The pieces continue the log at range.first, without a gap. Piece::copy - 1 is the source.
  struct Patch {
    LostRange range;
    std::vector<restore::Piece> pieces = {};
    std::vector<engine::SegmentPart> parts = {};  // by piece

    bool ends_segment() const { return range.end == range.segment_bytes; }
  };

  Result<void> check_retention(const Log& log) const {
    const auto name = engine::parse_partition_directory(log.name);
    if (!retention_.has_value() || patches_.empty() || !name.has_value()) return {};
    const restore::Piece& first = patches_.front().pieces.front();
    const Source& source = sources_[whole_.has_value() ? *whole_ : first.copy - 1];
    const StoredBackup& stored = backups_[source.backup];
    if (!retention_->has_expired(name->topic, stored, stored.folder(source.directory, log.name), first.begin))
      return {};
    return failure(fmt::format(
        "{}: the backup's records from offset {} on are older than the topic's retention, which would delete "
        "them again; the log was not changed. To keep them, first raise that retention. To let them expire, "
        "add --accept-expiry",
        log.name, first.begin));
  }

  Result<void> plan_once(const Log& log) {
    patches_.clear();
    remarks_.clear();
    whole_.reset();
    std::vector<restore::Copy> copies{log.copy};
    for (const Source& source : sources_) copies.push_back(source.found.copy);
    auto planned = restore::plan_history(copies);
    if (!planned) return failure(fmt::format("{}: {}; the log was not changed", log.name, planned.error().text));
    if (std::ranges::find(planned->diverged, 0U, &restore::Piece::copy) != planned->diverged.end())
      return failure(
          fmt::format("{}: a backup has records of a later leader epoch than this replica. Remove the partition "
                      "directory, start the broker once, and repeat the command",
                      log.name));
    for (const restore::Piece& piece : planned->pieces)
      if (piece.copy != 0) history_end_ = std::max(history_end_, piece.end);
    const auto is_empty = [](const restore::Extent& extent) { return extent.begin >= extent.end; };
    if (!std::ranges::all_of(log.copy.extents, is_empty) || !log.found.lost.empty()) {
      plan_patches(log, planned->pieces);
    } else if (!planned->pieces.empty()) {
      plan_whole(planned->pieces.back().copy);
    }
    return {};
  }

  // A linked segment has the node's own damage. The plan does without a segment that is damaged where it is needed.
  bool check(const Log& log, Patch& patch) {
    for (const restore::Piece& piece : patch.pieces) {
      const auto read = locate(piece);
      if (read.has_value()) {
        patch.parts.push_back(*read);
        continue;
      }
      FolderCopy& found = sources_[piece.copy - 1].found;
      restore::Extent& extent = found.copy.extents[piece.extent];
      extent.end = found.damaged_from.value_or(extent.end) < extent.end ? *found.damaged_from : extent.begin;
      print_to(stdout, "{}: {}, so it is not used{}\n", log.name, read.error().text,
               extent.end > extent.begin ? fmt::format(" from offset {} on", extent.end) : "");
      return false;
    }
    return true;
  }

  Result<void> find_sources(const Log& log) {
    sources_.clear();
    whole_.reset();
    if (log.copy.topic_id.is_zero())
      return failure(fmt::format("{}: its topic id is unknown, so no backup can be matched with it", log.name));
    std::string unidentified;
    for (std::size_t i = 0; i < backups_.size(); ++i)
      for (std::size_t directory = 0; directory < backups_[i].manifest().layout.log_dirs; ++directory) {
        HW_ASSIGN(FolderCopy found, describe_folder(backups_[i], directory, log.name));
        if (found.segments.empty()) continue;
        found.copy.name = describe(backups_[i].manifest());
        // The manifest still has the checksum of a lost or damaged file.
        if (found.metadata_crc == crypto::crc32c(as_bytes(engine::partition_metadata_text(log.copy.topic_id))))
          found.copy.topic_id = log.copy.topic_id;
        if (found.copy.topic_id.is_zero()) {
          unidentified = engine::join_path(parent_path(found.segment_paths.front()), engine::partition_metadata_name);
        } else {
          sources_.push_back({i, directory, std::move(found)});
        }
      }
    if (sources_.empty() && !unidentified.empty())
      return failure(
          fmt::format("{}: {} is missing or damaged, so the topic of that partition in the backup cannot be "
                      "identified. If you are sure that it is the same topic, copy "
                      "the node's partition.metadata file to that path",
                      log.name, unidentified));
    if (sources_.empty()) print_to(stdout, "{}: no backup has this partition\n", log.name);
    return {};
  }

  // With its other files, since a tiered log needs its local start. A sound copy with the same end is preferred.
  void plan_whole(std::size_t copy) {
    whole_ = copy - 1;
    damaged_segments_ = find_damaged_segments(sources_[*whole_]);
    for (std::size_t other = 0; other < sources_.size() && !damaged_segments_.empty(); ++other) {
      if (other == *whole_ || !is_substitute(sources_[other].found.copy, sources_[*whole_].found.copy) ||
          !find_damaged_segments(sources_[other]).empty())
        continue;
      for (const std::string& path : std::exchange(damaged_segments_, {}))
        remarks_.push_back(path + " is damaged, so it is not used");
      whole_ = other;
    }
    for (const std::string& path : damaged_segments_)
      remarks_.push_back(path + " is damaged; its records can be restored only from another backup");
    choose_files(sources_[*whole_]);
    const restore::Copy& found = sources_[*whole_].found.copy;
    patches_.push_back({{}, {{std::max(found.log_start, found.extents.front().begin), found.extents.back().end}}});
  }

  static bool is_substitute(const restore::Copy& copy, const restore::Copy& chosen) {
    return copy.extents.back().end == chosen.extents.back().end && copy.epochs.latest() == chosen.epochs.latest() &&
           copy.extents.front().begin <= chosen.extents.front().begin;
  }

  std::vector<std::string> find_damaged_segments(const Source& source) {
    std::vector<std::string> paths;
    StoredBackup& stored = backups_[source.backup];
    for (const StoredFile& file : source.found.segments) {
      // The checksum does not show damage from before the backup. The last segment may end in a torn write.
      const bool checks_batches =
          file.crc.has_value() && (&file != &source.found.segments.back() || source.found.damaged_from.has_value());
      if (!stored.read(file, nullptr, progress_) || (checks_batches && !stored.check_batches(file)))
        paths.push_back(stored.path_of(file));
    }
    return paths;
  }

  void plan_patches(const Log& log, std::span<const restore::Piece> pieces) {
    std::vector<LostRange> ranges = log.found.lost;
    if (ranges.empty() || ranges.back().past != no_offset) ranges.push_back({"", "", log.found.end, no_offset});
    for (LostRange& range : ranges) {
      Patch patch{std::move(range)};
      const Offset past = patch.range.past;
      Offset at = patch.range.first;
      std::vector<restore::Piece> behind_gap;
      for (const restore::Piece& piece : pieces) {
        if (piece.copy == 0 || piece.begin < at || (past != no_offset && piece.end > past)) continue;
        (piece.begin == at ? patch.pieces : behind_gap).push_back(piece);
        if (piece.begin == at) at = piece.end;
      }
      if (!behind_gap.empty())
        remark_unused(behind_gap.front().begin, behind_gap.back().end, "no backup has the preceding offsets");
      if (patch.pieces.empty()) continue;
      // A later compaction may have removed the tombstones and abort markers of the backup's records.
      const char* obstacle = log.is_compacted && past != no_offset ? "the log was compacted" : nullptr;
      if (!patch.ends_segment() && at != past) obstacle = "the backups have only a part of the damaged range";
      if (obstacle == nullptr) {
        patches_.push_back(std::move(patch));
      } else {
        remark_unused(patch.range.first, at, obstacle);
      }
    }
  }

  Result<void> remark_wrong_offsets() {
    if (whole_.has_value() && damaged_segments_.empty()) return {};
    std::map<std::string, const StoredFile*> used;  // by path
    const auto use = [&used](const FolderCopy& found, std::size_t i) {
      used[found.segment_paths[i]] = &found.segments[i];
    };
    if (whole_.has_value()) {
      const FolderCopy& found = sources_[*whole_].found;
      for (std::size_t i = 0; i < found.segments.size(); ++i) use(found, i);
    } else {
      for (const Patch& patch : patches_)
        for (const restore::Piece& piece : patch.pieces) use(sources_[piece.copy - 1].found, piece.extent);
    }
    for (const auto& [path, file] : used) {
      HW_ASSIGN(const bool is_doubtful, may_have_wrong_offsets(host_, path, *file));
      if (is_doubtful) remarks_.push_back(wrong_offsets_note(path));
    }
    return {};
  }

  void remark_unused(Offset begin, Offset end, std::string_view cause) {
    remarks_.push_back(
        fmt::format("offsets {} to {} stay in the backup and are not restored, because {}; `highwater topic restore "
                    "--to` copies them to another topic",
                    begin, end - 1, cause));
  }

  NewSegments patched_segments() const {
    NewSegments segments;
    for (std::span<const Patch> rest = patches_; !rest.empty();) {
      const auto is_other = [&rest](const Patch& one) { return one.range.segment != rest.front().range.segment; };
      const auto count = static_cast<std::size_t>(std::ranges::find_if(rest, is_other) - rest.begin());
      patch_segment(rest.first(count), segments);
      rest = rest.subspan(count);
    }
    return segments;
  }

  // A piece behind the end of the segment gets a file of its own, so that no segment grows beyond its limit.
  static void patch_segment(std::span<const Patch> patches, NewSegments& segments) {
    const Patch& last = patches.back();
    const std::string& path = last.range.segment;
    if (patches.size() > 1 || last.range.begin < last.range.segment_bytes) {
      std::vector<engine::SegmentPart> parts;
      std::uint64_t position = 0;
      for (const Patch& patch : patches) {
        parts.push_back({path, std::exchange(position, patch.range.end), patch.range.begin});
        if (!patch.ends_segment()) parts.insert(parts.end(), patch.parts.begin(), patch.parts.end());
      }
      parts.push_back({path, position, last.range.segment_bytes});
      segments.emplace_back(path.substr(path.rfind('/') + 1), std::move(parts));
    }
    for (std::size_t i = 0; last.ends_segment() && i < last.pieces.size(); ++i) {
      const std::string name = engine::offset_file_name(last.pieces[i].begin, engine::suffix::log);
      segments.emplace_back(name, std::vector(1, last.parts[i]));
    }
  }

  // A former file with content is kept.
  io::Task<Result<void>> write_segment(std::string path, std::vector<engine::SegmentPart> parts) {
    HW_CO_ASSIGN(const auto former, host_.status(path));
    std::string kept_as;
    if (former.has_value() && former->size > 0)
      kept_as = fmt::format("{}.{}.damaged", path, former->modified_ns / 1'000'000);
    engine::OpenFiles files(host_.reactor(), 2);
    std::string paths = path;  // an error may be that of a source
    for (const engine::SegmentPart& part : parts)
      if (!paths.contains(part.path)) paths += ", copying from " + part.path;
    co_return io::with_path(paths, co_await engine::rewrite_segment(files, path, std::move(parts), kept_as, &host_));
  }

  // Fails unless its batches are sound.
  Result<engine::SegmentPart> locate(const restore::Piece& piece) const {
    const FolderCopy& found = sources_[piece.copy - 1].found;
    const std::string& path = found.segment_paths[piece.extent];
    const std::uint64_t size = found.segments[piece.extent].size;
    HW_ASSIGN(const auto file, host_.open_to_read(path));
    if (file == nullptr) return failure(path + " is missing");
    const engine::BatchRules rules{.base = found.copy.extents[piece.extent].begin,
                                   .limit = found.copy.extents[piece.extent].end};
    engine::SegmentPart part{path};
    engine::BatchSequence checker(rules);
    bool follows_gap = false;  // it may be a damaged base offset, which shows when the next batch overlaps
    for (engine::SegmentScanner reader(*file, 0, size);
         reader.position() < size && (checker.next() < piece.end || follows_gap);) {
      const std::uint64_t position = reader.position();
      HW_ASSIGN(const auto batch, reader.read_next());
      const Offset next = checker.next();
      if (next >= piece.end && (!batch.has_value() || batch->first_field() >= next)) break;
      const bool is_needed = !batch.has_value() || next >= piece.begin || batch->first_field() >= piece.begin;
      if (is_needed && checker.add(batch, position).has_value())
        return failure(fmt::format("{} is damaged at byte {}", path, position));
      if (!is_needed) part.begin = reader.position();
      if (batch->first_field() < piece.end) part.end = reader.position();
      follows_gap = batch->first_field() != next;
      if (!is_needed) checker.resume_at(log::facts_of(*batch).last_offset + 1);
    }
    return part;
  }

  // The damage of segments is copied too, and then treated like that of any log. The other files can be made again.
  void choose_files(const Source& source) {
    StoredBackup& stored = backups_[source.backup];
    const StoredFolder folder = stored.folder(source.directory, source.found.folder);
    whole_files_.clear();
    // The next start records the extents of the segments as they are then.
    for (const auto& [name, file] : folder.others)
      if (name != engine::suspect_marker_name && name != engine::extents_name && stored.read(*file, nullptr, progress_))
        whole_files_.push_back(*file);
    whole_files_.insert(whole_files_.end(), source.found.segments.begin(), source.found.segments.end());
  }

  // The log could not tell misplaced batches from sound ones. In a compacted log, a missing end would look like a gap.
  std::uint64_t kept_size(const StoredFile& file) const {
    return &file == &whole_files_.back() ? sources_[*whole_].found.misplaced_at.value_or(file.size) : file.size;
  }

  // The segments come in order, so an interrupted copy leaves a log that the next run continues. Only their indexes
  // come later, because installing a segment removes those.
  io::Task<Result<void>> copy_folder(const StoredBackup& stored) {
    HW_CO_ASSIGN(const auto entries, host_.list(folder_));
    for (const io::DirectoryEntry& entry : entries.value_or(std::vector<io::DirectoryEntry>{}))
      if (engine::parse_offset_file_name(entry.name).has_value() && !entry.name.ends_with(".damaged"))
        HW_CO_TRY(host_.remove_tree(engine::join_path(folder_, entry.name)));
    for (const StoredFile& file : whole_files_)
      if (!is_index(file)) HW_CO_TRY(co_await copy_file(stored, file));
    for (const StoredFile& file : whole_files_)
      if (is_index(file)) HW_CO_TRY(co_await copy_file(stored, file));
    co_return host_.sync_file_system(folder_);
  }

  static bool is_index(const StoredFile& file) {
    return file.path.ends_with(engine::suffix::index) || file.path.ends_with(engine::suffix::time_index);
  }

  io::Task<Result<void>> copy_file(const StoredBackup& stored, const StoredFile& file) {
    const std::string path = engine::join_path(folder_, file.name());
    if (path.ends_with(engine::suffix::log)) {
      const engine::SegmentPart whole{.path = stored.path_of(file), .end = kept_size(file), .may_be_damaged = true};
      HW_CO_TRY(co_await write_segment(path, std::vector(1, whole)));
    } else {
      HW_CO_ASSIGN(const std::string text, stored.text_of(file));
      const Slice content = Slice::copy_of(as_bytes(text.substr(0, file.size)));
      HW_CO_TRY(io::with_path(path, co_await host_.reactor().files().replace_file(path, content)));
    }
    progress_.add(file.size);
    HW_CO_ASSIGN(const auto target, host_.open_to_write(path));
    co_return target->set_modified(file.modified_ns);
  }

  std::vector<StoredBackup> backups_;
  io::Host& host_ = backups_.front().host();
  Progress progress_{host_, "Read"};
  std::optional<TopicRetention> retention_;
  // Of the last plan().
  std::string folder_;
  std::vector<Source> sources_;
  std::vector<Patch> patches_;
  std::vector<std::string> remarks_;
  Offset history_end_ = 0;  // in the backups, with the records that are damaged or cannot be put back
  std::vector<std::string> damaged_segments_;  // of whole_
  std::vector<StoredFile> whole_files_;
  std::optional<std::size_t> whole_;  // the log is empty, and gets this source's folder
};

}  // namespace

Result<std::unique_ptr<LogRefill>> open_refill(io::Host& host, const std::vector<std::string>& paths) {
  if (paths.empty()) return nullptr;
  std::vector<StoredBackup> backups;
  for (const std::string& path : paths) {
    HW_ASSIGN(StoredBackup stored, StoredBackup::open_manifest(host, path));
    backups.push_back(std::move(stored));
  }
  return std::make_unique<BackupRefill>(std::move(backups));
}

}  // namespace highwater::node::backup
