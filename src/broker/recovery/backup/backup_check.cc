#include "broker/recovery/backup/backup_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "broker/engine/log/dirs/directory_manifest.h"
#include "broker/engine/log/dirs/replica_list.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/engine/quorum/metadata_log/sound_prefix.h"
#include "broker/machines/recovery/readability.h"
#include "broker/recovery/integrity/segment_scan.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/machines/configs/values.h"

namespace highwater::node::backup {

namespace {

using recovery::Access;
using CheckedName = engine::OffsetsByName::key_type;

constexpr std::size_t zero_check_bytes = std::size_t{1} << 20;

// What the files in the root of one directory say.
struct RootEvidence : engine::DirectoryManifest {
  engine::OffsetsByName ends = {};    // the logs have reached them
  engine::OffsetsByName starts = {};  // of those that start above their first segment or, with knows_starts, above 0
  bool knows_starts = false;
  engine::OffsetsByName compacted = {};
};

Offset offset_in(const engine::OffsetsByName& offsets, const CheckedName& name) {
  const auto found = offsets.find(name);
  return found != offsets.end() ? found->second : 0;
}

// An interrupted write leaves part of a batch, or zeros.
Result<bool> is_torn_end(const io::BlockingFile& source, std::uint64_t position, std::uint64_t size) {
  std::vector<std::uint8_t> buffer(zero_check_bytes);
  for (std::uint64_t at = position; at < size; at += buffer.size()) {
    HW_ASSIGN(const ByteView bytes,
              source.read(at, MutableBytes(buffer).first(std::min<std::uint64_t>(buffer.size(), size - at))));
    if (at == position &&
        (bytes.size() < records::log_overhead ||
         records::load_be<std::uint32_t>(bytes.data() + records::header::length) > size - at - records::log_overhead))
      return true;
    if (std::ranges::any_of(bytes, [](std::uint8_t byte) { return byte != 0; })) return false;
  }
  return true;
}

class BackupCheck {
 public:
  BackupCheck(StoredBackup& stored, CheckDepth depth, Progress& progress)
      : stored_(stored), depth_(depth), progress_(progress), roots_(stored.manifest().layout.count()) {}

  Result<BackupFindings> run() {
    for (const auto& [place, folder] : stored_.folders()) HW_TRY(take_folder(place.second, folder));
    HW_TRY(read_metadata());
    for (const RootEvidence& root : roots_) find_absent(root);
    for (const auto& [name, log] : logs_) HW_TRY(check_log(name, *log));
    return std::move(findings_);
  }

 private:
  void add_loss(const CheckedName& name, std::string text) {
    findings_.losses[engine::partition_directory_name(name.first, name.second)].push_back(std::move(text));
  }

  Result<void> take_folder(std::string_view name, const StoredFolder& folder) {
    const auto log = name != metadata_folder_name ? engine::parse_partition_directory(name) : std::nullopt;
    if (log.has_value()) logs_.emplace(CheckedName{log->topic, log->index}, &folder);
    for (const auto& [file_name, file] : folder.others)
      if (depth_ == CheckDepth::content) HW_TRY(stored_.read(*file, nullptr, progress_));
    for (const auto& [base, file] : folder.segments)
      if (depth_ == CheckDepth::content && !log.has_value()) HW_TRY(stored_.read(*file, nullptr, progress_));
    return name.empty() ? read_root(folder) : Result<void>();
  }

  Result<void> read_root(const StoredFolder& folder) {
    RootEvidence& root = roots_[folder.directory];
    HW_ASSIGN(const std::string list, stored_.text_of(folder, engine::replica_list_name));
    root = {engine::parse_directory_manifest(list)};
    HW_ASSIGN(root.ends, stored_.checkpoints(folder.directory, {engine::recovery_point_checkpoint_name,
                                                                engine::high_watermark_checkpoint_name}));
    HW_ASSIGN(root.starts, stored_.checkpoints(folder.directory, {engine::log_start_checkpoint_name}));
    HW_ASSIGN(root.compacted, stored_.checkpoints(folder.directory, {engine::compacted_checkpoint_name}));
    HW_ASSIGN(const std::string text, stored_.text_of(folder, engine::protected_starts_name));
    const auto starts = engine::parse_protected_checkpoint(text);
    root.knows_starts = starts.has_value();
    for (const auto& [log, offset] : starts.value_or(engine::OffsetsByName()))
      root.starts[log] = std::max(root.starts[log], offset);
    return {};
  }

  // The copy of a running node may end in part of a batch, so only what lies before other records is a loss.
  Result<void> read_metadata() {
    io::Host& host = stored_.host();
    const auto read = host.wait(engine::read_sound_prefix(host.reactor(), stored_.metadata_path()));
    const std::string name(metadata_folder_name);
    if (!read.has_value()) {
      findings_.losses[name].push_back(read.error().text);
      return {};
    }
    const engine::SoundMetadata& sound = *read;
    if (sound.damage.has_value() && sound.end.offset < sound.former_end) {
      findings_.losses[name].push_back(
          fmt::format("the records from offset {} on cannot be read: {}", sound.end.offset, *sound.damage));
    } else if (sound.image->metadata_version() != 0) {
      image_ = sound.image;
    }
    return {};
  }

  // The metadata was copied last, so it knows of the replicas that were removed during the backup.
  bool is_assigned(const CheckedName& name, const std::optional<Uuid>& topic_id) const {
    if (!image_.has_value()) return true;
    const metadata::TopicImage* topic = (*image_)->find_topic(name.first);
    if (topic == nullptr || !engine::is_same_topic(topic->id, topic_id.value_or(topic->id))) return false;
    const metadata::PartitionImage* partition = topic->find_partition(name.second);
    return partition != nullptr && std::ranges::count(partition->replicas, stored_.manifest().node_id) > 0;
  }

  void find_absent(const RootEvidence& root) {
    const auto note = [this](const CheckedName& name, const std::optional<Uuid>& topic_id) {
      if (!logs_.contains(name) && is_assigned(name, topic_id) && absent_.insert(name).second)
        add_loss(name, "its directory is missing");
    };
    for (const auto& [name, topic_id] : root.replicas.topic_ids)
      if (!topic_id.is_zero()) note(name, topic_id);
    for (const auto& [name, end] : root.ends)
      if (end > 0 && !root.replicas.topic_ids.contains(name)) note(name, std::nullopt);
    for (const TopicPartition& id : root.replicas.journaled)
      if (const metadata::TopicImage* topic = image_.has_value() ? (*image_)->find_topic(id.topic_id) : nullptr)
        note({topic->name, id.index}, id.topic_id);
  }

  std::string setting_of(const CheckedName& name, std::string_view key) const {
    if (!image_.has_value()) return "";
    const metadata::ConfigValues& values = (*image_)->configs(metadata::ResourceType::topic, name.first);
    const auto found = values.find(key);
    return found != values.end() ? found->second : "";
  }

  // Where the local records begin. The first segment does not show that an earlier one was lost.
  Result<Offset> start_of(const CheckedName& name, const StoredFolder& log) {
    const RootEvidence& root = roots_[log.directory];
    const Offset start = offset_in(root.starts, name);
    const Offset first = log.segments.empty() ? start : log.segments.begin()->first;
    HW_ASSIGN(const std::string text, stored_.text_of(log, engine::local_start_name));
    const auto local = engine::decode_local_start(as_bytes(text));
    const bool is_tiered = configs::parse_boolean(setting_of(name, "remote.storage.enable")).value_or(false);
    if (is_tiered && first > std::max(start, local.has_value() ? local->log_start : 0)) ++findings_.tiered_partitions;
    if (local.has_value()) return std::max(start, local->local_start);
    if (!root.knows_starts || is_tiered || is_compacted(name, log)) return std::max(start, first);
    // The checkpoints are outdated if Apache Kafka has run since.
    HW_ASSIGN(const std::string epoch_text, stored_.text_of(log, engine::epoch_checkpoint_name));
    const auto earliest = log::EpochCache::from_checkpoint_text(epoch_text).value_or(log::EpochCache()).earliest();
    return std::max(start, earliest.has_value() ? std::min(earliest->start_offset, first) : first);
  }

  bool is_compacted(const CheckedName& name, const StoredFolder& log) const {
    return roots_[log.directory].compacted.contains(name) || log.others.contains(engine::extents_name) ||
           setting_of(name, "cleanup.policy").contains("compact");
  }

  Result<void> check_log(const CheckedName& name, const StoredFolder& log) {
    HW_ASSIGN(const Offset start, start_of(name, log));
    const bool is_refused = log.others.contains(engine::refusal_note_name);
    recovery::CheckedLog checked{.start = start,
                                 .end = offset_in(roots_[log.directory].ends, name),
                                 .is_suspect = is_refused || log.others.contains(engine::suspect_marker_name)};
    std::map<Offset, std::string> faults;  // by where they end
    HW_TRY(read_segments(name, log, checked, faults));
    HW_ASSIGN(const std::string reason, stored_.text_of(log, engine::suspect_marker_name));
    for (const recovery::LogPiece& range : find_unreadable(checked)) {
      std::string text = fmt::format("offsets {} to {} {}", range.begin, range.end - 1, access_text(range.access));
      if (const auto fault = faults.upper_bound(range.begin); range.access == Access::damaged && fault != faults.end())
        text += ": " + fault->second;
      if (range.access == Access::suspect)
        text = "its log is suspect: " + (is_refused ? std::string("it is damaged or ends early")
                                                    : printable(reason.substr(0, reason.find('\n'))));
      add_loss(name, std::move(text));
    }
    return {};
  }

  Result<void> read_segments(const CheckedName& name, const StoredFolder& log, recovery::CheckedLog& checked,
                             std::map<Offset, std::string>& faults) {
    HW_ASSIGN(const std::string text, stored_.text_of(log, engine::extents_name));
    const engine::SegmentExtents::Entries extents = engine::SegmentExtents::decode(as_bytes(text));
    for (auto at = log.segments.begin(); at != log.segments.end(); ++at) {
      const auto& [base, file] = *at;
      const bool is_last = std::next(at) == log.segments.end();
      const Offset next = is_last ? INT64_MAX : std::next(at)->first;
      // The last one was just copied, so reading it at most doubles the time of a backup.
      if (!is_last && depth_ == CheckDepth::known && !roots_[log.directory].damaged.contains(name)) {
        checked.pieces.push_back({base, next});
        continue;
      }
      // Only the checkpoints show that the base offset of a log's last batch is too high.
      const engine::BatchRules rules{.base = base,
                                     .limit = next,
                                     .is_compacted = is_compacted(name, log),
                                     .recovery_point = is_last ? checked.end : 0};
      HW_ASSIGN(const engine::ScanReport report, scan(*file, rules));
      Offset begin = base;
      for (const engine::DamagedRange& range : report.damage) {
        checked.pieces.push_back({begin, range.first});
        // Bytes between two adjacent batches still stop a reader.
        begin = range.past == INT64_MAX ? checked.end : range.past;
        begin = std::min(std::max(begin, range.first + 1), next);
        checked.pieces.push_back({range.first, begin, Access::damaged});
        faults[begin] =
            fmt::format("{} at byte {} of {}", engine::text_of(range.fault), range.begin, stored_.path_of(*file));
      }
      Offset end = std::max(begin, report.next_offset);
      checked.end = std::max(checked.end, end);
      if (!is_last && rules.is_compacted) {
        // Only the extents tell a gap that compaction has left from a lost segment or end.
        const auto extent = extents.lower_bound(base);
        if (extent == extents.end() || extent->first != base) {
          end = std::min(next, extent == extents.end() ? next : extent->first);
        } else if (extent->second.size == file->size) {
          end = std::clamp(extent->second.next, end, next);
        }
      }
      checked.pieces.push_back({begin, end});
    }
    return {};
  }

  // Its checksum in the manifest shows only that it is what the node had.
  Result<engine::ScanReport> scan(const StoredFile& file, const engine::BatchRules& rules) {
    HW_ASSIGN(const auto bytes, stored_.open_file(file));
    HW_ASSIGN(const StoredPrefix valid, read_valid_prefix(*bytes, file, rules, &progress_));
    const bool is_nodes_file = depth_ == CheckDepth::known && !file.crc.has_value();  // it was just linked
    if (!is_nodes_file && (valid.fault.has_value() || valid.crc != file.crc.value_or(0)))
      HW_TRY(stored_.read(file, nullptr, progress_));
    if (!valid.fault.has_value()) return engine::ScanReport{{}, valid.end};
    engine::BlockingSource source(*bytes);
    engine::ScanObserver observer;
    HW_ASSIGN(engine::ScanReport report, source.run(scan_segment(source, {.end = file.size}, rules, observer)));
    // A torn batch may have batches as its values, so sound ones behind it count only below the checkpoints.
    for (auto range = report.damage.begin(); rules.limit == INT64_MAX && range != report.damage.end(); ++range) {
      HW_ASSIGN(const bool is_torn, is_torn_end(*bytes, range->begin, file.size));
      if (is_torn && (range->end == file.size || range->first >= rules.recovery_point))
        return engine::ScanReport{{report.damage.begin(), range}, range->first};
    }
    return report;
  }

  StoredBackup& stored_;
  const CheckDepth depth_;
  Progress& progress_;
  std::vector<RootEvidence> roots_;
  std::multimap<CheckedName, const StoredFolder*> logs_;
  std::optional<metadata::ImageHandle> image_;  // unless the metadata log is empty or damaged
  std::set<CheckedName> absent_;
  BackupFindings findings_;
};

}  // namespace

Result<BackupFindings> check_backup(StoredBackup& stored, CheckDepth depth, Progress& progress) {
  return BackupCheck(stored, depth, progress).run();
}

}  // namespace highwater::node::backup
