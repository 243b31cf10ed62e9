#include "connect/connectors/iceberg/sink/history.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/compress/decompressor.h"
#include "connect/api/config.h"
#include "connect/connectors/iceberg/table/manifest_entries.h"

namespace highwater::connect::iceberg {
namespace {

constexpr std::size_t max_earlier_files = 1000;
constexpr std::uint64_t max_metadata_bytes = 64 << 20;
constexpr std::size_t inflated_piece_bytes = 64 << 10;

TaskResult<std::vector<ManifestEntry>> entries_of(CatalogTable& table, const ManifestFile& manifest) {
  HW_ASSIGN(const std::string content, table.read_file(manifest.path));
  return or_fatal(read_entries(manifest, content), "Cannot read " + manifest.path + ": ");
}

bool has_global_deletes(const TableMetadata& metadata, const ManifestFile& manifest) {
  return manifest.content != 0 && metadata.is_unpartitioned(static_cast<std::int32_t>(manifest.spec_id));
}

// A rewrite that adds files may have applied the deletes to exactly the files that they concern.
bool only_removes_deletes(const Snapshot& snapshot) {
  return snapshot.summary.contains("removed-equality-delete-files") && !snapshot.summary.contains("added-data-files") &&
         !snapshot.summary.contains("added-delete-files");
}

TaskResult<bool> removes_needed_deletes(CatalogTable& table, const TableMetadata& metadata, const Snapshot& snapshot) {
  HW_ASSIGN(const std::vector<ManifestFile> manifests, read_manifests(table, snapshot));
  const std::int64_t oldest_data = min_data_sequence_number(manifests);
  for (const ManifestFile& manifest : manifests) {
    if (!has_global_deletes(metadata, manifest) || manifest.deleted_files == 0 ||
        manifest.added_snapshot_id != snapshot.id)
      continue;
    HW_ASSIGN(const std::vector<ManifestEntry> entries, entries_of(table, manifest));
    for (const ManifestEntry& entry : entries)
      if (entry.status == EntryStatus::deleted && entry.content == FileContent::equality_deletes &&
          !entry.is_obsolete(oldest_data))
        return true;
  }
  return false;
}

// The later snapshots of the branch, the latest first, as far as they are known.
std::vector<const Snapshot*> since_last_commit(const TableMetadata& metadata, const std::string& connector,
                                               const std::string& branch) {
  const std::string own_key = StoredOffsets::summary_key(connector);
  std::vector<const Snapshot*> later;
  for (const Snapshot* snapshot = metadata.head(branch);
       later.size() < metadata.snapshots.size() && snapshot != nullptr && !snapshot->summary.contains(own_key);
       snapshot = metadata.parent_of(*snapshot))
    later.push_back(snapshot);
  return later;
}

// -- Expired snapshots --

// Null if it is damaged or too large.
Json parse_metadata_file(const std::string& content) {
  if (!content.starts_with("\x1f\x8b")) return Json::parse(content).value_or(Json());
  const auto decompressor = compress::make_decompressor(compress::Codec::gzip, as_bytes(content), max_metadata_bytes);
  std::string text;
  for (std::vector<std::uint8_t> piece(inflated_piece_bytes); !decompressor->finished();) {
    const auto size = decompressor->read(piece);
    if (!size) return {};
    text += as_text(ByteView(piece).first(*size));
  }
  return Json::parse(text).value_or(Json());
}

// Returns false if no earlier file is left.
TaskResult<bool> add_earlier_snapshots(CatalogTable& table, TableMetadata& metadata) {
  std::vector<std::string>& files = metadata.earlier_files;
  if (files.empty()) return false;
  const auto content = table.read_file(files.back());
  if (!content && content.error().is_retriable()) return std::unexpected(content.error());
  files.pop_back();
  const Json json = parse_metadata_file(content.value_or(""));
  // The log has a limited length, and the files that it drops usually stay.
  if (files.empty())
    for (const Json& entry : json["metadata-log"].items()) files.push_back(entry["metadata-file"].text());
  return json.is_object() && metadata.add_snapshots(json).has_value();
}

// Whether data files need deletes for all partitions that the head no longer has.
TaskResult<bool> lacks_deletes(CatalogTable& table, const TableMetadata& metadata, const Snapshot& head,
                               std::int64_t sequence_number) {
  HW_ASSIGN(const std::vector<ManifestFile> manifests, read_manifests(table, head));
  if (min_data_sequence_number(manifests) >= sequence_number) return false;
  for (const ManifestFile& manifest : manifests) {
    if (!has_global_deletes(metadata, manifest) || manifest.sequence_number < sequence_number) continue;
    HW_ASSIGN(const std::vector<ManifestEntry> entries, entries_of(table, manifest));
    for (const ManifestEntry& entry : entries)
      if (entry.status != EntryStatus::deleted && entry.sequence_number >= sequence_number) return false;
  }
  return true;
}

// Expired snapshots have no manifests, so only their summaries and the head's files can tell.
TaskResult<bool> has_lost_deletes(CatalogTable& table, const TableMetadata& history,
                                  const std::vector<const Snapshot*>& later, const StoredOffsets& offsets) {
  // After a rollback, the content is that of a commit which is written again.
  if (offsets.content.deletes_sequence == 0 || later.empty() ||
      (!offsets.is_assumed && later.back()->parent_id != offsets.snapshot_id))
    return false;
  bool may_have_lost = offsets.is_assumed, has_left_files = false;
  std::int64_t kept_files = offsets.is_assumed ? 0 : offsets.content.data_files;  // at least
  for (const Snapshot* snapshot : std::views::reverse(later)) {
    const std::int64_t deleted_files = positive_property(snapshot->summary, "deleted-data-files", 0);
    // Such a rewrite has put any revived rows into files that look like all others.
    if (has_left_files && deleted_files > 0) return true;
    kept_files -= std::min(kept_files, deleted_files);
    const bool leaves_none = trimmed_value(snapshot->summary, "total-equality-deletes") == "0";
    if (only_removes_deletes(*snapshot) && history.specs.size() > 1) {
      has_left_files = has_left_files || (leaves_none && kept_files > 0);
      may_have_lost = true;
    } else if (leaves_none && snapshot->summary.contains("removed-equality-delete-files") && !has_left_files) {
      return false;
    }
  }
  if (!may_have_lost) return false;
  return lacks_deletes(table, history, *later.front(), offsets.content.deletes_sequence);
}

enum class LastRows : std::uint8_t { found, plausible, lost };

// The rows of the last commit are in its own files, or after compaction in files with a later sequence number.
TaskResult<LastRows> find_last_rows(CatalogTable& table, const Snapshot& head, const StoredOffsets& offsets) {
  const std::int64_t last = offsets.last_sequence_number();
  std::int64_t lacking = offsets.content.added_rows;
  HW_ASSIGN(const std::vector<ManifestFile> manifests, read_manifests(table, head));
  for (const ManifestFile& manifest : manifests) {
    if (manifest.sequence_number < last) continue;
    HW_ASSIGN(const std::vector<ManifestEntry> entries, entries_of(table, manifest));
    for (const ManifestEntry& entry : entries) {
      if (entry.status == EntryStatus::deleted || entry.sequence_number < last) continue;
      if (entry.file_sequence_number == last) return LastRows::found;
      if (entry.content == FileContent::data) lacking -= std::min(lacking, entry.rows);
    }
  }
  const auto rows = whole_number<std::int64_t>(trimmed_value(head.summary, "total-records"));
  return lacking > 0 || rows.value_or(INT64_MAX) < offsets.content.rows ? LastRows::lost : LastRows::plausible;
}

}  // namespace

TaskResult<std::vector<ManifestFile>> read_manifests(CatalogTable& table, const Snapshot& snapshot) {
  if (snapshot.manifest_list.empty()) return fatal(fmt::format("The snapshot {} has no manifest list", snapshot.id));
  HW_ASSIGN(const std::string list, table.read_file(snapshot.manifest_list));
  HW_ASSIGN(auto manifests, or_fatal(read_manifest_list(list), "Cannot read " + snapshot.manifest_list + ": "));
  for (ManifestFile& manifest : manifests) {
    if (manifest.has_counts()) continue;
    HW_ASSIGN(const std::string content, table.read_file(manifest.path));
    if (const auto counted = count_entries(manifest, content); !counted)
      return fatal(fmt::format("Cannot read {}: {}", manifest.path, counted.error().text));
  }
  return std::move(manifests);
}

std::int64_t min_data_sequence_number(const std::vector<ManifestFile>& manifests) {
  std::int64_t least = INT64_MAX;
  for (const ManifestFile& manifest : manifests)
    if (manifest.content == 0 && manifest.live_files() > 0) least = std::min(least, manifest.min_sequence_number);
  return least;
}

bool descends_from(const TableMetadata& metadata, const Snapshot& snapshot, std::int64_t ancestor_id) {
  const Snapshot* next = &snapshot;
  for (std::size_t left = metadata.snapshots.size(); left > 0 && next != nullptr; --left) {
    if (next->id == ancestor_id) return true;
    if (next->summary.contains("source-snapshot-id")) return false;
    if (next->parent_id == ancestor_id) return true;
    next = metadata.parent_of(*next);
  }
  return false;
}

TaskResult<Result<StoredOffsets>> trace_offsets(CatalogTable& table, const TableMetadata& metadata,
                                                const std::string& connector, const std::string& branch,
                                                const std::function<void()>& on_unconfirmed) {
  TableMetadata history = metadata;
  Result<StoredOffsets> offsets = StoredOffsets::read(history, connector, branch);
  for (std::size_t read = 0; offsets && offsets->is_assumed && read < max_earlier_files; ++read) {
    HW_ASSIGN(const bool has_more, add_earlier_snapshots(table, history));
    if (!has_more) break;
    offsets = StoredOffsets::read(history, connector, branch);
  }
  if (offsets && offsets->is_assumed) {
    HW_ASSIGN(const LastRows rows, find_last_rows(table, *metadata.head(branch), *offsets));
    if (rows == LastRows::plausible) on_unconfirmed();
    if (rows == LastRows::lost) {
      offsets = failure(
          "it may have been rolled back: rows that existed after this connector's last commit are missing, and the "
          "snapshots since that commit have expired. If the rows were deleted on purpose, set "
          "highwater.iceberg.expired.commits=trust. Otherwise write the topics to a new table");
    }
  }
  if (offsets) {
    HW_ASSIGN(const bool is_lost,
              has_lost_deletes(table, history, since_last_commit(history, connector, branch), *offsets));
    if (is_lost) {
      offsets = failure(
          "it has lost delete files, as after Spark's remove-dangling-deletes or a rollback, so old rows may be back "
          "in the table. Roll the table back to a snapshot from before that loss, if one remains. Otherwise write the "
          "topics to a new table, or set highwater.iceberg.expired.commits=trust and run `highwater connector verify "
          "--repair`");
    }
  }
  return TaskResult<Result<StoredOffsets>>(std::in_place, std::move(offsets));
}

TaskResult<Result<void>> check_global_deletes(CatalogTable& table, const TableMetadata& metadata,
                                              const std::string& connector, const std::string& branch) {
  for (const Snapshot* snapshot : since_last_commit(metadata, connector, branch)) {
    if (!only_removes_deletes(*snapshot)) continue;
    HW_ASSIGN(const bool is_damaged, removes_needed_deletes(table, metadata, *snapshot));
    if (!is_damaged) continue;
    return Result<void>(
        failure(fmt::format("its snapshot {} has removed delete files that apply to all partitions, as Spark's "
                            "remove-dangling-deletes does, so old rows may be back in the table. Roll the table back "
                            "to the snapshot {}, restart the task, and compact without that option",
                            snapshot->id, snapshot->parent_id.value_or(-1))));
  }
  return Result<void>();
}

}  // namespace highwater::connect::iceberg
